//! Event streams for frameworks and operators: RecordIO records in a chunked HTTP response, with heartbeats.
//!
//! Compat: each record is a chunk of its own, as in Mesos, because some libraries take only one event from a chunk.
//! Several chunks still share a write.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::header::CONTENT_TYPE;
use axum::response::Response;
use bytes::Bytes;
use driver::Busy;
use futures_util::stream;
use master_core::{Command, StreamId};
use tokio::time::{Interval, MissedTickBehavior, interval};
use web::operator::transport::Media;
use web::streams::Reader;

use crate::leading::Leading;
use crate::streams::{Queues, Streams};
use crate::subscription::Subscription;

/// Encodes the queued events of one API (scheduler or operator) as RecordIO records for one client.
pub(super) trait Encoder: Send + Sync + 'static {
    /// The type of event that the core queues.
    type Event: Send + Sync + 'static;

    /// Returns the queues of this API.
    fn queues(streams: &Streams) -> &Queues<Self::Event>;
    /// Returns the encoding that the client asked for.
    fn media(&self) -> Media;
    /// Whether the event is SUBSCRIBED, after which the heartbeats start.
    fn is_subscribed(event: &Self::Event) -> bool;
    /// Encodes an event, and charges the record to `reader`; `None` if the client may not see the event.
    fn record(
        &self,
        event: &Self::Event,
        leading: &Leading,
        reader: &Reader,
    ) -> impl Future<Output = Option<Bytes>> + Send;
    /// Encodes a heartbeat.
    fn heartbeat(&self) -> Bytes;
}

/// A stream that is being read.
struct OpenStream<E: Encoder> {
    subscription: Subscription<E::Event>,
    encoder: E,
    /// The heartbeat timer; `None` until SUBSCRIBED has been sent.
    heartbeats: Option<Interval>,
    /// Whether the heartbeat that directly follows SUBSCRIBED is still to be sent.
    owes_heartbeat: bool,
}

/// Opens a stream, and sends `command` to tell the core about the new stream. Returns the stream id and the streaming
/// response.
pub(super) async fn open<E: Encoder>(
    leading: Arc<Leading>,
    encoder: E,
    command: impl FnOnce(StreamId) -> Command,
) -> Result<(StreamId, Response), Busy> {
    let subscription = Subscription::open(leading, E::queues, command).await?;
    let (id, reader) = (subscription.id.clone(), subscription.events.reader.clone());
    let media = encoder.media();
    let open_stream = OpenStream { subscription, encoder, heartbeats: None, owes_heartbeat: false };
    let mut response = Response::new(open_stream.into_body());
    response.headers_mut().insert(CONTENT_TYPE, media.content_type());
    reader.guard(&mut response);
    Ok((id, response))
}

impl<E: Encoder> OpenStream<E> {
    fn into_body(self) -> Body {
        Body::from_stream(stream::unfold(self, |mut open_stream| async move {
            let chunk = open_stream.next().await?;
            Some((Ok::<_, !>(chunk), open_stream))
        }))
    }

    /// Returns the next chunk, or `None` at the end of the stream.
    async fn next(&mut self) -> Option<Bytes> {
        let Subscription { leading, events, .. } = &mut self.subscription;
        let chunk = loop {
            if std::mem::take(&mut self.owes_heartbeat) {
                break self.encoder.heartbeat();
            }
            let event = tokio::select! {
                biased;
                () = leading.ended.cancelled() => return None,
                () = next_heartbeat(&mut self.heartbeats) => break self.encoder.heartbeat(),
                event = events.next() => event?,
            };
            let record = self.encoder.record(&event, leading, &events.reader).await;
            if E::is_subscribed(&event) {
                let period = leading.snapshot().config.heartbeat_interval;
                (self.heartbeats, self.owes_heartbeat) = (Some(heartbeats(period)), true);
                break record?;
            }
            if let Some(record) = record {
                break record;
            }
        };
        leading.may_send().await.then_some(chunk)
    }
}

/// Returns an interval that first ticks after `period`.
fn heartbeats(period: Duration) -> Interval {
    let period = period.max(Duration::from_millis(1));
    let mut interval = interval(period);
    interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
    interval.reset();
    interval
}

async fn next_heartbeat(heartbeats: &mut Option<Interval>) {
    match heartbeats {
        Some(heartbeats) => {
            heartbeats.tick().await;
        }
        None => std::future::pending().await,
    }
}
