//! `/ekiden/v1/network`, and what is below it.

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::Method;
use marathon_core::{Command, render};
use model::AppId;
use wire::network::{Encryption, Isolation, Network, Refusals, WantedEncryption};

use super::error::ApiError;
use super::{Api, body};

pub(super) const REFUSALS_ROUTE: &str = "/ekiden/v1/network/refusals/{*rest}";

pub(super) async fn state(api: Api, method: Method) -> Result<Json<Network>, ApiError> {
    if !matches!(method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    Ok(Json(render::network(&*api.snapshot().await?, api.backend.config().core.network_ranges)))
}

pub(super) async fn isolation(api: Api, request: Request) -> Result<Json<Isolation>, ApiError> {
    match *request.method() {
        Method::GET | Method::HEAD => {
            Ok(Json(Isolation { isolated: api.snapshot().await?.network.is_isolated }))
        }
        Method::PUT => {
            let wanted: Isolation = body::object(request).await?;
            let is_isolated = wanted.isolated;
            api.perform(Box::new(move |request| Command::Isolate { request, is_isolated })).await?;
            Ok(Json(wanted))
        }
        _ => Err(ApiError::method_not_allowed()),
    }
}

pub(super) async fn encryption(api: Api, request: Request) -> Result<Json<Encryption>, ApiError> {
    match *request.method() {
        Method::GET | Method::HEAD => {}
        Method::PUT => {
            let WantedEncryption { encrypted: is_encrypted } = body::object(request).await?;
            api.perform(Box::new(move |request| Command::Encrypt { request, is_encrypted }))
                .await?;
        }
        _ => return Err(ApiError::method_not_allowed()),
    }
    let state = api.snapshot().await?;
    Ok(Json(state.network.encryption_state(|it| Some(&*state.roster.agents.get(it)?.host))))
}

pub(super) async fn refusals(
    api: Api,
    method: Method,
    Path(id): Path<String>,
) -> Result<Json<Refusals>, ApiError> {
    if !matches!(method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let app = AppId::parse(&id).map_err(|error| ApiError::unprocessable(error.to_string()))?;
    Ok(Json(Refusals { refusals: render::refusals(&*api.snapshot().await?, &app) }))
}
