//! Avoids resending responses that have not changed.
//!
//! Every response carries an `ETag` that is computed from its content. A client that already has the response, such as
//! a console or `curl --etag-compare`, sends the tag with its request and gets "304 Not Modified". Responses are still
//! marked `no-store`, because app definitions can contain passwords, which browsers must not write to disk.

use std::hash::{DefaultHasher, Hash, Hasher};

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::header::{ETAG, IF_NONE_MATCH};
use axum::http::{HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

/// Adds the `ETag`, and omits the body if the client already has that body.
pub(super) async fn tag(request: Request, next: Next) -> Response {
    let is_read = request.method() == Method::GET;
    let known = request.headers().get(IF_NONE_MATCH).cloned();
    let response = next.run(request).await;
    if !is_read || response.status() != StatusCode::OK {
        return response;
    }
    let (mut parts, body) = response.into_parts();
    // Reading the body without a size limit is safe, because the body holds only one page of a list and is already in
    // memory.
    let Ok(body) = to_bytes(body, usize::MAX).await else {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };
    let mut hasher = DefaultHasher::new();
    body.hash(&mut hasher);
    let tag = format!("W/\"{:016x}\"", hasher.finish());
    let is_known = known.as_ref().and_then(|known| known.to_str().ok()).is_some_and(|known| {
        known.split(',').any(|known| strip_weak_prefix(known) == strip_weak_prefix(&tag))
    });
    if let Ok(tag) = HeaderValue::from_str(&tag) {
        parts.headers.insert(ETAG, tag);
    }
    if is_known {
        parts.status = StatusCode::NOT_MODIFIED;
        return (parts.status, parts.headers).into_response();
    }
    Response::from_parts(parts, Body::from(body))
}

/// Strips the weak prefix `W/` from an ETag. A cache or a compressing proxy may have added the prefix.
fn strip_weak_prefix(tag: &str) -> &str {
    let tag = tag.trim();
    tag.trim_prefix("W/")
}
