//! Renders the responses of the operator API from a [`Snapshot`].
//!
//! The snapshot may have been filtered by the caller's permissions; hidden entries are simply omitted.

mod events;

use std::collections::BTreeMap;
use std::sync::Arc;

use model::v1::ReservedBy;
use model::{Resources, Role};
use proto::mesos::v1 as pb;
use proto::mesos::v1::master::response::{
    GetAgents, GetExecutors, GetFrameworks, GetOperations, GetState, GetTasks, get_agents,
    get_executors, get_frameworks,
};

use crate::agents::Agent;
use crate::convert::{Form, write_resources};
use crate::frameworks::Framework;
use crate::offers::{Offer, offer_message};
use crate::snapshot::Snapshot;
use crate::tasks::Task;
use crate::update::time_info;
use crate::view::tasks::is_listed;

pub use self::events::event;
pub use super::roles::v1::{quota, roles};

/// Response of GET_STATE.
pub fn state(snapshot: &Snapshot) -> GetState {
    GetState {
        get_tasks: Some(tasks(snapshot)),
        get_executors: Some(executors(snapshot)),
        get_frameworks: Some(frameworks(snapshot)),
        get_agents: Some(agents(snapshot)),
    }
}

/// Response of GET_EXECUTORS. As in Mesos, it does not list built-in executors.
pub fn executors(snapshot: &Snapshot) -> GetExecutors {
    let executors = snapshot.executors().map(|executor| get_executors::Executor {
        executor_info: pb::ExecutorInfo {
            resources: list(&executor.resources, Some(&executor.role)),
            ..(*executor.info).clone()
        },
        agent_id: pb::AgentId { value: executor.agent.to_string() },
    });
    GetExecutors { executors: executors.collect(), ..GetExecutors::default() }
}

/// Response of GET_TASKS. For removed frameworks, it lists only the tasks that have ended.
pub fn tasks(snapshot: &Snapshot) -> GetTasks {
    let unreachable = snapshot.frameworks.values().flat_map(|f| f.unreachable_tasks.values());
    let all = snapshot.frameworks.values().chain(&snapshot.completed_frameworks);
    GetTasks {
        tasks: snapshot.tasks().map(|t| task(t)).collect(),
        unreachable_tasks: unreachable.map(|t| task(t)).collect(),
        completed_tasks: all.flat_map(|f| &f.completed_tasks).map(|t| task(t)).collect(),
        ..GetTasks::default()
    }
}

/// Response of GET_OPERATIONS: those that are under way, or whose outcome has not been acknowledged.
pub fn operations(snapshot: &Snapshot) -> GetOperations {
    let all = snapshot.agents.values().flat_map(|agent| agent.operations.values());
    let shown = all.filter(|it| {
        it.framework_id
            .as_ref()
            .is_none_or(|id| snapshot.frameworks.contains_key(id.value.as_str()))
    });
    GetOperations { operations: shown.map(|it| pb::Operation::clone(it)).collect() }
}

/// Response of GET_AGENTS.
pub fn agents(snapshot: &Snapshot) -> GetAgents {
    let recovered = snapshot.recovered_agents.values();
    GetAgents {
        agents: snapshot.agents.values().map(|a| agent(a, snapshot)).collect(),
        recovered_agents: recovered.map(|record| agent_info(&record.description.info)).collect(),
    }
}

/// Response of GET_FRAMEWORKS.
pub fn frameworks(snapshot: &Snapshot) -> GetFrameworks {
    let completed = snapshot.completed_frameworks.iter();
    GetFrameworks {
        frameworks: snapshot.frameworks.values().map(|f| framework(f, snapshot)).collect(),
        completed_frameworks: completed.map(|f| framework(f, snapshot)).collect(),
        recovered_frameworks: Vec::new(),
    }
}

fn task(task: &Task) -> pb::Task {
    let statuses = task.statuses.iter().filter(|status| is_listed(status));
    pb::Task {
        state: task.state.number(),
        resources: list(&task.resources, Some(&task.role)),
        statuses: statuses.map(|status| (**status).clone()).collect(),
        status_update_state: task.forwarded.as_ref().map(|(state, _)| state.number()),
        status_update_uuid: task.forwarded.as_ref().map(|(_, uuid)| uuid.clone()),
        ..(*task.description).clone()
    }
}

pub(crate) fn agent(agent: &Agent, snapshot: &Snapshot) -> get_agents::Agent {
    let drain = snapshot.switches.drain(&agent.id);
    get_agents::Agent {
        agent_info: agent_info(agent.info()),
        active: snapshot.is_offerable(agent),
        deactivated: Some(snapshot.switches.is_deactivated(&agent.id)),
        version: agent.description.version.clone(),
        pid: Some(agent.pid()),
        registered_time: Some(time_info(agent.registered_at)),
        reregistered_time: agent.reregistered_at.map(time_info),
        total_resources: list(agent.ledger.total(), None),
        allocated_resources: allocated_on(agent, snapshot),
        offered_resources: offered(agent.offers.iter().filter_map(|id| snapshot.offers.get(id))),
        capabilities: agent.description.capabilities.clone(),
        resource_providers: Vec::new(),
        drain_info: drain.map(|drain| drain.info()),
        estimated_drain_start_time: drain.map(|drain| time_info(drain.started_at)),
    }
}

fn agent_info(info: &pb::AgentInfo) -> pb::AgentInfo {
    // An agent with invalid resources is never admitted.
    let total = model::v1::resources_from_v1(&info.resources).unwrap_or_default();
    pb::AgentInfo { resources: list(&total, None), ..info.clone() }
}

pub(crate) fn framework(framework: &Framework, snapshot: &Snapshot) -> get_frameworks::Framework {
    let offers = || framework.offers.iter().filter_map(|id| snapshot.offers.get(id));
    let messages = offers().filter_map(|offer| {
        let agent = snapshot.agents.get(&offer.agent)?;
        let unavailability = snapshot.switches.maintenance.window_of(&agent.description);
        Some(pb::Offer { unavailability, ..offer_message(offer, framework, agent) })
    });
    let inverse = snapshot.inverse_offers.values().filter(|offer| offer.framework == framework.id);
    get_frameworks::Framework {
        framework_info: (*framework.info).clone(),
        active: framework.is_connected(),
        connected: framework.is_connected(),
        recovered: framework.is_recovered(),
        registered_time: Some(time_info(framework.registered_at)),
        reregistered_time: framework.reregistered_at.map(time_info),
        unregistered_time: framework.unregistered_at.map(time_info),
        offers: messages.collect(),
        inverse_offers: inverse.map(|offer| offer.message.clone()).collect(),
        allocated_resources: by_role(framework.held()),
        offered_resources: offered(offers()),
        offer_constraints: Some(framework.constraints.message().clone()),
    }
}

/// Lists the resources that the tasks and executors on an agent hold, by role.
pub(super) fn allocated_on(agent: &Agent, snapshot: &Snapshot) -> Vec<pb::Resource> {
    let tasks =
        agent.tasks.iter().filter_map(|(framework, id)| snapshot.task(framework, id)?.held());
    by_role(tasks.chain(snapshot.executors_on(agent).filter_map(|executor| executor.held())))
}

/// Lists the resources of these offers, by role.
pub(super) fn offered<'a>(offers: impl Iterator<Item = &'a Arc<Offer>>) -> Vec<pb::Resource> {
    by_role(offers.map(|offer| (&offer.role, &offer.resources)))
}

fn by_role<'a>(held: impl Iterator<Item = (&'a Role, &'a Resources)>) -> Vec<pb::Resource> {
    let mut roles: BTreeMap<&Role, Resources> = BTreeMap::new();
    for (role, resources) in held {
        let sum = roles.entry(role).or_default();
        *sum = sum.reported_with(resources);
    }
    roles.into_iter().flat_map(|(role, resources)| list(&resources, Some(role))).collect()
}

/// Lists resources in a form that both older and newer clients can read.
pub(super) fn list(resources: &Resources, allocated_to: Option<&Role>) -> Vec<pb::Resource> {
    write_resources(resources, Form { allocated_to, reservations: ReservedBy::Both })
}
