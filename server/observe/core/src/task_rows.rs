//! A task of the Mesos master, as the history records it and the pages list it.

use console_data::{Amount, TaskRow};
use master_core::{Snapshot, Task};
use model::{Resources, TaskState};

/// Row of a task in the tables.
pub fn task_row(snapshot: &Snapshot, task: &Task) -> TaskRow {
    let at = |seconds: Option<f64>| seconds.and_then(milliseconds);
    let first = task.statuses.first();
    let last = task.statuses.last();
    let is_live =
        |state: i32| TaskState::from_number(state).is_some_and(|state| !state.is_terminal());
    let container = last.and_then(|status| status.container_status.as_ref()?.container_id.as_ref());
    TaskRow {
        framework_id: task.framework.to_string(),
        id: task.id.to_string(),
        name: task.name().to_owned(),
        role: task.role.to_string(),
        state: task.state.name().to_owned(),
        healthy: last.and_then(|status| status.healthy),
        started_ms: first
            .filter(|status| is_live(status.state))
            .and_then(|status| at(status.timestamp)),
        stopped_ms: last
            .filter(|_| task.state.is_terminal())
            .and_then(|status| at(status.timestamp)),
        agent_id: task.agent.to_string(),
        host: snapshot.agents.get(&task.agent).map(|agent| agent.hostname().to_owned()),
        executor_id: executor_of(task).to_owned(),
        resources: amount(&task.resources),
        container: container.map(|container| format!("mesos-{}", container.value)),
        news: staging_progress(task),
        is_earlier: false,
    }
}

/// The progress that the executor reports while a task is being staged, for example during an image pull.
fn staging_progress(task: &Task) -> Option<String> {
    let last = task.statuses.last().filter(|_| task.state == TaskState::Staging)?;
    last.message.clone().filter(|text| last.reason.is_none() && !text.is_empty())
}

/// The id under which a task has its sandbox. That is the id of its custom executor, or else its own, even in a group.
pub fn executor_of(task: &Task) -> &str {
    task.executor_id().filter(|id| !id.is_empty() && !task.is_member()).unwrap_or(task.id.as_str())
}

/// Parses a resource string into amounts; all amounts are zero if the string is invalid.
pub fn amount_of(text: &str) -> Amount {
    Resources::parse(text).map(|resources| amount(&resources)).unwrap_or_default()
}

pub fn amount(resources: &Resources) -> Amount {
    Amount {
        cpus: resources.cpus().to_f64(),
        gpus: resources.gpus().to_f64(),
        mem: resources.mem().to_f64(),
        disk: resources.disk().to_f64(),
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "checked to be finite and not negative"
)]
fn milliseconds(seconds: f64) -> Option<u64> {
    let ms = seconds * 1000.0;
    (ms.is_finite() && ms >= 0.0).then_some(ms.round() as u64)
}
