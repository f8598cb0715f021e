//! What this part tells the scheduler.

use model::TaskId;

/// Something that concerns other parts.
#[derive(Debug, Clone, PartialEq)]
pub enum Event {
    /// The balancers may have to reach the apps in another way.
    Reroute,
    /// No agent routes new connections to this task any more.
    Withdrawn(TaskId),
}
