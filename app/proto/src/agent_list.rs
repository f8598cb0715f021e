//! The response of `/ekiden/v1/agents`. Unlike the Mesos endpoints, this endpoint reports an agent's machine even if
//! the agent is offline.

use serde::{Deserialize, Serialize};

use crate::mesos::v1::MachineId;

/// All agents known to the leader.
#[derive(Debug, Serialize, Deserialize)]
pub struct AgentList {
    pub agents: Vec<ListedAgent>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ListedAgent {
    pub id: String,
    /// Empty if the agent has been marked as gone.
    pub machine: MachineId,
    /// What its machine calls itself, if that has joined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    pub state: AgentState,
    pub connected: bool,
    /// Whether it has been away for so long that its machine seems lost, or the master has declared it unreachable.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lost: bool,
    /// Number of tasks; `None` unless the agent is registered.
    pub tasks: Option<usize>,
}

/// An agent's administrative state, as set by operators.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AgentState {
    Active,
    Deactivated,
    Draining,
    Drained,
    Gone,
}

impl AgentState {
    /// The name in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Deactivated => "deactivated",
            Self::Draining => "draining",
            Self::Drained => "drained",
            Self::Gone => "gone",
        }
    }
}
