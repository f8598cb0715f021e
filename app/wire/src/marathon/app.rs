//! App types as they appear in API responses.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::check::Check;
use super::container::{Container, Network};
use super::fetch::Fetch;
use super::health::{HealthCheck, ReadinessCheck, ReadinessCheckResult};
use super::stats::TaskStatsByVersion;
use super::task::Task;

/// An app with its runtime fields, as in `GET /v2/apps`. Member order matches Marathon's.
///
/// Runtime fields that were not requested with `embed` are omitted.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct App {
    /// Absolute id, such as `/nginx`.
    pub id: String,
    /// Roles whose resources the app may use; omitted if there is no restriction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted_resource_roles: Option<Vec<String>>,
    /// Arguments for the image's entrypoint.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub args: Vec<String>,
    /// Factor by which the back-off delay grows after each failure.
    pub backoff_factor: f64,
    /// Back-off delay after the first failure.
    pub backoff_seconds: u64,
    /// A check that the agent runs. Unlike a health check, its result is informational only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub check: Option<Check>,
    /// Shell command.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cmd: Option<String>,
    /// Placement constraints.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub constraints: Vec<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub container: Option<Container>,
    /// Number of CPUs.
    pub cpus: f64,
    /// Apps or groups that must be running first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub dependencies: Vec<String>,
    /// Disk in MiB.
    pub disk: f64,
    /// Environment variables.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, Value>,
    /// Executor; `""` is the default one.
    pub executor: String,
    /// Resources of a custom executor, in addition to those of its task.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub executor_resources: Option<ExecutorResources>,
    /// Files to fetch into the sandbox.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fetch: Vec<Fetch>,
    /// Health checks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub health_checks: Vec<HealthCheck>,
    /// Desired number of instances.
    pub instances: u32,
    /// Labels; present even if empty.
    pub labels: BTreeMap<String, String>,
    /// Maximum back-off delay.
    pub max_launch_delay_seconds: u64,
    /// Memory in MiB.
    pub mem: f64,
    /// Number of GPUs.
    pub gpus: u32,
    /// Networks.
    pub networks: Vec<Network>,
    /// Ports of an app that uses host networking; omitted for any other network mode.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port_definitions: Option<Vec<PortDefinition>>,
    /// Readiness checks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub readiness_checks: Vec<ReadinessCheck>,
    /// Whether the ports in the port definitions must be used as the host ports.
    pub require_ports: bool,
    /// Present if the app has persistent volumes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub residency: Option<Value>,
    /// Upper limit on a task's use of each resource, which may be above the requested amount: a number or `unlimited`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource_limits: Option<BTreeMap<String, Value>>,
    /// Time between SIGTERM and SIGKILL.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub task_kill_grace_period_seconds: Option<u64>,
    /// How many instances keep running during an update.
    pub upgrade_strategy: UpgradeStrategy,
    /// Operating system user that runs the tasks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Whether the task has a terminal; omitted if not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub tty: bool,
    /// Time of the change that created this version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Times of the last scaling and of the last configuration change; omitted in the response to a POST.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version_info: Option<VersionInfo>,
    /// `YOUNGEST_FIRST` or `OLDEST_FIRST`.
    pub kill_selection: String,
    /// What happens to instances on an unreachable agent.
    pub unreachable_strategy: UnreachableStrategy,
    /// Mesos role.
    pub role: String,
    /// Secrets by name, each as `{"source": path}`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub secrets: BTreeMap<String, Value>,
    /// The text of each config file, by its path. One of the [`additions`](super::additions).
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub config_files: BTreeMap<String, String>,
    /// `mode`, `uid` and `gid` of config and secret files, by their paths. One of the additions too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file_permissions: Option<Value>,
    /// Whether every agent that meets the constraints runs one instance. One of the additions too.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub on_every_agent: bool,
    /// How it behaves as a service of a project. One of the additions too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<Value>,
    /// The bounds and the target with which it scales itself. One of the additions too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub autoscale: Option<Value>,
    /// The names under which load balancers serve it. One of the additions too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub domains: Option<Value>,
    /// Number of instances whose task has been launched but is not running yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tasks_staged: Option<u32>,
    /// Number of instances whose task is running.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tasks_running: Option<u32>,
    /// Number of instances that pass all health checks; 0 without health checks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tasks_healthy: Option<u32>,
    /// Number of instances that fail a health check.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tasks_unhealthy: Option<u32>,
    /// Deployments in progress that change this app.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deployments: Option<Vec<DeploymentRef>>,
    /// Results of the readiness checks; only present while a deployment changes this app.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub readiness_check_results: Option<Vec<ReadinessCheckResult>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tasks: Option<Vec<Task>>,
    /// Statistics about the tasks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub task_stats: Option<TaskStatsByVersion>,
    /// The last failure of a task, if there was one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_task_failure: Option<TaskFailure>,
}

/// Resources of an app's custom executor.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct ExecutorResources {
    /// Number of CPUs.
    pub cpus: f64,
    /// Memory in MiB.
    pub mem: f64,
    /// Disk in MiB.
    pub disk: f64,
}

/// Response of `GET /v2/apps`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Apps {
    /// The apps that match the filters.
    pub apps: Vec<App>,
}

/// Response of `GET /v2/apps/{id}`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct AppResponse {
    /// The app.
    pub app: App,
}

/// Response of `GET /v2/apps/{id}/versions`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Versions {
    /// Versions, which are timestamps, newest first.
    pub versions: Vec<String>,
}

/// One element of `portDefinitions`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PortDefinition {
    /// Service port; with `requirePorts`, also the host port.
    pub port: u16,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// `tcp`, `udp` or `udp,tcp`.
    pub protocol: String,
}

/// Limits on the number of running instances during an update. Both are fractions of the app's instance count.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct UpgradeStrategy {
    /// Fraction of additional instances that may run during the update.
    pub maximum_over_capacity: f64,
    /// Fraction of instances that must stay healthy.
    pub minimum_health_capacity: f64,
}

/// When the app was last scaled and last reconfigured.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct VersionInfo {
    /// Time of the last change of any kind, including scaling.
    pub last_scaling_at: String,
    /// Time of the last configuration change, that is, the last change that replaced the instances.
    pub last_config_change_at: String,
}

/// What happens to instances on an unreachable agent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum UnreachableStrategy {
    /// `"disabled"`: wait forever for the agent to come back.
    Text(String),
    /// Replace the instance after one timeout, and expunge it after another.
    Window(UnreachableWindow),
}

impl Default for UnreachableStrategy {
    fn default() -> Self {
        Self::Window(UnreachableWindow::default())
    }
}

/// The two timeouts of an unreachable strategy.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct UnreachableWindow {
    /// Seconds until a replacement starts.
    pub inactive_after_seconds: u64,
    /// Seconds until the instance is expunged.
    pub expunge_after_seconds: u64,
}

/// A deployment that changes the app.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeploymentRef {
    /// Deployment id, a UUID.
    pub id: String,
}

/// The value of `lastTaskFailure`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct TaskFailure {
    /// App id.
    pub app_id: String,
    /// Host name of the agent.
    pub host: String,
    /// Message of the status update.
    pub message: String,
    /// Task state, such as `TASK_FAILED`.
    pub state: String,
    /// Task id.
    pub task_id: String,
    /// When it failed.
    pub timestamp: String,
    /// Version of the app that the task was running.
    pub version: String,
    /// Agent id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slave_id: Option<String>,
}
