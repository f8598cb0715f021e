//! Responses of the agent's `/state`, `/monitor/statistics` and `/containers`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Domain, Label, ResourceSummary, Task, Version};

/// Response of the agent's `/state`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AgentState {
    /// The agent's version and build information.
    #[serde(flatten)]
    pub version: Version,
    /// When the process started, in seconds since the Unix epoch.
    pub start_time: f64,
    /// Agent id; empty until the agent has been admitted.
    pub id: String,
    /// `slave(1)@<ip>:<port>`.
    pub pid: String,
    /// Host name of the agent.
    pub hostname: String,
    /// Optional protocol features that the agent supports.
    #[serde(default)]
    pub capabilities: Vec<String>,
    /// Fault domain of the agent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub domain: Option<Domain>,
    /// `DrainConfig` as v1 JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drain_config: Option<Value>,
    /// When draining started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub estimated_drain_start_time_seconds: Option<f64>,
    /// All resources of the agent.
    pub resources: ResourceSummary,
    /// Reserved resources by role.
    #[serde(default)]
    pub reserved_resources: BTreeMap<String, ResourceSummary>,
    /// Unreserved resources.
    #[serde(default)]
    pub unreserved_resources: ResourceSummary,
    /// Reserved resources by role, as a list in v1 JSON.
    #[serde(default)]
    pub reserved_resources_full: BTreeMap<String, Vec<Value>>,
    /// Unreserved resources, as a list in v1 JSON.
    #[serde(default)]
    pub unreserved_resources_full: Vec<Value>,
    /// Reserved resources that are used by tasks, by role.
    #[serde(default)]
    pub reserved_resources_allocated: BTreeMap<String, ResourceSummary>,
    /// Unreserved resources that are used by tasks.
    #[serde(default)]
    pub unreserved_resources_allocated: ResourceSummary,
    /// Resource providers as v1 JSON.
    #[serde(default)]
    pub resource_providers: Vec<Value>,
    /// Attributes: numbers for scalars, and strings for everything else.
    #[serde(default)]
    pub attributes: BTreeMap<String, Value>,
    /// Host name of the leading master, if the agent is connected to one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub master_hostname: Option<String>,
    /// Folder of the log files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_dir: Option<String>,
    /// Path of the agent's log file, if an external program writes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external_log_file: Option<String>,
    /// Values of all flags as text.
    #[serde(default)]
    pub flags: BTreeMap<String, String>,
    /// Frameworks with executors on this agent.
    #[serde(default)]
    pub frameworks: Vec<AgentFramework>,
    /// Frameworks that had executors on this agent, oldest first.
    #[serde(default)]
    pub completed_frameworks: Vec<AgentFramework>,
}

/// A framework with executors on an agent.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AgentFramework {
    pub id: String,
    pub name: String,
    /// User that runs its tasks.
    #[serde(default)]
    pub user: String,
    /// Seconds for which the framework's tasks keep running after its scheduler disconnects.
    #[serde(default)]
    pub failover_timeout: f64,
    /// Whether its tasks survive a restart of the agent.
    #[serde(default)]
    pub checkpoint: bool,
    /// Host name of the scheduler.
    #[serde(default)]
    pub hostname: String,
    /// The principal that the framework authenticated as.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal: Option<String>,
    /// The role, for frameworks without MULTI_ROLE.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The roles, for frameworks with MULTI_ROLE.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<Vec<String>>,
    /// Running executors.
    #[serde(default)]
    pub executors: Vec<AgentExecutor>,
    /// Completed executors, oldest first.
    #[serde(default)]
    pub completed_executors: Vec<AgentExecutor>,
}

/// An executor on an agent. Every command task has an executor of its own.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AgentExecutor {
    /// Executor id. For a command task, it is the id of the task.
    pub id: String,
    #[serde(default)]
    pub name: String,
    /// The executor's source. For a command task, this is the task id.
    #[serde(default)]
    pub source: String,
    /// Container id.
    pub container: String,
    /// Absolute path of the sandbox.
    pub directory: String,
    /// Resources used by the executor and its active tasks.
    pub resources: ResourceSummary,
    /// Role to which the resources are allocated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// Labels of the executor. For a command task, these are the task's labels.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub labels: Vec<Label>,
    /// `DiscoveryInfo` as v1 JSON. For a command task, this is copied from the task.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub discovery: Option<Value>,
    /// `DEFAULT` or `CUSTOM`.
    #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// Running tasks.
    #[serde(default)]
    pub tasks: Vec<Task>,
    /// Tasks that are waiting for the executor.
    #[serde(default)]
    pub queued_tasks: Vec<QueuedTask>,
    /// Completed tasks, oldest first.
    #[serde(default)]
    pub completed_tasks: Vec<Task>,
}

/// A task that is waiting for its executor.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct QueuedTask {
    pub id: String,
    pub name: String,
    /// Agent id.
    pub slave_id: String,
    /// Resources that the task will use.
    pub resources: ResourceSummary,
    /// Role to which the resources are allocated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The command, with its arguments under `argv`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<Value>,
    /// Executor id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub executor_id: Option<String>,
    /// `DiscoveryInfo` as v1 JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub discovery: Option<Value>,
}

/// An entry of `/monitor/statistics` or `/containers`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExecutorUsage {
    pub framework_id: String,
    /// For a command task, the id of the task.
    pub executor_id: String,
    pub executor_name: String,
    /// For a command task, the id of the task.
    pub source: String,
    /// Only in `/containers`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub container_id: Option<String>,
    /// `ContainerStatus` as v1 JSON; only in `/containers`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<Value>,
    /// `ResourceStatistics` as v1 JSON, if the container's usage could be measured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub statistics: Option<Value>,
}
