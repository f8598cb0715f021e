//! Records the history and serves queries about it. The history is built from the snapshots and events that the leading
//! master and Marathon publish.
//!
//! Recording does not delay commands: background tasks watch what the drivers publish and pass records to `store`,
//! which never blocks. The master and Marathon also work without a history.
//!
//! Invariant: only committed changes are recorded, because only those are published.

mod changes;
mod http;
mod sharing;
mod tasks;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use store::{History, Settings, Writer};

pub use self::changes::follow as follow_changes;
pub use self::http::audit;
pub use self::http::cluster_routes;
pub use self::sharing::share;
pub use self::tasks::EarlierTasks;
pub use self::tasks::follow as follow_tasks;

use host::clock::Clock;

/// Name of the database file in the work directory.
pub const FILE: &str = "history.sqlite";

/// Limits of the history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    pub max_age: Duration,
    pub max_bytes: u64,
    /// For the series of use; `None` in a process that has no master to get them from.
    pub max_use_bytes: Option<u64>,
}

/// Opens the history in `folder`; the caller runs the writer.
pub fn open(folder: &Path, bounds: Bounds, clock: Clock) -> (History, Writer) {
    let now = Arc::new(move || clock.wall().as_millis());
    let settings = Settings {
        max_age: bounds.max_age,
        max_bytes: bounds.max_bytes,
        ..Settings::new(folder.join(FILE), now)
    };
    store::open(settings)
}
