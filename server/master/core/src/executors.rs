//! Custom executors: the resources that they hold, from the launch that starts one until it has ended.
//!
//! An executor is listed in `Framework::executors` and in `Agent::executors`, or in neither. Each run of an executor is
//! named by the launch that started it, so the end of one run never frees the resources of the next. Built-in executors
//! are not listed: each has the id of its one task, and no resources.

mod messages;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

use allocator::Share;
use bytes::Bytes;
use imbl::OrdSet;
use model::v1::resources_from_v1;
use model::{AgentId, ExecutorId, FrameworkId, Resources, Role, TaskId};
use proto::link::{ExecutorEnded, HeldExecutor};
use proto::mesos::v1 as pb;
use proto::mesos::v1::ExecutorInfo;
use proto::mesos::v1::scheduler::event;
use tracing::{debug, info, warn};

use crate::command::LinkId;
use crate::convert::allocated_role;
use crate::master::Master;
use crate::tasks::Task;
use crate::update::events;

/// Compat: Mesos sends this as the status of an executor whose end it has not seen, and drivers require a status.
const UNKNOWN_STATUS: i32 = -1;

/// A custom executor that has been launched and has not ended.
#[derive(Debug, Clone, PartialEq)]
pub struct Executor {
    /// Executor id, unique within its framework on its agent.
    pub id: ExecutorId,
    /// Framework that launched it.
    pub framework: FrameworkId,
    /// Agent that runs it.
    pub agent: AgentId,
    /// Role in which it holds resources; `*` if it holds none.
    pub role: Role,
    /// Its own resources, without those of its tasks. They may be empty.
    pub resources: Resources,
    /// Its description, with `framework_id` set and without the values of secrets.
    pub info: Arc<ExecutorInfo>,
    /// Whether this leader has asked it to end.
    pub is_shutting_down: bool,
    /// The launch that started it.
    pub(crate) launch_id: Arc<str>,
    /// Its tasks that have not ended.
    pub(crate) live_tasks: OrdSet<TaskId>,
}

impl Executor {
    pub(crate) fn new(
        (framework, id): (FrameworkId, ExecutorId),
        agent: &AgentId,
        info: &ExecutorInfo,
        resources: Resources,
        launch_id: &str,
    ) -> Self {
        let mut info = info.without_secret_values();
        // Decoded bytes keep their whole message in memory, which may have thousands of tasks.
        info.data = info.data.as_deref().map(Bytes::copy_from_slice);
        Self {
            id,
            framework,
            agent: agent.clone(),
            role: allocated_role(&info.resources),
            resources,
            info: Arc::new(info),
            is_shutting_down: false,
            launch_id: launch_id.into(),
            live_tasks: OrdSet::new(),
        }
    }

    /// Returns the user that its command names.
    pub fn user(&self) -> Option<&str> {
        self.info.command.as_ref()?.user.as_deref()
    }

    /// Returns its role and resources, unless it has none.
    pub(crate) fn held(&self) -> Option<(&Role, &Resources)> {
        (!self.resources.is_empty()).then_some((&self.role, &self.resources))
    }

    /// Whether it waits for tasks.
    fn is_idle(&self) -> bool {
        self.live_tasks.is_empty() && !self.is_shutting_down
    }

    fn share(&self) -> Share {
        Share { framework: self.framework.clone(), role: self.role.clone() }
    }
}

impl Master {
    /// Returns the executors on an agent.
    pub(crate) fn executors_on(&self, agent: &AgentId) -> Vec<Arc<Executor>> {
        let keys = self.agents.get(agent).into_iter().flat_map(|agent| &agent.executors);
        let all = keys.filter_map(|(framework, id)| self.frameworks.executor(framework, agent, id));
        all.cloned().collect()
    }

    /// Lists an executor with its agent and its framework. The caller books its resources.
    pub(crate) fn add_executor(&mut self, executor: Executor) {
        if let Some(agent) = self.agents.get_mut(&executor.agent) {
            agent.executors.insert((executor.framework.clone(), executor.id.clone()));
        }
        if let Some(framework) = self.frameworks.get_mut(&executor.framework) {
            let key = (executor.agent.clone(), executor.id.clone());
            framework.executors.insert(key, Arc::new(executor));
        }
    }

    /// Forgets an executor and releases its resources, without telling its framework.
    pub(crate) fn remove_executor(&mut self, executor: &Executor) {
        if let Some(framework) = self.frameworks.get_mut(&executor.framework) {
            framework.executors.remove(&(executor.agent.clone(), executor.id.clone()));
        }
        if let Some(agent) = self.agents.get_mut(&executor.agent) {
            agent.executors.remove(&(executor.framework.clone(), executor.id.clone()));
        }
        if !executor.resources.is_empty() {
            self.free(&executor.share(), &executor.agent, &executor.resources);
        }
        self.review_later(&executor.agent);
    }

    /// Forgets the executors of an agent that is lost. The FAILURE event for the agent stands for them all.
    pub(crate) fn remove_executors_on(&mut self, agent: &AgentId) {
        for executor in self.executors_on(agent) {
            self.remove_executor(&executor);
        }
    }

    /// Handles an agent's report that an executor has ended.
    pub(crate) fn executor_ended(&mut self, link: LinkId, ended: &ExecutorEnded) {
        self.counters.messages_exited_executor += 1;
        let executor = self.executor_behind(link, &ended.framework_id, &ended.executor_id);
        match executor.filter(|executor| *executor.launch_id == ended.launch_id) {
            Some(executor) => self.end_executor(&executor, ended.status),
            None => debug!("ignored the end of executor `{}`", ended.executor_id.value),
        }
    }

    /// Looks up an executor that the agent on `link` names.
    fn executor_behind(
        &self,
        link: LinkId,
        framework: &pb::FrameworkId,
        id: &pb::ExecutorId,
    ) -> Option<Arc<Executor>> {
        let (framework, id) = key(framework, id)?;
        self.frameworks.executor(&framework, &self.agents.of_link(link)?.id, &id).cloned()
    }

    fn end_executor(&mut self, executor: &Executor, status: Option<i32>) {
        let Executor { id, agent, .. } = executor;
        info!(executor.id = %id, agent.id = %agent, "executor `{id}` on agent `{agent}` has ended");
        self.remove_executor(executor);
        let failure = event::Failure {
            agent_id: Some(pb::AgentId { value: agent.to_string() }),
            executor_id: Some(executor.info.executor_id.clone()),
            status: Some(status.unwrap_or(UNKNOWN_STATUS)),
        };
        self.send_event_to(&executor.framework, events::failure(failure));
    }

    /// Ends the executors that a re-registering agent no longer has, and books those that this leader does not know.
    pub(crate) fn reconcile_executors(
        &mut self,
        agent: &AgentId,
        link: LinkId,
        held: &[HeldExecutor],
    ) {
        let launches: BTreeSet<_> = held.iter().map(|held| held.launch_id.as_str()).collect();
        for executor in self.executors_on(agent) {
            if !launches.contains(&*executor.launch_id) {
                self.end_executor(&executor, None);
            } else if executor.is_shutting_down {
                // The request may have been lost with the old link.
                self.shut_down_executor(&executor);
            }
        }
        for executor in held {
            self.adopt_executor(agent, link, executor);
        }
    }

    fn adopt_executor(&mut self, agent: &AgentId, link: LinkId, held: &HeldExecutor) {
        let info = &held.info;
        let key =
            info.framework_id.as_ref().and_then(|framework| key(framework, &info.executor_id));
        let Some((framework, id)) = key else { return };
        if self.frameworks.get(&framework).is_none() {
            return self.shut_down_framework(link, &framework);
        }
        if self.frameworks.executor(&framework, agent, &id).is_some() {
            return;
        }
        let mut executor =
            Executor::new((framework, id), agent, info, Resources::new(), &held.launch_id);
        // An executor whose resources cannot be booked is still listed, so that it can be shut down.
        match resources_from_v1(&info.resources) {
            Ok(own) if self.adopt(&executor.share(), agent, &own).is_ok() => {
                executor.resources = own;
            }
            Ok(_) => warn!("agent `{agent}` reported an executor with a port that is in use"),
            Err(error) => {
                warn!("agent `{agent}` reported an executor with invalid resources: {error}");
            }
        }
        self.add_executor(executor);
    }

    /// Notes that a task keeps its custom executor busy, if it has one.
    pub(crate) fn join_executor(&mut self, task: &Task) {
        if let Some(executor) = self.executor_of(task) {
            executor.live_tasks.insert(task.id.clone());
        }
    }

    /// Notes that a task has ended. On a draining agent, its executor is shut down after its last task.
    pub(crate) fn leave_executor(&mut self, task: &Task) {
        let is_draining = self.switches.drain(&task.agent).is_some();
        let Some(executor) = self.executor_of(task) else { return };
        executor.live_tasks.remove(&task.id);
        if is_draining && executor.is_idle() {
            let executor = executor.clone();
            self.shut_down_executor(&executor);
        }
    }

    /// Shuts down the executors on an agent that have no tasks left.
    pub(crate) fn shut_down_idle_executors(&mut self, agent: &AgentId) {
        for executor in self.executors_on(agent).iter().filter(|executor| executor.is_idle()) {
            self.shut_down_executor(executor);
        }
    }

    fn executor_of(&mut self, task: &Task) -> Option<&mut Executor> {
        let id = ExecutorId::named(task.executor_id()?)?;
        self.frameworks.executor_mut(&task.framework, &task.agent, &id)
    }
}

/// The ids of an executor in a message; `None` if no executor can have them.
fn key(framework: &pb::FrameworkId, id: &pb::ExecutorId) -> Option<(FrameworkId, ExecutorId)> {
    FrameworkId::named(&framework.value).zip(ExecutorId::named(&id.value))
}
