//! `/state` of the agent, built from a snapshot.
//!
//! Tasks are shown under their executors, and executors under their frameworks.

use std::collections::BTreeMap;

use agent_core::{Executor, Snapshot, Task};
use model::v1::{ReservedBy, resources_from_v1, resources_in_form};
use model::{FrameworkId, Quantity, Resources};
use proto::mesos::v1;
use serde_json::Value;
use web::auth::Caller;
use web::auth::policy::Action;
use web::build_info::Build;
use wire::mesos::v0::{
    self, AgentExecutor, AgentFramework, AgentState, ContainerId, ContainerStatus, IpAddress,
    Label, NetworkInfo, OtherQuantity, QueuedTask, ResourceSummary, TaskStatus,
};

use super::Api;
use super::executors::{self, all_allocated, is_queued, sum};

pub(super) fn state(api: &Api, caller: &Caller, snapshot: &Snapshot) -> AgentState {
    let shared = &api.shared;
    let info = &snapshot.settings.description.info;
    let (live, ended) = frameworks(snapshot);
    let total = snapshot.holdings.total(&info.resources).unwrap_or_default();
    let allocated = all_allocated(snapshot);
    let flags =
        if caller.may_on_all(Action::ViewFlags) { shared.flags.clone() } else { BTreeMap::new() };
    AgentState {
        version: Build::this().classic(),
        start_time: shared.started.as_secs_f64(),
        id: snapshot.id.as_ref().map(ToString::to_string).unwrap_or_default(),
        pid: shared.pid.clone(),
        hostname: shared.hostname.clone(),
        capabilities: capabilities(snapshot),
        drain_config: snapshot.drain_config.and_then(|config| serde_json::to_value(config).ok()),
        estimated_drain_start_time_seconds: snapshot
            .drain_started_at
            .map(|time| time.nanoseconds as f64 / 1e9),
        resources: summary_of(&total),
        reserved_resources: reserved(&total, summary_of),
        unreserved_resources: summary_of(&total.unreserved()),
        reserved_resources_full: reserved(&total, full),
        unreserved_resources_full: full(&total.unreserved()),
        reserved_resources_allocated: reserved(&allocated, summary_of),
        unreserved_resources_allocated: summary_of(&allocated.unreserved()),
        attributes: info.attributes.iter().map(attribute).collect(),
        master_hostname: snapshot.master.as_ref().and_then(|master| master.hostname.clone()),
        log_dir: flags.get("log_dir").cloned(),
        flags,
        frameworks: live,
        completed_frameworks: ended,
        ..AgentState::default()
    }
}

/// The reserved resources by role, each formatted by `write`.
fn reserved<T>(resources: &Resources, write: impl Fn(&Resources) -> T) -> BTreeMap<String, T> {
    let by_role = resources.by_reservation().into_iter();
    by_role.map(|(role, resources)| (role.to_string(), write(&resources))).collect()
}

/// Each resource as v1 JSON.
fn full(resources: &Resources) -> Vec<Value> {
    let list = resources_in_form(resources, None, ReservedBy::Both).into_iter();
    list.filter_map(|resource| serde_json::to_value(resource).ok()).collect()
}

fn capabilities(snapshot: &Snapshot) -> Vec<String> {
    let all = &snapshot.settings.description.capabilities;
    all.iter()
        .filter_map(|capability| {
            v1::agent_info::capability::Type::try_from(capability.r#type?).ok()
        })
        .map(|capability| capability.as_str_name().to_owned())
        .collect()
}

fn attribute(attribute: &v1::Attribute) -> (String, Value) {
    let value = match (&attribute.scalar, &attribute.text, &attribute.ranges) {
        (Some(scalar), ..) => Value::from(scalar.value),
        (_, Some(text), _) => Value::from(text.value.as_str()),
        (.., Some(ranges)) => {
            let numbers = model::Ranges::from_pairs(
                ranges.range.iter().map(|range| (range.begin, range.end)),
            );
            Value::from(numbers.to_string())
        }
        (None, None, None) => Value::Null,
    };
    (attribute.name.clone(), value)
}

/// Returns two lists: the frameworks that have live executors, and the frameworks whose executors have all ended.
fn frameworks(snapshot: &Snapshot) -> (Vec<AgentFramework>, Vec<AgentFramework>) {
    snapshot
        .frameworks
        .iter()
        .map(|(id, info)| framework(snapshot, id, info))
        .filter(|framework| {
            !framework.executors.is_empty() || !framework.completed_executors.is_empty()
        })
        .partition(|framework| !framework.executors.is_empty())
}

fn framework(snapshot: &Snapshot, id: &FrameworkId, info: &v1::FrameworkInfo) -> AgentFramework {
    let multi_role = info.capabilities.iter().any(|capability| {
        capability.r#type == Some(v1::framework_info::capability::Type::MultiRole as i32)
    });
    let mut own = executors::shown(snapshot);
    own.retain(|(executor, _)| executor.framework == *id);
    own.sort_by_key(|(executor, _)| &executor.id);
    let view = |(it, members): &(&Executor, Vec<&Executor>)| executor(snapshot, it, members);
    let executors = own.iter().filter(|(it, _)| it.is_live()).map(view).collect();
    own.retain(|(executor, _)| !executor.is_live());
    own.sort_by_key(|(executor, _)| executor.end().map(|end| end.at));
    let completed_executors = own.iter().map(view).collect();
    AgentFramework {
        id: id.to_string(),
        name: info.name.clone(),
        user: info.user.clone(),
        failover_timeout: info.failover_timeout.unwrap_or(0.0),
        checkpoint: info.checkpoint.unwrap_or(false),
        hostname: info.hostname.clone().unwrap_or_default(),
        principal: info.principal.clone(),
        role: (!multi_role).then(|| role_of(info).to_owned()),
        roles: multi_role.then(|| info.roles.clone()),
        executors,
        completed_executors,
    }
}

fn role_of(info: &v1::FrameworkInfo) -> &str {
    info.role.as_deref().unwrap_or("*")
}

fn executor(snapshot: &Snapshot, executor: &Executor, members: &[&Executor]) -> AgentExecutor {
    let info = executors::info(snapshot, executor);
    let all = || members.iter().copied().chain([executor]);
    let tasks = || all().flat_map(|it| snapshot.tasks_of(it).map(move |task| (it, task)));
    let mut held = sum(all().map(|it| executors::allocated(snapshot, it)));
    if executor.custom.is_none() {
        held = sum([held, resources_from_v1(&info.resources).unwrap_or_default()].into_iter());
    }
    let mut view = AgentExecutor {
        id: executor.id.to_string(),
        name: info.name.unwrap_or_default(),
        source: info.source.unwrap_or_default(),
        container: executor.container.to_string(),
        directory: executor.sandbox.clone(),
        resources: summary_of(&held),
        role: tasks().last().and_then(|(_, task)| role(&task.info)),
        labels: labels(info.labels.as_ref()),
        discovery: info.discovery.and_then(|discovery| serde_json::to_value(discovery).ok()),
        ..AgentExecutor::default()
    };
    for (executor, task) in tasks() {
        if task.state.is_terminal() {
            view.completed_tasks.push(task_view(snapshot, task));
        } else if is_queued(executor, task) {
            view.queued_tasks.push(queued(snapshot, task));
        } else {
            view.tasks.push(task_view(snapshot, task));
        }
    }
    view
}

fn task_view(snapshot: &Snapshot, task: &Task) -> v0::Task {
    let info = &task.info;
    v0::Task {
        id: task.key.task.to_string(),
        name: info.name.clone(),
        framework_id: task.key.framework.to_string(),
        executor_id: custom_id(snapshot, task),
        slave_id: snapshot.id.as_ref().map(ToString::to_string).unwrap_or_default(),
        state: task.state.name().to_owned(),
        resources: summary(&info.resources),
        role: role(info),
        statuses: task.statuses.iter().map(status).collect(),
        labels: labels(info.labels.as_ref()),
        discovery: info
            .discovery
            .as_ref()
            .and_then(|discovery| serde_json::to_value(discovery).ok()),
        container: info
            .container
            .as_ref()
            .and_then(|container| serde_json::to_value(container).ok()),
        ..v0::Task::default()
    }
}

/// The id of the task's executor; as in Mesos, it is empty for a built-in one.
fn custom_id(snapshot: &Snapshot, task: &Task) -> String {
    let executor = snapshot.executors.get(&task.executor);
    let custom = executor.filter(|it| it.custom.is_some() || it.shown_parent().is_some());
    custom.map(|executor| executor.shown_id().to_string()).unwrap_or_default()
}

fn queued(snapshot: &Snapshot, task: &Task) -> QueuedTask {
    QueuedTask {
        id: task.key.task.to_string(),
        name: task.info.name.clone(),
        slave_id: snapshot.id.as_ref().map(ToString::to_string).unwrap_or_default(),
        resources: summary(&task.info.resources),
        role: role(&task.info),
        command: task.info.command.as_ref().and_then(|command| serde_json::to_value(command).ok()),
        executor_id: Some(custom_id(snapshot, task)),
        discovery: task
            .info
            .discovery
            .as_ref()
            .and_then(|discovery| serde_json::to_value(discovery).ok()),
    }
}

fn status(status: &v1::TaskStatus) -> TaskStatus {
    let container_status = status.container_status.as_ref().map(|container| ContainerStatus {
        container_id: container.container_id.as_ref().map(container_id),
        network_infos: container.network_infos.iter().map(network_info).collect(),
        cgroup_info: None,
    });
    TaskStatus {
        state: model::TaskState::from_number(status.state)
            .unwrap_or(model::TaskState::Unknown)
            .name()
            .to_owned(),
        timestamp: status.timestamp.unwrap_or_default(),
        labels: labels(status.labels.as_ref()),
        container_status,
        healthy: status.healthy,
    }
}

fn container_id(id: &v1::ContainerId) -> ContainerId {
    ContainerId {
        value: id.value.clone(),
        parent: id.parent.as_deref().map(container_id).map(Box::new),
    }
}

fn network_info(info: &v1::NetworkInfo) -> NetworkInfo {
    let address = |address: &v1::network_info::IpAddress| IpAddress {
        protocol: Some(address.protocol().as_str_name().to_owned()),
        ip_address: address.ip_address.clone(),
    };
    NetworkInfo {
        ip_addresses: info.ip_addresses.iter().map(address).collect(),
        name: info.name.clone(),
        ..NetworkInfo::default()
    }
}

fn labels(labels: Option<&v1::Labels>) -> Vec<Label> {
    let all = labels.into_iter().flat_map(|labels| &labels.labels);
    all.map(|label| Label { key: label.key.clone(), value: label.value.clone() }).collect()
}

fn role(info: &v1::TaskInfo) -> Option<String> {
    let allocated =
        info.resources.iter().find_map(|resource| resource.allocation_info.as_ref()?.role.clone());
    Some(allocated.unwrap_or_else(|| "*".to_owned()))
}

fn summary(resources: &[v1::Resource]) -> ResourceSummary {
    summary_of(&resources_from_v1(resources).unwrap_or_default())
}

fn summary_of(resources: &Resources) -> ResourceSummary {
    let mut summary = ResourceSummary::default();
    for (name, _, quantity) in resources.without_reservations().iter() {
        match (name, quantity) {
            ("cpus", Quantity::Scalar(amount)) => summary.cpus = amount.to_f64(),
            ("mem", Quantity::Scalar(amount)) => summary.mem = amount.to_f64(),
            ("disk", Quantity::Scalar(amount)) => summary.disk = amount.to_f64(),
            ("gpus", Quantity::Scalar(amount)) => summary.gpus = amount.to_f64(),
            // Compat: as in Mesos, a single port is written as a range too.
            ("ports", Quantity::Ranges(ports)) => summary.ports = Some(ranges(ports)),
            (_, Quantity::Scalar(amount)) => {
                summary.others.insert(name.to_owned(), OtherQuantity::Scalar(amount.to_f64()));
            }
            (_, Quantity::Ranges(numbers)) => {
                summary.others.insert(name.to_owned(), OtherQuantity::Text(ranges(numbers)));
            }
            (_, Quantity::Set(items)) => {
                let items: Vec<&str> = items.iter().map(String::as_str).collect();
                summary.others.insert(
                    name.to_owned(),
                    OtherQuantity::Text(format!("{{{}}}", items.join(", "))),
                );
            }
        }
    }
    summary
}

fn ranges(numbers: &model::Ranges) -> String {
    let pairs: Vec<String> = numbers.pairs().map(|(begin, end)| format!("{begin}-{end}")).collect();
    format!("[{}]", pairs.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reserved_resources_are_listed_by_role_and_included_in_the_total() {
        let total = Resources::parse("cpus:4;cpus(web):2").unwrap();
        assert_eq!(summary_of(&total).cpus.to_string(), "6");
        assert_eq!(reserved(&total, summary_of)["web"].cpus.to_string(), "2");
        assert_eq!(full(&total.by_reservation()[&model::Role::from("web")])[0]["role"], "web");
    }

    #[test]
    fn a_single_port_is_shown_as_a_range() {
        let resources = Resources::parse("cpus:0.5;mem:64;ports:[31030-31030]").unwrap();
        let summary = serde_json::to_value(summary_of(&resources)).unwrap();
        assert_eq!(
            summary,
            serde_json::json!({"cpus": 0.5, "gpus": 0.0, "mem": 64.0, "disk": 0.0, "ports": "[31030-31030]"})
        );
    }
}
