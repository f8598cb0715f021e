//! The core's representation of Mesos resource offers.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use model::{AgentId, Attributes, OfferId, Resources, Role, Timestamp};

/// The attribute that stands for the region of an agent's fault domain, in offers and in constraints.
pub const REGION: &str = "@region";
/// The same for its zone.
pub const ZONE: &str = "@zone";
/// The attribute of an agent that is in another region than the master.
pub const REMOTE: &str = "@remote";
/// The attribute of an agent that has failed to set up the cluster's network.
pub const DETACHED: &str = "@detached";

/// Resources of one agent that are offered to one role.
#[derive(Debug, Clone, PartialEq)]
pub struct Offer {
    /// Its id.
    pub id: OfferId,
    /// The agent.
    pub agent: AgentId,
    /// The agent's hostname.
    pub host: Arc<str>,
    /// The offered resources.
    pub resources: Resources,
    /// The agent's attributes, used to evaluate placement constraints.
    pub attributes: Arc<Attributes>,
    /// The role that the resources are allocated to.
    pub role: Role,
    /// The agent's maintenance window.
    pub unavailability: Option<Unavailability>,
}

impl Offer {
    /// Whether its agent should run no tasks at `wall`. See [`Unavailability::avoided`] for `lead`.
    pub fn is_avoided(&self, lead: Option<Duration>, wall: Timestamp) -> bool {
        self.unavailability.and_then(|it| it.avoided(lead)).is_some_and(|it| it.contains(&wall))
    }
}

/// The master's request to vacate an agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InverseOffer {
    pub id: OfferId,
    pub agent: AgentId,
    pub unavailability: Unavailability,
}

/// A drain or a maintenance window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Unavailability {
    pub start: Timestamp,
    pub end: Option<Timestamp>,
}

impl Unavailability {
    /// The period during which the agent should run no tasks. The period begins `lead` before the unavailability
    /// starts.
    ///
    /// An unavailability is a maintenance window if it has an end time, and a drain if it has none. If `lead` is
    /// `None`, maintenance windows are ignored and only drains count.
    pub fn avoided(self, lead: Option<Duration>) -> Option<Range<Timestamp>> {
        let lead = if self.end.is_some() { lead? } else { lead.unwrap_or_default() };
        let lead = i64::try_from(lead.as_millis()).unwrap_or(i64::MAX);
        let start = Timestamp::from_millis(self.start.as_millis().saturating_sub(lead));
        Some(start..self.end.unwrap_or(Timestamp::from_millis(i64::MAX)))
    }
}
