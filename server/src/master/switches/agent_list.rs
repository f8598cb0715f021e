//! The response of `/ekiden/v1/agents`. Unlike the Mesos endpoints, this endpoint reports an agent's machine even if
//! the agent is offline.

use master_core::{Machine, Snapshot};
use model::AgentId;
use proto::link::AgentDescription;
use proto::mesos::v1::MachineId;
use serde::{Deserialize, Serialize};

/// All agents known to the leader.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct AgentList {
    pub(crate) agents: Vec<ListedAgent>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ListedAgent {
    pub(crate) id: String,
    /// Empty if the agent has been marked as gone.
    pub(crate) machine: MachineId,
    pub(crate) state: AgentState,
    pub(crate) connected: bool,
    /// Number of tasks; `None` unless the agent is registered.
    pub(crate) tasks: Option<usize>,
}

/// An agent's administrative state, as set by operators.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum AgentState {
    Active,
    Deactivated,
    Draining,
    Drained,
    Gone,
}

impl AgentList {
    pub(crate) fn of(snapshot: &Snapshot) -> Self {
        let listed = |id: &AgentId, description: Option<&AgentDescription>| ListedAgent {
            id: id.to_string(),
            machine: description.map(|it| Machine::of(it).id()).unwrap_or_default(),
            state: AgentState::of(snapshot, id),
            connected: snapshot.agents.get(id).is_some_and(|agent| agent.link.is_some()),
            tasks: snapshot.agents.get(id).map(|agent| agent.tasks.len()),
        };
        let known = |id: &AgentId, description: &AgentDescription| listed(id, Some(description));
        let registered = snapshot.agents.iter().map(|(id, it)| known(id, &it.description));
        let recovered = snapshot.recovered_agents.iter().map(|(id, it)| known(id, &it.description));
        let unreachable =
            snapshot.unreachable_agents.iter().map(|(id, it)| known(id, &it.record.description));
        let gone = snapshot.gone_agents.keys().map(|id| listed(id, None));
        Self { agents: registered.chain(recovered).chain(unreachable).chain(gone).collect() }
    }
}

impl AgentState {
    fn of(snapshot: &Snapshot, id: &AgentId) -> Self {
        match snapshot.switches.deactivated.get(id) {
            Some(Some(drain)) if drain.is_drained => Self::Drained,
            Some(Some(_)) => Self::Draining,
            Some(None) => Self::Deactivated,
            None if snapshot.gone_agents.contains_key(id) => Self::Gone,
            None => Self::Active,
        }
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Deactivated => "deactivated",
            Self::Draining => "draining",
            Self::Drained => "drained",
            Self::Gone => "gone",
        }
    }
}
