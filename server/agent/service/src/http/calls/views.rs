//! The agent's state as messages of the operator API.

use std::collections::BTreeMap;

use agent_core::Snapshot;
use proto::mesos::v1;
use proto::mesos::v1::agent::response::{
    GetAgent, GetExecutors, GetFlags, GetFrameworks, GetMetrics, GetState, GetTasks, GetVersion,
    get_executors, get_frameworks,
};
use web::build_info::Build;

use crate::http::executors::{info, is_queued, shown};

pub(super) fn flags(flags: &BTreeMap<String, String>) -> GetFlags {
    let flags = flags
        .iter()
        .map(|(name, value)| v1::Flag { name: name.clone(), value: Some(value.clone()) });
    GetFlags { flags: flags.collect() }
}

pub(super) fn metrics(metrics: BTreeMap<String, f64>) -> GetMetrics {
    let metrics = metrics.into_iter().map(|(name, value)| v1::Metric { name, value: Some(value) });
    GetMetrics { metrics: metrics.collect() }
}

pub(super) fn version() -> GetVersion {
    let build = Build::this().classic();
    let version_info = v1::VersionInfo {
        version: build.version,
        build_date: Some(build.build_date),
        build_time: Some(build.build_time),
        build_user: Some(build.build_user),
        git_sha: build.git_sha,
        git_branch: build.git_branch,
        git_tag: build.git_tag,
    };
    GetVersion { version_info }
}

pub(super) fn agent(snapshot: &Snapshot) -> GetAgent {
    let id = snapshot.id.as_ref().map(|id| v1::AgentId { value: id.to_string() });
    let info = v1::AgentInfo { id, ..snapshot.settings.description.info.clone() };
    GetAgent {
        agent_info: Some(info),
        drain_config: snapshot.drain_config,
        estimated_drain_start_time: snapshot.drain_started_at,
    }
}

pub(super) fn state(snapshot: &Snapshot) -> GetState {
    GetState {
        get_tasks: Some(tasks(snapshot)),
        get_executors: Some(executors(snapshot)),
        get_frameworks: Some(frameworks(snapshot)),
    }
}

pub(super) fn tasks(snapshot: &Snapshot) -> GetTasks {
    let mut all = GetTasks::default();
    // An agent takes tasks only once it has an id.
    let Some(agent) = &snapshot.id else { return all };
    for task in snapshot.tasks.values() {
        let Some(executor) = snapshot.executors.get(&task.executor) else { continue };
        let list = match task.state.is_terminal() {
            true if task.is_complete() => &mut all.completed_tasks,
            true => &mut all.terminated_tasks,
            false if is_queued(executor, task) => &mut all.queued_tasks,
            false => &mut all.launched_tasks,
        };
        list.push(task.to_v1(agent, executor));
    }
    all
}

pub(super) fn executors(snapshot: &Snapshot) -> GetExecutors {
    let mut all = GetExecutors::default();
    for (executor, _) in shown(snapshot) {
        let list =
            if executor.is_live() { &mut all.executors } else { &mut all.completed_executors };
        list.push(get_executors::Executor { executor_info: info(snapshot, executor) });
    }
    all
}

/// Lists this agent's active and completed frameworks. As in `/state`, a framework counts as completed once all its
/// executors on this agent have ended.
pub(super) fn frameworks(snapshot: &Snapshot) -> GetFrameworks {
    let mut are_live: BTreeMap<_, bool> = BTreeMap::new();
    for executor in snapshot.executors.values() {
        *are_live.entry(&executor.framework).or_default() |= executor.is_live();
    }
    let mut all = GetFrameworks::default();
    for (id, is_live) in are_live {
        let Some(info) = snapshot.frameworks.get(id) else { continue };
        let list = if is_live { &mut all.frameworks } else { &mut all.completed_frameworks };
        list.push(get_frameworks::Framework { framework_info: v1::FrameworkInfo::clone(info) });
    }
    all
}
