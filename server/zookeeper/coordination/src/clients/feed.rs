//! Passes applied log entries to the ZooKeeper server. The state machine never waits for that server: if the server
//! falls too far behind, it skips to the newest state.

use std::sync::{Arc, Mutex};

use tokio::sync::Notify;
use zookeeper_core::{Report, StateMachine};

use crate::execution::free;
use crate::log::lock;

/// Memory limit for the reports queued for the server, in bytes.
const MAX_BYTES: usize = 128 << 20;

#[derive(Debug, Default)]
pub(crate) struct Feed {
    backlog: Mutex<Backlog>,
    changed: Notify,
}

#[derive(Debug, Default)]
struct Backlog {
    state: Arc<StateMachine>,
    /// One report for each log entry up to `state`, listing the changes that the entry made. `None` if some reports are
    /// missing or no ZooKeeper server is running.
    reports: Option<Vec<Report>>,
    bytes: usize,
}

impl Feed {
    /// Publishes a new state. `reports` is `None` if the state was loaded from a snapshot.
    pub(crate) fn push(&self, state: Arc<StateMachine>, reports: Option<Vec<Report>>) {
        let mut backlog = lock(&self.backlog);
        let bytes =
            backlog.bytes.saturating_add(reports.iter().flatten().map(Report::weight).sum());
        match (&mut backlog.reports, reports) {
            (Some(waiting), Some(new)) if bytes <= MAX_BYTES => waiting.extend(new),
            (Some(_), _) => free((backlog.reports.take(), Arc::clone(&backlog.state))),
            (None, _) => {}
        }
        (backlog.state, backlog.bytes) = (state, bytes);
        drop(backlog);
        self.changed.notify_one();
    }

    /// Returns the current state, and starts collecting reports.
    pub(super) fn start(&self) -> Arc<StateMachine> {
        self.take().0
    }

    /// Waits for a new state, and returns it together with the reports collected since the last call.
    pub(super) async fn next(&self) -> (Arc<StateMachine>, Option<Vec<Report>>) {
        self.changed.notified().await;
        self.take()
    }

    fn take(&self) -> (Arc<StateMachine>, Option<Vec<Report>>) {
        let mut backlog = lock(&self.backlog);
        backlog.bytes = 0;
        (Arc::clone(&backlog.state), backlog.reports.replace(Vec::new()))
    }
}
