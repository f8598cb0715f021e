//! Agents that an operator has marked gone. They are shut down, and cannot re-register while their records are kept.

use model::{AgentId, TaskState};
use proto::link::{Shutdown, master_frame};
use proto::mesos::v1::task_status::Reason;
use tracing::info;

use crate::effect::Effect;
use crate::master::Master;
use crate::record::{Admission, AgentRecord};
use crate::switches::InvalidSwitch;
use crate::update::MasterStatus;

const MESSAGE: &str = "Agent has been marked gone";

impl Master {
    /// Marks an agent gone. Doing so again has no effect.
    pub(crate) fn mark_gone(&mut self, id: &AgentId) -> Result<(), InvalidSwitch> {
        if !self.agents.is_known(id) {
            return Err(InvalidSwitch::AgentNotFound(id.clone()));
        }
        self.store_gone(id);
        Ok(())
    }

    /// Persists an agent's gone status, then shuts the agent down and ends its tasks.
    pub(crate) fn store_gone(&mut self, id: &AgentId) {
        let admission = Admission::Gone(self.wall);
        let registered = self.agents.get(id).map(|agent| agent.record(admission));
        let recovered = self.agents.recovered.remove(id).map(|record| (*record).clone());
        let unreachable = self.agents.take_unreachable(id).map(|agent| agent.record.clone());
        let Some(record) = registered.or(recovered).or(unreachable) else { return };
        info!(agent.id = %id, "marking agent `{id}` as gone");
        self.agents.by_nonce.remove(&record.nonce);
        self.effects.push(Effect::Persist(AgentRecord { admission, ..record }.put()));
        self.agents.gone.insert(id.clone(), self.wall);
        self.forget_deactivation(id);
        self.shut_down_agent(id, MESSAGE);
        let status =
            MasterStatus::new(TaskState::GoneByOperator, Reason::AgentRemovedByOperator, MESSAGE);
        self.clean_up_agent(id, &status);
        for (framework, task) in self.agents.unreachable_tasks.remove(id).unwrap_or_default() {
            self.end_unreachable_task_as(&framework, &task, status.clone());
        }
        self.notify_agent_lost(id);
        self.answer_waiting_kills();
        self.arm_prune_timer();
    }

    /// Tells a connected agent to kill its tasks and exit.
    pub(crate) fn shut_down_agent(&mut self, id: &AgentId, message: &str) {
        if let Some(link) = self.agents.get(id).and_then(|agent| agent.link) {
            let message = Some(message.to_owned());
            self.send_frame(link, master_frame::Body::Shutdown(Shutdown { message }));
        }
    }

    /// Forgets agents that were marked as gone at least `max_age` milliseconds ago. If there are still too many gone
    /// agents, also forgets the oldest ones.
    pub(super) fn forget_gone(&mut self, max_age: i64) {
        let mut gone: Vec<_> = self.agents.gone.iter().map(|(id, at)| (*at, id.clone())).collect();
        gone.sort();
        for (since, id) in gone {
            let age = self.wall.as_millis().saturating_sub(since.as_millis());
            if age < max_age && self.agents.gone.len() <= self.config.max_unreachable_agents {
                break;
            }
            self.agents.gone.remove(&id);
            self.effects.push(Effect::Persist(AgentRecord::delete(&id)));
        }
    }
}
