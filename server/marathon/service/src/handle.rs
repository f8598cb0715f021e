//! Access to the core for the HTTP handlers and the console.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use coordination::{NoSpace, Storage};
use host::clock::Clock;
use marathon_core::effect::Reply;
use marathon_core::{Command, Marathon, Snapshot};
use model::{Instant, RequestId, Timestamp};
use tokio::sync::watch;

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
        if core.send(command(pending.id)).await.is_err() {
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

    /// Scales apps that scale themselves. Returns once that is stored, or this process has stopped leading.
    pub async fn autoscale(&self, orders: Vec<marathon_core::scaling::Order>) {
        // The next leader's watcher decides afresh.
        let _ = self.ask(|request| Command::Autoscale { request, orders }).await;
    }

    /// The same to put apps to sleep, each with those that sleep with it.
    pub async fn put_to_sleep(&self, apps: Vec<model::AppId>) {
        let _ = self.ask(|request| Command::SetAsleep { request, apps, is_asleep: true }).await;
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
pub(super) type Replies = Arc<driver::Replies<Reply>>;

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
}
