//! Handles agents that do not reconnect. Such agents are marked unreachable, and are eventually forgotten. Also handles
//! the removal of agents.

use std::time::Duration;

use model::{AgentId, TaskState};
use proto::mesos::v1 as pb;
use proto::mesos::v1::scheduler::event;
use proto::mesos::v1::task_status::Reason;
use tracing::{info, warn};

use crate::agents::Agents;
use crate::command::{LinkId, Timer};
use crate::effect::Effect;
use crate::master::Master;
use crate::record::{Admission, AgentRecord};
use crate::update::{MasterStatus, events};

/// How often to look for agents that have been unreachable for too long.
const PRUNE_INTERVAL: Duration = Duration::from_secs(15 * 60);

impl Master {
    /// Marks a disconnected agent unreachable unless it has come back in time.
    pub(crate) fn agent_deadline(&mut self, id: &AgentId, link: LinkId) {
        let is_still_disconnected = self.agents.get(id).is_some_and(|agent| {
            // Ignore this timer if the agent has reconnected since the timer was armed. If the agent has then
            // disconnected again, the second disconnection has its own timer.
            agent.link.is_none() && self.agents.last_link(id) == Some(link)
        });
        if is_still_disconnected {
            warn!(agent.id = %id, "agent `{id}` did not reconnect in time");
            self.schedule_unreachable(id);
        }
    }

    /// Marks recovered agents (those admitted by an earlier leader) unreachable if they have not re-registered in time.
    pub(crate) fn recovery_deadline(&mut self) {
        for id in self.agents.recovered.keys().cloned().collect::<Vec<_>>() {
            warn!(agent.id = %id, "agent `{id}` did not re-register in time");
            self.schedule_unreachable(&id);
        }
        self.answer_waiting_kills();
    }

    /// Marks an agent unreachable. It may still come back with its tasks.
    pub(crate) fn mark_unreachable(&mut self, id: &AgentId) {
        if let Some(record) = self.agents.recovered.remove(id) {
            self.counters.recovery_slave_removals += 1;
            self.count_unreachable();
            self.store_unreachable((*record).clone());
            self.notify_agent_lost(id);
            return;
        }
        let Some(agent) = self.agents.get(id).cloned() else { return };
        self.count_unreachable();
        self.store_unreachable(agent.record(Admission::Unreachable(self.wall)));
        self.rescind_agents_offers(id);
        self.remove_executors_on(id);
        for (framework, task) in &agent.tasks {
            self.task_unreachable(framework, task);
        }
        self.forget_registered(id);
        self.notify_agent_lost(id);
    }

    fn count_unreachable(&mut self) {
        self.counters.slave_unreachable_completed += 1;
        self.counters.slave_removals += 1;
        self.counters.slave_removals_reason_unhealthy += 1;
    }

    fn store_unreachable(&mut self, record: AgentRecord) {
        warn!(agent.id = %record.id, "marking agent `{}` as unreachable", record.id);
        let since = self.wall;
        let record = AgentRecord { admission: Admission::Unreachable(since), ..record };
        self.effects.push(Effect::Persist(record.put()));
        self.agents.put_unreachable(record, since);
        while self.agents.unreachable.len() > self.config.max_unreachable_agents {
            let Some((_, oldest)) = self.agents.unreachable_since.first().cloned() else { break };
            self.forget_unreachable(&oldest);
        }
        self.arm_prune_timer();
    }

    /// Forgets agents that have been unreachable for too long, as the Mesos registry does.
    pub(crate) fn prune_due(&mut self) {
        self.agents.is_prune_timer_armed = false;
        let max_age = self.config.max_unreachable_age.as_millis();
        let max_age = i64::try_from(max_age).unwrap_or(i64::MAX);
        self.forget_gone(max_age);
        while let Some((since, oldest)) = self.agents.unreachable_since.first().cloned() {
            if self.wall.as_millis().saturating_sub(since.as_millis()) < max_age {
                break;
            }
            self.forget_unreachable(&oldest);
        }
        self.arm_prune_timer();
    }

    pub(super) fn arm_prune_timer(&mut self) {
        let has_any = !self.agents.unreachable.is_empty() || !self.agents.gone.is_empty();
        if has_any && !self.agents.is_prune_timer_armed {
            self.agents.is_prune_timer_armed = true;
            self.arm(self.now + PRUNE_INTERVAL, Timer::ForgetUnreachable);
        }
    }

    /// Forgets an unreachable agent and its tasks.
    fn forget_unreachable(&mut self, id: &AgentId) {
        let Some(forgotten) = self.agents.take_unreachable(id) else { return };
        info!(agent.id = %id, "forgetting agent `{id}`, unreachable since {}", forgotten.since);
        self.effects.push(Effect::Persist(AgentRecord::delete(id)));
        self.forget_deactivation(id);
        self.agents.by_nonce.remove(&forgotten.record.nonce);
        for (framework, task) in self.agents.unreachable_tasks.remove(id).unwrap_or_default() {
            self.end_unreachable_task(&framework, &task, "Agent was unreachable for too long");
        }
    }

    /// Removes an agent for good; its tasks are lost.
    pub(crate) fn remove_agent(&mut self, id: &AgentId, cause: &str) {
        let Some(agent) = self.agents.get(id).cloned() else { return };
        info!(agent.id = %id, "agent `{id}` removed: {cause}");
        self.effects.push(Effect::Persist(AgentRecord::delete(id)));
        self.forget_deactivation(id);
        self.agents.by_nonce.remove(&agent.nonce);
        let message = format!("Agent {} removed: {cause}", agent.hostname());
        self.clean_up_agent(id, &MasterStatus::new(TaskState::Lost, Reason::AgentRemoved, message));
        self.notify_agent_lost(id);
    }

    /// Cleans up an agent's offers, executors, tasks and connection after its removal has been stored.
    pub(super) fn clean_up_agent(&mut self, id: &AgentId, status: &MasterStatus) {
        self.cancel_unreachable(id);
        let Some(agent) = self.agents.get(id).cloned() else { return };
        self.counters.slave_removals += 1;
        self.rescind_agents_offers(id);
        self.remove_executors_on(id);
        for (framework, task) in &agent.tasks {
            self.end_task(framework, task, status.clone());
        }
        if let Some(link) = agent.link {
            self.effects.push(Effect::CloseLink { link });
        }
        self.forget_registered(id);
    }

    fn forget_registered(&mut self, id: &AgentId) {
        self.lose_operations(id);
        self.allocator.remove_agent(id);
        self.review_later(id);
        self.notices.windows.remove(id);
        let Some(agent) = self.agents.registered.remove(id) else { return };
        self.publish_agent_removed(id);
        self.agents.liveness.remove(id);
        self.agents.last_links.remove(id);
        if let Some(link) = agent.link {
            self.agents.by_link.remove(&link);
        }
        let address = Agents::address(&agent.description);
        if self.agents.by_address.get(&address) == Some(id) {
            self.agents.by_address.remove(&address);
        }
    }

    /// Sends a FAILURE event for the agent to every connected framework. Called after the status updates for the
    /// agent's tasks have been sent.
    pub(super) fn notify_agent_lost(&mut self, id: &AgentId) {
        self.agents.doubts.remove(id);
        self.roster.note(id);
        for stream in self.frameworks.streams() {
            let failure = event::Failure {
                agent_id: Some(pb::AgentId { value: id.to_string() }),
                ..event::Failure::default()
            };
            self.send_event(&stream, events::failure(failure));
        }
    }

    pub(crate) fn arm_recovery(&mut self) {
        if !self.agents.recovered.is_empty() {
            let at = self.now + self.config.agent_reregister_timeout;
            self.arm(at, Timer::RecoveryDeadline);
        }
        self.arm_prune_timer();
    }
}
