//! SUBSCRIBE: the state of the cluster, followed by every change.

use std::sync::Arc;

use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use master_core::{Change, Command, InitialState, view};
use proto::mesos::v1::master::{Event, event};
use web::auth::Caller;
use web::operator::transport::Media;
use web::streams::Reader;

use crate::http::responses;
use crate::http::stream::{self, Encoder};
use crate::http::visibility::{sees_change, without_values};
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

/// A subscriber to the operator event stream. All subscribers share the same `Change` values, but each change
/// after the first is rendered separately for each subscriber.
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

    async fn record(&self, change: &Change, leading: &Leading, reader: &Reader) -> Option<Bytes> {
        if let Change::Subscribed(InitialState(state)) = change {
            let (state, caller) = (Arc::clone(state), self.caller.clone());
            return leading.first_events.record(state, caller, self.media, reader.clone()).await;
        }
        let hidden = without_values(&self.caller, change);
        let change = hidden.as_ref().unwrap_or(change);
        sees_change(&self.caller, change)
            .then(|| reader.charged(self.media.record(&view::v1::event(change))))
    }

    fn heartbeat(&self) -> Bytes {
        let r#type = Some(event::Type::Heartbeat.into());
        self.media.record(&Event { r#type, ..Event::default() })
    }
}
