//! RECONCILE: reports the known states of tasks again.

use model::protocol::OwnLabel;
use model::{AgentId, FrameworkId, TaskId, TaskState, Timestamp};
use proto::mesos::v1 as pb;
use proto::mesos::v1::scheduler::call::{self, reconcile};
use proto::mesos::v1::{TaskStatus, task_status};

use crate::master::Master;
use crate::tasks::Task;
use crate::update::{MasterStatus, events};

impl Master {
    /// Sends status updates for the listed tasks, or for all of the framework's tasks if the list is empty.
    pub(crate) fn reconcile(&mut self, framework: &FrameworkId, reconcile: &call::Reconcile) {
        self.counters.messages_reconcile_tasks += 1;
        for query in &reconcile.tasks {
            self.reconcile_task(framework, query);
        }
        if !reconcile.tasks.is_empty() {
            return;
        }
        let Some(known) = self.frameworks.get(framework).cloned() else { return };
        let Some(stream) = known.stream() else { return };
        for task in known.tasks.values() {
            self.send_event(stream, events::update(latest_status(task, self.wall)));
        }
        for task in known.unreachable_tasks.values() {
            let agent = Some(&task.agent);
            let unreachable = self.reconciled_unreachable(&task.agent).about(task);
            self.send_master_update(framework, &task.id, agent, unreachable);
        }
    }

    /// Reconciles one task. Tries the six reconciliation rules of Mesos in order, and applies the first that matches.
    pub(crate) fn reconcile_task(&mut self, framework: &FrameworkId, query: &reconcile::Task) {
        // The ids stay text, because even a query for an invalid id gets its answer.
        let id = query.task_id.value.as_str();
        let Some(known) = self.frameworks.get(framework).cloned() else { return };
        if let (Some(task), Some(stream)) = (known.tasks.get(id), known.stream()) {
            self.send_event(stream, events::update(latest_status(task, self.wall)));
            return;
        }
        let unreachable = TaskId::named(id).and_then(|id| known.unreachable_tasks.get(&id));
        let unreachable_agent = unreachable.map(|task| task.agent.as_str());
        let agent = query.agent_id.as_ref().map(|agent| agent.value.as_str()).or(unreachable_agent);
        if self.may_come_back(agent) {
            return;
        }
        let answer = |state, message: &str| {
            MasterStatus::new(state, task_status::Reason::Reconciliation, message)
        };
        let status = match &agent.and_then(AgentId::named) {
            Some(agent) if self.agents.registered.contains_key(agent) => {
                answer(TaskState::Gone, "Reconciliation: Task is unknown to the agent")
            }
            Some(agent) if self.agents.unreachable.contains_key(agent) => {
                self.reconciled_unreachable(agent)
            }
            Some(agent) if self.agents.gone.contains_key(agent) => {
                answer(TaskState::GoneByOperator, "Reconciliation: Task is gone")
            }
            Some(_) | None => answer(TaskState::Unknown, "Reconciliation: Task is unknown"),
        };
        let executor = unreachable.and_then(|task| task.description.executor_id.clone());
        self.send_update_about(framework, id, agent, MasterStatus { executor, ..status });
    }

    /// Whether a task that the master does not know may be on an agent that has yet to re-register.
    pub(super) fn may_come_back(&self, agent: Option<&str>) -> bool {
        let recovered = &self.agents.recovered;
        agent.map_or(!recovered.is_empty(), |agent| recovered.contains_key(agent))
    }

    fn reconciled_unreachable(&self, agent: &AgentId) -> MasterStatus {
        MasterStatus {
            unreachable_since: self.agents.unreachable.get(agent).map(|agent| agent.since),
            ..MasterStatus::new(
                TaskState::Unreachable,
                task_status::Reason::Reconciliation,
                "Reconciliation: Task is unreachable",
            )
        }
    }
}

/// Builds the task status that answers a reconciliation request. The state is taken from the last update that was
/// forwarded to the framework. If no update was forwarded, the task's current state is used. The other details are
/// taken from the task's latest status.
fn latest_status(task: &Task, wall: Timestamp) -> TaskStatus {
    let state = task.forwarded.as_ref().map_or(task.state, |(state, _)| *state);
    let last = task.statuses.last();
    // This answer can overtake the update that says why the task has ended.
    let end = task.statuses.iter().rfind(|it| it.state == state.number());
    let cause = end.and_then(|it| OwnLabel::Cause.value_in(it.labels.as_ref()));
    TaskStatus {
        task_id: pb::TaskId { value: task.id.to_string() },
        state: state.number(),
        message: Some("Reconciliation: Latest task state".to_owned()),
        source: Some(task_status::Source::Master.into()),
        reason: Some(task_status::Reason::Reconciliation.into()),
        agent_id: Some(pb::AgentId { value: task.agent.to_string() }),
        executor_id: task.description.executor_id.clone(),
        timestamp: Some(wall.as_secs_f64()),
        labels: cause.map(|it| pb::Labels { labels: vec![OwnLabel::Cause.with(it)] }),
        healthy: last.and_then(|status| status.healthy),
        check_status: last.and_then(|status| status.check_status),
        container_status: last.and_then(|status| status.container_status.clone()),
        ..TaskStatus::default()
    }
}

#[cfg(test)]
mod tests;
