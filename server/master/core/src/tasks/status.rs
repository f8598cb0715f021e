//! Status updates from agents, and tasks reported by re-registering agents.

use std::sync::Arc;

use allocator::Share;
use bytes::Bytes;
use model::v1::resources_from_v1;
use model::{AgentId, FrameworkId, Resources, TaskId, TaskState};
use proto::link::{AcknowledgeUpdate, UpdateStatus, master_frame};
use proto::mesos::v1 as pb;
use proto::mesos::v1::task_status::Reason;
use tracing::{info, warn};

use crate::command::LinkId;
use crate::frameworks::Framework;
use crate::master::Master;
use crate::tasks::Task;
use crate::update::{MasterStatus, events};

impl Master {
    /// Forwards an update to the framework and records it.
    pub(crate) fn update_status(&mut self, link: LinkId, mut update: UpdateStatus) {
        self.counters.messages_status_update += 1;
        let Some((framework_id, task_id)) = key(&update.framework_id, &update.status.task_id)
        else {
            self.counters.invalid_status_updates += 1;
            return;
        };
        let Some(agent) = self.agents.of_link(link).map(|agent| agent.id.clone()) else { return };
        let Some(framework) = self.frameworks.get(&framework_id) else {
            self.counters.invalid_status_updates += 1;
            // The framework has been removed, so tell the agent to kill the framework's tasks and drop their updates.
            self.shut_down_framework(link, &framework_id);
            return;
        };
        if TaskState::from_number(update.status.state) == Some(TaskState::Staging) {
            self.record_progress(link, &Arc::clone(framework), update);
            return;
        }
        self.attribute_to_drain(&agent, &mut update);
        if !framework.capabilities.partition_aware {
            for number in [&mut update.status.state, &mut update.latest_state] {
                if let Some(state) = TaskState::from_number(*number) {
                    *number = state.without_partition_awareness().number();
                }
            }
        }
        // Do not hold on to the framework: changing the task would then copy a path through the map of all its tasks.
        let before = framework.tasks.get(&task_id).filter(|task| task.agent == agent).cloned();
        // Decoded bytes keep their whole frame in memory, and the uuid is kept for longer than `data`.
        update.status.uuid = update.status.uuid.as_deref().map(Bytes::copy_from_slice);
        self.send_event_to(&framework_id, events::update(update.status.clone()));
        let state = TaskState::from_number(update.status.state);
        let (Some(state), Some(before)) = (state, before) else {
            self.counters.invalid_status_updates += 1;
            return;
        };
        self.counters.valid_status_updates += 1;
        let latest = TaskState::from_number(update.latest_state).unwrap_or(state);
        info!(task.id = %task_id, "task `{task_id}` reported {state}; its latest state is {latest}");
        if let Some(task) = self.frameworks.task_mut(&framework_id, &task_id) {
            if let Some(uuid) = update.status.uuid.clone().filter(|uuid| !uuid.is_empty()) {
                task.forwarded = Some((state, uuid));
                task.pending = Some(Arc::new(update.status.clone()));
            }
            // Count the reason only when the state changes. The agent repeats an update until it is acknowledged, and
            // the repeats must not be counted.
            if task.statuses.last().is_none_or(|last| last.state != update.status.state) {
                self.counters.details.count_reason(&update.status);
            }
            task.record_status(update.status);
        }
        self.set_state(&framework_id, &task_id, latest);
        self.publish_task_status(&before);
    }

    /// Records the progress of a task's launch, such as the pull of its image.
    ///
    /// Compat: Mesos sends no update between the launch and TASK_STARTING, so frameworks do not expect progress
    /// updates. The master therefore acknowledges these updates itself. It forwards them only to frameworks that have
    /// opted in, and removes the uuid so that those frameworks do not acknowledge them too.
    fn record_progress(&mut self, link: LinkId, framework: &Framework, update: UpdateStatus) {
        let UpdateStatus { framework_id, mut status, .. } = update;
        let task_id = status.task_id.clone();
        if let Some(uuid) = status.uuid.take() {
            let body = AcknowledgeUpdate { framework_id, task_id: task_id.clone(), uuid };
            self.send_frame(link, master_frame::Body::AcknowledgeUpdate(body));
        }
        if let Some(stream) = framework.stream().filter(|_| framework.wants_progress()) {
            self.send_event(stream, events::update(status.clone()));
        }
        if let Some(id) = TaskId::named(&task_id.value)
            && let Some(task) = self.frameworks.task_mut(&framework.id, &id)
            && task.state == TaskState::Staging
        {
            task.record_status(status);
        }
    }

    /// Resends all unacknowledged updates to a framework that has resubscribed, since the framework may have missed
    /// them.
    pub(crate) fn resend_updates(&mut self, framework: &FrameworkId) {
        let Some(framework) = self.frameworks.get(framework).cloned() else { return };
        let Some(stream) = framework.stream() else { return };
        for status in framework.tasks.values().filter_map(|task| task.pending.as_ref()) {
            self.send_event(stream, events::update((**status).clone()));
        }
    }

    /// Sets the state of a task. A terminal state releases its resources at once.
    pub(crate) fn set_state(&mut self, framework: &FrameworkId, id: &TaskId, state: TaskState) {
        let Some(task) = self.frameworks.task_mut(framework, id) else { return };
        if task.state.is_terminal() {
            return; // An older update was still being delivered.
        }
        let has_changed = task.state != state;
        task.state = state;
        let task = task.clone();
        if has_changed {
            self.publish_task_updated(&task);
        }
        if state.is_terminal() {
            self.counters.task_ended(framework, state);
            self.free_task(&task);
        }
    }

    /// Releases the resources of a task.
    pub(crate) fn free_task(&mut self, task: &Task) {
        let share = Share { framework: task.framework.clone(), role: task.role.clone() };
        self.free(&share, &task.agent, &task.resources);
        self.leave_executor(task);
    }

    /// Records a task reported by a re-registering agent. Tells the agent to kill the task instead if its framework is
    /// unknown, or if its id is now in use on another agent.
    pub(crate) fn adopt_reported_task(
        &mut self,
        agent: &AgentId,
        link: LinkId,
        message: &pb::Task,
        was_unreachable: bool,
    ) {
        let Some((framework_id, task_id)) = key(&message.framework_id, &message.task_id) else {
            return;
        };
        if self.frameworks.get(&framework_id).is_none() {
            self.shut_down_framework(link, &framework_id);
            return;
        }
        let state = TaskState::from_number(message.state).unwrap_or(TaskState::Staging);
        if let Some(task) = self.frameworks.task(&framework_id, &task_id) {
            if task.agent != *agent {
                // While this agent was away, the framework reused the task id for a task on another agent. Keep that
                // newer task, and kill the one on this agent.
                warn!(task.id = %task_id, "killing task `{task_id}` on agent `{agent}`, because it is also running on another agent");
                self.send_kill(link, &framework_id, &task_id, None);
                return;
            }
            self.set_state(&framework_id, &task_id, state);
        } else if self.add_reported_task(agent, message, state).is_some() {
            self.publish_task_added(&framework_id, &task_id);
        } else {
            return;
        }
        if let Some(framework) = self.frameworks.get_mut(&framework_id) {
            framework.unreachable_tasks.remove(&task_id);
        }
        if was_unreachable && !state.is_terminal() {
            let status = MasterStatus {
                executor: message.executor_id.clone(),
                ..MasterStatus::new(state, Reason::AgentReregistered, "Agent reregistered")
            };
            self.send_master_update(&framework_id, &task_id, Some(agent), status);
        }
    }

    /// Adds a task that an agent has reported and that this leader did not know about. Returns `None` if the task
    /// cannot be added.
    fn add_reported_task(
        &mut self,
        agent: &AgentId,
        message: &pb::Task,
        state: TaskState,
    ) -> Option<()> {
        let resources = match resources_from_v1(&message.resources) {
            Ok(resources) => resources,
            Err(error) => {
                warn!("agent `{agent}` reported a task with invalid resources: {error}");
                return None;
            }
        };
        let mut task = Task::reported(
            key(&message.framework_id, &message.task_id)?,
            message.clone(),
            agent,
            resources,
            state,
        );
        let share = Share { framework: task.framework.clone(), role: task.role.clone() };
        self.agents.get_mut(agent)?.tasks.insert((task.framework.clone(), task.id.clone()));
        if !state.is_terminal() {
            if let Err(problem) = self.adopt(&share, agent, &task.resources) {
                warn!("agent `{agent}` reported a task that cannot be booked: {problem}");
                task.resources = Resources::new(); // Its end must not free what another task uses.
            }
            self.join_executor(&task);
        }
        let framework = self.frameworks.get_mut(&task.framework)?;
        framework.tasks.insert(task.id.clone(), Arc::new(task));
        Some(())
    }

    /// Sends a master-generated update to a framework, if the framework is connected.
    pub(crate) fn send_master_update(
        &mut self,
        framework: &FrameworkId,
        task: &TaskId,
        agent: Option<&AgentId>,
        status: MasterStatus,
    ) {
        self.send_update_about(framework, task.as_str(), agent.map(AgentId::as_str), status);
    }

    /// Like [`Self::send_master_update`], for ids that a framework has sent and that may be invalid.
    pub(crate) fn send_update_about(
        &mut self,
        framework: &FrameworkId,
        task: &str,
        agent: Option<&str>,
        status: MasterStatus,
    ) {
        let Some(framework) = self.frameworks.get(framework) else { return };
        let is_partition_aware = framework.capabilities.partition_aware;
        let Some(stream) = framework.stream().cloned() else { return };
        let status = status.status(task, agent, is_partition_aware, self.wall);
        self.send_event(&stream, events::update(status));
    }
}

/// The ids of a task that an agent reports; `None` if no task can have them.
fn key(framework: &pb::FrameworkId, task: &pb::TaskId) -> Option<(FrameworkId, TaskId)> {
    FrameworkId::named(&framework.value).zip(TaskId::named(&task.value))
}

#[cfg(test)]
mod tests;
