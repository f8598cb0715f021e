//! What the master tells a framework that follows the agents. Offers cannot tell it, since a full agent makes none.
//!
//! The notices are JSON in MESSAGE events. Those right after SUBSCRIBED list all agents, and later ones what has changed.

use std::net::IpAddr;

use proto::mesos::v1::{AgentInfo, Unavailability};
use serde::{Deserialize, Serialize};

use crate::AgentId;

/// News of some agents.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Notice {
    /// An agent without an entry is unreachable or gone.
    pub agents: Vec<(AgentId, Option<Entry>)>,
    /// Whether the framework now knows all agents.
    pub is_complete: bool,
    /// The agents that an operator has removed for good. A notice with any has no other news.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gone: Vec<AgentId>,
}

/// An agent that is registered, or expected back after a failover.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    /// Its host name, domain and attributes, as in its offers.
    pub info: AgentInfo,
    /// What operators have done to it.
    pub standing: Standing,
    /// The address that it announces.
    #[serde(default)]
    pub address: Option<IpAddr>,
    /// Whether its machine answers.
    #[serde(default)]
    pub presence: Presence,
}

/// What the master makes of the silence of an agent's machine, before the agent is unreachable.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Presence {
    /// The machine answers, or nothing is known to the contrary.
    #[default]
    Present,
    /// It gets no traffic and no new tasks, but nothing is stored or killed.
    Suspect,
    /// What may run twice for a moment is replaced.
    Lost,
}

/// What operators have done to an agent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Standing {
    /// Whether it gets no new tasks, as during and after a drain.
    pub is_deactivated: bool,
    /// Whether its drain still waits for tasks that do not leave last.
    pub is_emptying: bool,
    /// Its maintenance window.
    pub window: Option<Unavailability>,
}
