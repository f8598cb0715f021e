//! Health and readiness checks in requests and responses, and their results. For an app's `check` field, see
//! `check.rs`.

use serde::{Deserialize, Serialize};

use super::number::whole;

/// An element of `healthChecks` in requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedHealthCheck {
    /// `HTTP` (default), `HTTPS`, `TCP`, `COMMAND`, `MESOS_HTTP`, `MESOS_HTTPS` or `MESOS_TCP`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<String>,
    /// Path, for HTTP checks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// Port; takes precedence over `portIndex`.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub port: Option<i64>,
    /// The port to check, as an index into the app's declared ports.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub port_index: Option<i64>,
    /// Command, for `COMMAND` checks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<CheckCommand>,
    /// Grace period in seconds, 300 by default. Failures in this period are ignored until the check first succeeds.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub grace_period_seconds: Option<i64>,
    /// Seconds between checks, 60 by default.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub interval_seconds: Option<i64>,
    /// Timeout of each check in seconds, 20 by default.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub timeout_seconds: Option<i64>,
    /// Number of consecutive failures after which a task is killed, 3 by default; 0 means never.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub max_consecutive_failures: Option<i64>,
    /// Seconds that Mesos waits before the first check, 15 by default.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub delay_seconds: Option<i64>,
    /// Whether responses with status 100 to 199 are ignored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ignore_http1xx: Option<bool>,
    /// `IPv4` (default) or `IPv6`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ip_protocol: Option<String>,
}

/// The command of a health check.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CheckCommand {
    /// Command line for a shell.
    pub value: String,
}

/// An element of `healthChecks` in responses and events. Member order matches Marathon's.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct HealthCheck {
    /// Command, for `COMMAND` checks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<CheckCommand>,
    /// How long failures are ignored before the first success.
    pub grace_period_seconds: u64,
    /// Whether responses with status 100 to 199 are ignored; only for `HTTP` and `HTTPS`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ignore_http1xx: Option<bool>,
    /// Seconds between checks.
    pub interval_seconds: u64,
    /// Number of consecutive failures after which a task is killed; 0 means never.
    pub max_consecutive_failures: u32,
    /// Path, for HTTP checks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// Port, if it was specified.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// The port to check, as an index into the app's declared ports.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port_index: Option<u32>,
    /// `HTTP`, `TCP`, `COMMAND` and so on.
    pub protocol: String,
    /// `IPv4` or `IPv6`.
    pub ip_protocol: String,
    /// Timeout of each check in seconds.
    pub timeout_seconds: u64,
    /// Seconds that Mesos waits before the first check.
    pub delay_seconds: u64,
}

/// Results of one health check for one task.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct HealthCheckResult {
    /// Whether the most recent check succeeded, not counting ignored results.
    pub alive: bool,
    /// Number of failures since the last success.
    pub consecutive_failures: u32,
    /// Time of the first success.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_success: Option<String>,
    /// Time of the last success.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_success: Option<String>,
    /// Time of the last failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_failure: Option<String>,
    /// Reason for the last failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_failure_cause: Option<String>,
    /// Instance id.
    pub instance_id: String,
}

/// An element of `readinessChecks` in requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedReadinessCheck {
    /// Name, `readinessCheck` by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// `HTTP` (default) or `HTTPS`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<String>,
    /// Path, `/` by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// Name of a declared port, `http-api` by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port_name: Option<String>,
    /// Seconds between checks, 30 by default.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub interval_seconds: Option<i64>,
    /// Timeout of each check in seconds, 10 by default.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub timeout_seconds: Option<i64>,
    /// Status codes that mean "ready". By default, 200 is the only one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http_status_codes_for_ready: Option<Vec<i64>>,
    /// Whether to keep the last response and show it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preserve_last_response: Option<bool>,
}

/// An element of `readinessChecks` in responses.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ReadinessCheck {
    /// Name of the check, which is used in its results.
    pub name: String,
    /// `HTTP` or `HTTPS`.
    pub protocol: String,
    /// Requested path.
    pub path: String,
    /// Name of a declared port.
    pub port_name: String,
    /// Seconds between checks.
    pub interval_seconds: u64,
    /// Timeout of each check in seconds.
    pub timeout_seconds: u64,
    /// Status codes that mean "ready".
    pub http_status_codes_for_ready: Vec<u16>,
    /// Whether the last response is kept and shown.
    pub preserve_last_response: bool,
}

/// Result of a readiness check for one task. It appears in `/v2/deployments`, and in apps that are requested with
/// `embed=apps.readiness`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ReadinessCheckResult {
    /// Name of the check.
    pub name: String,
    /// Task id.
    pub task_id: String,
    /// Whether the task is ready.
    pub ready: bool,
    /// The last HTTP response, if the check sets `preserveLastResponse`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_response: Option<ReadinessResponse>,
}

/// The response to a readiness check.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ReadinessResponse {
    /// Status code; 504 if there was no response.
    pub status: u16,
    /// Media type.
    pub content_type: String,
    /// The body.
    pub body: String,
}
