//! The launch queue endpoints. They list which apps are waiting and why, and can reset an app's back-off.

use axum::Json;
use axum::extract::Request;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use marathon_core::effect::Reply;
use marathon_core::{Command, render};
use percent_encoding::percent_decode_str;

use super::Api;
use super::change::unexpected;
use super::error::ApiError;
use super::member::change_id;
use super::query::Query;

/// `/v2/queue`.
pub(super) async fn collection(api: Api, request: Request) -> Result<Response, ApiError> {
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let with_offers =
        Query::of(request.uri()).all("embed").any(|embed| embed == "lastUnusedOffers");
    let snapshot = api.snapshot().await?;
    let queue = render::launch_queue(&snapshot, api.backend.now(), with_offers);
    if !api.has_old_form() {
        return Ok(Json(queue).into_response());
    }
    let mut queue = serde_json::to_value(queue).unwrap_or_default();
    for item in queue["queue"].as_array_mut().into_iter().flatten() {
        item.get_mut("app").into_iter().for_each(|app| api.add_legacy_fields(app));
    }
    Ok(Json(queue).into_response())
}

/// `/v2/queue/{id…}/delay`.
pub(super) async fn delay(api: Api, request: Request) -> Result<Response, ApiError> {
    let path = request.uri().path().strip_prefix("/v2/queue").unwrap_or_default();
    let path = percent_decode_str(path).decode_utf8_lossy();
    let Some(id) = path.trim_end_matches('/').strip_suffix("/delay") else {
        return Err(ApiError::unknown_uri(request.uri()));
    };
    if request.method() != Method::DELETE {
        return Err(ApiError::method_not_allowed());
    }
    let app = change_id(id)?;
    api.unfiltered_snapshot().await?;
    let command = move |request| Command::ResetDelay { request, app };
    match api.ask(Box::new(command)).await? {
        Reply::Done => Ok(StatusCode::NO_CONTENT.into_response()),
        Reply::Refused(refusal) => Err(refusal.into()),
        Reply::Deploying(_) | Reply::Killing { .. } | Reply::Job(_) => Err(unexpected()),
    }
}
