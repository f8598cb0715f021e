//! Renders the JSON of the classic (v0) HTTP endpoints from a [`Snapshot`].
//!
//! Sources: apache/mesos: src/master/readonly_handler.cpp, src/common/http.cpp.

mod agents;
mod amounts;
pub(crate) mod cache;
mod directory;
mod executors;
mod frameworks;
mod guarantees;
mod metrics;
mod possible_offers;
mod registry;
mod roles;
mod state;
mod tasks;
pub mod v1;

#[cfg(test)]
mod tests;

pub use agents::{recovered_slaves, slaves};
pub(crate) use amounts::Sum;
pub use cache::{Cache, Fragment};
pub use directory::directory;
pub use frameworks::frameworks;
pub use guarantees::{KeptFree, kept_free};
pub use metrics::metrics;
pub use possible_offers::possible_offers;
pub use registry::registry;
pub use roles::roles;
pub(crate) use roles::{consumed, role_names};
pub use state::{Facts, state, state_summary};
pub use tasks::{TaskQuery, tasks};

use crate::{Agent, Snapshot};
use model::Timestamp;

/// Fractional seconds, the time format of Mesos.
fn seconds(time: Timestamp) -> f64 {
    time.as_secs_f64()
}

impl Snapshot {
    /// Whether the agent's resources may be offered.
    fn is_offerable(&self, agent: &Agent) -> bool {
        agent.is_connected() && !self.switches.is_deactivated(&agent.id)
    }

    fn active_agents(&self) -> usize {
        self.agents.values().filter(|agent| self.is_offerable(agent)).count()
    }

    /// Counts the registered agents, and returns `(connected, disconnected)`.
    pub fn agent_counts(&self) -> (usize, usize) {
        let connected = self.agents.values().filter(|agent| agent.is_connected()).count();
        (connected, self.agents.len() - connected)
    }
}
