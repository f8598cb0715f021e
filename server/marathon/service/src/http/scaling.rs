//! `/ekiden/v1/scaling`: the apps that scale themselves, with their steps.

use axum::Json;
use axum::http::{Method, Uri};
use axum::response::{IntoResponse as _, Response};
use model::PathId;

use super::Api;
use super::error::ApiError;
use super::query::Query;

pub(super) async fn list(api: Api, method: Method, uri: Uri) -> Result<Response, ApiError> {
    if !matches!(method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let query = Query::of(&uri);
    let text = query.get("scope").unwrap_or("/");
    let scope = PathId::parse(text).map_err(|_| {
        ApiError::bad_request(format!("'scope' must be the id of an app or a group, not '{text}'"))
    })?;
    Ok(Json(api.snapshot().await?.scalings(&scope)).into_response())
}
