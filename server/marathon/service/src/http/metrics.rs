//! `/metrics` and `/metrics/prometheus`, and the middleware that records request metrics.

use axum::Json;
use axum::body::HttpBody as _;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};

use super::Api;
use super::description::require_read_method;
use super::error::ApiError;
use crate::metrics::{REQUEST_BYTES, RESPONSE_BYTES, Report};

/// `/metrics`: responds in the Prometheus text format if the `Accept` header contains `version=0.0.4`. That is the
/// version of the format that Prometheus asks for. Otherwise responds with JSON.
pub(super) async fn snapshot(
    State(api): State<Api>,
    method: Method,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let accepted = headers.get(header::ACCEPT).and_then(|value| value.to_str().ok());
    if accepted.is_some_and(|types| types.contains("version=0.0.4")) {
        return prometheus(State(api), method).await;
    }
    Ok(Json(report(&api, &method).await?.json()).into_response())
}

/// `/metrics/prometheus`.
pub(super) async fn prometheus(
    State(api): State<Api>,
    method: Method,
) -> Result<Response, ApiError> {
    let mut text = report(&api, &method).await?.prometheus();
    if let Some(more) = &api.backend.config().more_metrics {
        let snapshot = api.snapshot().await?;
        (more.0)(&snapshot, snapshot.wall(api.backend.now()), &mut text);
    }
    Ok(text.into_response())
}

async fn report(api: &Api, method: &Method) -> Result<Report, ApiError> {
    require_read_method(method)?;
    let snapshot = api.snapshot().await?;
    let consumers = &api.backend.config().webhooks.consumers;
    Ok(api.metrics.report(&snapshot, api.backend.readers(), consumers, api.backend.now()))
}

/// Records metrics for a request, timing it until the response headers are ready.
pub(super) async fn measure(State(api): State<Api>, request: Request, next: Next) -> Response {
    // Exclude the long polls of load balancers, which would dominate the timings.
    if request.uri().path() == "/ekiden/v1/routes" {
        return next.run(request).await;
    }
    let _active = api.metrics.begin_request();
    let (method, start) = (request.method().clone(), api.backend.now());
    // Cap the declared length: a client can claim any size, but at most `MAX_BODY` bytes are read.
    let length = request.body().size_hint().lower().min(super::body::MAX_BODY as u64);
    api.metrics.add(REQUEST_BYTES, length);
    let response = next.run(request).await;
    api.metrics.add(RESPONSE_BYTES, response.body().size_hint().lower());
    api.metrics.answered(&method, response.status(), start, api.backend.now());
    response
}
