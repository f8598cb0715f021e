//! What this part tells the scheduler.

use model::AgentId;
use model::content::messages::Seeded;

/// Something that concerns other parts.
#[derive(Debug, Clone, PartialEq)]
pub enum Event {
    /// What is known of the writable folders from before 0.33.0 has changed, or discovery has ended.
    CopiesReported,
    /// An agent has reported the state of its volumes that were filled from a tree or an image.
    Seeded(AgentId, Vec<Seeded>),
    /// It is time to look again at the unwritten volumes of this agent.
    ReviewTies(AgentId),
    /// An agent with unwritten volumes has answered a request for its inventory.
    Surveyed(AgentId),
}
