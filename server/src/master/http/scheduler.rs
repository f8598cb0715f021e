//! `POST /api/v1/scheduler`: calls of frameworks, and their event streams.
//!
//! The checks run in the same order as in Mesos. Checks that need the master's state run in the core.

mod media;
mod stream;

use std::sync::Arc;

use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use master_core::{Command, Refusal, Reply, StreamId, validation};
use prost::Message as _;
use wire::mesos::v1::scheduler::{self, Call, call};

use self::media::Media;
use super::super::Shared;
use super::super::leading::Leading;
use super::answer;
use crate::web;

/// Header that names the stream of a call.
pub(super) const STREAM_ID: HeaderName = HeaderName::from_static("mesos-stream-id");

/// Maximum size of a call in bytes; enough for an ACCEPT with thousands of tasks.
pub(super) const MAX_CALL: usize = 16 << 20;

/// Answers one call.
pub(super) async fn call(shared: Arc<Shared>, request: Request) -> Response {
    let Some(leading) = shared.leading() else {
        let uri = request.uri();
        let path = uri.path_and_query().map_or(uri.path(), |path| path.as_str());
        return answer::not_leading(&shared, path);
    };
    let (parts, body) = request.into_parts();
    if parts.method != Method::POST {
        return answer::method_not_allowed("POST", &parts.method);
    }
    let media = match Media::of_content(&parts.headers) {
        Ok(media) => media,
        Err((status, problem)) => return answer::text(status, problem),
    };
    let body = match web::full_disk::read_once(&parts, body, MAX_CALL).await {
        Ok(body) => body,
        Err(error) => return answer::text(error.status(), error.to_string()),
    };
    let call = match parse(media, &body) {
        Ok(call) => call,
        Err(problem) => return answer::text(StatusCode::BAD_REQUEST, problem),
    };
    if let Err(problem) = validation::call(&call) {
        let problem = format!("Failed to validate scheduler::Call: {problem}");
        return answer::text(StatusCode::BAD_REQUEST, problem);
    }
    if call.r#type() == call::Type::Subscribe {
        return subscribe(leading, &parts.headers, call).await;
    }
    if call.r#type() == call::Type::Unknown {
        return answer::text(StatusCode::NOT_IMPLEMENTED, "");
    }
    let Some(accepted) = Media::accepted(&parts.headers)
        .or_else(|| (call.r#type() != call::Type::ReconcileOperations).then_some(Media::Json))
    else {
        return not_acceptable();
    };
    let stream = stream_id(&parts.headers);
    let reply =
        leading.call(|request| Command::Call { request, stream, call: Box::new(call) }).await;
    match reply {
        Ok(Reply::Accepted) => StatusCode::ACCEPTED.into_response(),
        Ok(Reply::Done) => StatusCode::OK.into_response(),
        Ok(Reply::Operations(operation_statuses)) => accepted.response(&scheduler::Response {
            r#type: Some(scheduler::response::Type::ReconcileOperations.into()),
            reconcile_operations: Some(scheduler::response::ReconcileOperations {
                operation_statuses,
            }),
        }),
        Ok(Reply::Refused(refusal)) => answer::text(status(&refusal), refusal.to_string()),
        Err(busy) => answer::unavailable(busy),
    }
}

/// Whether this is a call that is stored before it is answered.
pub(super) fn is_stored(headers: &HeaderMap, body: &Bytes) -> bool {
    let call = Media::of_content(headers).ok().and_then(|media| parse(media, body).ok());
    matches!(
        call.as_ref().map(Call::r#type),
        Some(call::Type::Subscribe | call::Type::Teardown | call::Type::UpdateFramework)
    )
}

fn parse(media: Media, body: &Bytes) -> Result<Call, String> {
    match media {
        Media::Protobuf => Call::decode(body.clone())
            .map_err(|_| "Failed to parse body into Call protobuf".to_owned()),
        Media::Json => {
            let value: serde_json::Value = serde_json::from_slice(body)
                .map_err(|error| format!("Failed to parse body into JSON: {error}"))?;
            serde_json::from_value(value)
                .map_err(|error| format!("Failed to convert JSON into Call protobuf: {error}"))
        }
    }
}

fn stream_id(headers: &HeaderMap) -> Option<StreamId> {
    headers.get(STREAM_ID).and_then(|value| value.to_str().ok()).map(StreamId::new)
}

async fn subscribe(leading: Arc<Leading>, headers: &HeaderMap, call: Call) -> Response {
    let Some(media) = Media::accepted(headers) else { return not_acceptable() };
    if headers.contains_key(STREAM_ID) {
        let problem = "Subscribe calls should not include the 'Mesos-Stream-Id' header";
        return answer::text(StatusCode::BAD_REQUEST, problem);
    }
    let id = StreamId::new(uuid::Uuid::new_v4().to_string());
    let events = leading.streams.open(id.clone());
    let subscribe = Box::new(call.subscribe.unwrap_or_default());
    let command = Command::Subscribe { stream: id.clone(), subscribe };
    if let Err(busy) = leading.send(command).await {
        leading.streams.close(&id);
        return answer::unavailable(busy);
    }
    stream::response(leading, id, media, events)
}

fn not_acceptable() -> Response {
    let problem = "Expecting 'Accept' to allow 'application/x-protobuf' or 'application/json'";
    answer::text(StatusCode::NOT_ACCEPTABLE, problem)
}

/// Returns the HTTP status for a refusal.
fn status(refusal: &Refusal) -> StatusCode {
    match refusal {
        Refusal::FrameworkUnknown
        | Refusal::NoStream
        | Refusal::OtherStream { .. }
        | Refusal::Invalid(_)
        | Refusal::NoSuchFramework => StatusCode::BAD_REQUEST,
        Refusal::NotSubscribed => StatusCode::FORBIDDEN,
        Refusal::NotImplemented(_) => StatusCode::NOT_IMPLEMENTED,
    }
}
