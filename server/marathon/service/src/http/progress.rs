//! `/ekiden/v1/deployments`: shows the progress of running deployments, and pauses, resumes or promotes them.

use std::cmp::Reverse;

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::Method;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{MethodRouter, any};
use marathon_core::command::Control;
use marathon_core::effect::Refusal;
use marathon_core::{Command, DeploymentId, render};
use wire::progress::{ControlResult, Deployments};

use super::error::ApiError;
use super::{Api, body};

/// `/ekiden/v1/deployments`.
pub(super) async fn collection(api: Api, method: Method) -> Result<Response, ApiError> {
    if !matches!(method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let snapshot = api.snapshot().await?;
    let mut running: Vec<_> = snapshot.deployments.values().collect();
    running.sort_by_key(|deployment| Reverse(deployment.plan.version));
    let deployments = running.into_iter().map(|it| render::progress(&snapshot, it)).collect();
    Ok(Json(Deployments { deployments }).into_response())
}

/// `/ekiden/v1/deployments/{id}`.
pub(super) async fn member(
    api: Api,
    Path(id): Path<String>,
    method: Method,
) -> Result<Response, ApiError> {
    if !matches!(method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let snapshot = api.snapshot().await?;
    let id = DeploymentId::new(id);
    let running = snapshot.deployments.get(&id).ok_or(Refusal::DeploymentUnknown(id))?;
    Ok(Json(render::progress(&snapshot, running)).into_response())
}

/// The handler of `/ekiden/v1/deployments/{id}/pause`, `resume` or `promote`.
pub(super) fn control(control: Control) -> MethodRouter<Api> {
    any(move |api: Api, Path(id): Path<String>, request: Request| {
        apply(api, DeploymentId::new(id), control, request)
    })
}

async fn apply(
    api: Api,
    id: DeploymentId,
    control: Control,
    request: Request,
) -> Result<Response, ApiError> {
    if request.method() != Method::POST {
        return Err(ApiError::method_not_allowed());
    }
    body::none(request).await?;
    let deployment = id.clone();
    api.perform(Box::new(move |request| Command::ControlDeployment {
        request,
        deployment,
        control,
    }))
    .await?;
    let snapshot = api.snapshot().await?;
    let deployment = snapshot.deployments.get(&id).map(|it| render::progress(&snapshot, it));
    Ok(Json(ControlResult { deployment }).into_response())
}
