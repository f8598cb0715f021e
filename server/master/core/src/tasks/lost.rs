//! Tasks that end without an update from their agent.

use std::sync::Arc;

use model::{FrameworkId, TaskId, TaskState};
use proto::mesos::v1::task_status::Reason;
use tracing::info;

use crate::master::Master;
use crate::update::MasterStatus;

impl Master {
    /// Handles a task whose agent has become unreachable, and releases the task's resources. The task may reappear if
    /// the agent re-registers.
    pub(crate) fn task_unreachable(&mut self, framework: &FrameworkId, id: &TaskId) {
        let Some(task) = self.frameworks.task(framework, id).cloned() else { return };
        if task.state.is_terminal() {
            // The task has already ended, and only its final update is still unacknowledged. If the agent comes back,
            // the agent sends that update again.
            self.complete_task(framework, id);
            return;
        }
        let unreachable = MasterStatus {
            state: TaskState::Unreachable,
            reason: Reason::AgentRemoved,
            message: format!("Agent {} is unreachable", task.agent),
            unreachable_since: Some(self.wall),
            executor: task.description.executor_id.clone(),
        };
        self.free_task(&task);
        let (wall, limit) = (self.wall, self.config.max_unreachable_tasks);
        let Some(framework_mut) = self.frameworks.get_mut(framework) else { return };
        framework_mut.tasks.remove(id);
        let mut updated = (*task).clone();
        let is_partition_aware = framework_mut.capabilities.partition_aware;
        let status = unreachable.clone().status(
            id.as_str(),
            Some(task.agent.as_str()),
            is_partition_aware,
            wall,
        );
        updated.state = TaskState::Unreachable;
        updated.pending = None; // The agent resends the pending update if it comes back.
        self.counters.details.count_reason(&status);
        updated.record_status(status);
        let updated = Arc::new(updated);
        let evicted = framework_mut.unreachable_tasks.insert(Arc::clone(&updated), limit);
        self.publish_task_updated(&updated);
        let key = (framework.clone(), id.clone());
        self.agents.unreachable_tasks.entry(task.agent.clone()).or_default().insert(key);
        if let Some(evicted) = evicted {
            // The list of unreachable tasks was full, so its oldest task was evicted. Compat: as in Mesos, no update is
            // sent for the evicted task; the framework learns the task's state through reconciliation.
            self.agents.forget_unreachable_task(&evicted);
        }
        if !is_partition_aware {
            self.counters.task_ended(framework, TaskState::Lost);
        }
        if let Some(agent) = self.agents.get_mut(&task.agent) {
            agent.tasks.remove(&(framework.clone(), id.clone()));
        }
        self.send_master_update(framework, id, Some(&task.agent), unreachable);
    }

    /// Ends a task whose unreachable agent will not come back, and tells the task's framework.
    pub(crate) fn end_unreachable_task(
        &mut self,
        framework: &FrameworkId,
        id: &TaskId,
        message: &str,
    ) {
        let gone = MasterStatus::new(TaskState::Gone, Reason::Reconciliation, message);
        self.end_unreachable_task_as(framework, id, gone);
    }

    /// Like [`Self::end_unreachable_task`], with the given status.
    pub(crate) fn end_unreachable_task_as(
        &mut self,
        framework: &FrameworkId,
        id: &TaskId,
        gone: MasterStatus,
    ) {
        let (wall, limit) = (self.wall, self.config.max_completed_tasks);
        let Some(framework_mut) = self.frameworks.get_mut(framework) else { return };
        let Some(task) = framework_mut.unreachable_tasks.remove(id) else { return };
        let is_partition_aware = framework_mut.capabilities.partition_aware;
        let (agent, gone) = (task.agent.clone(), gone.about(&task));
        let status =
            gone.clone().status(id.as_str(), Some(agent.as_str()), is_partition_aware, wall);
        let mut task = (*task).clone();
        task.state = TaskState::from_number(status.state).unwrap_or(TaskState::Gone);
        if is_partition_aware {
            self.counters.details.count_reason(&status);
        }
        task.record_status(status);
        let task = Arc::new(task);
        framework_mut.complete(Arc::clone(&task), limit);
        self.publish_task_updated(&task);
        if is_partition_aware {
            // Notify only partition-aware frameworks. Other frameworks have already been sent TASK_LOST.
            self.counters.task_ended(framework, gone.state);
            self.send_master_update(framework, id, Some(&agent), gone);
        }
    }

    /// Ends a task because its agent re-registered without reporting it.
    pub(crate) fn lose_task(
        &mut self,
        framework: &FrameworkId,
        id: &TaskId,
        state: TaskState,
        message: &str,
    ) {
        let is_ended = self.frameworks.task(framework, id).is_some_and(|t| t.state.is_terminal());
        if is_ended {
            self.complete_task(framework, id); // The agent has received the final acknowledgement and dropped the task.
        } else {
            self.end_task(framework, id, MasterStatus::new(state, Reason::Reconciliation, message));
        }
    }

    /// Ends a task and tells its framework.
    pub(crate) fn end_task(&mut self, framework: &FrameworkId, id: &TaskId, status: MasterStatus) {
        let Some(task) = self.frameworks.task(framework, id) else { return };
        let (agent, status) = (task.agent.clone(), status.about(task));
        self.end_task_silently(framework, id, status.clone());
        self.send_master_update(framework, id, Some(&agent), status);
    }

    /// Ends a task without sending an update.
    pub(crate) fn end_task_silently(
        &mut self,
        framework: &FrameworkId,
        id: &TaskId,
        status: MasterStatus,
    ) {
        let Some(known) = self.frameworks.get(framework) else { return };
        let is_partition_aware = known.capabilities.partition_aware;
        let Some(task) = known.tasks.get(id).cloned() else { return };
        if !task.state.is_terminal() {
            let status = status.about(&task).status(
                id.as_str(),
                Some(task.agent.as_str()),
                is_partition_aware,
                self.wall,
            );
            let state = TaskState::from_number(status.state).unwrap_or(TaskState::Lost);
            self.counters.details.count_reason(&status);
            if let Some(task) = self.frameworks.task_mut(framework, id) {
                task.record_status(status);
            }
            self.set_state(framework, id, state);
        }
        self.complete_task(framework, id);
    }

    /// Moves a task that has ended to the framework's history.
    pub(crate) fn complete_task(&mut self, framework: &FrameworkId, id: &TaskId) {
        let limit = self.config.max_completed_tasks;
        let Some(framework_mut) = self.frameworks.get_mut(framework) else { return };
        let Some(task) = framework_mut.tasks.remove(id) else { return };
        info!(task.id = %id, "task `{id}` completed: {}", task.state);
        let agent = task.agent.clone();
        framework_mut.complete(task, limit);
        self.review_later(&agent);
        if let Some(agent) = self.agents.get_mut(&agent) {
            agent.tasks.remove(&(framework.clone(), id.clone()));
        }
    }
}
