//! Data of the cluster console (port 5050): `/ui/api/v1/{cluster,tasks,agents,frameworks}`.

mod executors;
mod queries;
mod switches;

use serde::{Deserialize, Serialize};

pub use self::executors::*;
pub use self::queries::*;
pub use self::switches::*;
use super::list::Page;

/// Amounts of the four resources for which the console shows totals.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Amount {
    /// CPUs.
    pub cpus: f64,
    /// GPUs.
    pub gpus: f64,
    /// Memory in MiB.
    pub mem: f64,
    /// Disk in MiB.
    pub disk: f64,
}

impl Amount {
    /// Adds two amounts.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        Self {
            cpus: self.cpus + other.cpus,
            gpus: self.gpus + other.gpus,
            mem: self.mem + other.mem,
            disk: self.disk + other.disk,
        }
    }

    /// Subtracts `other`; no value goes below zero.
    #[must_use]
    pub fn minus(self, other: Self) -> Self {
        Self {
            cpus: (self.cpus - other.cpus).max(0.0),
            gpus: (self.gpus - other.gpus).max(0.0),
            mem: (self.mem - other.mem).max(0.0),
            disk: (self.disk - other.disk).max(0.0),
        }
    }
}

/// The cluster's resources by use, where `idle` = `total` - `allocated` - `offered`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct ClusterResources {
    /// Resources of all agents.
    pub total: Amount,
    /// Resources used by tasks and executors.
    pub allocated: Amount,
    /// Resources in offers that no framework has answered yet.
    pub offered: Amount,
    /// Resources that are neither allocated nor offered.
    pub idle: Amount,
}

/// Number of agents in each state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentCounts {
    /// Registered agents whose resources are offered to frameworks.
    pub activated: u64,
    /// Registered agents whose resources are not being offered.
    pub deactivated: u64,
    /// Not reachable.
    pub unreachable: u64,
}

/// Number of tasks in each state. The counts for terminal states cover only the time since the current leader was
/// elected.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskCounts {
    /// Currently in `TASK_STAGING`.
    pub staging: u64,
    /// Currently in `TASK_STARTING`.
    pub starting: u64,
    /// Currently in `TASK_RUNNING`.
    pub running: u64,
    /// Currently in `TASK_UNREACHABLE`.
    pub unreachable: u64,
    /// Currently in `TASK_KILLING`.
    pub killing: u64,
    /// Ended in `TASK_FINISHED`.
    pub finished: u64,
    /// Ended in `TASK_KILLED`.
    pub killed: u64,
    /// Ended in `TASK_FAILED`.
    pub failed: u64,
    /// Ended in `TASK_LOST`.
    pub lost: u64,
    /// Ended in `TASK_ERROR`.
    pub error: u64,
    /// Ended in `TASK_DROPPED`.
    pub dropped: u64,
    /// Ended in `TASK_GONE` or `TASK_GONE_BY_OPERATOR`.
    pub gone: u64,
}

/// `GET /ui/api/v1/cluster`: a summary of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Overview {
    /// Name of the cluster, from `--cluster`.
    pub cluster: Option<String>,
    /// Id of the leading master.
    pub master_id: String,
    /// `host:port` of the leading master, if there is one.
    pub leader: Option<String>,
    /// `host:port` of the master that sent this response.
    pub server: String,
    /// The Mesos version that this master is compatible with.
    pub version: String,
    /// When the program was built.
    pub built_ms: Option<u64>,
    /// User who built the program.
    pub built_by: Option<String>,
    /// When this master started.
    pub started_ms: u64,
    /// When the leader was elected.
    pub elected_ms: Option<u64>,
    /// Number of agents in each state.
    pub agents: AgentCounts,
    /// Number of tasks in each state.
    pub tasks: TaskCounts,
    /// The cluster's total, allocated, offered and idle resources.
    pub resources: ClusterResources,
    /// Whether the master or its Marathon accepts unauthenticated connections from other machines.
    #[serde(default)]
    pub open_without_credentials: bool,
    /// The error that currently prevents history from being recorded, if any. The console shows it as a warning.
    #[serde(default)]
    pub history_problem: Option<String>,
    /// Whether the disk that holds the replicated log is full. If so, changes are rejected but reads still work.
    #[serde(default)]
    pub disk_full: bool,
    /// The cluster's masters; empty if there is only one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub masters: Vec<wire::members::Member>,
    /// The error that is preventing writes to the replicated log, if any. A full disk is reported in `disk_full`
    /// instead. Changes are rejected while the error lasts.
    #[serde(default)]
    pub log_problem: Option<String>,
}

/// Selects which tasks `GET /ui/api/v1/tasks` lists.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TaskScope {
    /// Non-terminal tasks on reachable agents.
    #[default]
    Active,
    /// Tasks on unreachable agents.
    Unreachable,
    /// Tasks in a terminal state.
    Completed,
}

impl TaskScope {
    /// Value of the `scope` parameter.
    pub fn name(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Unreachable => "unreachable",
            Self::Completed => "completed",
        }
    }

    /// Parses the value of the `scope` parameter.
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Active, Self::Unreachable, Self::Completed]
            .into_iter()
            .find(|scope| scope.name() == name)
    }
}

/// A task of any framework.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct TaskRow {
    /// Id of its framework.
    pub framework_id: String,
    /// Unique within the framework.
    pub id: String,
    /// Name given by the framework.
    pub name: String,
    /// Role whose resources it uses.
    pub role: String,
    /// The full state name, such as `TASK_RUNNING`.
    pub state: String,
    /// The latest health status, if there is one.
    pub healthy: Option<bool>,
    /// Time of the task's first non-terminal status update.
    pub started_ms: Option<u64>,
    /// Time of the task's terminal status update.
    pub stopped_ms: Option<u64>,
    /// Id of the agent.
    pub agent_id: String,
    /// Host name of the agent; `None` after the agent has been removed.
    pub host: Option<String>,
    /// Id of its executor. For a command task, that is the task's own id.
    pub executor_id: String,
    /// Resources allocated to the task.
    pub resources: Amount,
    /// Name of its container in the Docker Engine, if known.
    #[serde(default)]
    pub container: Option<String>,
    /// The agent's latest progress message about the launch. Present only until the task is running.
    #[serde(default)]
    pub news: Option<String>,
    /// Whether the task ended before the current leader was elected. Such tasks come from the history database and do
    /// not appear in the standard Mesos endpoints.
    #[serde(default)]
    pub is_earlier: bool,
}

impl TaskRow {
    /// Unique key of the row, made from the framework id and the task id. The agent id is not part of the key.
    pub fn key(&self) -> String {
        format!("{}/{}", self.framework_id, self.id)
    }
}

/// State of an agent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AgentState {
    /// The agent's resources are offered to frameworks.
    #[default]
    Active,
    /// The agent has disconnected, but has not been marked unreachable yet.
    Disconnected,
    /// An operator has stopped the agent's resources from being offered.
    Deactivated,
    /// The agent's tasks are being stopped for maintenance.
    Draining,
    /// Draining is complete: all of the agent's tasks have ended.
    Drained,
    /// Not reachable.
    Unreachable,
    /// Marked gone. The agent still has a detail page, but does not appear in the agent list.
    Gone,
}

impl AgentState {
    /// Value of the `state` parameter.
    pub fn name(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Deactivated => "deactivated",
            Self::Draining => "draining",
            Self::Drained => "drained",
            Self::Disconnected => "disconnected",
            Self::Gone => "gone",
            Self::Unreachable => "unreachable",
        }
    }
}

/// An agent in `GET /ui/api/v1/agents`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct AgentRow {
    /// Id assigned by the master.
    pub id: String,
    /// Host name, from `--hostname`.
    pub host: String,
    /// What its machine calls itself, if that has joined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machine: Option<String>,
    /// `address:port` of the agent's own HTTP API.
    pub address: String,
    pub state: AgentState,
    /// Attributes as `name:value`.
    pub attributes: Vec<String>,
    /// The agent's resources.
    pub total: Amount,
    /// Resources used by tasks and executors.
    pub allocated: Amount,
    /// Resources in current offers.
    pub offered: Amount,
    /// Number of tasks that are not terminal.
    pub tasks: u64,
    /// Time of the first registration.
    pub registered_ms: Option<u64>,
    /// Time of the latest re-registration.
    pub reregistered_ms: Option<u64>,
    /// When the agent became unreachable.
    pub unreachable_ms: Option<u64>,
    /// The agent's deactivation, drain and maintenance settings.
    #[serde(default)]
    pub switches: AgentSwitches,
    /// What its containers use together. Only in the list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub used: Option<super::usage::Used>,
}

impl AgentRow {
    /// What pages call it.
    pub fn name(&self) -> &str {
        self.machine.as_ref().unwrap_or(&self.host)
    }
}

/// `GET /ui/api/v1/agents/{id}`: the page of an agent.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct AgentDetail {
    /// The same data as in the list of agents.
    pub agent: AgentRow,
    /// What needs attention on this agent.
    #[serde(default)]
    pub attention: wire::attention::Attention,
    /// Version of the agent program.
    pub version: String,
    /// `host:port` of the leading master.
    pub master: Option<String>,
    /// Name of the cluster, from `--cluster`.
    pub cluster: Option<String>,
    /// Ports available to tasks, such as `31000-32000`.
    pub ports: String,
    /// Its reservations, by role.
    #[serde(default)]
    pub reserved: Vec<Reserved>,
    /// Tasks on this agent that are not terminal.
    pub tasks: Vec<TaskRow>,
    /// The latest terminal tasks on this agent.
    pub completed: Vec<TaskRow>,
    /// Number of tasks in each state.
    pub counts: TaskCounts,
    /// Frameworks with tasks or executors on this agent.
    pub frameworks: Vec<FrameworkRow>,
    /// Custom executors that run on this agent.
    #[serde(default)]
    pub executors: Vec<ExecutorRow>,
    /// Ids of the frameworks that relocate their tasks themselves when the agent is drained.
    #[serde(default)]
    pub moving_frameworks: Vec<String>,
    /// How long the frameworks in `moving_frameworks` are given to vacate the agent during a drain.
    #[serde(default)]
    pub drain_timeout_ms: u64,
}

/// A framework.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct FrameworkRow {
    /// Id assigned by the master.
    pub id: String,
    /// Host name of the scheduler.
    pub host: String,
    /// URL of the framework's own web page, if it has one.
    pub webui_url: Option<String>,
    /// Default user for its tasks.
    pub user: String,
    /// Name given by the framework.
    pub name: String,
    /// Roles to which the framework is subscribed.
    pub roles: Vec<String>,
    /// Principal with which the framework authenticated.
    pub principal: Option<String>,
    /// Whether it is connected and receives offers.
    pub active: bool,
    /// Number of tasks that are not terminal.
    pub tasks: u64,
    /// Resources used by its tasks and executors.
    pub used: Amount,
    /// Resources in its current offers.
    pub offered: Amount,
    /// The framework's dominant share: the largest fraction that it uses of any one cluster resource, from 0 to 1.
    pub max_share: f64,
    /// Time of the first subscription.
    pub registered_ms: Option<u64>,
    /// Time of the latest re-subscription.
    pub reregistered_ms: Option<u64>,
    /// When it was removed; only set for completed frameworks.
    pub unregistered_ms: Option<u64>,
}

/// `GET /ui/api/v1/frameworks`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Frameworks {
    /// Connected and active frameworks.
    pub active: Page<FrameworkRow>,
    /// Frameworks that are known but not active.
    pub inactive: Page<FrameworkRow>,
    /// Frameworks that were torn down or timed out.
    pub completed: Page<FrameworkRow>,
}

/// `GET /ui/api/v1/agents/{id}/sandbox?framework=&executor=&task=`: the location of a task's sandbox.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SandboxPath {
    /// Folder on the agent, in the form that the agent's `/files/*` endpoints accept.
    pub path: String,
}

/// `GET /ui/api/v1/home`: the home page's data, from one consistent snapshot.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Home {
    pub overview: Overview,
    /// "Needs attention".
    #[serde(default)]
    pub attention: wire::attention::Attention,
    #[serde(default)]
    pub left_out: crate::attention::LeftOut,
    /// "Active Tasks".
    pub active: Page<TaskRow>,
    /// "Unreachable Tasks".
    pub unreachable: Page<TaskRow>,
    /// "Completed Tasks".
    pub completed: Page<TaskRow>,
}
