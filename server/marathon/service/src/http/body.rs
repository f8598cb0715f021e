//! Request and response bodies: parses JSON by the same rules as Marathon, and pretty-prints responses on request.

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::header::{self, HeaderMap};
use axum::http::{HeaderValue, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use marathon_core::run_spec::InvalidDefinition;
use net::media;
use serde::de::DeserializeOwned;
use serde_json::Value;
use wire::hidden::{HIDDEN, first_mask, hide};

use super::error::ApiError;
use super::query::Query;

/// Largest accepted body in bytes, enough for some forty thousand apps.
pub(super) const MAX_BODY: usize = 40 << 20;

/// Reads a JSON body.
///
/// The content type must be JSON, or absent. A request from a browser may not omit the content type, because any web
/// page can send a body without a content type to any server, and the browser makes no CORS preflight for it.
pub(super) async fn json<T: DeserializeOwned>(request: Request) -> Result<T, ApiError> {
    check_type(request.headers(), false)?;
    let bytes = web::read(request.into_body(), MAX_BODY).await?;
    refuse_masks(&bytes)?;
    Ok(marathon_core::run_spec::read(&bytes)?)
}

/// A definition that was copied from a page, or read by a viewer, would replace its values with dots.
fn refuse_masks(body: &[u8]) -> Result<(), InvalidDefinition> {
    let text = str::from_utf8(body).ok().filter(|it| it.contains(HIDDEN) || it.contains("\\u2022"));
    let Some(path) = text.and_then(|it| first_mask(&wire::json_text::read(it.as_bytes()).ok()?))
    else {
        return Ok(());
    };
    Err(InvalidDefinition::rule(
        path,
        format!("has `{HIDDEN}` in place of a hidden value; write the real value there"),
    ))
}

/// Like [`json`], for a body whose fields are all optional. serde would take `[]` for one without any.
pub(super) async fn object<T: DeserializeOwned>(request: Request) -> Result<T, ApiError> {
    let fields: serde_json::Map<_, _> = json(request).await?;
    Ok(marathon_core::run_spec::read(Value::Object(fields).to_string().as_bytes())?)
}

/// Like [`object`]. No body stands for `{}`.
pub(super) async fn json_or_default<T: DeserializeOwned + Default>(
    request: Request,
) -> Result<T, ApiError> {
    use axum::body::HttpBody as _;
    if request.body().size_hint().exact() == Some(0) {
        Ok(T::default())
    } else {
        object(request).await
    }
}

/// For a POST that needs no body: accepts any JSON, or nothing.
pub(super) async fn none(request: Request) -> Result<(), ApiError> {
    let has_type = request.headers().contains_key(header::CONTENT_TYPE);
    check_type(request.headers(), true)?;
    let bytes = web::read(request.into_body(), MAX_BODY).await?;
    if bytes.is_empty() || has_type {
        return Ok(());
    }
    Err(not_json("nothing"))
}

fn check_type(headers: &HeaderMap, may_be_absent: bool) -> Result<(), ApiError> {
    let Some(essence) = media::content_type(headers) else {
        let is_allowed = may_be_absent || !headers.contains_key(header::ORIGIN);
        return if is_allowed { Ok(()) } else { Err(not_json("nothing")) };
    };
    if essence.eq_ignore_ascii_case("application/json") { Ok(()) } else { Err(not_json(essence)) }
}

/// The 415 error for a non-JSON content type. The usual cause is `curl --data`, which defaults to a form content type.
fn not_json(content_type: &str) -> ApiError {
    let message = format!(
        "the body must be JSON with the header 'Content-Type: application/json', not {content_type}"
    );
    ApiError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, message)
}

/// Pretty-prints a JSON response if the request has the query parameter `pretty`.
pub(super) async fn pretty(request: Request, next: Next) -> Response {
    let is_wanted = Query::of(request.uri()).flag("pretty");
    let response = next.run(request).await;
    if is_wanted {
        rewritten(response, |json| serde_json::to_vec_pretty(&json)).await
    } else {
        response
    }
}

/// A JSON response as a viewer gets it.
pub(super) async fn without_values(response: Response) -> Response {
    rewritten(response, |mut json| {
        hide(&mut json);
        serde_json::to_vec(&json)
    })
    .await
}

async fn rewritten(
    response: Response,
    write: fn(Value) -> serde_json::Result<Vec<u8>>,
) -> Response {
    if media::content_type(response.headers()) != Some("application/json") {
        return response;
    }
    let (mut parts, body) = response.into_parts();
    let text = match to_bytes(body, usize::MAX).await {
        Ok(bytes) if bytes.is_empty() => return Response::from_parts(parts, Body::empty()),
        Ok(bytes) => serde_json::from_slice(&bytes).and_then(write).ok(),
        Err(_) => None,
    };
    let Some(text) = text else {
        return ApiError::plain(StatusCode::INTERNAL_SERVER_ERROR).into_response();
    };
    parts.headers.insert(header::CONTENT_LENGTH, HeaderValue::from(text.len()));
    Response::from_parts(parts, Body::from(text))
}
