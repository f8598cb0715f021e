//! Launches one task of an ACCEPT, and its custom executor if that does not run yet.

use std::sync::Arc;

use model::users::launch_users;
use model::{FrameworkId, Resources, TaskState};
use proto::link::{RunTask, master_frame};
use proto::mesos::v1 as pb;
use proto::mesos::v1::TaskInfo;
use proto::mesos::v1::task_status::Reason;
use tracing::{info, warn};

use crate::agents::release::{TooOld, check_release};
use crate::command::{LinkId, Rules};
use crate::convert::allocate_to;
use crate::executors::Executor;
use crate::frameworks::Framework;
use crate::master::Master;
use crate::offers::accept::Accepted;
use crate::tasks::Task;
use crate::update::{MasterStatus, events};
use crate::validation::{self, InvalidTask, RunBy, ValidTask};

impl Master {
    /// Launches one task, or tells the framework why it was not launched.
    pub(super) fn launch(&mut self, accepted: &mut Accepted, mut info: TaskInfo, rules: &Rules) {
        let Some(framework) = self.frameworks.get(&accepted.framework) else { return };
        fill_in(&mut info, accepted);
        let valid = match self.check_launch(&info, framework, accepted, rules) {
            Ok(valid) => valid,
            Err((reason, message)) => {
                warn!(task.id = %info.task_id.value, "refused task `{}`: {message}", info.task_id.value);
                let error = MasterStatus::new(TaskState::Error, reason, message);
                return self.reject_launch(&accepted.framework, &info, error);
            }
        };
        let framework = (*framework.info).clone();
        let Some(link) = self.book_launch(accepted, &valid.total) else {
            let message = "Agent disconnected";
            let dropped = MasterStatus::new(TaskState::Dropped, Reason::AgentDisconnected, message);
            return self.reject_launch(&accepted.framework, &info, dropped);
        };
        info.require_secret_support();
        let launch_id = self.next_launch_id();
        let executor_launch_id = self.record_launch(accepted, &info, valid, &launch_id);
        let run = RunTask { framework, task: info, launch_id, executor_launch_id };
        self.send_frame(link, master_frame::Body::RunTask(run.into()));
    }

    pub(super) fn next_launch_id(&mut self) -> String {
        let id = format!("{}-L{}", self.config.master.id, self.id_counters.launches);
        self.id_counters.launches += 1;
        id
    }

    /// Moves the resources of a launch from offered to used, and returns the link to send it on.
    pub(super) fn book_launch(
        &mut self,
        accepted: &mut Accepted,
        total: &Resources,
    ) -> Option<LinkId> {
        let (share, agent) = (accepted.share(), &accepted.agent);
        let link = self.agents.link(agent)?;
        let remaining = accepted.remaining.checked_sub(&total.exclusive())?;
        if !self.book(agent, |it| it.launch(&share, agent, total)) {
            return None;
        }
        accepted.remaining = remaining;
        Some(link)
    }

    fn check_launch(
        &self,
        info: &TaskInfo,
        framework: &Framework,
        accepted: &Accepted,
        rules: &Rules,
    ) -> Result<ValidTask, (Reason, String)> {
        if let Some(allowed) = &rules.allowed_users
            && let Some(user) =
                launch_users(info, &framework.info).find(|&user| !allowed.contains(user))
        {
            let message = format!("Not authorized to launch as user '{user}'");
            return Err((Reason::TaskUnauthorized, message));
        }
        let invalid = |problem: InvalidTask| (Reason::TaskInvalid, problem.to_string());
        self.check_agent_release(accepted).map_err(|it| (Reason::TaskInvalid, it.to_string()))?;
        validation::task(info, framework, &accepted.agent, &accepted.remaining).map_err(invalid)
    }

    pub(super) fn check_agent_release(&self, accepted: &Accepted) -> Result<(), TooOld> {
        self.agents.get(&accepted.agent).map_or(Ok(()), |it| check_release(&it.description))
    }

    /// Adds the task and its new executor. Returns the launch that started the task's custom executor, if it has one.
    pub(super) fn record_launch(
        &mut self,
        accepted: &Accepted,
        info: &TaskInfo,
        valid: ValidTask,
        launch_id: &str,
    ) -> Option<String> {
        let Accepted { framework, agent, role, .. } = accepted;
        let ValidTask { id, resources, run_by, .. } = valid;
        let executor_launch_id = match (run_by, info.executor.as_deref()) {
            (RunBy::New(id, resources), Some(info)) => {
                info!(executor.id = %id, agent.id = %agent, "launching executor `{id}`");
                let key = (framework.clone(), id);
                self.add_executor(Executor::new(key, agent, info, resources, launch_id));
                Some(launch_id.to_owned())
            }
            (RunBy::Running(launch_id), _) => Some(launch_id.to_string()),
            (RunBy::BuiltIn | RunBy::New(..), _) => None,
        };
        info!(task.id = %id, agent.id = %agent, "launching task `{id}`");
        let redacted = info.without_secret_values();
        let task = Task::launched(id.clone(), &redacted, framework, agent, role, resources);
        self.join_executor(&task);
        if let Some(agent) = self.agents.get_mut(agent) {
            agent.tasks.insert((framework.clone(), id.clone()));
        }
        if let Some(framework) = self.frameworks.get_mut(framework) {
            framework.tasks.insert(id.clone(), Arc::new(task));
        }
        self.publish_task_added(framework, &id);
        executor_launch_id
    }

    /// Sends the framework the final status of a task that was never launched.
    pub(super) fn reject_launch(
        &mut self,
        id: &FrameworkId,
        info: &TaskInfo,
        status: MasterStatus,
    ) {
        let Some(framework) = self.frameworks.get(id) else { return };
        let is_partition_aware = framework.capabilities.partition_aware;
        let Some(stream) = framework.stream().cloned() else { return };
        let (task, agent) = (&info.task_id.value, &info.agent_id.value);
        let executor = info.executor.as_ref().map(|executor| executor.executor_id.clone());
        let status = MasterStatus { executor, ..status };
        let status = status.status(task, Some(agent), is_partition_aware, self.wall);
        if let Some(state) = TaskState::from_number(status.state) {
            self.counters.task_ended(id, state);
            self.counters.details.count_reason(&status);
        }
        self.send_event(&stream, events::update(status));
    }
}

/// Adds what a framework may leave out: the role of the resources, and the framework of the executor.
pub(super) fn fill_in(info: &mut TaskInfo, accepted: &Accepted) {
    allocate_to(&mut info.resources, &accepted.role);
    if let Some(executor) = &mut info.executor {
        fill_in_executor(executor, accepted);
    }
}

pub(super) fn fill_in_executor(executor: &mut pb::ExecutorInfo, accepted: &Accepted) {
    allocate_to(&mut executor.resources, &accepted.role);
    let own = || pb::FrameworkId { value: accepted.framework.to_string() };
    executor.framework_id.get_or_insert_with(own);
}
