//! Takes the outcome of a framework's subscription from the first event of its stream.

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures_util::TryStreamExt as _;
use proto::mesos::v1::FrameworkId;
use serde::Deserialize;
use wire::audit::Outcome;

use super::Note;
use super::draft::Shared;
use crate::operator::transport::Media;

pub(super) const SUBSCRIBE: &str = "SUBSCRIBE";

/// The part of a scheduler's event that matters here. The server has no other use for a reader of whole events in JSON.
#[derive(prost::Message, Deserialize)]
struct Event {
    #[prost(message, optional, tag = "2")]
    subscribed: Option<Subscribed>,
}

#[derive(prost::Message, Deserialize)]
struct Subscribed {
    #[prost(message, required, tag = "1")]
    framework_id: FrameworkId,
}

/// Keeps the audit entry open until the subscription's first event. The HTTP status does not show the outcome: a
/// rejected subscription also gets status 200, followed by an ERROR event.
pub(super) fn await_subscription(draft: Shared, response: Response) -> Response {
    let Ok(media) = Media::of_content(response.headers()) else { return response };
    let mut draft = Some(draft);
    let read = move |chunk: &Bytes| {
        if let Some(draft) = draft.take()
            && let Some(event) = first_event(media, chunk)
        {
            let note = match event.subscribed {
                Some(it) => {
                    Note::default().with_subject(it.framework_id.value).ended(Outcome::Done)
                }
                None => Note::default().ended(Outcome::Refused),
            };
            draft.edit(|draft| draft.add(note));
        }
    };
    response.map(|body| Body::from_stream(body.into_data_stream().inspect_ok(read)))
}

/// Decodes the first event in `chunk`. The master never splits a record across chunks.
fn first_event(media: Media, chunk: &Bytes) -> Option<Event> {
    let mut parts = chunk.splitn(2, |byte| *byte == b'\n');
    let length: usize = String::from_utf8_lossy(parts.next()?).parse().ok()?;
    media.decode(&chunk.slice_ref(parts.next()?.get(..length)?)).ok()
}
