//! KILL: a framework ends one of its tasks.

use model::{AgentId, FrameworkId, TaskId};
use tracing::{info, warn};
use wire::link::{KillTask, master_frame};
use wire::mesos::v1::scheduler::call::{self, reconcile};
use wire::mesos::v1::{self as pb, KillPolicy};

use crate::agents::WaitingKill;
use crate::command::LinkId;
use crate::master::Master;

impl Master {
    /// Kills a task. If its agent is disconnected, the kill is sent when the agent is back.
    pub(crate) fn kill(&mut self, framework: &FrameworkId, kill: call::Kill) {
        self.counters.messages_kill_task += 1;
        let task_id = TaskId::from(kill.task_id.value.as_str());
        let named = kill.agent_id.as_ref().map(|agent| AgentId::from(agent.value.as_str()));
        let Some(task) = self.frameworks.task(framework, &task_id).cloned() else {
            self.kill_unknown(framework, task_id, named, kill);
            return;
        };
        if named.is_some_and(|named| named != task.agent) {
            warn!(task.id = %task_id, "ignored a kill of task `{task_id}` that names the wrong agent");
            return;
        }
        info!(task.id = %task_id, "killing task `{task_id}`");
        self.order_kill(framework, &task_id, kill.kill_policy);
    }

    /// Sends the kill of a known task to its agent, now or when the agent reconnects.
    pub(crate) fn order_kill(
        &mut self,
        framework: &FrameworkId,
        id: &TaskId,
        kill_policy: Option<KillPolicy>,
    ) {
        let agent = self.frameworks.task(framework, id).map(|task| task.agent.clone());
        let agent = agent.and_then(|agent| self.agents.get(&agent));
        if let Some(link) = agent.and_then(|agent| agent.link) {
            self.send_kill(link, framework, id, kill_policy);
        } else if let Some(task) = self.frameworks.task_mut(framework, id) {
            task.waiting_kill = Some(kill_policy);
        }
    }

    /// Defers the kill if the task may be on an agent that has yet to re-register; otherwise replies with the task's
    /// state.
    fn kill_unknown(
        &mut self,
        framework: &FrameworkId,
        task: TaskId,
        agent: Option<AgentId>,
        kill: call::Kill,
    ) {
        let may_come_back = match &agent {
            Some(agent) => self.agents.recovered.contains_key(agent),
            None => !self.agents.recovered.is_empty(),
        };
        if may_come_back {
            let waiting = WaitingKill { agent, policy: kill.kill_policy };
            self.agents.waiting_kills.insert((framework.clone(), task), waiting);
        } else {
            let asked = reconcile::Task { task_id: kill.task_id, agent_id: kill.agent_id };
            self.reconcile_task(framework, &asked);
        }
    }

    pub(crate) fn send_kill(
        &mut self,
        link: LinkId,
        framework: &FrameworkId,
        task: &TaskId,
        kill_policy: Option<KillPolicy>,
    ) {
        let body = master_frame::Body::KillTask(KillTask {
            framework_id: pb::FrameworkId { value: framework.to_string() },
            task_id: pb::TaskId { value: task.to_string() },
            kill_policy,
        });
        self.send_frame(link, body);
    }

    /// Sends the deferred kills to an agent that has re-registered.
    pub(crate) fn send_waiting_kills(&mut self, agent: &AgentId, link: LinkId) {
        let tasks = self.agents.get(agent).map(|agent| agent.tasks.clone()).unwrap_or_default();
        for (framework, task) in &tasks {
            let key = (framework.clone(), task.clone());
            let before = self.agents.waiting_kills.remove(&key).map(|kill| kill.policy);
            let known = self
                .frameworks
                .task(framework, task)
                .is_some_and(|task| task.waiting_kill.is_some());
            let since = if known {
                self.frameworks.task_mut(framework, task).and_then(|task| task.waiting_kill.take())
            } else {
                None
            };
            if let Some(policy) = since.or(before) {
                self.send_kill(link, framework, task, policy);
            }
        }
        self.answer_waiting_kills();
    }

    /// Answers deferred kills with a reconciliation update once no returning agent can have their task.
    pub(crate) fn answer_waiting_kills(&mut self) {
        let recovered = &self.agents.recovered;
        let answerable = self.agents.waiting_kills.extract_if(.., |_, kill| match &kill.agent {
            Some(agent) => !recovered.contains_key(agent),
            None => recovered.is_empty(),
        });
        for ((framework, task), kill) in answerable.collect::<Vec<_>>() {
            let pb_agent = |agent: AgentId| pb::AgentId { value: agent.to_string() };
            let task_id = pb::TaskId { value: task.to_string() };
            let asked = reconcile::Task { task_id, agent_id: kill.agent.map(pb_agent) };
            self.reconcile_task(&framework, &asked);
        }
    }
}

#[cfg(test)]
mod tests;
