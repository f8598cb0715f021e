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
use http::HeaderMap;
use http::header::ACCEPT_ENCODING;
use net::media;
use tower::util::option_layer;
use tower_http::CompressionLevel;
use tower_http::compression::CompressionLayer;
use tower_http::compression::predicate::Predicate;

use super::body::{self, Timeouts};
use super::guard::{self, Access};
use super::shared_route::shared;
use super::{answers, origin, workers};
use crate::audit::{self, Trail};

/// The smallest body that is worth compressing, as in Mesos.
const WORTH_COMPRESSING: u64 = 1_024;
/// Stops nginx and similar proxies from buffering a stream.
const ACCEL_BUFFERING: HeaderName = HeaderName::from_static("x-accel-buffering");
/// Present on every event stream of the Mesos API.
const MESOS_STREAM: HeaderName = HeaderName::from_static("mesos-stream-id");

/// Requests to these paths are handled on the main threads, as event streams are, so that they never wait for a busy
/// worker thread. Some of the paths serve load balancers' health checks. Others serve the long-lived connections of
/// agents, frameworks and executors.
const ALWAYS_PROMPT: [&str; 12] = [
    wire::members::LEADER_PATH,
    proto::link::PATH,
    "/ping",
    "/health",
    "/master/health",
    "/version",
    "/v2/info",
    "/v2/leader",
    "/api/v1/scheduler",
    "/master/api/v1/scheduler",
    "/api/v1/executor",
    "/slave(1)/api/v1/executor",
];
/// A request to one of the [`ALWAYS_PROMPT`] paths normally bypasses the worker threads. If its body exceeds this size,
/// it goes to a worker thread anyway.
const PROMPT_BODY: u64 = 64 << 10;

/// The routes of one port, behind the layers that protect them. [`super::listen::serve`] accepts only this type.
#[derive(Debug, Clone)]
pub struct Site {
    pub(super) router: Router,
    pub(super) tls: Option<Arc<net::tls::Endpoint>>,
}

impl Site {
    /// Wraps `router` in its protective layers. `access` says who may call it.
    pub fn new(router: Router, access: Access) -> Self {
        Self::with_timeouts(router, access, Timeouts::default())
    }

    /// Records write requests in the audit `trail`, including those that the protective layers reject.
    pub fn audited(self, trail: Arc<Trail>) -> Self {
        let router = self.router.layer(shared(from_fn_with_state(trail, audit::record)));
        Self { router, tls: self.tls }
    }

    pub(super) fn with_timeouts(router: Router, access: Access, timeouts: Timeouts) -> Self {
        let tls = access.tls.clone();
        let cors = origin::sharing(&access.origins);
        let compression = CompressionLayer::new()
            .quality(CompressionLevel::Fastest)
            .compress_when(IsWorthCompressing);
        let router = router
            .layer(compression)
            .layer(shared(from_fn(on_a_worker)))
            // Authenticate inside the CORS layer, because preflight requests carry no credentials.
            .layer(shared(from_fn_with_state(access.gate.clone(), crate::auth::identify)))
            .layer(option_layer(cors))
            .layer(shared(from_fn_with_state(Arc::new(access), guard::admit)))
            // This layer is outermost, so that the body limits also apply to rejected requests.
            .layer(shared(from_fn_with_state(timeouts, deliver)));
        Self { router, tls }
    }
}

/// Decides which responses are compressed. Pages and data are compressed. Streams are not, because they must not be
/// delayed. Neither are files, because they must arrive unchanged.
#[derive(Debug, Clone, Copy)]
struct IsWorthCompressing;

impl Predicate for IsWorthCompressing {
    fn should_compress<B: HttpBody>(&self, response: &http::Response<B>) -> bool {
        let headers = response.headers();
        let is_eligible = match media::content_type(headers).unwrap_or_default() {
            // Compress HTML even if its length is unknown. An unknown length usually indicates a stream, but a page is
            // always sent in one piece.
            "text/html" => response.body().size_hint().exact().is_none_or(is_large),
            "application/json" | "text/javascript" => {
                response.body().size_hint().exact().is_some_and(is_large)
            }
            _ => false,
        };
        let excluded = [MESOS_STREAM, CONTENT_DISPOSITION, CONTENT_RANGE];
        is_eligible && excluded.iter().all(|name| !headers.contains_key(name))
    }
}

/// Whether `Accept-Encoding` lists `coding` with a quality above zero.
pub fn accepts(headers: &HeaderMap, coding: &str) -> bool {
    let mut listed = media::listed(headers, ACCEPT_ENCODING);
    listed.any(|(name, weight)| name.eq_ignore_ascii_case(coding) && weight > 0.0)
}

pub(super) fn is_large(length: u64) -> bool {
    length >= WORTH_COMPRESSING
}

fn is_prompt(request: &Request) -> bool {
    let path = request.uri().path().trim_end_matches('/');
    path.ends_with("/events")
        || (ALWAYS_PROMPT.contains(&path)
            && request.body().size_hint().upper().is_some_and(|length| length <= PROMPT_BODY))
}

/// Uses a worker thread to handle a request and compress the response, unless the request must be answered promptly.
async fn on_a_worker(request: Request, next: Next) -> Response {
    if is_prompt(&request) {
        return next.run(request).await;
    }
    let work = audit::carry(async move { compressed(next.run(request).await).await });
    let answer = workers::run(work).await;
    answer.unwrap_or_else(|_| {
        (StatusCode::INTERNAL_SERVER_ERROR, "this request could not be handled").into_response()
    })
}

/// Compresses the body on the current thread, rather than later on the thread that sends the response.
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
async fn deliver(State(timeouts): State<Timeouts>, request: Request, next: Next) -> Response {
    let (request, must_close) = body::supervise(request, timeouts);
    let mut response = answers::charged(next.run(request).await, &answers::BUDGET);
    let headers = response.headers_mut();
    let is_event_stream = headers
        .get(CONTENT_TYPE)
        .is_some_and(|kind| kind.as_bytes().starts_with(b"text/event-stream"));
    if is_event_stream || headers.contains_key(MESOS_STREAM) {
        headers.insert(ACCEL_BUFFERING, HeaderValue::from_static("no"));
    }
    if must_close.load(Ordering::Acquire) {
        headers.insert(CONNECTION, HeaderValue::from_static("close"));
    }
    response
}
