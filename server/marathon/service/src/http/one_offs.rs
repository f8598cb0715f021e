//! `/ekiden/v1/one-offs/{id…}`: starts a one-off container of an app or a job.
//!
//! Invariant: the container is stored as any job of the caller would be, so it passes the same checks.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::{Method, StatusCode};
use jobs_core::one_off::Origin;
use jobs_core::{Definition, Expected, render};
use jobs_service::{Backend, Error};
use marathon_core::Snapshot;
use model::PathId;
use wire::sessions::OneOff;

use super::error::ApiError;
use super::member::change_id;
use super::{Api, body};

pub(super) const ROUTE: &str = "/ekiden/v1/one-offs/{*rest}";

pub(super) async fn start(
    api: Api,
    Path(id): Path<String>,
    request: Request,
) -> Result<(StatusCode, Json<wire::jobs::Job>), Error> {
    if request.method() != Method::POST {
        return Err(ApiError::method_not_allowed().into());
    }
    let (id, wishes) = (change_id(&id)?, body::json_or_default::<OneOff>(request).await?);
    api.may_change(&id)?;
    let state = api.snapshot().await?;
    let origin = origin(&state, &id).ok_or_else(|| {
        ApiError::missing(format!(
            "there is no app or job '{id}'; `ekiden app list` and `ekiden job list` show them"
        ))
    })?;
    let json = origin.job(&wishes, rand::random());
    let json = json.map_err(|it| ApiError::unprocessable(it.to_string()))?;
    let defaults = Backend::defaults(&api, &id).await?;
    let definition = Arc::new(Definition::parse(json, defaults, Backend::wall(&api))?);
    let put = jobs_core::Request::Put { definition, expected: Expected::Absent };
    let job = Backend::ask(&api, put).await?;
    Ok((StatusCode::CREATED, Json(render::summary(&job))))
}

fn origin<'a>(state: &'a Snapshot, id: &PathId) -> Option<Origin<'a>> {
    let (spec, latest) = match state.apps.get(id) {
        Some(app) => {
            let running = state.instances_of(id).find_map(|it| Some(&*it.run.as_ref()?.host));
            let failed = app.last_failure.as_ref().map(|it| it.host.as_str());
            (&app.definition.spec, running.or(failed))
        }
        None => {
            let job = state.jobs.jobs.get(id)?;
            let last = job.runs.values().rev().find_map(|it| it.attempts.last());
            (job.definition.spec(), last.map(|it| &*it.host))
        }
    };
    Some(Origin { spec, host: state.volumes.affinity_of(id).map_or(latest, |it| it.host()) })
}
