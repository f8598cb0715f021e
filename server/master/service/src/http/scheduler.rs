//! `POST /api/v1/scheduler`: handles calls from frameworks and serves their event streams.
//!
//! The checks run in the same order as in Mesos. Checks that need the master's state run in the core.

mod acknowledgements;
mod acls;
mod principal;

use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{ConnectInfo, Request};
use axum::http::header::CONTENT_TYPE;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use driver::Busy;
use master_core::{Command, Refusal, Reply, Snapshot, StreamId, validation};
use proto::mesos::v1::scheduler::{self, Call, Event, call, event};
use web::auth::Caller;
use web::operator::transport::{self, Media, Rejection};
use web::streams::Reader;

use super::super::Shared;
use super::super::leading::Leading;
use super::responses;
use super::stream::{self, Encoder};
use crate::streams::{Queues, Streams};

/// Header that identifies the subscription stream to which a call belongs.
pub(super) const STREAM_ID: HeaderName = HeaderName::from_static("mesos-stream-id");

/// Maximum size of a call in bytes; enough for an ACCEPT with thousands of tasks.
pub(super) const MAX_CALL: usize = 16 << 20;

/// Answers one call.
pub(super) async fn call(shared: Arc<Shared>, request: Request) -> Response {
    let Some(leading) = shared.leading() else {
        let uri = request.uri();
        let path = uri.path_and_query().map_or(uri.path(), |path| path.as_str());
        return responses::not_leading(&shared, path);
    };
    let (parts, body) = request.into_parts();
    if parts.headers.get(CONTENT_TYPE).is_some_and(|it| it == transport::ACKNOWLEDGEMENTS) {
        return acknowledgements::take(&leading, &parts, body).await.into_response();
    }
    let mut call: Call = match transport::read_call(&parts, body, MAX_CALL).await {
        Ok(call) => call,
        Err(rejection) => return rejection.into_response(),
    };
    let caller = Caller::of(&parts.extensions);
    if let Err(rejection) = admit(&mut call, &caller, &leading.snapshot()) {
        return refuse(call.r#type(), &parts.headers, rejection);
    }
    if call.r#type() == call::Type::Subscribe {
        return subscribe(leading, &parts.headers, call).await;
    }
    if call.r#type() == call::Type::Unknown {
        return responses::text(StatusCode::NOT_IMPLEMENTED, "");
    }
    let Some(accepted) = Media::accepted(&parts.headers)
        .or_else(|| (call.r#type() != call::Type::ReconcileOperations).then_some(Media::Json))
    else {
        return Rejection::not_acceptable().into_response();
    };
    let stream = stream_id(&parts.headers).or_else(|| stream_of_driver(&leading, &parts, &call));
    match submit(&leading, &caller, stream, Box::new(call)).await {
        Ok(Reply::Accepted) => StatusCode::ACCEPTED.into_response(),
        Ok(Reply::Done) => StatusCode::OK.into_response(),
        Ok(Reply::Operations(operation_statuses)) => accepted.response(&scheduler::Response {
            r#type: Some(scheduler::response::Type::ReconcileOperations.into()),
            reconcile_operations: Some(scheduler::response::ReconcileOperations {
                operation_statuses,
            }),
        }),
        Ok(Reply::Refused(refusal)) => responses::text(status(&refusal), refusal.to_string()),
        Err(busy) => responses::unavailable(busy),
    }
}

/// Audits a call, checks that it is well formed and that `caller` may make it, and fills in the principal.
pub(super) fn admit(
    call: &mut Call,
    caller: &Caller,
    snapshot: &Snapshot,
) -> Result<(), Rejection> {
    crate::audit::scheduler_call(call);
    let bad = |problem| Rejection::new(StatusCode::BAD_REQUEST, problem);
    validation::call(call)
        .map_err(|problem| bad(format!("Failed to validate scheduler::Call: {problem}")))?;
    if let Some(name) = caller.name() {
        principal::bind(call, name, snapshot).map_err(bad)?;
    }
    acls::check_roles(caller, call)
        .and_then(|()| acls::check_takeover(caller, call, snapshot))
        .map_err(|problem| Rejection::new(StatusCode::FORBIDDEN, problem))
}

/// Hands an admitted call other than SUBSCRIBE to the core.
pub(super) async fn submit(
    leading: &Leading,
    caller: &Caller,
    stream: Option<StreamId>,
    call: Box<Call>,
) -> Result<Reply, Busy> {
    let rules = acls::rules(caller, &call, &leading.snapshot());
    leading.call(|request| Command::Call { request, stream, call, rules }).await
}

/// Whether the call in a request must be persisted before the response is sent.
pub(super) fn is_stored(headers: &HeaderMap, body: &Bytes) -> bool {
    let call = Media::of_content(headers).and_then(|media| media.decode::<Call>(body));
    call.is_ok_and(|call| needs_disk(call.r#type()))
}

pub(super) fn needs_disk(kind: call::Type) -> bool {
    matches!(kind, call::Type::Subscribe | call::Type::Teardown | call::Type::UpdateFramework)
}

/// Compat: Mesos answers an unauthorized SUBSCRIBE with a stream containing one ERROR event, and other calls with 403.
fn refuse(kind: call::Type, headers: &HeaderMap, rejection: Rejection) -> Response {
    let is_event = kind == call::Type::Subscribe && rejection.status() == StatusCode::FORBIDDEN;
    let Some(media) = Media::accepted(headers).filter(|_| is_event) else {
        return rejection.into_response();
    };
    let message = rejection.text().to_owned();
    let (r#type, error) = (Some(event::Type::Error.into()), Some(event::Error { message }));
    let record = media.record(&Event { r#type, error, ..Event::default() });
    // Clients expect a stream id and a chunked body before they read any event.
    let id = [(STREAM_ID, uuid::Uuid::new_v4().to_string())];
    let chunks = futures_util::stream::iter([Ok::<_, !>(record)]);
    (id, [(CONTENT_TYPE, media.content_type())], Body::from_stream(chunks)).into_response()
}

fn stream_id(headers: &HeaderMap) -> Option<StreamId> {
    headers.get(STREAM_ID).and_then(|value| value.to_str().ok()).map(StreamId::new)
}

/// Compat: mesos-go's libprocess driver sends the call of its `AcceptOffers` to this API, without a stream id.
fn stream_of_driver(leading: &Leading, head: &Parts, call: &Call) -> Option<StreamId> {
    let framework = call.framework_id.as_ref().filter(|_| call.r#type() == call::Type::Accept)?;
    let client = head.extensions.get::<ConnectInfo<SocketAddr>>()?;
    leading.sessions.stream_of(framework, client.ip().to_canonical())
}

async fn subscribe(leading: Arc<Leading>, headers: &HeaderMap, call: Call) -> Response {
    let Some(media) = Media::accepted(headers) else {
        return Rejection::not_acceptable().into_response();
    };
    if headers.contains_key(STREAM_ID) {
        let problem = "Subscribe calls should not include the 'Mesos-Stream-Id' header";
        return responses::text(StatusCode::BAD_REQUEST, problem);
    }
    let subscribe = Box::new(call.subscribe.unwrap_or_default());
    let command = |stream| Command::Subscribe { stream, subscribe, pid: None };
    match stream::open(leading, Framework(media), command).await {
        Ok((id, mut response)) => {
            if let Ok(id) = HeaderValue::try_from(id.as_str()) {
                response.headers_mut().insert(STREAM_ID, id);
            }
            let batches = HeaderValue::from_static(transport::ACKNOWLEDGEMENTS);
            response.headers_mut().insert(transport::ACCEPT_POST, batches);
            response
        }
        Err(busy) => responses::unavailable(busy),
    }
}

/// Encodes the event stream of a subscribed framework.
struct Framework(Media);

impl Encoder for Framework {
    type Event = Event;

    fn queues(streams: &Streams) -> &Queues<Event> {
        &streams.frameworks
    }

    fn media(&self) -> Media {
        self.0
    }

    fn is_subscribed(event: &Event) -> bool {
        event.subscribed.is_some()
    }

    async fn record(&self, event: &Event, _: &Leading, reader: &Reader) -> Option<Bytes> {
        Some(reader.charged(self.0.record(event)))
    }

    fn heartbeat(&self) -> Bytes {
        let r#type = Some(event::Type::Heartbeat.into());
        self.0.record(&Event { r#type, ..Event::default() })
    }
}

/// Returns the HTTP status for a refusal.
pub(super) fn status(refusal: &Refusal) -> StatusCode {
    match refusal {
        Refusal::Switch(master_core::InvalidSwitch::AgentNotFound(_)) => StatusCode::NOT_FOUND,
        Refusal::FrameworkUnknown
        | Refusal::Switch(_)
        | Refusal::NoStream
        | Refusal::WrongStream { .. }
        | Refusal::Invalid(_)
        | Refusal::NoSuchFramework => StatusCode::BAD_REQUEST,
        Refusal::Operation(problem) => crate::operations::status(problem),
        Refusal::NotSubscribed => StatusCode::FORBIDDEN,
        Refusal::NotImplemented(_) => StatusCode::NOT_IMPLEMENTED,
    }
}
