//! The read-only view of the agent that is published after each batch of commands.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;
use model::{AgentId, FrameworkId, TaskState};
use proto::mesos::v1;

use crate::container::ContainerName;
use crate::executor::Executor;
use crate::holdings::Holdings;
use crate::network::Directory;
use crate::settings::Settings;
use crate::task::{Task, TaskKey};

/// The state of the agent at one moment.
#[derive(Debug, Clone)]
pub struct Snapshot {
    /// The agent's configuration.
    pub settings: Arc<Settings>,
    /// The agent's id, once it has registered.
    pub id: Option<AgentId>,
    /// Whether the agent is registered with a master on the current link.
    pub is_registered: bool,
    /// The master that the agent is connected to, or was most recently connected to.
    pub master: Option<Arc<v1::MasterInfo>>,
    /// Settings of the drain, while the agent is draining or drained.
    pub drain_config: Option<v1::DrainConfig>,
    /// When the drain started.
    pub drain_started_at: Option<v1::TimeInfo>,
    /// The frameworks that have, or had, tasks here.
    pub frameworks: OrdMap<FrameworkId, Arc<v1::FrameworkInfo>>,
    /// Live executors and the most recently ended ones.
    pub executors: OrdMap<ContainerName, Arc<Executor>>,
    /// The tasks of these executors.
    pub tasks: OrdMap<TaskKey, Arc<Task>>,
    /// Reservations and volumes.
    pub holdings: Holdings,
    /// The cluster's network.
    pub network: Directory,
    /// What has happened since the process started.
    pub counts: Counts,
}

/// How often things have happened since the process started.
#[derive(Debug, Clone, Default)]
pub struct Counts {
    /// Tasks that have ended, by terminal state.
    pub ended: BTreeMap<TaskState, u64>,
    /// Executors that have ended.
    pub ended_executors: u64,
    /// Containers that could not be launched.
    pub launch_failures: u64,
    /// Status updates that the agent has created or taken.
    pub status_updates: u64,
    /// Status updates that the agent has refused to take from an executor.
    pub invalid_status_updates: u64,
    /// Messages passed on between schedulers and executors.
    pub messages: u64,
    /// Messages that could not be passed on.
    pub lost_messages: u64,
}

impl Snapshot {
    /// Whether the agent has found out the state of every container that existed before the agent restarted.
    #[must_use]
    pub fn is_recovered(&self) -> bool {
        !self.executors.values().any(|executor| executor.is_recovering)
    }

    /// The executors whose containers run, or are about to.
    pub fn live_executors(&self) -> impl Iterator<Item = &Executor> {
        self.executors.values().map(AsRef::as_ref).filter(|executor| executor.is_live())
    }

    /// The tasks of an executor, beginning with the completed ones.
    pub fn tasks_of<'a>(&'a self, executor: &'a Executor) -> impl Iterator<Item = &'a Task> {
        executor.task_keys().filter_map(|key| self.tasks.get(&key).map(AsRef::as_ref))
    }
}
