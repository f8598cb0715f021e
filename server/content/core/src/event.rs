//! What this part tells the scheduler.

use model::AgentId;
use model::content::messages::Seeded;

/// Something that concerns other parts.
#[derive(Debug, Clone, PartialEq)]
pub enum Event {
    /// More is known of the folders that instances have had since before 0.33.0.
    CopiesReported,
    /// An agent has just said this of the volumes that a tree or an image fills.
    Seeded(AgentId, Vec<Seeded>),
    /// It is time to look again at the unwritten volumes of this agent.
    ReviewTies(AgentId),
    /// An agent with unwritten volumes has looked at them again.
    Surveyed(AgentId),
}
