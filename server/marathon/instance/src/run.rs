//! One run of an instance: where it was placed, and a task for each of its containers.
//!
//! An app has one task and a pod has several. The condition of the whole run follows from theirs.

use std::net::IpAddr;
use std::sync::Arc;

use marathon_health::CheckResult;
use model::standing::Standing;
use model::{AgentId, Attributes, Role, TaskId, TaskState, Timestamp};

use super::{Condition, Instance};

/// One run of an instance.
#[derive(Debug, Clone, PartialEq)]
pub struct Run {
    /// The agent it was launched on.
    pub agent: AgentId,
    /// That agent's hostname.
    pub host: Arc<str>,
    /// That agent's attributes, used to evaluate placement constraints.
    pub attributes: Arc<Attributes>,
    /// The role whose resources it uses.
    pub role: Role,
    /// When the offer was accepted.
    pub staged_at: Timestamp,
    /// When it was first running as a whole.
    pub started_at: Option<Timestamp>,
    /// The host port of each declared port, in order; 0 if the port has no host port.
    pub ports: Vec<u16>,
    /// The addresses of its network, as last reported by Mesos.
    pub addresses: Vec<IpAddr>,
    /// Its number, and whose network it uses.
    pub standing: Standing,
    /// In the order of the definition's containers; never empty.
    pub tasks: Vec<Task>,
}

impl Instance {
    /// Its lasting number, from 1, if it has been launched with `service.identity`. While it is being replaced, its
    /// successor has the same.
    pub fn number(&self) -> Option<u32> {
        self.run.as_ref()?.standing.number
    }
}

/// One container of a run.
#[derive(Debug, Clone, PartialEq)]
pub struct Task {
    /// Its id, which contains the incarnation.
    pub id: TaskId,
    /// What its state means.
    pub condition: Condition,
    /// The last state reported by Mesos; `None` until the first status update.
    pub state: Option<TaskState>,
    /// When it entered its condition.
    pub since: Timestamp,
    /// What the executor says while the task is staging, such as how far an image pull has got, or why the task has
    /// ended; not stored.
    pub message: Option<Arc<str>>,
    /// The last result of its `check`, which does not affect health; not stored.
    pub check: Option<CheckResult>,
}

impl Task {
    /// A task of which nothing is known but its condition.
    pub fn new(
        id: TaskId,
        condition: Condition,
        state: Option<TaskState>,
        since: Timestamp,
    ) -> Self {
        Self { id, condition, state, since, message: None, check: None }
    }

    /// Its message, if that is about its start.
    pub fn staging_progress(&self) -> Option<&str> {
        self.message.as_deref().filter(|_| self.condition == Condition::Staging)
    }
}

impl Run {
    /// The ports of its agent that lead to it.
    pub fn host_ports(&self) -> impl Iterator<Item = u16> {
        self.ports.iter().copied().filter(|port| *port != 0)
    }

    /// The id of the first task. It stands for the whole run in routes, drains and probes.
    pub fn lead(&self) -> &TaskId {
        &self.tasks[0].id
    }

    /// An attribute of its agent, as text.
    pub fn attribute(&self, name: &str) -> Option<String> {
        self.attributes.get(name).map(ToString::to_string)
    }

    /// The task with this id.
    pub fn task(&self, id: &TaskId) -> Option<&Task> {
        self.tasks.iter().find(|task| task.id == *id)
    }

    /// The tasks that have not ended.
    pub fn live_tasks(&self) -> impl Iterator<Item = &Task> {
        self.tasks.iter().filter(|task| !task.condition.is_terminal())
    }

    /// The condition that its tasks amount to.
    pub fn condition(&self) -> Condition {
        if self.is_broken() { Condition::Killing } else { self.decisive().condition }
    }

    /// The Mesos state that its tasks amount to.
    pub fn state(&self) -> TaskState {
        let own = self.decisive().state.unwrap_or(TaskState::Staging);
        if self.is_broken() { TaskState::Killing } else { own }
    }

    /// Whether one task has ended without success, so that those which still run have to follow.
    pub fn is_broken(&self) -> bool {
        let has_failed =
            |it: &Task| it.condition.is_terminal() && it.condition != Condition::Finished;
        self.decisive().condition.life_stage().is_some() && self.tasks.iter().any(has_failed)
    }

    /// The task that says most about the run: the live one that is furthest from serving, or else the worst end.
    fn decisive(&self) -> &Task {
        let rank = |task: &&Task| match task.condition {
            Condition::Unreachable | Condition::UnreachableInactive => 0,
            Condition::Killing => 1,
            Condition::Scheduled | Condition::Provisioned => 2,
            Condition::Staging => 3,
            Condition::Starting => 4,
            Condition::Running => 5,
            Condition::Error => 6,
            Condition::Failed => 7,
            Condition::Gone => 8,
            Condition::Dropped => 9,
            Condition::Unknown => 10,
            Condition::Killed => 11,
            Condition::Finished => 12,
        };
        self.tasks.iter().min_by_key(rank).expect("a run has a task")
    }
}
