//! ACKNOWLEDGE: the framework has processed an update.

use model::{AgentId, FrameworkId, TaskId, TaskState};
use proto::link::{AcknowledgeUpdate, master_frame};
use proto::mesos::v1 as pb;
use proto::mesos::v1::scheduler::call;
use tracing::debug;

use crate::master::Master;

impl Master {
    /// Forwards an acknowledgement to the agent, which then sends the task's next update.
    ///
    /// Compat: if the agent is connected, the acknowledgement is forwarded even for an unknown task. It is dropped only
    /// if the task is known and none of its updates has been forwarded to the framework.
    pub(crate) fn acknowledge(&mut self, framework: &FrameworkId, acknowledge: call::Acknowledge) {
        self.counters.messages_status_update_acknowledgement += 1;
        let Some((agent_id, task_id)) = AgentId::named(&acknowledge.agent_id.value)
            .zip(TaskId::named(&acknowledge.task_id.value))
        else {
            self.counters.invalid_status_update_acknowledgements += 1;
            return;
        };
        let link = self.agents.get(&agent_id).and_then(|agent| agent.link);
        let task = self.frameworks.task(framework, &task_id);
        let was_forwarded = task.is_none_or(|task| task.forwarded.is_some());
        let Some(link) = link.filter(|_| was_forwarded) else {
            debug!(task.id = %task_id, "dropped an acknowledgement for task `{task_id}`: its agent is not connected, or no update was forwarded");
            self.counters.invalid_status_update_acknowledgements += 1;
            return;
        };
        let forwarded = task.and_then(|task| task.forwarded.as_ref());
        let acked_state =
            forwarded.filter(|(_, uuid)| *uuid == acknowledge.uuid).map(|(state, _)| *state);
        if acked_state.is_some_and(TaskState::is_terminal) {
            self.complete_task(framework, &task_id);
        } else if acked_state.is_some()
            && let Some(task) = self.frameworks.task_mut(framework, &task_id)
        {
            task.pending = None;
        }
        self.counters.valid_status_update_acknowledgements += 1;
        let body = master_frame::Body::AcknowledgeUpdate(AcknowledgeUpdate {
            framework_id: pb::FrameworkId { value: framework.to_string() },
            task_id: acknowledge.task_id,
            uuid: acknowledge.uuid,
        });
        self.send_frame(link, body);
    }
}

#[cfg(test)]
mod tests;
