//! Wipes, gives and deletes persistent volumes. The console lists them, since it can ask the master how full they are.

use axum::extract::{Path, Request};
use axum::http::{Method, StatusCode};
use marathon_core::Command;
use marathon_core::command::VolumeChange;
use wire::volumes::Give;

use super::error::ApiError;
use super::member::change_id;
use super::{Api, body};

type Answer = Result<StatusCode, ApiError>;

/// `DELETE /ekiden/v1/volumes/{id}`.
pub(super) async fn delete(api: Api, Path(id): Path<String>, method: Method) -> Answer {
    require(&method, &Method::DELETE)?;
    perform(&api, id, VolumeChange::Delete).await
}

/// `POST /ekiden/v1/volumes/{id}/wipe`.
pub(super) async fn wipe(api: Api, Path(id): Path<String>, method: Method) -> Answer {
    require(&method, &Method::POST)?;
    perform(&api, id, VolumeChange::Wipe).await
}

/// `POST /ekiden/v1/volumes/{id}/accept`.
pub(super) async fn accept(api: Api, Path(id): Path<String>, method: Method) -> Answer {
    require(&method, &Method::POST)?;
    perform(&api, id, VolumeChange::Accept).await
}

/// `POST /ekiden/v1/volumes/{id}/give`.
pub(super) async fn give(api: Api, Path(id): Path<String>, request: Request) -> Answer {
    require(request.method(), &Method::POST)?;
    let Give { app, replace } = body::json(request).await?;
    perform(&api, id, VolumeChange::Give { app: change_id(&app)?, replace }).await
}

pub(super) fn require(method: &Method, wanted: &Method) -> Result<(), ApiError> {
    if method == wanted { Ok(()) } else { Err(ApiError::method_not_allowed()) }
}

pub(super) async fn perform(api: &Api, volume: String, change: VolumeChange) -> Answer {
    api.perform(Box::new(move |request| Command::ChangeVolume { request, volume, change })).await?;
    Ok(StatusCode::NO_CONTENT)
}
