//! One leadership: the driver's handle and everything that ends with it.

use std::sync::Arc;
use std::time::Duration;

use coordination::Storage;
use master_core::{Command, Master, Reply, Snapshot};
use model::RequestId;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::links::Links;
use super::replies::Replies;
use super::streams::Streams;
use crate::driver::{Busy, Handle};

/// How long a call waits for room in the core's inbox.
const ROOM_WAIT: Duration = Duration::from_secs(5);

/// What HTTP handlers and agent links use while this process leads.
#[derive(Debug)]
pub(crate) struct Leading {
    pub(crate) handle: Handle<Master>,
    pub(crate) streams: Streams,
    pub(crate) links: Links,
    pub(crate) replies: Replies,
    pub(crate) tracker: TaskTracker,
    /// Cancelled when the leadership ends.
    pub(crate) over: CancellationToken,
}

impl Leading {
    pub(crate) fn new(
        handle: Handle<Master>,
        tracker: TaskTracker,
        over: CancellationToken,
    ) -> Arc<Self> {
        Arc::new(Self {
            handle,
            streams: Streams::default(),
            links: Links::default(),
            replies: Replies::default(),
            tracker,
            over,
        })
    }

    /// Returns the latest committed state.
    pub(crate) fn snapshot(&self) -> Arc<Snapshot> {
        self.handle.snapshot()
    }

    /// Sends a command, waiting while the inbox is full.
    ///
    /// # Errors
    /// When the leadership is over.
    pub(crate) async fn send(&self, command: Command) -> Result<(), Busy> {
        self.handle.send(command).await
    }

    /// Sends a command in the background, for callers that must not block.
    pub(crate) fn send_soon(self: &Arc<Self>, command: Command) {
        let leading = Arc::clone(self);
        self.tracker.spawn(async move {
            // Sending fails only after the leadership has ended, and then nobody needs the command.
            let _ = leading.send(command).await;
        });
    }

    /// Makes a call and waits for its reply.
    ///
    /// # Errors
    /// When the inbox stays full for [`ROOM_WAIT`], or the leadership is over.
    pub(crate) async fn call(
        &self,
        command: impl FnOnce(RequestId) -> Command,
    ) -> Result<Reply, Busy> {
        let mut expected = self.replies.expect();
        let sending = self.send(command(expected.id));
        tokio::time::timeout(ROOM_WAIT, sending).await.unwrap_or(Err(Busy::Full))?;
        tokio::select! {
            reply = expected.reply() => reply.ok_or(Busy::Stopped),
            () = self.over.cancelled() => Err(Busy::Stopped),
        }
    }

    /// Notifies the core when the log runs out of room, and when there is room again.
    pub(crate) async fn tell_storage(&self, mut storage: Storage) {
        let mut told = false;
        loop {
            let is_full = storage.is_full();
            if is_full != told && self.send(Command::Storage { is_full }).await.is_err() {
                return;
            }
            told = is_full;
            storage.changed().await;
        }
    }
}
