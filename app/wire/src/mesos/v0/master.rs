//! Responses of the master's `/state`, `/state-summary`, `/slaves`, `/frameworks` and `/tasks`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{AllocationInfo, Executor, Label, ResourceSummary, Task, Version};

/// Response of the master's `/state`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct MasterState {
    /// The master's version and build information.
    #[serde(flatten)]
    pub version: Version,
    /// When the process started, in seconds since the Unix epoch.
    pub start_time: f64,
    /// When this master was elected as the leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub elected_time: Option<f64>,
    /// Master id.
    pub id: String,
    /// `master@<ip>:<port>`.
    pub pid: String,
    /// Host name of the master.
    pub hostname: String,
    /// Optional protocol features that the master supports.
    #[serde(default)]
    pub capabilities: Vec<String>,
    /// Number of agents whose resources are offered to frameworks.
    pub activated_slaves: u64,
    /// Number of registered agents whose resources are not offered to frameworks.
    pub deactivated_slaves: u64,
    /// Number of unreachable agents.
    pub unreachable_slaves: u64,
    /// Fault domain of the master.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub domain: Option<Domain>,
    /// The `pid` of the leading master.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<String>,
    /// The leading master.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_info: Option<LeaderInfo>,
    /// Name of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// Folder of the log files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_dir: Option<String>,
    /// Path of the master's log file, if an external program writes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external_log_file: Option<String>,
    /// Values of all flags as text.
    #[serde(default)]
    pub flags: BTreeMap<String, String>,
    /// Registered agents.
    #[serde(default)]
    pub slaves: Vec<Slave>,
    /// Agents that were admitted earlier, but have not re-registered with this master yet.
    #[serde(default)]
    pub recovered_slaves: Vec<SlaveInfo>,
    /// Current frameworks.
    #[serde(default)]
    pub frameworks: Vec<Framework>,
    /// Completed frameworks, oldest first.
    #[serde(default)]
    pub completed_frameworks: Vec<Framework>,
    /// Always empty.
    #[serde(default)]
    pub orphan_tasks: Vec<Task>,
    /// Always empty.
    #[serde(default)]
    pub unregistered_frameworks: Vec<String>,
}

/// The leading master, as included in every master's `/state`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderInfo {
    /// Master id.
    pub id: String,
    /// `master@<ip>:<port>`.
    pub pid: String,
    /// Port of its API.
    pub port: u16,
    /// Host name of the master.
    pub hostname: String,
    /// Fault domain of the master.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub domain: Option<Domain>,
}

/// Location of a machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Domain {
    /// The fault domain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fault_domain: Option<FaultDomain>,
}

/// A region and a zone in that region.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultDomain {
    pub region: Named,
    pub zone: Named,
}

/// An object that only has a name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Named {
    pub name: String,
}

/// What the master knows about an agent even before the agent re-registers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SlaveInfo {
    /// Agent id.
    pub id: String,
    /// Host name of the agent.
    pub hostname: String,
    /// Port of its API.
    pub port: u16,
    /// Attributes: numbers for scalars, and strings for everything else.
    #[serde(default)]
    pub attributes: BTreeMap<String, Value>,
    /// Fault domain of the agent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub domain: Option<Domain>,
}

/// A registered agent.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Slave {
    /// The information that the agent reports about itself.
    #[serde(flatten)]
    pub info: SlaveInfo,
    /// `slave(1)@<ip>:<port>`. Clients get the agent's address by removing the part before `@`.
    pub pid: String,
    /// When the agent was first admitted, in seconds since the Unix epoch.
    pub registered_time: f64,
    /// When it last re-registered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reregistered_time: Option<f64>,
    /// All resources of the agent.
    pub resources: ResourceSummary,
    /// Resources used by tasks and executors.
    pub used_resources: ResourceSummary,
    /// Resources in current offers.
    pub offered_resources: ResourceSummary,
    /// Reserved resources by role.
    #[serde(default)]
    pub reserved_resources: BTreeMap<String, ResourceSummary>,
    /// Unreserved resources.
    pub unreserved_resources: ResourceSummary,
    /// Whether the agent's resources are offered to frameworks.
    pub active: bool,
    /// Whether an operator has deactivated the agent.
    #[serde(default)]
    pub deactivated: bool,
    /// Version of the agent.
    pub version: String,
    /// Optional protocol features that the agent supports.
    #[serde(default)]
    pub capabilities: Vec<String>,
    /// `DrainInfo` as v1 JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drain_info: Option<Value>,
    /// When draining started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub estimated_drain_start_time_seconds: Option<f64>,
}

/// Response of `/slaves`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Slaves {
    /// Registered agents with complete resource lists.
    pub slaves: Vec<SlaveFull>,
    /// Agents that were admitted earlier, but have not re-registered with this master yet.
    #[serde(default)]
    pub recovered_slaves: Vec<SlaveInfo>,
}

/// A registered agent in `/slaves`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SlaveFull {
    /// The same data as in `/state`.
    #[serde(flatten)]
    pub slave: Slave,
    /// The agent's resources as lists.
    #[serde(flatten)]
    pub full: SlaveResourcesFull,
}

/// An agent's resources as lists. Each element is a `Resource` in v1 JSON, with `role` always set.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SlaveResourcesFull {
    /// Reserved resources by role.
    #[serde(default)]
    pub reserved_resources_full: BTreeMap<String, Vec<Value>>,
    /// Unreserved resources.
    #[serde(default)]
    pub unreserved_resources_full: Vec<Value>,
    /// Resources used by tasks and executors, with `allocation_info`.
    #[serde(default)]
    pub used_resources_full: Vec<Value>,
    /// Resources in current offers, with `allocation_info`.
    #[serde(default)]
    pub offered_resources_full: Vec<Value>,
}

/// A current or completed framework.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Framework {
    pub id: String,
    pub name: String,
    /// Only set for frameworks that use the legacy driver. Omitted otherwise, because an empty string breaks tools that
    /// build DNS records from this response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pid: Option<String>,
    /// Resources used by its tasks and executors.
    pub used_resources: ResourceSummary,
    /// Resources in its current offers.
    pub offered_resources: ResourceSummary,
    /// Optional protocol features that the framework supports.
    #[serde(default)]
    pub capabilities: Vec<String>,
    /// Host name of the scheduler.
    #[serde(default)]
    pub hostname: String,
    /// URL of the framework's own console.
    #[serde(default)]
    pub webui_url: String,
    /// Whether the framework receives offers.
    pub active: bool,
    /// Whether its scheduler is connected.
    #[serde(default)]
    pub connected: bool,
    /// True if the framework is known only from agents' reports and has not subscribed to this master yet.
    #[serde(default)]
    pub recovered: bool,
    /// User that runs its tasks.
    #[serde(default)]
    pub user: String,
    /// Seconds for which the framework's tasks keep running after its scheduler disconnects.
    #[serde(default)]
    pub failover_timeout: f64,
    /// Whether its tasks survive a restart of their agent.
    #[serde(default)]
    pub checkpoint: bool,
    /// When it first subscribed, in seconds since the Unix epoch.
    #[serde(default)]
    pub registered_time: f64,
    /// When the framework was removed; 0 if it has not been removed.
    #[serde(default)]
    pub unregistered_time: f64,
    /// The principal that the framework authenticated as.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal: Option<String>,
    /// Resources that are used by or offered to the framework.
    #[serde(default)]
    pub resources: ResourceSummary,
    /// When it last re-subscribed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reregistered_time: Option<f64>,
    /// The role, for frameworks without MULTI_ROLE.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The roles, for frameworks with MULTI_ROLE.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<Vec<String>>,
    /// Active tasks.
    #[serde(default)]
    pub tasks: Vec<Task>,
    /// Tasks on unreachable agents.
    #[serde(default)]
    pub unreachable_tasks: Vec<Task>,
    /// Completed tasks, oldest first.
    #[serde(default)]
    pub completed_tasks: Vec<Task>,
    /// Current offers.
    #[serde(default)]
    pub offers: Vec<Offer>,
    /// Executors, excluding command executors.
    #[serde(default)]
    pub executors: Vec<Executor>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub labels: Vec<Label>,
    /// `OfferConstraints` as v1 JSON.
    #[serde(default)]
    pub offer_constraints: serde_json::Map<String, Value>,
}

/// An offer that has not been answered yet.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Offer {
    pub id: String,
    /// Framework id.
    pub framework_id: String,
    /// Role for which the resources are offered.
    #[serde(default)]
    pub allocation_info: AllocationInfo,
    /// Agent id.
    pub slave_id: String,
    /// Offered resources.
    pub resources: ResourceSummary,
}

/// Response of `/frameworks`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Frameworks {
    /// Current frameworks.
    pub frameworks: Vec<Framework>,
    /// Completed frameworks, oldest first.
    #[serde(default)]
    pub completed_frameworks: Vec<Framework>,
    /// Always empty.
    #[serde(default)]
    pub unregistered_frameworks: Vec<String>,
}

/// Response of `/tasks`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Tasks {
    /// The requested tasks, newest first by default.
    pub tasks: Vec<Task>,
}

/// Response of `/state-summary`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct StateSummary {
    /// Host name of the master.
    pub hostname: String,
    /// Name of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// Registered agents.
    pub slaves: Vec<SummarySlave>,
    /// Current frameworks.
    pub frameworks: Vec<SummaryFramework>,
}

/// An agent in `/state-summary`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SummarySlave {
    /// The same data as in `/state`.
    #[serde(flatten)]
    pub slave: Slave,
    /// Number of its tasks in each state.
    #[serde(flatten)]
    pub counts: TaskCounts,
    /// Ids of the frameworks that have or had tasks on this agent.
    #[serde(default)]
    pub framework_ids: Vec<String>,
}

/// A framework in `/state-summary`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SummaryFramework {
    pub id: String,
    pub name: String,
    /// Only set for frameworks with the legacy driver.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pid: Option<String>,
    /// Resources used by its tasks and executors.
    pub used_resources: ResourceSummary,
    /// Resources in its current offers.
    pub offered_resources: ResourceSummary,
    /// Optional protocol features that the framework supports.
    #[serde(default)]
    pub capabilities: Vec<String>,
    /// Host name of the scheduler.
    #[serde(default)]
    pub hostname: String,
    /// URL of the framework's own console.
    #[serde(default)]
    pub webui_url: String,
    /// Whether the framework receives offers.
    pub active: bool,
    /// Whether its scheduler is connected.
    #[serde(default)]
    pub connected: bool,
    /// True if the framework is known only from agents' reports and has not subscribed to this master yet.
    #[serde(default)]
    pub recovered: bool,
    /// Number of its tasks in each state.
    #[serde(flatten)]
    pub counts: TaskCounts,
    /// Ids of the agents that run or ran its tasks.
    #[serde(default)]
    pub slave_ids: Vec<String>,
}

/// Number of active, unreachable and completed tasks in each state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub struct TaskCounts {
    /// Tasks in `TASK_STAGING`.
    pub task_staging: u64,
    /// Tasks in `TASK_STARTING`.
    pub task_starting: u64,
    /// Tasks in `TASK_RUNNING`.
    pub task_running: u64,
    /// Tasks in `TASK_KILLING`.
    pub task_killing: u64,
    /// Tasks in `TASK_FINISHED`.
    pub task_finished: u64,
    /// Tasks in `TASK_KILLED`.
    pub task_killed: u64,
    /// Tasks in `TASK_FAILED`.
    pub task_failed: u64,
    /// Tasks in `TASK_LOST`.
    pub task_lost: u64,
    /// Tasks in `TASK_ERROR`.
    pub task_error: u64,
    /// Tasks in `TASK_UNREACHABLE`.
    pub task_unreachable: u64,
}
