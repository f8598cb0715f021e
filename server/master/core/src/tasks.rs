//! Tasks: what the master knows about them, and how they end.

mod acknowledge;
mod kill;
mod lost;
mod reconcile;
mod status;

use std::sync::Arc;

use bytes::Bytes;
use model::users::named_user;
use model::{AgentId, FrameworkId, Resources, Role, TaskId, TaskState};
use proto::mesos::v1 as pb;
use proto::mesos::v1::{TaskInfo, TaskStatus};

use crate::convert::allocated_role;

/// The most statuses that are kept of one task. A custom executor can change a task's state any number of times.
const MAX_STATUSES: usize = 16;

/// A task that has been launched.
#[derive(Debug, Clone, PartialEq)]
pub struct Task {
    /// Task id, unique within its framework.
    pub id: TaskId,
    /// Framework that launched it.
    pub framework: FrameworkId,
    /// Agent that runs it.
    pub agent: AgentId,
    /// Role in which it holds resources.
    pub role: Role,
    /// Resources that it holds or has held.
    pub resources: Resources,
    /// Latest known state, which may be ahead of what has been reported to the framework.
    pub state: TaskState,
    /// State and uuid of the last update forwarded to the framework.
    pub forwarded: Option<(TaskState, Bytes)>,
    /// The parts of the task that never change, such as its name, labels, discovery info, container and health check.
    pub description: Arc<pb::Task>,
    /// The task's status history, oldest first. The statuses omit their `data` field. Consecutive updates with the same
    /// state are merged into one entry.
    pub statuses: Vec<Arc<TaskStatus>>,
    /// The latest status update from the task's agent, including its `data` field. The update is kept until the
    /// framework acknowledges it.
    pub(crate) pending: Option<Arc<TaskStatus>>,
    /// A kill request that is on hold until the agent reconnects.
    pub(crate) waiting_kill: Option<Option<pb::KillPolicy>>,
}

impl Task {
    /// Creates a task that is about to be sent to its agent.
    pub(crate) fn launched(
        id: TaskId,
        info: &TaskInfo,
        framework: &FrameworkId,
        agent: &AgentId,
        role: &Role,
        resources: Resources,
    ) -> Self {
        let description = pb::Task {
            name: info.name.clone(),
            task_id: info.task_id.clone(),
            framework_id: pb::FrameworkId { value: framework.to_string() },
            executor_id: info.executor.as_ref().map(|executor| executor.executor_id.clone()),
            agent_id: info.agent_id.clone(),
            state: TaskState::Staging.number(),
            resources: info.resources.clone(),
            labels: info.labels.clone(),
            discovery: info.discovery.clone(),
            container: info.container.clone(),
            health_check: info.health_check.as_deref().cloned(),
            kill_policy: info.kill_policy,
            user: named_user(info).map(str::to_owned),
            limits: info.limits.clone(),
            ..pb::Task::default()
        };
        Self {
            id,
            framework: framework.clone(),
            agent: agent.clone(),
            role: role.clone(),
            resources,
            state: TaskState::Staging,
            forwarded: None,
            description: Arc::new(description),
            statuses: Vec::new(),
            pending: None,
            waiting_kill: None,
        }
    }

    /// Creates a task reported by a re-registering agent.
    pub(crate) fn reported(
        (framework, id): (FrameworkId, TaskId),
        mut message: pb::Task,
        agent: &AgentId,
        resources: Resources,
        state: TaskState,
    ) -> Self {
        let statuses = std::mem::take(&mut message.statuses);
        let role = allocated_role(&message.resources);
        let forwarded = message
            .status_update_uuid
            .take()
            .and_then(|uuid| Some((TaskState::from_number(message.status_update_state?)?, uuid)));
        let mut task = Self {
            id,
            framework,
            agent: agent.clone(),
            role,
            resources,
            state,
            forwarded,
            description: Arc::new(message),
            statuses: Vec::new(),
            pending: None,
            waiting_kill: None,
        };
        for status in statuses {
            task.record_status(status);
        }
        task
    }

    /// Returns the name given by its framework.
    pub fn name(&self) -> &str {
        &self.description.name
    }

    /// Returns the id of its custom executor; `None` if a built-in executor runs it.
    pub fn executor_id(&self) -> Option<&str> {
        self.description.executor_id.as_ref().map(|id| id.value.as_str())
    }

    /// Whether its agent has reported it as a task of a group. Such a task has a container and a sandbox of its own, under
    /// its own id.
    pub fn is_member(&self) -> bool {
        let containers = self.statuses.iter().flat_map(|it| &it.container_status);
        containers.flat_map(|it| &it.container_id).any(|id| id.parent.is_some())
    }

    /// Returns its role and resources, unless it has ended.
    pub fn held(&self) -> Option<(&Role, &Resources)> {
        (!self.state.is_terminal()).then_some((&self.role, &self.resources))
    }

    /// Adds a status to the history. If the previous status has the same state, the new status replaces it.
    pub(crate) fn record_status(&mut self, mut status: TaskStatus) {
        // Compat: the Mesos master also drops `data`, which for Docker tasks is the full `docker inspect` output.
        status.data = None;
        if self.statuses.last().is_some_and(|last| last.state == status.state) {
            self.statuses.pop();
        } else if self.statuses.len() == MAX_STATUSES {
            self.statuses.remove(1); // The first one tells when the task started.
        }
        self.statuses.push(Arc::new(status));
    }
}

/// Returns a KILL call for tests.
#[cfg(test)]
pub(crate) fn kill_call(task: &str, agent: Option<&str>) -> proto::mesos::v1::scheduler::Call {
    use proto::mesos::v1::scheduler::{Call, call};
    let kill = call::Kill {
        task_id: pb::TaskId { value: task.into() },
        agent_id: agent.map(|agent| pb::AgentId { value: agent.into() }),
        kill_policy: None,
    };
    Call { r#type: Some(call::Type::Kill.into()), kill: Some(kill), ..Call::default() }
}
