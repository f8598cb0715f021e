//! Triggers a snapshot when one is due. Also purges the log entries that are covered by the oldest snapshot still on
//! disk.

use std::time::Duration;

use host::trouble::Trouble;
use openraft::RaftMetrics;
use openraft::metrics::WaitError;
use tracing::{error, info, warn};

use super::Snapshots;
use crate::log::LogStore;
use crate::raft::{Image, Raft, StateStore, TypeConfig};

/// How long to wait before retrying a snapshot that could not be written.
const RETRY: Duration = Duration::from_secs(5);
/// How long raft may take to register a snapshot that is on disk.
const REGISTER_TIMEOUT: Duration = Duration::from_secs(10);

/// Raft has stopped, so there is nothing left to do.
struct Ended;

/// Keeps the log short. Runs on raft's runtime; all slow work happens on other threads.
pub(crate) struct SnapshotScheduler {
    pub(crate) raft: Raft,
    pub(crate) log: LogStore,
    pub(crate) snapshots: Snapshots,
    /// The next snapshot is due once the log has grown by this many bytes. If the last snapshot is larger than this
    /// value, the snapshot's size is the threshold instead.
    pub(crate) log_bytes: u64,
    /// This node writes a snapshot once the log has grown by this percentage of the threshold (see `log_bytes`). Each
    /// master uses a different percentage, so that the masters do not all write snapshots at once.
    pub(crate) stagger_percent: u64,
}

impl SnapshotScheduler {
    /// Runs until raft has stopped or the node stops.
    pub(crate) async fn run(self) {
        // If the node is dropped without a shutdown, this task ends and drops `_stop`. That cancels any snapshot that
        // is being written.
        let _stop = self.snapshots.stop_when_dropped();
        tokio::select! {
            () = self.snapshots.closed() => {}
            ended = self.write_snapshots() => {
                if ended.is_err() {
                    tracing::debug!("raft has stopped, so no more snapshots are written");
                }
            }
        }
    }

    async fn write_snapshots(&self) -> Result<(), Ended> {
        // An earlier process may have written a snapshot and then exited before it purged the log.
        self.purge().await?;
        // The value of the log's growth counter when the last snapshot was taken. The initial value is 0, because the
        // counter measures growth since the snapshot that this process loaded at startup.
        let mut written_at = 0;
        let mut trouble = Trouble::default();
        loop {
            let due =
                self.log_bytes.max(self.snapshots.newest_bytes()) / 100 * self.stagger_percent;
            self.log.grown_to(written_at + due).await;
            let position = self.log.growth();
            let image = self.raft.with_state_machine(|state: &mut StateStore| {
                let image = state.image();
                Box::pin(async move { image })
            });
            let image = image.await.map_err(|_| Ended)?;
            match self.snapshots.save(image.clone()).await {
                Ok(()) => {
                    written_at = position;
                    trouble.ended();
                    self.register_with_raft(image).await?;
                }
                Err(error) => {
                    let message = error.sentence();
                    if trouble.failed(&message) {
                        error!(
                            "could not write a snapshot, so the log cannot be purged: {message}"
                        );
                    }
                    tokio::time::sleep(RETRY).await;
                }
            }
        }
    }

    /// Registers a durable snapshot with raft and purges the log.
    async fn register_with_raft(&self, image: Image) -> Result<(), Ended> {
        let applied = image.applied;
        let set = self.raft.with_state_machine(|state: &mut StateStore| {
            state.set_snapshot(image);
            Box::pin(async {})
        });
        set.await.map_err(|_| Ended)?;
        self.raft.trigger().snapshot().await.map_err(|_| Ended)?;
        let wait = self.raft.wait(Some(REGISTER_TIMEOUT));
        let is_registered = |metrics: &RaftMetrics<TypeConfig>| metrics.snapshot >= applied;
        match wait.metrics(is_registered, "raft has registered the snapshot").await {
            Ok(_) => {}
            Err(WaitError::Timeout(..)) => {
                // A time-out can simply mean that the process was paused. The snapshot is still valid; only the purge
                // of the log is postponed until the next snapshot.
                warn!(
                    "raft did not register a snapshot in time; the log will be purged after the next snapshot"
                );
                return Ok(());
            }
            Err(WaitError::ShuttingDown) => return Err(Ended),
        }
        let (index, bytes) = (applied.map(|id| id.index()), self.snapshots.newest_bytes());
        info!(log.index = index, snapshot.bytes = bytes, "wrote a snapshot of {bytes} bytes");
        self.purge().await
    }

    async fn purge(&self) -> Result<(), Ended> {
        match self.snapshots.oldest() {
            Some(oldest) => self.raft.trigger().purge_log(oldest).await.map_err(|_| Ended),
            None => Ok(()),
        }
    }
}
