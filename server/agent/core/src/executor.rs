//! An executor on this agent. It owns a container, a sandbox and tasks.
//!
//! A task that brings no executor gets a built-in one with the task's id. Its container runs the task itself, and the
//! agent writes the task's updates. The container of a [`Custom`] executor runs a program of the framework. For the
//! default executor of task groups, see [`group`].

mod custom;
mod demand;
pub(crate) mod group;

use std::time::Duration;

use imbl::{OrdMap, Vector};
use model::cause::EndCause;
use model::{AgentId, ContainerId, ExecutorId, FrameworkId, TaskId, Timestamp};
use proto::mesos::v1;
use proto::mesos::v1::task_status::Reason;
use serde::{Deserialize, Serialize};

pub use self::custom::{Custom, Ending, Session};
pub(crate) use self::custom::{Sizing, program_of};
pub(crate) use self::demand::Demand;
pub use self::group::Parent;
use self::group::Sentence;
use crate::container::{ContainerName, Kind};
use crate::task::TaskKey;
use crate::{docker_task, process_task};

/// The lifecycle phase of an executor's container.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// Its files are being fetched, or its image is being pulled.
    Pulling,
    /// The container is being created and started.
    Starting,
    /// The container is running.
    Running,
    /// The container has ended or never existed, and the terminal updates of its tasks have been recorded.
    Ended(End),
}

/// When and how a container ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct End {
    /// When the agent learned of it.
    pub at: Timestamp,
    /// Whether the container was never seen running. The engine may still have created it.
    pub failed_to_launch: bool,
    /// The exit code times 256, or the number of the signal that ended the process, if either is known.
    pub wait_status: Option<i32>,
}

impl End {
    /// The end that a terminal update with this reason and wait status reports.
    pub(crate) fn of(at: Timestamp, reason: Option<Reason>, wait_status: Option<i32>) -> Self {
        let failed_to_launch =
            matches!(reason, Some(Reason::ContainerLaunchFailed | Reason::TaskKilledDuringLaunch));
        Self { at, failed_to_launch, wait_status }
    }
}

/// One run of an executor.
#[derive(Debug, Clone, PartialEq)]
pub struct Executor {
    /// The framework that it belongs to.
    pub framework: FrameworkId,
    /// Its id, which a later run may have again.
    pub id: ExecutorId,
    /// `None` for a built-in executor.
    pub custom: Option<Custom>,
    /// Its default executor, if it runs a task of a group.
    pub parent: Option<Parent>,
    /// Id of its container, which is different in each run.
    pub container: ContainerId,
    /// Name of the container in the engine.
    pub name: ContainerName,
    /// Absolute path of the sandbox on this machine.
    pub sandbox: String,
    /// The container's lifecycle phase.
    pub phase: Phase,
    /// The tasks that are alive or have unacknowledged updates, by their [`number`](crate::Task::number).
    pub tasks: OrdMap<u64, TaskId>,
    /// The other tasks that are still remembered, oldest first.
    pub completed_tasks: Vector<TaskId>,
    /// The grace period, if the container is being stopped.
    pub stop: Option<Duration>,
    /// Whether the agent has restarted and is still waiting for the engine to report the container's state.
    pub is_recovering: bool,
    /// The numbers of the GPUs that it has to itself while it lives.
    pub(crate) gpus: Vec<u32>,
    /// Why it ends with its group, if it does.
    pub(crate) sentence: Option<Sentence>,
    /// How many tasks it has been given.
    pub(crate) tasks_taken: u64,
    /// Whether the container is being stopped because its task has reached its time limit.
    pub(crate) is_timed_out: bool,
    /// Whether the machine has rebooted since the executor was accepted. If so, it must not be started again, because
    /// it may already have ended. The reboot may have lost the last journal records, including the record of that end.
    /// Its end is put down to the reboot, unless its container is found running.
    pub(crate) is_from_earlier_boot: bool,
    /// Whether the engine may hold a container for it.
    pub(crate) container_may_exist: bool,
    /// Why the launch failed; kept while the partly created container is being removed.
    pub(crate) launch_failure: Option<(EndCause, String)>,
    /// Whether the container is given secrets, which the agent does not store.
    pub(crate) has_secrets: bool,
    /// Whether to remove the container as soon as it ends: with `--rm`, and with secrets, because the engine stores
    /// secret variables until the container is removed.
    pub(crate) is_auto_removed: bool,
}

impl Executor {
    /// An executor whose container runs `program`. It has no tasks yet.
    pub(crate) fn new(
        work_dir: &str,
        agent: &AgentId,
        framework: FrameworkId,
        id: ExecutorId,
        container: ContainerId,
        program: &v1::TaskInfo,
    ) -> Self {
        let kind = if process_task::is_command(program) { Kind::Process } else { Kind::Docker };
        Self {
            name: ContainerName::new(kind, agent, &container),
            sandbox: format!(
                "{work_dir}/slaves/{agent}/frameworks/{framework}/executors/{id}/runs/{container}"
            ),
            framework,
            id,
            custom: None,
            parent: None,
            gpus: Vec::new(),
            sentence: None,
            container,
            phase: Phase::Pulling,
            tasks: OrdMap::new(),
            completed_tasks: Vector::new(),
            stop: None,
            is_recovering: false,
            tasks_taken: 0,
            is_timed_out: false,
            is_from_earlier_boot: false,
            container_may_exist: false,
            launch_failure: None,
            has_secrets: program.has_secrets(),
            is_auto_removed: program.has_secrets()
                || docker_task::is_auto_removed(program)
                || crate::one_off::is_marked(program),
        }
    }

    /// When and how its container ended; `None` until it has.
    #[must_use]
    pub fn end(&self) -> Option<End> {
        match self.phase {
            Phase::Ended(end) => Some(end),
            Phase::Pulling | Phase::Starting | Phase::Running => None,
        }
    }

    /// Whether its container runs, or is about to.
    #[must_use]
    pub fn is_live(&self) -> bool {
        self.end().is_none()
    }

    /// Whether it has ended, and all updates of its tasks are acknowledged.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        !self.is_live() && self.tasks.is_empty()
    }

    /// All its tasks that the agent remembers, beginning with the completed ones.
    pub fn task_keys(&self) -> impl Iterator<Item = TaskKey> {
        self.completed_tasks.iter().chain(self.tasks.values()).map(|task| self.key_of(task))
    }

    pub(crate) fn key_of(&self, task: &TaskId) -> TaskKey {
        TaskKey { framework: self.framework.clone(), task: task.clone() }
    }

    /// The task that the container itself runs; `None` for a custom executor.
    #[must_use]
    pub fn own_task(&self) -> Option<TaskKey> {
        self.task_keys().next().filter(|_| self.custom.is_none())
    }

    /// Whether it is the default executor of task groups.
    #[must_use]
    pub fn is_default(&self) -> bool {
        self.custom.as_ref().is_some_and(|it| it.holding.is_some())
    }

    /// Whether it only holds the network of a lone command.
    #[must_use]
    pub fn is_hidden(&self) -> bool {
        self.is_default() && self.custom.as_ref().is_some_and(|it| it.launch_id.is_empty())
    }

    /// Whether it is a default executor without a holder, so that no engine knows its name.
    #[must_use]
    pub fn has_no_container(&self) -> bool {
        self.is_default() && self.name.kind() == Kind::Process
    }

    /// The default executor that frameworks see in its place.
    #[must_use]
    pub fn shown_parent(&self) -> Option<&Parent> {
        self.parent.as_ref().filter(|it| !it.is_hidden)
    }

    /// The id of its container as messages have it.
    #[must_use]
    pub fn container_id(&self) -> v1::ContainerId {
        let id = |id: &ContainerId, parent| v1::ContainerId { value: id.to_string(), parent };
        id(&self.container, self.shown_parent().map(|it| Box::new(id(&it.container, None))))
    }

    /// The id of the executor that its tasks' updates name.
    #[must_use]
    pub fn shown_id(&self) -> &ExecutorId {
        self.shown_parent().map_or(&self.id, |it| &it.id)
    }

    /// Its ids as messages have them.
    pub(crate) fn ids(&self) -> (v1::FrameworkId, v1::ExecutorId) {
        (
            v1::FrameworkId { value: self.framework.to_string() },
            v1::ExecutorId { value: self.id.to_string() },
        )
    }

    pub(crate) fn enter(&mut self, phase: Phase) {
        self.phase = phase;
        if !self.is_live() {
            (self.is_recovering, self.is_from_earlier_boot) = (false, false);
        }
    }
}

impl std::fmt::Display for Executor {
    /// Writes both ids in backquotes, for messages.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "`{}` of framework `{}`", self.id, self.framework)
    }
}
