//! The streams of `ProcessIO` records that carry the output of a task or a session.

use std::io;
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures_util::Stream;
use proto::mesos::v1::DurationInfo;
use proto::mesos::v1::agent::ProcessIo;
use proto::mesos::v1::agent::process_io::{self, Control, Data, control, data};
use web::operator::transport::{Media, RECORDIO, Rejection};

/// The time between two heartbeats.
pub(super) const HEARTBEAT: Duration = Duration::from_secs(30);

/// The encoding of the records, and the matching response headers.
pub(super) struct Encoding {
    pub(super) media: Media,
    headers: HeaderMap,
}

impl Encoding {
    /// Negotiates the encoding of the response. The encoding is taken from the `Accept` header, or from
    /// `Message-Accept` if `Accept` asks for RecordIO.
    pub(super) fn accepted(request: &HeaderMap) -> Result<Self, Rejection> {
        let mut headers = HeaderMap::new();
        headers.insert("x-accel-buffering", HeaderValue::from_static("no"));
        let accepted = request.get(header::ACCEPT).and_then(|value| value.to_str().ok());
        let (accept, content_type) = if accepted.is_some_and(|types| types.contains(RECORDIO)) {
            headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(RECORDIO));
            ("message-accept", "message-content-type")
        } else {
            ("accept", "content-type")
        };
        let wanted: HeaderMap =
            request.get_all(accept).iter().map(|value| (header::ACCEPT, value.clone())).collect();
        let media = Media::accepted(&wanted).ok_or_else(Rejection::not_acceptable)?;
        headers.insert(content_type, media.content_type());
        Ok(Self { media, headers })
    }

    pub(super) fn response(
        self,
        records: impl Stream<Item = io::Result<Bytes>> + Send + 'static,
    ) -> Response {
        (self.headers, Body::from_stream(records)).into_response()
    }
}

pub(super) fn record(kind: data::Type, bytes: Bytes) -> ProcessIo {
    let data = Data { r#type: Some(kind.into()), data: Some(bytes) };
    ProcessIo { r#type: Some(process_io::Type::Data.into()), data: Some(data), control: None }
}

pub(super) fn heartbeat() -> ProcessIo {
    let interval =
        Some(DurationInfo { nanoseconds: HEARTBEAT.as_secs().cast_signed() * 1_000_000_000 });
    let control = Control {
        r#type: Some(control::Type::Heartbeat.into()),
        tty_info: None,
        heartbeat: Some(control::Heartbeat { interval }),
    };
    ProcessIo { r#type: Some(process_io::Type::Control.into()), data: None, control: Some(control) }
}
