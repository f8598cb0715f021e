//! Everything served on one port.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::Router;
use axum::body::{Body, HttpBody};
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::http::header::{
    CONNECTION, CONTENT_DISPOSITION, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_RANGE, CONTENT_TYPE,
    HeaderName, HeaderValue,
};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use tower::util::option_layer;
use tower_http::CompressionLevel;
use tower_http::compression::CompressionLayer;
use tower_http::compression::predicate::Predicate;

use super::body::{self, Patience};
use super::guard::{self, Access};
use super::{origin, workers};

/// The smallest body that is worth compressing, as in Mesos.
const WORTH_COMPRESSING: u64 = 1_024;
/// Stops nginx and similar proxies from buffering a stream.
const ACCEL_BUFFERING: HeaderName = HeaderName::from_static("x-accel-buffering");
/// Present on every event stream of the Mesos API.
const MESOS_STREAM: HeaderName = HeaderName::from_static("mesos-stream-id");

/// Paths that are handled on the main threads, as event streams are. Load balancers use them as health checks, and
/// agents and frameworks keep their connections open on them.
const ALWAYS_PROMPT: [&str; 10] = [
    wire::members::LEADER_PATH,
    wire::link::PATH,
    "/ping",
    "/health",
    "/master/health",
    "/version",
    "/v2/info",
    "/v2/leader",
    "/api/v1/scheduler",
    "/master/api/v1/scheduler",
];
/// Requests to these paths go to the workers if their body exceeds this size.
const PROMPT_BODY: u64 = 64 << 10;

/// The routes of one port, behind the layers that protect them. [`super::listen::serve`] accepts nothing else.
#[derive(Debug, Clone)]
pub(crate) struct Site {
    pub(super) router: Router,
}

impl Site {
    /// Wraps `router` in its protective layers. `access` says who may call it.
    pub(crate) fn new(router: Router, access: Access) -> Self {
        Self::with_patience(router, access, Patience::default())
    }

    pub(super) fn with_patience(router: Router, access: Access, patience: Patience) -> Self {
        let sharing = origin::sharing(&access.origins);
        let compression = CompressionLayer::new()
            .quality(CompressionLevel::Fastest)
            .compress_when(IsWorthCompressing);
        let router = router
            .layer(compression)
            .layer(from_fn(on_a_worker))
            .layer(option_layer(sharing))
            .layer(from_fn_with_state(Arc::new(access), guard::admit))
            // Outermost, because rejected requests have bodies too.
            .layer(from_fn_with_state(patience, deliver));
        Self { router }
    }
}

/// Selects pages and data for compression. Streams must not be delayed, and files must arrive unchanged.
#[derive(Debug, Clone, Copy)]
struct IsWorthCompressing;

impl Predicate for IsWorthCompressing {
    fn should_compress<B: HttpBody>(&self, response: &http::Response<B>) -> bool {
        let headers = response.headers();
        let kind =
            headers.get(CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default();
        let fits = match kind.split(';').next().unwrap_or_default().trim_end() {
            // A page is sent in one piece, but its length is not known in advance.
            "text/html" => response.body().size_hint().exact().is_none_or(is_large),
            "application/json" | "text/javascript" => {
                response.body().size_hint().exact().is_some_and(is_large)
            }
            _ => false,
        };
        let keep = [MESOS_STREAM, CONTENT_DISPOSITION, CONTENT_RANGE];
        fits && keep.iter().all(|name| !headers.contains_key(name))
    }
}

fn is_large(length: u64) -> bool {
    length >= WORTH_COMPRESSING
}

fn is_prompt(request: &Request) -> bool {
    let path = request.uri().path().trim_end_matches('/');
    path.ends_with("/events")
        || (ALWAYS_PROMPT.contains(&path)
            && request.body().size_hint().upper().is_some_and(|length| length <= PROMPT_BODY))
}

/// Handles a request and compresses its answer on a worker thread, unless the request must be answered promptly.
async fn on_a_worker(request: Request, next: Next) -> Response {
    if is_prompt(&request) {
        return next.run(request).await;
    }
    let answer = workers::run(async move { compressed(next.run(request).await).await }).await;
    answer.unwrap_or_else(|_| {
        (StatusCode::INTERNAL_SERVER_ERROR, "this request could not be handled").into_response()
    })
}

/// Compresses the body now. Otherwise this would happen on the thread that sends the answer.
async fn compressed(response: Response) -> Response {
    let is_pending = response.headers().contains_key(CONTENT_ENCODING)
        && !response.headers().contains_key(CONTENT_LENGTH)
        && response.body().size_hint().exact().is_none();
    if !is_pending {
        return response;
    }
    let (parts, body) = response.into_parts();
    match axum::body::to_bytes(body, usize::MAX).await {
        Ok(bytes) => Response::from_parts(parts, Body::from(bytes)),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

/// Enforces the request body limits, and sets the headers that tell clients and proxies how to treat the response.
async fn deliver(State(patience): State<Patience>, request: Request, next: Next) -> Response {
    let (request, connection_is_over) = body::supervise(request, patience);
    let mut response = next.run(request).await;
    let headers = response.headers_mut();
    let is_event_stream = headers
        .get(CONTENT_TYPE)
        .is_some_and(|kind| kind.as_bytes().starts_with(b"text/event-stream"));
    if is_event_stream || headers.contains_key(MESOS_STREAM) {
        headers.insert(ACCEL_BUFFERING, HeaderValue::from_static("no"));
    }
    if connection_is_over.load(Ordering::Acquire) {
        headers.insert(CONNECTION, HeaderValue::from_static("close"));
    }
    response
}
