//! `POST /ekiden/v1/release/{id…}`: lets go of the machine that services are tied to by its paths.

use axum::extract::{Path, Request};
use axum::http::{Method, StatusCode};
use marathon_core::Command;
use wire::volumes::Move;

use super::copies::checked;
use super::error::ApiError;
use super::member::change_id;
use super::{Api, body};

pub(super) async fn release(
    api: Api,
    Path(id): Path<String>,
    request: Request,
) -> Result<StatusCode, ApiError> {
    if request.method() != Method::POST {
        return Err(ApiError::method_not_allowed());
    }
    let Move { host } = body::json_or_default(request).await?;
    let (id, host) = (change_id(&id)?, checked(host)?);
    api.perform(Box::new(move |request| Command::ReleaseMachine { request, id, host })).await?;
    Ok(StatusCode::NO_CONTENT)
}
