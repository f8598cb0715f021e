//! What this part tells the scheduler.

use std::time::Duration;

use model::{AgentId, OfferId, Role, TaskId};
use proto::mesos::v1;

use crate::JobId;

/// Something that concerns other parts.
#[derive(Debug, Clone, PartialEq)]
pub enum Event {
    /// Jobs are a framework of their own, so this goes to the master over their own subscription.
    Call(Call),
    /// The job or one of its runs has changed, or it is gone.
    Changed(JobId),
}

/// A call of the scheduler API.
#[derive(Debug, Clone, PartialEq)]
pub enum Call {
    /// Launches tasks, and declines the rest of the offer for the duration `refuse`.
    Launch {
        offer: OfferId,
        tasks: Vec<v1::TaskInfo>,
        refuse: Duration,
    },
    Decline {
        offers: Vec<OfferId>,
        refuse: Duration,
    },
    /// Subscribes to these roles. Each says whether its offers are suppressed.
    SetRoles(Vec<(Role, bool)>),
    Revive(Role),
    Suppress(Role),
    Kill {
        task: TaskId,
        agent: Option<AgentId>,
    },
    /// Asks for the states of these tasks, or of all if there are none.
    Reconcile(Vec<(TaskId, Option<AgentId>)>),
}
