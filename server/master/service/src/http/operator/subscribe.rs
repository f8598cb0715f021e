//! SUBSCRIBE: the state of the cluster, followed by every change.

use std::sync::Arc;

use axum::response::{IntoResponse as _, Response};
use bytes::BytesMut;
use master_core::{Change, Command, view};
use proto::mesos::v1::master::{Event, event};
use web::auth::Caller;
use web::operator::transport::Media;

use crate::http::responses;
use crate::http::stream::{self, Encoder};
use crate::http::visibility::visible_change;
use crate::leading::Leading;
use crate::streams::{Queues, Streams};

/// Opens an event stream.
pub(super) async fn subscribe(leading: Arc<Leading>, caller: Caller, media: Media) -> Response {
    let command = |stream| Command::AddSubscriber { stream };
    match stream::open(leading, Subscriber { caller, media }, command).await {
        // The header stops nginx and similar proxies from buffering the stream.
        Ok((_, response)) => ([("x-accel-buffering", "no")], response).into_response(),
        Err(busy) => responses::unavailable(busy),
    }
}

/// A subscriber to the operator event stream. All subscribers share the same `Change` values, but each change is
/// rendered separately for each subscriber.
#[derive(Clone)]
struct Subscriber {
    caller: Caller,
    media: Media,
}

impl Encoder for Subscriber {
    type Event = Change;

    fn queues(streams: &Streams) -> &Queues<Change> {
        &streams.operators
    }

    fn media(&self) -> Media {
        self.media
    }

    fn is_subscribed(change: &Change) -> bool {
        matches!(change, Change::Subscribed(_))
    }

    fn write(&self, change: &Change, chunk: &mut BytesMut) {
        if let Some(change) = visible_change(&self.caller, change) {
            self.media.write(&view::v1::event(&change), chunk);
        }
    }

    fn write_heartbeat(&self, chunk: &mut BytesMut) {
        let r#type = Some(event::Type::Heartbeat.into());
        self.media.write(&Event { r#type, ..Event::default() }, chunk);
    }
}
