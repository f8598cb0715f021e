//! The layer that refuses changes with 503 while the replicated log cannot grow.
//!
//! Handlers and cores do not check for room. A change that passes just before the disk fills up is treated like any
//! internal write: it uses what is left of the log, or waits.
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
pub(crate) trait StoringApi {
    /// The largest body that it accepts.
    const MAX_BODY: usize;

    /// Why it cannot store changes; `None` if it can, or if it leaves them to another master.
    fn no_space(&self) -> Option<NoSpace>;
    /// Whether a request that is not a read has to be stored before it is answered.
    fn is_stored(head: &Parts, body: &Bytes) -> bool;
    /// An error in the format that its clients expect.
    fn error(status: StatusCode, message: String) -> Response;
}

/// The middleware. While there is room, it does not touch the request.
pub(crate) async fn refuse<A: StoringApi>(
    State(api): State<A>,
    request: Request,
    next: Next,
) -> Response {
    let no_space = if request.method().is_safe() { None } else { api.no_space() };
    let Some(why) = no_space else { return next.run(request).await };
    let (mut head, body) = request.into_parts();
    let body = match read(body, A::MAX_BODY).await {
        Ok(body) => body,
        Err(error) => return A::error(error.status(), error.to_string()),
    };
    if A::is_stored(&head, &body) {
        return A::error(StatusCode::SERVICE_UNAVAILABLE, why.to_string());
    }
    let bytes = Bytes::clone(&body);
    head.extensions.insert(Arc::new(body));
    next.run(Request::from_parts(head, Body::from(bytes))).await
}

/// Reads the body of a request that [`refuse`] may have read already. Only a few large bodies are held at a time, and
/// this one must not wait for a second turn.
pub(crate) async fn read_once(
    head: &Parts,
    body: Body,
    limit: usize,
) -> Result<Arc<Received>, BodyError> {
    match head.extensions.get::<Arc<Received>>() {
        Some(received) => Ok(Arc::clone(received)),
        None => read(body, limit).await.map(Arc::new),
    }
}
