//! Access to the core for the HTTP handlers and the console.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use coordination::{NoSpace, Storage};
use host::clock::Clock;
use marathon_core::effect::Reply;
use marathon_core::{Command, Marathon, Snapshot};
use model::{Instant, RequestId, Timestamp};
use tokio::sync::{oneshot, watch};

use super::config::MarathonConfig;
use super::event_stream::{EventStream, Events};

/// How long a change waits for a suspended leader to get its lease back.
const LEASE_WAIT: Duration = Duration::from_millis(2_500);

/// Why the core did not reply to a request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AskError {
    /// Another process leads, or no process does.
    #[error("this Marathon is not the leader")]
    NotLeading,
    /// This process was the leader when the request arrived, but has lost leadership; the change may or may not be
    /// stored.
    #[error(
        "this Marathon lost its leadership during the change; check whether the change was stored before you try again"
    )]
    LeadershipLost,
}

/// A handle for sending requests to Marathon. It is cheap to clone.
///
/// If Marathon's inbox is full, [`Handle::ask`] waits for room instead of rejecting the request.
#[derive(Debug, Clone)]
pub struct Handle(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    config: MarathonConfig,
    clock: Clock,
    core: watch::Receiver<Option<driver::Handle<Marathon>>>,
    leader: watch::Receiver<Option<Bytes>>,
    replies: Replies,
    events: Events,
    storage: Storage,
}

impl Handle {
    pub(super) fn new(
        config: MarathonConfig,
        clock: Clock,
        core: watch::Receiver<Option<driver::Handle<Marathon>>>,
        leader: watch::Receiver<Option<Bytes>>,
        replies: Replies,
        events: Events,
        storage: Storage,
    ) -> Self {
        Self(Arc::new(Shared { config, clock, core, leader, replies, events, storage }))
    }

    /// Why changes cannot be stored; `None` while they can.
    pub fn no_space(&self) -> Option<NoSpace> {
        self.0.storage.no_space()
    }

    /// Configuration with which Marathon was started.
    pub fn config(&self) -> &MarathonConfig {
        &self.0.config
    }

    /// The `host:port` of the leading Marathon, or `None` if the leader is unknown. Also `None` if this process holds
    /// the election znode but cannot serve requests. That happens when the process is suspended (has no lease), is
    /// still recovering, or has tried to resign and failed.
    pub fn leader(&self) -> Option<String> {
        let is_leading = self.0.core.borrow().as_ref().map(|core| core.lease().is_held());
        let leader = self.0.leader.borrow();
        let leader = leader.as_ref().map(|content| String::from_utf8_lossy(content).into_owned());
        match is_leading {
            Some(true) => leader,
            Some(false) => None,
            None => leader.filter(|leader| *leader != self.0.config.address()),
        }
    }

    /// Latest stored state; `None` while this process does not lead or is suspended.
    pub fn snapshot(&self) -> Option<Arc<Snapshot>> {
        let core = self.0.core.borrow();
        core.as_ref().filter(|core| core.lease().is_held()).map(driver::Handle::snapshot)
    }

    /// A channel that holds a handle to Marathon's core while this process is the leader, and `None` otherwise. Used by
    /// components that watch the core's snapshots.
    pub fn leading(&self) -> watch::Receiver<Option<driver::Handle<Marathon>>> {
        self.0.core.clone()
    }

    /// Sends a command and waits until its outcome is committed. Any snapshot taken afterwards includes that outcome.
    ///
    /// # Errors
    /// If this process is not the leader, or loses leadership in the meantime.
    pub(crate) async fn ask(
        &self,
        command: impl FnOnce(RequestId) -> Command + Send,
    ) -> Result<Reply, AskError> {
        let core = self.0.core.borrow().clone().ok_or(AskError::NotLeading)?;
        if tokio::time::timeout(LEASE_WAIT, core.lease().held()).await.is_err() {
            return Err(AskError::NotLeading);
        }
        let mut pending = self.0.replies.expect();
        if core.send(command(pending.request)).await.is_err() {
            return Err(AskError::NotLeading);
        }
        // Give up if this leader's lease stays expired for `LEASE_WAIT`. A leader that is cut off from the other
        // masters never learns that it was replaced, so the request would otherwise hang.
        let lease_lost = async {
            while tokio::time::timeout(LEASE_WAIT, core.lease().held()).await.is_ok() {
                core.lease().lapsed().await;
            }
        };
        tokio::select! {
            reply = pending.reply() => reply.ok_or(AskError::LeadershipLost),
            () = lease_lost => Err(AskError::LeadershipLost),
        }
    }

    /// Subscribes to future events.
    pub fn events(&self) -> EventStream {
        self.0.events.subscribe()
    }

    /// Subscribes an internal component to future events. The component is not counted among the event stream's
    /// readers.
    pub fn follow_events(&self) -> EventStream {
        self.0.events.follow()
    }

    /// Number of event readers.
    pub(crate) fn readers(&self) -> usize {
        self.0.events.readers()
    }

    /// Sends an event that originates in the HTTP layer (`event_stream_attached`) to all readers of the event stream.
    pub fn publish(&self, event: wire::marathon::Event) {
        self.0.events.publish(event);
    }

    /// Current monotonic time, on the clock that snapshots use.
    pub fn now(&self) -> Instant {
        self.0.clock.now()
    }

    /// Current wall-clock time.
    pub fn wall(&self) -> Timestamp {
        self.0.clock.wall()
    }
}

/// Requests that are waiting for a reply.
#[derive(Debug, Clone, Default)]
pub(super) struct Replies(Arc<ReplyTable>);

#[derive(Debug, Default)]
struct ReplyTable {
    next: AtomicU64,
    waiting: Mutex<BTreeMap<RequestId, oneshot::Sender<Reply>>>,
}

impl Replies {
    /// Allocates a request id, which stays registered for a reply until the returned value is dropped.
    fn expect(&self) -> PendingReply<'_> {
        let request = RequestId(self.0.next.fetch_add(1, Ordering::Relaxed));
        let (sender, answer) = oneshot::channel();
        self.waiting().insert(request, sender);
        PendingReply { replies: self, request, answer }
    }

    /// Passes a reply to the waiting request. It is not an error if the client has gone away.
    pub(super) fn answer(&self, request: RequestId, reply: Reply) {
        if let Some(sender) = self.waiting().remove(&request) {
            let _ = sender.send(reply);
        }
    }

    /// Cancels all pending requests, because the core is gone.
    pub(super) fn drop_all(&self) {
        self.waiting().clear();
    }

    fn waiting(&self) -> std::sync::MutexGuard<'_, BTreeMap<RequestId, oneshot::Sender<Reply>>> {
        // Ignore lock poisoning. Every operation leaves the map consistent, so a thread that panicked while holding the
        // lock cannot have corrupted the map.
        self.0.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A reply that a request is still waiting for. Dropping this value unregisters the request. That happens, for example,
/// when the client disconnects.
struct PendingReply<'a> {
    replies: &'a Replies,
    request: RequestId,
    answer: oneshot::Receiver<Reply>,
}

impl PendingReply<'_> {
    /// The reply; `None` if there will be none.
    async fn reply(&mut self) -> Option<Reply> {
        (&mut self.answer).await.ok()
    }
}

impl Drop for PendingReply<'_> {
    fn drop(&mut self) {
        self.replies.waiting().remove(&self.request);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_without_a_core_reports_other_leaders_but_never_itself() {
        let (_core, core) = watch::channel(None);
        let (leads, leader) = watch::channel(Some(Bytes::from_static(b"m1:8080")));
        let config = MarathonConfig::new("m1", 8080);
        let (replies, events) = (Replies::default(), Events::new(1));
        let handle = Handle::new(config, Clock, core, leader, replies, events, Storage::endless());
        assert_eq!(handle.leader(), None);
        leads.send_replace(Some(Bytes::from_static(b"m2:8080")));
        assert_eq!(handle.leader().as_deref(), Some("m2:8080"));
    }

    #[tokio::test]
    async fn a_reply_is_delivered_to_the_request_that_waits_for_it() {
        let replies = Replies::default();
        let (mut first, mut second) = (replies.expect(), replies.expect());
        assert_ne!(first.request, second.request);
        replies.answer(second.request, Reply::Done);
        assert!(matches!(second.reply().await, Some(Reply::Done)));
        assert_eq!(replies.waiting().len(), 1);
        drop(replies.expect());
        assert_eq!(replies.waiting().len(), 1, "a dropped request must be removed");
        replies.drop_all();
        assert!(first.reply().await.is_none());
    }
}
