//! `/ui/api/v1/events`: notifies browsers that something has changed.
//!
//! Every component that publishes a snapshot marks the topics that have changed. A stream sends one event for each
//! marked topic, no matter how often the topic was marked in the meantime, and sends it at most once per [`SPACING`]. A
//! slow reader therefore misses only intermediate states.

use std::time::Duration;

use axum::Router;
use axum::http::HeaderMap;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::routing::get;
use console_data::{Change, HEARTBEAT, RESYNC, Topic};
use futures_util::stream::{self, Stream};
use host::clock::Clock;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// Minimum time between two bursts of events on one stream.
const SPACING: Duration = Duration::from_millis(100);
/// Interval between heartbeats on an idle stream. By their absence a page notices that its master is gone.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(1_500);

/// Reconnect delay for browsers. Their default delay is longer than a failover takes.
const RECONNECT: Duration = Duration::from_secs(1);

/// Change counters, one for each topic.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ChangeCounters {
    /// Increases with every change. It starts at the current time in milliseconds, so it also increases across
    /// restarts. Otherwise a browser that reconnects after a restart could send an old revision that happens to equal
    /// the current one, and would not be told to reload.
    revision: u64,
    topics: [u64; Topic::ALL.len()],
}

/// Write side of the feed, which marks topics as changed.
#[derive(Debug, Clone)]
pub struct ChangeFeed(watch::Sender<ChangeCounters>);

/// Read side of the feed, one clone per stream; cheap to clone.
pub type Changes = watch::Receiver<ChangeCounters>;

impl ChangeFeed {
    /// Tells the open pages about new points of use. Never returns.
    pub async fn follow_use(self, usage: observe::usage::Usage) {
        let mut added = usage.additions();
        while added.changed().await.is_ok() {
            self.mark(&[Topic::Metrics]);
        }
    }

    /// Creates a feed in which no topic is marked as changed yet. Returns the feed's write side and read side.
    pub fn new() -> (Self, Changes) {
        let revision = u64::try_from(Clock.wall().as_millis()).unwrap_or_default();
        let (sender, receiver) =
            watch::channel(ChangeCounters { revision, ..ChangeCounters::default() });
        (Self(sender), receiver)
    }

    /// Whether an event stream is open. The route itself holds one receiver.
    pub(crate) fn is_followed(&self) -> bool {
        self.0.receiver_count() > 1
    }

    /// Marks these topics as changed.
    pub fn mark(&self, topics: &[Topic]) {
        if topics.is_empty() {
            return;
        }
        self.0.send_modify(|marks| {
            marks.revision += 1;
            for (count, topic) in marks.topics.iter_mut().zip(Topic::ALL) {
                *count += u64::from(topics.contains(&topic));
            }
        });
    }
}

/// Route of the event stream.
pub(super) fn routes(changes: Changes, stop: CancellationToken) -> Router {
    let changes = std::sync::Arc::new(changes);
    let open = move |headers: HeaderMap| {
        let last = headers.get("last-event-id").and_then(|id| id.to_str().ok()?.parse().ok());
        let retry = stream::iter([Ok(Event::default().retry(RECONNECT))]);
        let events = futures_util::StreamExt::chain(
            retry,
            events(Changes::clone(&changes), last, stop.clone()),
        );
        async {
            Sse::new(events).keep_alive(
                KeepAlive::new()
                    .interval(HEARTBEAT_INTERVAL)
                    .event(Event::default().event(HEARTBEAT).data("{}")),
            )
        }
    };
    Router::new().route("/events", get(open))
}

/// Position of one stream in the feed.
struct Reader {
    changes: Changes,
    seen: ChangeCounters,
    pending: Vec<Event>,
    stop: CancellationToken,
}

fn events(
    mut changes: Changes,
    last: Option<u64>,
    stop: CancellationToken,
) -> impl Stream<Item = Result<Event, !>> {
    let seen = *changes.borrow_and_update();
    // A reconnecting client cannot know what it missed, so tell it to reload everything.
    let missed = last.filter(|last| *last != seen.revision).map(|_| event(RESYNC, seen.revision));
    let reader = Reader { changes, seen, pending: missed.into_iter().collect(), stop };
    stream::unfold(reader, |mut reader| async move {
        while reader.pending.is_empty() {
            let is_closed = tokio::select! {
                () = reader.stop.cancelled() => true,
                changed = reader.changes.changed() => changed.is_err(),
            };
            if is_closed {
                return None;
            }
            tokio::time::sleep(SPACING).await;
            reader.collect();
        }
        let event = reader.pending.pop()?;
        Some((Ok(event), reader))
    })
}

impl Reader {
    /// Queues an event for each topic that has been marked as changed since the last call.
    fn collect(&mut self) {
        let now = *self.changes.borrow_and_update();
        let both = now.topics.iter().zip(&self.seen.topics);
        let marked = Topic::ALL.iter().zip(both).filter(|(_, (now, seen))| now != seen);
        self.pending = marked.map(|(topic, _)| event(topic.name(), now.revision)).collect();
        self.seen = now;
    }
}

fn event(name: &str, revision: u64) -> Event {
    let event = Event::default().event(name).id(revision.to_string());
    event.json_data(Change { revision }).expect("a number always serialises to JSON")
}

#[cfg(test)]
mod tests {
    use futures_util::{FutureExt as _, StreamExt};

    use super::*;

    async fn names(
        stream: &mut (impl Stream<Item = Result<Event, !>> + Unpin),
        count: usize,
    ) -> Vec<String> {
        let mut names = Vec::new();
        for _ in 0..count {
            let text = format!("{:?}", stream.next().await.unwrap().unwrap());
            let known = Topic::ALL.iter().map(|topic| topic.name()).chain([RESYNC]);
            names.extend(
                known.filter(|name| text.contains(&format!("event: {name}"))).map(str::to_owned),
            );
        }
        names.sort();
        names
    }

    #[tokio::test]
    async fn a_topic_marked_often_is_sent_once() {
        let (feed, changes) = ChangeFeed::new();
        let mut stream = Box::pin(events(changes, None, CancellationToken::new()));
        for _ in 0..50 {
            feed.mark(&[Topic::Task, Topic::Agent]);
        }
        assert_eq!(names(&mut stream, 2).await, ["agent", "task"]);
        feed.mark(&[Topic::Leader]);
        assert_eq!(names(&mut stream, 1).await, ["leader"]);
    }

    #[tokio::test]
    async fn a_reconnecting_client_is_told_to_resync() {
        let (feed, changes) = ChangeFeed::new();
        feed.mark(&[Topic::Task]);
        let mut stream = Box::pin(events(changes, Some(0), CancellationToken::new()));
        assert_eq!(names(&mut stream, 1).await, [RESYNC]);
    }

    #[tokio::test]
    async fn a_client_of_an_earlier_process_resyncs_despite_an_equal_change_count() {
        // Neither process has made any changes.
        let (_feed, changes) = ChangeFeed::new();
        let mut stream = Box::pin(events(changes, Some(0), CancellationToken::new()));
        assert_eq!(names(&mut stream, 1).now_or_never(), Some(vec![RESYNC.to_owned()]));
    }

    #[tokio::test]
    async fn streams_end_with_the_server() {
        let (_feed, changes) = ChangeFeed::new();
        let stop = CancellationToken::new();
        let mut stream = Box::pin(events(changes, None, stop.clone()));
        stop.cancel();
        assert!(stream.next().await.is_none());
    }
}
