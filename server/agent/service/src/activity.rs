//! Counts the work that happens outside the core, for the agent's metrics.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use agent_core::Snapshot;
use tokio::sync::watch;
use tokio::time::Instant;

/// How many recent image pull durations are kept.
const PULLS_KEPT: usize = 100;

/// Counters and timings since the process started.
#[derive(Debug, Clone, Default)]
pub(super) struct Counts {
    pub(super) fetches_succeeded: u64,
    pub(super) fetches_failed: u64,
    /// Failed attempts to stop or remove a container.
    pub(super) destroy_errors: u64,
    pub(super) sandboxes_removed: u64,
    pub(super) sandbox_removals_failed: u64,
    /// Number of sandboxes of ended tasks that the last garbage collection left in place.
    pub(super) sandboxes_pending: u64,
    /// Durations of the most recent image pulls in milliseconds, newest first.
    pub(super) pulls: Vec<f64>,
    /// How long container recovery took at startup.
    pub(super) recovery: Option<Duration>,
}

/// A shared handle to the counts.
#[derive(Debug, Clone, Default)]
pub(super) struct Activity(Arc<Mutex<Counts>>);

impl Activity {
    pub(super) fn counts(&self) -> MutexGuard<'_, Counts> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn record_pull(&self, time: Duration) {
        let mut counts = self.counts();
        counts.pulls.insert(0, time.as_secs_f64() * 1e3);
        counts.pulls.truncate(PULLS_KEPT);
    }

    /// Waits for the end of the recovery that started at `start`, and records its duration.
    pub(super) async fn time_recovery(
        self,
        start: Instant,
        mut snapshot: watch::Receiver<Arc<Snapshot>>,
    ) {
        let is_recovered = snapshot.wait_for(|now| now.is_recovered()).await.is_ok();
        self.counts().recovery = is_recovered.then(|| start.elapsed());
    }
}
