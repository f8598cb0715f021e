//! A task of an app.

use serde::{Deserialize, Serialize};

use super::check::CheckResult;
use super::health::HealthCheckResult;

/// A task, as in `GET /v2/tasks` and in the `tasks` of an app. Member order matches Marathon's.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Task {
    /// App id.
    pub app_id: String,
    /// Latest result of the app's `check`; omitted until the first result arrives.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub check_result: Option<CheckResult>,
    /// Results of the health checks; empty without health checks.
    pub health_check_results: Vec<HealthCheckResult>,
    /// Host name of the agent.
    pub host: String,
    /// Task id, `nginx.instance-<uuid>._app.1`.
    pub id: String,
    /// IP addresses of the container.
    pub ip_addresses: Vec<IpAddress>,
    /// Host ports in the order in which the ports are declared; empty if the task is not active.
    pub ports: Vec<u16>,
    /// Service ports of the app; only set in `GET /v2/tasks`.
    pub service_ports: Vec<u16>,
    /// Agent id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slave_id: Option<String>,
    /// Task state, such as `TASK_STAGING` or `TASK_RUNNING`.
    pub state: String,
    /// When the scheduler created the task; only set for active tasks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub staged_at: Option<String>,
    /// When the task started running; only set for active tasks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub started_at: Option<String>,
    /// Version of the app that the task is running; only set for active tasks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Persistent volumes.
    pub local_volumes: Vec<super::LocalVolume>,
    /// Region of the agent's fault domain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// Zone of the agent's fault domain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// Mesos role.
    pub role: String,
}

/// An IP address of a task's container.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct IpAddress {
    /// The address, such as `172.17.0.2`.
    pub ip_address: String,
    /// `IPv4` or `IPv6`.
    pub protocol: String,
}

/// Response of `GET /v2/tasks` and `GET /v2/apps/{id}/tasks`, and of requests that kill several tasks.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Tasks {
    pub tasks: Vec<Task>,
}

/// Response to a request that kills a single task.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct TaskResponse {
    /// The task as it was before the kill.
    pub task: Task,
}
