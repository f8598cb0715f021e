//! What the core asks of its host.

use model::{AgentId, RecordWrite, TaskId};
use overlay::messages::Notice;

/// One thing to do. The writes of a command are committed before anything is sent.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Write a record.
    Persist(RecordWrite),
    /// Subscribe to [`model::copying::ROLE`]. The master passes on the network's messages only for a framework with that role.
    JoinRole,
    /// Send a notice to an agent.
    Tell(AgentId, Notice),
    /// An agent whose network was broken may take instances again.
    WantOffers,
    /// The balancers may have to reach the apps in another way.
    Reroute,
    /// No agent leads new connections to this task any more.
    Withdrawn(TaskId),
}
