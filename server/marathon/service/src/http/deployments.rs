//! Running deployments: lists and cancels them, and previews a rollback.

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use marathon_core::effect::{Refusal, Reply};
use marathon_core::{Command, DeploymentId, render};
use model::AppId;
use wire::marathon::Rollback;

use super::Api;
use super::change::{caller, deployment_result, unexpected};
use super::error::ApiError;
use super::query::Query;

/// `/v2/deployments`.
pub(super) async fn collection(api: Api, method: Method) -> Result<Response, ApiError> {
    if !matches!(method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let snapshot = api.snapshot().await?;
    Ok(Json(render::deployments(&snapshot)).into_response())
}

/// `/v2/deployments/{id}`: `DELETE` rolls back the given deployment by starting a new deployment. With `force`, the
/// given deployment is stopped and nothing is rolled back.
pub(super) async fn member(
    api: Api,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, ApiError> {
    if request.method() != Method::DELETE {
        return Err(ApiError::method_not_allowed());
    }
    let force = Query::of(request.uri()).bool("force", false)?;
    api.unfiltered_snapshot().await?;
    let deployment = DeploymentId::new(id);
    let caller = Some(caller(request.extensions(), request.uri()));
    let command = move |request| Command::CancelDeployment { request, deployment, force, caller };
    match api.ask(Box::new(command)).await? {
        Reply::Deploying(deploying) => Ok(deployment_result(&deploying)),
        Reply::Done => Ok(StatusCode::ACCEPTED.into_response()),
        Reply::Refused(refusal) => Err(refusal.into()),
        Reply::Killing { .. } | Reply::Job(_) => Err(unexpected()),
    }
}

/// `/ekiden/v1/deployments/{id}/rollback`: previews the rollback that a `DELETE` of the deployment would perform.
pub(super) async fn rollback(
    api: Api,
    method: Method,
    Path(id): Path<String>,
) -> Result<Response, ApiError> {
    if !matches!(method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let snapshot = api.snapshot().await?;
    let id = DeploymentId::new(id);
    let found = snapshot.rollback_of(&id).ok_or(Refusal::DeploymentUnknown(id))?;
    let names = |apps: Vec<AppId>| apps.iter().map(ToString::to_string).collect();
    let rollback = Rollback { restored: names(found.restored), deleted: names(found.deleted) };
    Ok(Json(rollback).into_response())
}
