//! The pages of executors and frameworks, built from one snapshot of the master. Pure functions.
//!
//! The master lists only the custom executors that run. Built-in and ended executors are known through their tasks.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use console_data::{
    ExecutorDetail, ExecutorQuery, ExecutorRow, FrameworkDetail, FrameworkQuery, ListQuery, Page,
    TaskRow, TaskScope, shortened,
};
use kit::backend::ConsoleError;
use master_core::{Executor, Framework, Snapshot, Task};
use model::{AgentId, Resources, TaskState};
use observe_core::task_rows::{amount, executor_of, task_row};

use super::ordered;
use super::rows::{row_with_offers, sum};
use crate::lists::page_of;

/// The framework with this id, even if it has ended.
pub(super) fn framework_named<'a>(snapshot: &'a Snapshot, id: &str) -> Option<&'a Framework> {
    let mut all = snapshot.frameworks.values().chain(&snapshot.completed_frameworks);
    all.find(|framework| framework.id.as_str() == id).map(AsRef::as_ref)
}

fn live_tasks(framework: &Framework) -> impl Iterator<Item = &Task> {
    framework.tasks.values().map(AsRef::as_ref).filter(|task| !task.state.is_terminal())
}

/// Rows of custom executors that run. `tasks` must include all of their tasks that have not ended.
pub(super) fn running<'a>(
    snapshot: &Snapshot,
    executors: impl Iterator<Item = &'a Arc<Executor>>,
    tasks: impl Iterator<Item = &'a Task>,
) -> Vec<ExecutorRow> {
    let mut held: BTreeMap<_, Vec<&Resources>> = BTreeMap::new();
    for (task, id) in tasks.filter_map(|task| Some((task, task.executor_id()?))) {
        held.entry((&task.framework, &task.agent, id)).or_default().push(&task.resources);
    }
    let row = |it: &'a Arc<Executor>| {
        let tasks = held.remove(&(&it.framework, &it.agent, it.id.as_str())).unwrap_or_default();
        ExecutorRow {
            id: it.id.to_string(),
            framework_id: it.framework.to_string(),
            agent_id: it.agent.to_string(),
            host: snapshot.agents.get(&it.agent).map(|agent| agent.hostname().to_owned()),
            name: it.info.name.as_deref().map(shortened),
            is_custom: true,
            is_running: true,
            tasks: tasks.len() as u64,
            own: amount(&it.resources),
            allocated: sum(tasks.into_iter().chain([&it.resources])),
        }
    };
    executors.map(row).collect()
}

/// What a task tells about its executor, taking that to have ended.
fn ended(task: &TaskRow) -> ExecutorRow {
    ExecutorRow {
        id: task.executor_id.clone(),
        framework_id: task.framework_id.clone(),
        agent_id: task.agent_id.clone(),
        host: task.host.clone(),
        is_custom: task.executor_id != task.id,
        ..ExecutorRow::default()
    }
}

fn completed_page(tasks: Vec<TaskRow>, lists: &str) -> Page<TaskRow> {
    page_of(tasks, &ordered(TaskScope::Completed, ListQuery::from_query(lists, "c-")))
}

/// The page of an executor. `completed` has the ended tasks of the whole cluster.
pub(super) fn executor(
    snapshot: &Snapshot,
    mut completed: Vec<TaskRow>,
    query: &ExecutorQuery,
) -> Result<ExecutorDetail, ConsoleError> {
    let ExecutorQuery { agent, framework: framework_id, executor: id, lists } = query;
    completed.retain(|it| {
        it.executor_id == *id && it.agent_id == *agent && it.framework_id == *framework_id
    });
    let framework = framework_named(snapshot, framework_id);
    let is_named = |task: &Task| executor_of(task) == id || task.executor_id() == Some(id.as_str());
    let is_own = |task: &&Task| task.agent.as_str() == agent && is_named(task);
    let live: Vec<&Task> = framework.into_iter().flat_map(live_tasks).filter(is_own).collect();
    let unreachable = framework.into_iter().flat_map(|it| it.unreachable_tasks.values());
    let tasks = live.iter().copied().chain(unreachable.map(AsRef::as_ref).filter(is_own));
    let rows: Vec<TaskRow> = tasks.map(|task| task_row(snapshot, task)).collect();
    let custom = framework.into_iter().flat_map(|it| it.executors.values());
    let custom = custom.filter(|it| it.agent.as_str() == agent && it.id.as_str() == id);
    let executor = running(snapshot, custom, live.iter().copied())
        .pop()
        .or_else(|| {
            let allocated = sum(live.iter().map(|task| &task.resources));
            let tasks = rows.len() as u64;
            Some(ExecutorRow { is_running: true, tasks, allocated, ..ended(rows.first()?) })
        })
        .or_else(|| completed.first().map(ended))
        .ok_or_else(|| ConsoleError::NotFound { what: format!("`{id}`") })?;
    let (queued, active) = rows.into_iter().partition(|it| it.state == TaskState::Staging.name());
    Ok(ExecutorDetail {
        executor,
        framework: framework.map(|it| shortened(&it.info.name)),
        active: page_of(active, &ListQuery::from_query(lists, "")),
        queued: page_of(queued, &ListQuery::from_query(lists, "q-")),
        completed: completed_page(completed, lists),
    })
}

/// The page of a framework. `completed` has the ended tasks of the whole cluster.
pub(super) fn framework(
    snapshot: &Snapshot,
    mut completed: Vec<TaskRow>,
    query: &FrameworkQuery,
) -> Result<FrameworkDetail, ConsoleError> {
    let FrameworkQuery { agent, framework: id, lists } = query;
    let framework = framework_named(snapshot, id)
        .ok_or_else(|| ConsoleError::NotFound { what: format!("`{id}`") })?;
    let is_shown = |id: &str| agent.as_ref().is_none_or(|agent| agent == id);
    completed.retain(|task| task.framework_id == *id && is_shown(&task.agent_id));
    let live = || live_tasks(framework).filter(|task| is_shown(task.agent.as_str()));
    let custom = framework.executors.values().filter(|it| is_shown(it.agent.as_str()));
    // An executor that runs replaces an earlier one with the same id.
    let all = completed.iter().map(ended).filter(|it| it.is_custom);
    let all = all.chain(running(snapshot, custom, live()));
    let executors: BTreeMap<_, _> = all.map(|row| (row.key(), row)).collect();
    let unreachable =
        || framework.unreachable_tasks.values().filter(|it| is_shown(it.agent.as_str()));
    if let Some(agent) = agent.as_ref().filter(|id| !snapshot.agents.contains_key(id.as_str()))
        && completed.is_empty()
        && unreachable().next().is_none()
    {
        return Err(ConsoleError::NotFound { what: format!("`{agent}`") });
    }
    let total = sum(snapshot.agents.values().map(|agent| agent.ledger.total()));
    let list = |prefix| ListQuery::from_query(lists, prefix);
    Ok(FrameworkDetail {
        framework: row_with_offers(snapshot, framework, total, |it: &AgentId| {
            is_shown(it.as_str())
        }),
        agent_id: agent.clone(),
        executors: page_of(executors.into_values().collect(), &list("e-")),
        active: page_of(live().map(|it| task_row(snapshot, it)).collect(), &list("")),
        unreachable: page_of(unreachable().map(|it| task_row(snapshot, it)).collect(), &list("u-")),
        completed: completed_page(completed, lists),
    })
}
