//! Frameworks, and the `/frameworks` endpoint.

use proto::mesos::v1::framework_info::capability;
use wire::mesos::v0;

use crate::frameworks::Framework;
use crate::offers::Offer;
use crate::snapshot::Snapshot;
use crate::view::amounts::{Sum, summary};
use crate::view::{executors, seconds, tasks};

/// Response of `/frameworks`; limited to one framework if an id is given.
pub fn frameworks(snapshot: &Snapshot, id: Option<&str>) -> v0::Frameworks {
    let is_selected = |framework: &Framework| id.is_none_or(|id| id == framework.id.as_str());
    let known = snapshot.frameworks.values().filter(|f| is_selected(f));
    let completed = snapshot.completed_frameworks.iter().filter(|f| is_selected(f));
    v0::Frameworks {
        frameworks: known.map(|f| framework(f, snapshot)).collect(),
        completed_frameworks: completed.map(|f| framework(f, snapshot)).collect(),
        unregistered_frameworks: Vec::new(),
    }
}

/// Returns the resources used by a framework's tasks and executors, and those offered to it.
pub(crate) fn holdings(framework: &Framework, snapshot: &Snapshot) -> (Sum, Sum) {
    let used = Sum::of(framework.held().map(|(_, resources)| resources));
    let offers = framework.offers.iter().filter_map(|id| snapshot.offers.get(id));
    (used, Sum::of(offers.map(|offer| &offer.resources)))
}

pub(crate) fn capabilities(framework: &Framework) -> Vec<String> {
    let names = framework.info.capabilities.iter().filter_map(|capability| {
        let name = capability::Type::try_from(capability.r#type?).ok()?.as_str_name();
        Some(name.to_owned())
    });
    names.collect()
}

pub(crate) fn framework(framework: &Framework, snapshot: &Snapshot) -> v0::Framework {
    let (used, offered) = holdings(framework, snapshot);
    let offers = framework.offers.iter().filter_map(|id| snapshot.offers.get(id));
    v0::Framework {
        tasks: framework.tasks.values().map(|task| tasks::task(task)).collect(),
        unreachable_tasks: framework
            .unreachable_tasks
            .values()
            .map(|task| tasks::task(task))
            .collect(),
        completed_tasks: framework.completed_tasks.iter().map(|task| tasks::task(task)).collect(),
        offers: offers.map(|o| offer(o)).collect(),
        executors: framework.executors.values().map(|it| executors::executor(it)).collect(),
        ..outline(framework, &used, &offered)
    }
}

/// A framework without its tasks, offers and executors.
pub(super) fn outline(framework: &Framework, used: &Sum, offered: &Sum) -> v0::Framework {
    let info = &framework.info;
    let is_multi_role = framework.capabilities.multi_role;
    v0::Framework {
        id: framework.id.to_string(),
        name: info.name.clone(),
        pid: framework.pid.clone(),
        used_resources: used.summary(),
        offered_resources: offered.summary(),
        capabilities: capabilities(framework),
        hostname: info.hostname.clone().unwrap_or_default(),
        webui_url: info.webui_url.clone().unwrap_or_default(),
        active: framework.is_connected(),
        connected: framework.is_connected(),
        recovered: framework.is_recovered(),
        user: info.user.clone(),
        failover_timeout: info.failover_timeout.unwrap_or_default(),
        checkpoint: info.checkpoint.unwrap_or_default(),
        registered_time: seconds(framework.registered_at),
        unregistered_time: framework.unregistered_at.map(seconds).unwrap_or_default(),
        principal: info.principal.clone(),
        resources: Sum::total([used, offered]).summary(),
        reregistered_time: framework.reregistered_at.map(seconds),
        role: (!is_multi_role).then(|| info.role.clone().unwrap_or_else(|| "*".to_owned())),
        roles: is_multi_role.then(|| info.roles.clone()),
        tasks: Vec::new(),
        unreachable_tasks: Vec::new(),
        completed_tasks: Vec::new(),
        offers: Vec::new(),
        executors: Vec::new(),
        labels: tasks::labels(info.labels.as_ref()),
        offer_constraints: offer_constraints(framework),
    }
}

/// Returns the framework's constraints, or an empty object if it has none.
fn offer_constraints(framework: &Framework) -> serde_json::Map<String, serde_json::Value> {
    match serde_json::to_value(framework.constraints.message()) {
        Ok(serde_json::Value::Object(constraints)) => constraints,
        Ok(_) | Err(_) => serde_json::Map::new(),
    }
}

pub(super) fn offer(offer: &Offer) -> v0::Offer {
    v0::Offer {
        id: offer.id.to_string(),
        framework_id: offer.framework.to_string(),
        allocation_info: v0::AllocationInfo { role: offer.role.to_string() },
        slave_id: offer.agent.to_string(),
        resources: summary(&offer.resources),
    }
}
