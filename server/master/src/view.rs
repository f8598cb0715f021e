//! Renders the JSON of the classic endpoints from a [`Snapshot`].
//!
//! Sources: apache/mesos: src/master/readonly_handler.cpp, src/common/http.cpp.

mod agents;
mod amounts;
mod frameworks;
mod metrics;
mod roles;
mod state;
mod tasks;

#[cfg(test)]
mod tests;

pub use agents::{recovered_slaves, slaves};
pub use frameworks::frameworks;
pub use metrics::metrics;
pub use roles::roles;
pub use state::{Facts, state, state_summary};
pub use tasks::{TaskQuery, tasks};

use crate::Snapshot;
use model::Timestamp;

/// Fractional seconds, the time format of Mesos.
fn seconds(time: Timestamp) -> f64 {
    time.as_secs_f64()
}

impl Snapshot {
    /// Returns the numbers of connected and of disconnected agents among those registered.
    pub fn agent_counts(&self) -> (usize, usize) {
        let connected = self.agents.values().filter(|agent| agent.is_connected()).count();
        (connected, self.agents.len() - connected)
    }
}
