//! The state of one leadership term: the driver's handle and everything else that lasts only for that term.

use std::sync::Arc;
use std::time::Duration;

use coordination::Storage;
use driver::{Busy, Handle, Replies};
use master_core::{Command, Reply, Snapshot};
use model::RequestId;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use web::streams::Budget;

use super::first_events::FirstEvents;
use super::libprocess::{Logins, Sessions};
use super::links::Links;
use super::meters::TimedMaster;
use super::state_cache::StateCache;
use super::streams::Streams;
use super::use_reports::UseReports;

/// How long a call waits for space in the core's inbox.
const INBOX_TIMEOUT: Duration = Duration::from_secs(5);

/// State that HTTP handlers and agent links share while this process is the leader.
#[derive(Debug)]
pub struct Leading {
    pub handle: Handle<TimedMaster>,
    pub streams: Streams,
    pub(crate) first_events: FirstEvents,
    pub(crate) logins: Logins,
    pub(crate) sessions: Sessions,
    pub links: Links,
    pub(crate) use_reports: UseReports,
    pub(crate) replies: Replies<Reply>,
    pub state_cache: Arc<StateCache>,
    pub tracker: TaskTracker,
    /// Cancelled when the leadership ends.
    pub ended: CancellationToken,
}

impl Leading {
    pub fn new(
        handle: Handle<TimedMaster>,
        budget: Budget,
        tracker: TaskTracker,
        ended: CancellationToken,
    ) -> Arc<Self> {
        Arc::new(Self {
            handle,
            streams: Streams::new(budget),
            first_events: FirstEvents::default(),
            logins: Logins::default(),
            sessions: Sessions::default(),
            links: Links::default(),
            use_reports: UseReports::default(),
            replies: Replies::default(),
            state_cache: Arc::default(),
            tracker,
            ended,
        })
    }

    /// Returns the latest committed state.
    pub fn snapshot(&self) -> Arc<Snapshot> {
        self.handle.snapshot()
    }

    /// Waits until the leader holds its lease, without which it may send no event, not even one that is already
    /// queued. Returns false if the leadership ends first.
    pub(crate) async fn may_send(&self) -> bool {
        tokio::select! {
            biased;
            () = self.ended.cancelled() => false,
            () = self.handle.lease().held() => true,
        }
    }

    /// Sends a command, waiting while the inbox is full.
    ///
    /// # Errors
    /// When the leadership is over.
    pub async fn send(&self, command: Command) -> Result<(), Busy> {
        self.handle.send(command).await
    }

    /// Sends a command in the background, for callers that must not block.
    pub(crate) fn send_in_background(self: &Arc<Self>, command: Command) {
        let leading = Arc::clone(self);
        self.tracker.spawn(async move {
            // Ignore errors. Sending fails only if this master is no longer the leader, and then the command no longer
            // matters.
            let _ = leading.send(command).await;
        });
    }

    /// Sends a call to the core and waits for the reply.
    ///
    /// # Errors
    /// When the inbox stays full for [`INBOX_TIMEOUT`], or leadership has ended.
    pub async fn call(&self, command: impl FnOnce(RequestId) -> Command) -> Result<Reply, Busy> {
        let mut expected = self.replies.expect();
        let sending = self.send(command(expected.id));
        tokio::time::timeout(INBOX_TIMEOUT, sending).await.unwrap_or(Err(Busy::Full))?;
        tokio::select! {
            reply = expected.reply() => reply.ok_or(Busy::Stopped),
            () = self.ended.cancelled() => Err(Busy::Stopped),
        }
    }

    /// Notifies the core when the replicated log runs out of disk space, and when space is available again.
    pub(crate) async fn report_disk_space(&self, mut storage: Storage) {
        let mut was_full = false;
        loop {
            let is_full = storage.is_full();
            if is_full != was_full && self.send(Command::Storage { is_full }).await.is_err() {
                return;
            }
            was_full = is_full;
            storage.changed().await;
        }
    }
}
