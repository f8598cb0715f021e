//! Transport for the master's and the agent's v1 APIs: calls, responses and events as JSON or protobuf over POST.
//!
//! The checks run in the same order as in Mesos, and fail with the same messages.

mod json;

use axum::body::Body;
use axum::http::header::{self, HeaderMap};
use axum::http::request::Parts;
use axum::http::{HeaderValue, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use bytes::{Bytes, BytesMut};
use net::media;
use prost::Message;
use proto::recordio;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::BodyError;

/// The media type of a stream of messages whose own encoding is in `Message-Content-Type`.
pub const RECORDIO: &str = "application/recordio";
/// Maximum size in bytes of a call to an agent, and of each record in a stream of calls.
pub const MAX_AGENT_CALL: usize = 1 << 20;

/// Why a call was rejected. The reason is sent as plain text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rejection {
    status: StatusCode,
    text: String,
}

impl Rejection {
    pub fn new(status: StatusCode, text: impl Into<String>) -> Self {
        Self { status, text: text.into() }
    }

    pub fn status(&self) -> StatusCode {
        self.status
    }

    pub fn text(&self) -> &str {
        &self.text
    }

    /// Rejects a call that lacks the required `field`. `api` is `master` or `agent`.
    pub fn missing(api: &str, field: &str) -> Self {
        let text = format!("Failed to validate {api}::Call: Expecting '{field}' to be present");
        Self::new(StatusCode::BAD_REQUEST, text)
    }

    /// Rejects a request for which [`Media::accepted`] finds no encoding.
    pub fn not_acceptable() -> Self {
        let text = "Expecting 'Accept' to allow 'application/x-protobuf' or 'application/json'";
        Self::new(StatusCode::NOT_ACCEPTABLE, text)
    }
}

impl From<BodyError> for Rejection {
    fn from(error: BodyError) -> Self {
        Self::new(error.status(), error.to_string())
    }
}

impl IntoResponse for Rejection {
    fn into_response(self) -> Response {
        let mut response = (self.status, self.text).into_response();
        if self.status == StatusCode::METHOD_NOT_ALLOWED {
            response.headers_mut().insert(header::ALLOW, HeaderValue::from_static("POST"));
        }
        response
    }
}

/// The media type of several ACKNOWLEDGE calls in one request, each a RecordIO record of protobuf. Mesos has nothing like it,
/// so a master that takes it says so in the header [`ACCEPT_POST`] of its answer to SUBSCRIBE.
pub const ACKNOWLEDGEMENTS: &str = "application/x-ekiden-acknowledgements";
/// See [`ACKNOWLEDGEMENTS`].
pub const ACCEPT_POST: &str = "accept-post";
/// How many calls such a request may have.
pub const MAX_ACKNOWLEDGEMENTS: usize = 256;

/// Reads the call from the request body, which may be at most `limit` bytes long.
pub async fn read_call<T: DeserializeOwned + Message + Default>(
    head: &Parts,
    body: Body,
    limit: usize,
) -> Result<T, Rejection> {
    require_post(head)?;
    let media = Media::of_content(&head.headers)?;
    media.decode(&*crate::full_disk::read_once(head, body, limit).await?)
}

/// Rejects every other method.
pub fn require_post(head: &Parts) -> Result<(), Rejection> {
    if head.method == Method::POST {
        return Ok(());
    }
    let text = format!(
        "405 Method Not Allowed. Expecting one of {{ 'POST' }}, but received '{}'.",
        head.method
    );
    Err(Rejection::new(StatusCode::METHOD_NOT_ALLOWED, text))
}

/// Whether the body of a request is a stream of calls.
pub fn is_streamed(headers: &HeaderMap) -> bool {
    media::content_type(headers).is_some_and(|name| name.eq_ignore_ascii_case(RECORDIO))
}

/// Encoding of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Media {
    Json,
    Protobuf,
}

impl Media {
    /// Returns the encoding named by `Content-Type`.
    pub fn of_content(headers: &HeaderMap) -> Result<Self, Rejection> {
        let Some(name) = media::content_type(headers) else {
            return Err(Rejection::new(
                StatusCode::BAD_REQUEST,
                "Expecting 'Content-Type' to be present",
            ));
        };
        Self::named(name).ok_or_else(|| {
            Rejection::new(
                StatusCode::UNSUPPORTED_MEDIA_TYPE,
                "Expecting 'Content-Type' of 'application/json' or 'application/x-protobuf'",
            )
        })
    }

    /// Returns the encoding of the records in a stream of calls.
    pub fn of_records(headers: &HeaderMap) -> Result<Self, Rejection> {
        let given = headers.get("message-content-type").cloned();
        let as_content = HeaderMap::from_iter(given.map(|value| (header::CONTENT_TYPE, value)));
        Self::of_content(&as_content).map_err(|Rejection { status, text }| {
            Rejection::new(status, text.replace("'Content-Type'", "'Message-Content-Type'"))
        })
    }

    fn named(name: &str) -> Option<Self> {
        if name.eq_ignore_ascii_case("application/json") {
            Some(Self::Json)
        } else if name.eq_ignore_ascii_case("application/x-protobuf") {
            Some(Self::Protobuf)
        } else {
            None
        }
    }

    /// Returns the encoding that `Accept` allows; JSON if it allows both, as in Mesos.
    pub fn accepted(headers: &HeaderMap) -> Option<Self> {
        let mut allowed = media::listed(headers, header::ACCEPT).map(|(range, _)| range).peekable();
        if allowed.peek().is_none() {
            return Some(Self::Json);
        }
        let mut found = None;
        for range in allowed {
            match Self::named(range) {
                Some(Self::Json) => return Some(Self::Json),
                Some(Self::Protobuf) => found = Some(Self::Protobuf),
                None if range == "*/*" || range.eq_ignore_ascii_case("application/*") => {
                    return Some(Self::Json);
                }
                None => {}
            }
        }
        found
    }

    /// Returns the value of `Content-Type` for this encoding.
    pub const fn content_type(self) -> HeaderValue {
        match self {
            Self::Json => HeaderValue::from_static("application/json"),
            Self::Protobuf => HeaderValue::from_static("application/x-protobuf"),
        }
    }

    /// Decodes a call.
    pub fn decode<T: DeserializeOwned + Message + Default>(
        self,
        body: &Bytes,
    ) -> Result<T, Rejection> {
        let invalid = |text: String| Rejection::new(StatusCode::BAD_REQUEST, text);
        match self {
            Self::Protobuf => T::decode(body.clone())
                .map_err(|_| invalid("Failed to parse body into Call protobuf".to_owned())),
            Self::Json => json::read(body).map_err(invalid),
        }
    }

    fn encode<T: Serialize + Message>(self, message: &T) -> Vec<u8> {
        match self {
            // Messages contain only plain data, so serialising them as JSON cannot fail.
            Self::Json => serde_json::to_vec(message).unwrap_or_default(),
            Self::Protobuf => message.encode_to_vec(),
        }
    }

    /// Encodes `message` as a complete response.
    pub fn response<T: Serialize + Message>(self, message: &T) -> Response {
        ([(header::CONTENT_TYPE, self.content_type())], self.encode(message)).into_response()
    }

    /// Encodes an event as one RecordIO record.
    pub fn record<T: Serialize + Message>(self, event: &T) -> Bytes {
        recordio::encode(&self.encode(event))
    }

    /// Appends an event to `buffer` as one RecordIO record.
    pub fn write<T: Serialize + Message>(self, event: &T, buffer: &mut BytesMut) {
        recordio::encode_into(&self.encode(event), buffer);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn accepted(accept: &[&str]) -> Option<Media> {
        let mut headers = HeaderMap::new();
        for value in accept {
            headers.append(header::ACCEPT, value.parse().unwrap());
        }
        Media::accepted(&headers)
    }

    #[test]
    fn json_is_preferred_where_both_are_accepted() {
        assert_eq!(accepted(&[]), Some(Media::Json));
        assert_eq!(accepted(&["*/*"]), Some(Media::Json));
        assert_eq!(accepted(&["application/x-protobuf"]), Some(Media::Protobuf));
        let both = "application/x-protobuf;q=0.9, application/json";
        assert_eq!(accepted(&[both]), Some(Media::Json));
        assert_eq!(accepted(&["text/html"]), None);
    }

    #[test]
    fn the_content_type_may_have_parameters() {
        let mut headers = HeaderMap::new();
        headers.insert(header::CONTENT_TYPE, "application/json; charset=utf-8".parse().unwrap());
        assert_eq!(Media::of_content(&headers).unwrap(), Media::Json);
    }
}
