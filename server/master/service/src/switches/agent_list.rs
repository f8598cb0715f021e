//! Lists the agents for `/ekiden/v1/agents`.

use master_core::{Machine, Snapshot};
use model::AgentId;
use model::roster::Presence;
use proto::agent_list::{AgentList, AgentState, ListedAgent};
use proto::link::AgentDescription;

pub(crate) fn agent_list(snapshot: &Snapshot) -> AgentList {
    let listed = |id: &AgentId, description: Option<&AgentDescription>| ListedAgent {
        id: id.to_string(),
        machine: description.map(|it| Machine::of(it).id()).unwrap_or_default(),
        name: description.and_then(|it| model::v1::machine_name(&it.info)),
        state: state(snapshot, id),
        connected: snapshot.is_in_touch(id),
        lost: snapshot.unreachable_agents.contains_key(id)
            || snapshot.presence_of(id) == Presence::Lost,
        tasks: snapshot.agents.get(id).map(|agent| agent.tasks.len()),
    };
    let known = |id: &AgentId, description: &AgentDescription| listed(id, Some(description));
    let registered = snapshot.agents.iter().map(|(id, it)| known(id, &it.description));
    let recovered = snapshot.recovered_agents.iter().map(|(id, it)| known(id, &it.description));
    let unreachable =
        snapshot.unreachable_agents.iter().map(|(id, it)| known(id, &it.record.description));
    let gone = snapshot.gone_agents.keys().map(|id| listed(id, None));
    AgentList { agents: registered.chain(recovered).chain(unreachable).chain(gone).collect() }
}

fn state(snapshot: &Snapshot, id: &AgentId) -> AgentState {
    match snapshot.switches.deactivated.get(id) {
        Some(Some(drain)) if drain.is_drained => AgentState::Drained,
        Some(Some(_)) => AgentState::Draining,
        Some(None) => AgentState::Deactivated,
        None if snapshot.gone_agents.contains_key(id) => AgentState::Gone,
        None => AgentState::Active,
    }
}
