//! KILL: a framework ends one of its tasks.

use model::{AgentId, FrameworkId, TaskId};
use proto::link::{KillTask, master_frame};
use proto::mesos::v1 as pb;
use proto::mesos::v1::KillPolicy;
use proto::mesos::v1::scheduler::call::{self, reconcile};
use tracing::{info, warn};

use crate::agents::WaitingKill;
use crate::command::LinkId;
use crate::master::Master;

impl Master {
    /// Kills a task. If its agent is disconnected, the kill is sent when the agent is back.
    pub(crate) fn kill(&mut self, framework: &FrameworkId, kill: call::Kill) {
        self.counters.messages_kill_task += 1;
        let known =
            TaskId::named(&kill.task_id.value).and_then(|id| self.frameworks.task(framework, &id));
        let Some(task) = known.cloned() else { return self.kill_unknown(framework, kill) };
        let task_id = &task.id;
        if kill.agent_id.is_some_and(|agent| agent.value != task.agent.as_str()) {
            warn!(task.id = %task_id, "ignored a request to kill task `{task_id}`, because the request names the wrong agent");
            return;
        }
        info!(task.id = %task_id, "killing task `{task_id}`");
        self.request_kill(framework, task_id, kill.kill_policy);
    }

    /// Sends a kill for a known task to the task's agent, either now or when the agent reconnects.
    pub(crate) fn request_kill(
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

    /// Handles a kill request for a task that the master does not know. If the task may be on an agent that has yet to
    /// re-register, the kill is deferred. Otherwise the master replies with the task's state.
    fn kill_unknown(&mut self, framework: &FrameworkId, kill: call::Kill) {
        let may_come_back =
            self.may_come_back(kill.agent_id.as_ref().map(|agent| agent.value.as_str()));
        if let Some(task) = TaskId::named(&kill.task_id.value).filter(|_| may_come_back) {
            let agent = kill.agent_id.and_then(|agent| AgentId::named(&agent.value));
            if let Some(agent) = agent.clone() {
                let keys = self.agents.kills_by_agent.entry(agent).or_default();
                keys.insert((framework.clone(), task.clone()));
            }
            let waiting = WaitingKill { agent, policy: kill.kill_policy };
            self.agents.waiting_kills.insert((framework.clone(), task), waiting);
        } else {
            let query = reconcile::Task { task_id: kill.task_id, agent_id: kill.agent_id };
            self.reconcile_task(framework, &query);
        }
    }

    pub(crate) fn send_kill(
        &mut self,
        link: LinkId,
        framework: &FrameworkId,
        task: &TaskId,
        kill_policy: Option<KillPolicy>,
    ) {
        let known = self.frameworks.task(framework, task);
        let kill_policy = known.map_or(kill_policy, |task| self.limit_grace(task, kill_policy));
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
            let deferred_while_unknown =
                self.agents.waiting_kills.remove(&key).map(|kill| kill.policy);
            let has_waiting_kill = self
                .frameworks
                .task(framework, task)
                .is_some_and(|task| task.waiting_kill.is_some());
            let deferred_on_task = if has_waiting_kill {
                self.frameworks.task_mut(framework, task).and_then(|task| task.waiting_kill.take())
            } else {
                None
            };
            if let Some(policy) = deferred_on_task.or(deferred_while_unknown) {
                self.send_kill(link, framework, task, policy);
            }
        }
        // Wait until the last agent has re-registered before scanning all deferred kill requests. Thousands of agents
        // may be re-registering, so scanning after each one would be too slow.
        if self.agents.recovered.is_empty() {
            self.answer_waiting_kills();
        }
        for key in self.agents.kills_by_agent.remove(agent).unwrap_or_default() {
            let kills = &mut self.agents.waiting_kills;
            if kills.get(&key).is_some_and(|kill| kill.agent.as_ref() == Some(agent)) {
                kills.remove(&key);
                self.answer_kill(&key.0, &key.1, Some(agent));
            }
        }
    }

    /// Answers deferred kill requests by sending the framework a reconciliation update. A kill request stays deferred
    /// as long as its task could be on an agent that has not re-registered yet.
    pub(crate) fn answer_waiting_kills(&mut self) {
        let recovered = &self.agents.recovered;
        self.agents.kills_by_agent.retain(|agent, _| recovered.contains_key(agent));
        let answerable = self.agents.waiting_kills.extract_if(.., |_, kill| match &kill.agent {
            Some(agent) => !recovered.contains_key(agent),
            None => recovered.is_empty(),
        });
        for ((framework, task), kill) in answerable.collect::<Vec<_>>() {
            self.answer_kill(&framework, &task, kill.agent.as_ref());
        }
    }

    fn answer_kill(&mut self, framework: &FrameworkId, task: &TaskId, agent: Option<&AgentId>) {
        let task_id = pb::TaskId { value: task.to_string() };
        let agent_id = agent.map(|agent| pb::AgentId { value: agent.to_string() });
        self.reconcile_task(framework, &reconcile::Task { task_id, agent_id });
    }
}

#[cfg(test)]
mod tests;
