//! `/ekiden/v1/domains/{name}` and `/ekiden/v1/domain-settings`. The list needs the balancers, and is the console's.

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use marathon_core::Command;
use marathon_core::command::PutDocument;
use marathon_core::document::Expected;
use marathon_core::domains::{DomainChange, settings_document};
use net::certificate::authority;
use wire::domains::{Addition, Name, Settings};

use super::error::ApiError;
use super::member::change_id;
use super::query::Query;
use super::{Api, body, certificates};

pub(super) const ROUTE: &str = "/ekiden/v1/domains/{*name}";

pub(super) async fn member(
    api: Api,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, ApiError> {
    if !matches!(*request.method(), Method::PUT | Method::DELETE) {
        return Err(ApiError::method_not_allowed());
    }
    let name = Name::try_from(name).map_err(ApiError::unprocessable)?;
    let change = if request.method() == Method::PUT {
        let force = Query::of(request.uri()).bool("force", false)?;
        let addition: Addition = body::json(request).await?;
        let app = change_id(&addition.app)?;
        DomainChange::Put { app, domain: Box::new(addition.domain(name)), force }
    } else {
        DomainChange::Remove(name)
    };
    api.perform(Box::new(move |request| Command::ChangeDomain { request, change })).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

pub(super) async fn settings(api: Api, request: Request) -> Result<Response, ApiError> {
    match *request.method() {
        Method::GET | Method::HEAD => {}
        Method::PUT => {
            let settings: Settings = body::json(request).await?;
            authority::check(&settings).map_err(|it| ApiError::unprocessable(it.to_string()))?;
            if settings.authority.is_some() {
                api.seal()?;
            }
            let is_other = api.snapshot().await?.domain_settings().authority != settings.authority;
            let (key, value) = settings_document(&settings);
            let put =
                |request| PutDocument { request, key, value: Some(value), expected: Expected::Any };
            api.perform(Box::new(|request| Command::PutDocument(put(request)))).await?;
            if is_other {
                certificates::forget_failures(&api).await?;
            }
        }
        _ => return Err(ApiError::method_not_allowed()),
    }
    Ok(Json(api.snapshot().await?.domain_settings()).into_response())
}
