//! `/ekiden/v1/definitions/{id…}`: an app, a pod or a group with the members that `/v2` does not show.

use axum::Json;
use axum::extract::Path;
use axum::http::Method;
use axum::response::{IntoResponse as _, Response};
use marathon_core::render::whole_group;
use marathon_core::run_spec::render;
use model::PathId;

use super::Api;
use super::error::ApiError;

pub(super) async fn show(
    api: Api,
    method: Method,
    id: Option<Path<String>>,
) -> Result<Response, ApiError> {
    if !matches!(method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let text = format!("/{}", id.as_ref().map_or("", |it| it.trim_start_matches('/')));
    let missing = || ApiError::missing(format!("There is no app, pod or group '{text}'"));
    let (id, snapshot) = (PathId::parse(&text).map_err(|_| missing())?, api.snapshot().await?);
    Ok(match snapshot.apps.get(&id) {
        Some(app) => Json(render::json(&app.definition.spec)).into_response(),
        None => Json(whole_group(&snapshot, &id).ok_or_else(missing)?).into_response(),
    })
}
