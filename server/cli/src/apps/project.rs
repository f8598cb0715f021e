//! Projects: what the cluster has of one beside its apps, its stored files, and `ekiden down`.

pub(crate) mod down;
pub(crate) mod source;

use anyhow::Result;
use http::StatusCode;
use model::PathId;
use wire::projects::{PATH, Project};

use super::Api;
use crate::client::Failure;

/// What there is at `id` beside apps.
pub(super) async fn show(api: &Api, id: &PathId) -> Result<Project> {
    api.get(&format!("{PATH}{id}")).await
}

/// The same; `None` if the cluster takes no such project from this user, as when `id`
/// reaches beyond the user's groups.
pub(super) async fn find(api: &Api, id: &PathId) -> Result<Option<Project>> {
    let statuses = [StatusCode::FORBIDDEN, StatusCode::UNPROCESSABLE_ENTITY];
    match show(api, id).await {
        Err(error) if statuses.iter().any(|it| Failure::has_status(&error, *it)) => Ok(None),
        project => project.map(Some),
    }
}
