//! One task on this agent, from the launch request to the acknowledgement of its last status update.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::cause::EndCause;
use model::protocol::OwnLabel;
use model::{AgentId, FrameworkId, TaskId, TaskState};
use proto::mesos::v1;

use crate::container::ContainerName;
use crate::executor::Executor;
use crate::update_stream::UpdateStream;

/// Identifies a task in the cluster; task ids are unique only within a framework.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct TaskKey {
    /// The framework.
    pub framework: FrameworkId,
    /// The task id chosen by the framework.
    pub task: TaskId,
}

impl TaskKey {
    /// The key that a message names; `None` if no task can have it.
    pub(crate) fn named(framework: &v1::FrameworkId, task: &v1::TaskId) -> Option<Self> {
        Some(Self {
            framework: FrameworkId::named(&framework.value)?,
            task: TaskId::named(&task.value)?,
        })
    }
}

impl std::fmt::Display for TaskKey {
    /// Writes both ids in backquotes, for messages.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "`{}` of framework `{}`", self.task, self.framework)
    }
}

/// A task and everything the agent knows about it.
#[derive(Debug, Clone, PartialEq)]
pub struct Task {
    /// Identifies the task.
    pub key: TaskKey,
    /// Id of the master's launch request for the task.
    pub launch_id: String,
    /// The definition of the task.
    pub info: Arc<v1::TaskInfo>,
    /// The container of its executor.
    pub executor: ContainerName,
    /// Its place among the tasks that this executor has been given.
    pub number: u64,
    /// The latest state.
    pub state: TaskState,
    /// The task's status history, without `data`. Only the latest update of each state is kept.
    pub statuses: Vec<v1::TaskStatus>,
    /// The updates that are not acknowledged yet.
    pub updates: UpdateStream,
    /// What its custom executor has been told to kill it with. A built-in executor is stopped instead.
    pub kill: Option<v1::KillPolicy>,
}

impl Task {
    /// Whether the task has ended and all its updates are acknowledged.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.state.is_terminal() && self.updates.is_empty()
    }

    /// Records an update as the latest one.
    pub(crate) fn record(&mut self, status: &v1::TaskStatus) {
        self.state = TaskState::from_number(status.state).unwrap_or(TaskState::Unknown);
        self.statuses.retain(|earlier| earlier.state != status.state);
        self.statuses.push(v1::TaskStatus { data: None, ..status.clone() });
    }

    /// The task as `mesos.v1.Task`, for the master.
    #[must_use]
    pub fn to_v1(&self, agent: &AgentId, executor: &Executor) -> v1::Task {
        let custom = executor.custom.as_ref().map(|custom| &custom.info);
        let command = custom.map_or(&self.info.command, |info| &info.command);
        let head = self.updates.head();
        v1::Task {
            name: self.info.name.clone(),
            task_id: self.info.task_id.clone(),
            framework_id: v1::FrameworkId { value: self.key.framework.to_string() },
            executor_id: (custom.is_some() || executor.shown_parent().is_some())
                .then(|| v1::ExecutorId { value: executor.shown_id().to_string() }),
            agent_id: v1::AgentId { value: agent.to_string() },
            state: self.state.number(),
            resources: self.info.resources.clone(),
            statuses: self.statuses.clone(),
            status_update_state: head.map(|head| head.state),
            status_update_uuid: head.and_then(|head| head.uuid.clone()),
            labels: self.info.labels.clone(),
            discovery: self.info.discovery.clone(),
            container: self.info.container.clone(),
            health_check: self.info.health_check.as_deref().cloned(),
            kill_policy: self.info.kill_policy,
            user: command.as_ref().and_then(|command| command.user.clone()),
            limits: self.info.limits.clone(),
        }
    }

    /// The IP addresses in the task's latest status; empty if the task has no status yet.
    pub(crate) fn addresses(&self) -> Vec<String> {
        let latest = self.statuses.last().and_then(|status| status.container_status.as_ref());
        let networks = latest.into_iter().flat_map(|status| &status.network_infos);
        let addresses = networks.flat_map(|network| &network.ip_addresses);
        addresses.filter_map(|address| address.ip_address.clone()).collect()
    }

    /// When the task started, in seconds since the Unix epoch; `None` if it has not started.
    pub(crate) fn started_at(&self) -> Option<f64> {
        let states = [TaskState::Starting, TaskState::Running].map(TaskState::number);
        self.statuses.iter().find(|status| states.contains(&status.state))?.timestamp
    }

    /// The time limit of the task, counted from its start; a negative limit is ignored.
    pub(crate) fn max_completion_time(&self) -> Option<Duration> {
        let nanoseconds = self.info.max_completion_time.as_ref()?.nanoseconds;
        u64::try_from(nanoseconds).ok().map(Duration::from_nanos)
    }

    /// The grace period that the task itself specifies.
    pub(crate) fn requested_grace(&self) -> Option<Duration> {
        self.info.kill_policy.as_ref().and_then(grace)
    }
}

/// The grace period of a kill policy; a negative one is ignored.
pub(crate) fn grace(policy: &v1::KillPolicy) -> Option<Duration> {
    let nanoseconds = policy.grace_period.as_ref()?.nanoseconds;
    u64::try_from(nanoseconds).ok().map(Duration::from_nanos)
}

/// The kill policy with this grace period.
pub(crate) fn policy(grace: Option<Duration>) -> v1::KillPolicy {
    let nanoseconds = grace.map(|grace| i64::try_from(grace.as_nanos()).unwrap_or(i64::MAX));
    v1::KillPolicy { grace_period: nanoseconds.map(|nanoseconds| v1::DurationInfo { nanoseconds }) }
}

/// The content of a status update, before it gets its UUID, timestamp and agent id.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct StatusChange {
    pub(crate) state: TaskState,
    pub(crate) source: v1::task_status::Source,
    pub(crate) reason: Option<v1::task_status::Reason>,
    pub(crate) message: Option<String>,
    pub(crate) data: Option<Bytes>,
    /// The container's IP addresses. If this is empty, the previous update's addresses are reused. If there is no
    /// previous update either, the agent's address is used.
    pub(crate) addresses: Vec<String>,
    /// The resources whose limit the task exceeded.
    pub(crate) limitation: Option<v1::TaskResourceLimitation>,
    /// Result of the health check.
    pub(crate) healthy: Option<bool>,
    /// Result of the task's report-only check (`TaskInfo.check`).
    pub(crate) check_status: Option<v1::CheckStatusInfo>,
    /// Why the task has ended, if that says more than `reason`.
    pub(crate) cause: Option<EndCause>,
    /// How its process has ended, in the encoding of wait(2).
    pub(crate) wait_status: Option<i32>,
}

impl StatusChange {
    /// An update with the source `SOURCE_EXECUTOR`. Mesos uses this source for updates from the process that supervises
    /// the container.
    pub(crate) fn from_executor(state: TaskState) -> Self {
        Self {
            state,
            source: v1::task_status::Source::Executor,
            reason: None,
            message: None,
            data: None,
            addresses: Vec::new(),
            limitation: None,
            healthy: None,
            check_status: None,
            cause: None,
            wait_status: None,
        }
    }

    /// An update that the agent itself originates.
    pub(crate) fn from_agent(
        state: TaskState,
        reason: v1::task_status::Reason,
        message: impl Into<String>,
    ) -> Self {
        Self {
            state,
            source: v1::task_status::Source::Agent,
            reason: Some(reason),
            message: Some(message.into()),
            data: None,
            addresses: Vec::new(),
            limitation: None,
            healthy: None,
            check_status: None,
            cause: None,
            wait_status: None,
        }
    }

    /// Turns the update into a failure report, which says that the task reached its time limit.
    pub(crate) fn timed_out(self) -> Self {
        Self {
            state: TaskState::Failed,
            source: v1::task_status::Source::Executor,
            reason: Some(v1::task_status::Reason::MaxCompletionTimeReached),
            limitation: None,
            cause: Some(EndCause::TimedOut),
            ..self
        }
    }

    /// Adds that the task's program has exited with `status`.
    pub(crate) fn exited(self, status: i64) -> Self {
        let cause = i32::try_from(status).ok().map(EndCause::Exited);
        Self { cause, wait_status: u8::try_from(status).ok().map(|it| i32::from(it) << 8), ..self }
    }

    pub(crate) fn because(self, cause: EndCause) -> Self {
        Self { cause: Some(cause), ..self }
    }

    /// The labels that say how the task has ended. Every failure names a cause, so that nobody reads its message.
    pub(crate) fn labels(&self) -> Option<v1::Labels> {
        use v1::task_status::Reason;
        let cause = match (self.state, &self.cause, self.reason) {
            (_, Some(EndCause::MachineLost), _) => Some(EndCause::MachineLost),
            (TaskState::Failed, Some(cause), _) => Some(cause.clone()),
            (TaskState::Failed, None, Some(Reason::ContainerLaunchFailed))
            | (TaskState::Error, ..) => Some(EndCause::LaunchFailed),
            (TaskState::Failed, None, _) => Some(EndCause::Other),
            (..) => None,
        };
        let cause = cause.map(|it| OwnLabel::Cause.with(it.to_string()));
        let wait_status = self.wait_status.map(|it| OwnLabel::WaitStatus.with(it.to_string()));
        let labels = Vec::from_iter(cause.into_iter().chain(wait_status));
        (!labels.is_empty()).then_some(v1::Labels { labels })
    }

    pub(crate) fn with_message(self, message: impl Into<String>) -> Self {
        Self { message: Some(message.into()), ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_written_with_both_ids_in_backquotes() {
        let key = TaskKey { framework: "F".into(), task: "t".into() };
        assert_eq!(key.to_string(), "`t` of framework `F`");
    }
}
