//! Launches all tasks of a LAUNCH_GROUP or none, and their default executor if that does not run yet.

use model::TaskState;
use model::users::launch_users;
use proto::link::{RunGroup, master_frame};
use proto::mesos::v1::offer::operation::LaunchGroup;
use proto::mesos::v1::task_status::Reason;
use proto::mesos::v1::{ExecutorInfo, TaskInfo};
use tracing::warn;

use super::launch::{fill_in, fill_in_executor};
use crate::command::Rules;
use crate::frameworks::Framework;
use crate::master::Master;
use crate::offers::accept::Accepted;
use crate::update::MasterStatus;
use crate::validation::{self, RunBy, ValidGroup, ValidTask};

impl Master {
    /// Launches a group, or tells the framework for each of its tasks why it was not launched.
    pub(super) fn launch_group(
        &mut self,
        accepted: &mut Accepted,
        group: LaunchGroup,
        rules: &Rules,
    ) {
        let (mut executor, mut tasks) = (group.executor, group.task_group.tasks);
        let framework = self.frameworks.get(&accepted.framework).filter(|_| !tasks.is_empty());
        let Some(framework) = framework else { return };
        fill_in_executor(&mut executor, accepted);
        tasks.iter_mut().for_each(|task| fill_in(task, accepted));
        let checked = self.check_group(&executor, &tasks, framework, accepted, rules);
        let framework = (*framework.info).clone();
        let booked = checked.and_then(|valid| {
            let dropped = || {
                Box::new(MasterStatus::new(
                    TaskState::Dropped,
                    Reason::AgentDisconnected,
                    "Agent disconnected",
                ))
            };
            Ok((self.book_launch(accepted, &valid.total).ok_or_else(dropped)?, valid))
        });
        let named = Some(Box::new(executor.clone()));
        let (link, valid) = match booked {
            Ok(booked) => booked,
            Err(status) => {
                for task in tasks {
                    let task = TaskInfo { executor: named.clone(), ..task };
                    self.reject_launch(&accepted.framework, &task, MasterStatus::clone(&status));
                }
                return;
            }
        };
        let (launch_id, mut run_by) = (self.next_launch_id(), valid.run_by);
        let mut executor_launch_id = String::new();
        for (task, valid) in tasks.iter_mut().zip(valid.tasks) {
            task.executor.clone_from(&named);
            let started_by =
                self.record_launch(accepted, task, ValidTask { run_by, ..valid }, &launch_id);
            executor_launch_id = started_by.unwrap_or_default();
            (run_by, task.executor) = (RunBy::Running(executor_launch_id.as_str().into()), None);
        }
        let run = RunGroup { framework, executor, tasks, launch_id, executor_launch_id };
        self.send_frame(link, master_frame::Body::RunGroup(run.into()));
    }

    fn check_group(
        &self,
        executor: &ExecutorInfo,
        tasks: &[TaskInfo],
        framework: &Framework,
        accepted: &Accepted,
        rules: &Rules,
    ) -> Result<ValidGroup, Box<MasterStatus>> {
        let refuse = |reason, message: String| {
            let id = &executor.executor_id.value;
            warn!(executor.id = %id, "refused a task group of executor `{id}`: {message}");
            Box::new(MasterStatus::new(TaskState::Error, reason, message))
        };
        let mut users = tasks.iter().flat_map(|task| launch_users(task, &framework.info));
        if let Some(allowed) = &rules.allowed_users
            && let Some(user) = users.find(|&user| !allowed.contains(user))
        {
            let message = format!("Not authorized to launch as user '{user}'");
            return Err(refuse(Reason::TaskGroupUnauthorized, message));
        }
        self.check_agent_release(accepted)
            .map_err(|it| refuse(Reason::TaskGroupInvalid, it.to_string()))?;
        validation::group(executor, tasks, framework, &accepted.agent, &accepted.remaining)
            .map_err(|problem| refuse(Reason::TaskGroupInvalid, problem.to_string()))
    }
}

#[cfg(test)]
mod tests;
