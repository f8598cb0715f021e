//! Middleware that rejects write requests with 503 while there is no disk space for the replicated log.
//!
//! Neither the handlers nor the Mesos and Marathon cores check for disk space. If a change is accepted just before the
//! disk fills up, it is treated like any internal write: it uses the log's remaining space, or waits.
//!
//! Invariant: a refused request never reaches its handler, so it has changed nothing.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use bytes::Bytes;
use coordination::NoSpace;
use http::StatusCode;
use http::request::Parts;

use super::body::{BodyError, Received, read};

/// An API that stores changes in the replicated log.
pub trait StoringApi {
    /// The largest request body that the API accepts.
    const MAX_BODY: usize;

    /// The reason why changes cannot be stored. `None` if changes can be stored, or if another master is responsible
    /// for storing them.
    fn no_space(&self) -> Option<NoSpace>;
    /// Whether this write request must be persisted before the response is sent.
    fn is_stored(head: &Parts, body: &Bytes) -> bool;
    /// Builds an error response in the format that this API's clients expect.
    fn error(status: StatusCode, message: String) -> Response;
}

/// Middleware that rejects changes while the disk is full. Otherwise requests pass through unchanged.
pub async fn refuse<A: StoringApi>(
    State(api): State<Arc<A>>,
    request: Request,
    next: Next,
) -> Response {
    let no_space = if request.method().is_safe() { None } else { api.no_space() };
    let Some(reason) = no_space else { return next.run(request).await };
    let (mut head, body) = request.into_parts();
    let body = match read(body, A::MAX_BODY).await {
        Ok(body) => body,
        Err(error) => return A::error(error.status(), error.to_string()),
    };
    if A::is_stored(&head, &body) {
        return A::error(StatusCode::SERVICE_UNAVAILABLE, reason.to_string());
    }
    let bytes = Bytes::clone(&body);
    head.extensions.insert(Arc::new(body));
    next.run(Request::from_parts(head, Body::from(bytes))).await
}

/// Reads a request's body, or reuses the body if [`refuse`] has already read it. Reusing the body avoids a wait: each
/// read of a large body takes a permit from a semaphore, so a second read would need a second permit.
pub async fn read_once(head: &Parts, body: Body, limit: usize) -> Result<Arc<Received>, BodyError> {
    match head.extensions.get::<Arc<Received>>() {
        Some(received) => Ok(Arc::clone(received)),
        None => read(body, limit).await.map(Arc::new),
    }
}
