//! What the core asks of its host.

use model::content::messages::{Request, Seeded};
use model::{AgentId, RecordWrite};

/// One thing to do. The writes of a command are committed before anything is sent.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Write a record.
    Persist(RecordWrite),
    /// Subscribe to [`model::copying::ROLE`]. The master passes on our messages only for a framework with that role.
    JoinRole,
    /// Send a request to an agent. The service adds the keys.
    Tell(AgentId, Request),
    /// More is known of the folders that instances have had since before 0.33.0.
    CopiesReported,
    /// An agent has just said this of the volumes that a tree or an image fills.
    Seeded(AgentId, Vec<Seeded>),
    /// It is time to look again at the unwritten volumes of this agent.
    ReviewTies(AgentId),
    /// An agent with unwritten volumes has looked at them again.
    Surveyed(AgentId),
}
