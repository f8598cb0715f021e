//! Request, response and result types for an app's `check` field. Mesos runs the check. Unlike the result of a health
//! check, the result of this check is for information only.

use serde::{Deserialize, Serialize};

use super::number::whole;

/// `check` in requests; exactly one of `http`, `tcp` and `exec` is set.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedCheck {
    /// An HTTP request; the result is its status code.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http: Option<PostedHttpCheck>,
    /// A TCP connection.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tcp: Option<PostedTcpCheck>,
    /// A command; the result is its exit code.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exec: Option<PostedExecCheck>,
    /// Seconds between checks, 60 by default.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub interval_seconds: Option<i64>,
    /// Timeout of each check in seconds, 20 by default.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub timeout_seconds: Option<i64>,
    /// Seconds to wait before the first check, 15 by default.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub delay_seconds: Option<i64>,
}

/// `check.http` in requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedHttpCheck {
    /// Port; takes precedence over `portIndex`.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub port: Option<i64>,
    /// The port to check, as an index into the app's declared ports.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub port_index: Option<i64>,
    /// Requested path, `/` by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// `HTTP` (default) or `HTTPS`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scheme: Option<String>,
}

/// `check.tcp` in requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedTcpCheck {
    /// Port; takes precedence over `portIndex`.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub port: Option<i64>,
    /// The port to check, as an index into the app's declared ports.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub port_index: Option<i64>,
}

/// `check.exec` in requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct PostedExecCheck {
    /// The command to run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<ExecCommand>,
}

/// The value of `check.exec.command`. Exactly one of its two fields is set.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ExecCommand {
    /// A command line for `/bin/sh -c`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shell: Option<String>,
    /// A program and its arguments.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub argv: Option<Vec<String>>,
}

/// `check` in responses.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Check {
    /// An HTTP request; the result is its status code.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http: Option<HttpCheck>,
    /// A TCP connection.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tcp: Option<TcpCheck>,
    /// A command; the result is its exit code.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exec: Option<ExecCheck>,
    /// Seconds between checks.
    pub interval_seconds: u64,
    /// Timeout of each check in seconds.
    pub timeout_seconds: u64,
    /// Seconds to wait before the first check.
    pub delay_seconds: u64,
}

/// `check.http` in responses.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct HttpCheck {
    /// Port, if it was specified.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// The port to check, as an index into the app's declared ports.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port_index: Option<u32>,
    /// Requested path.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// `HTTP` or `HTTPS`.
    pub scheme: String,
}

/// `check.tcp` in responses.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct TcpCheck {
    /// Port, if it was specified.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// The port to check, as an index into the app's declared ports.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port_index: Option<u32>,
}

/// `check.exec` in responses.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ExecCheck {
    /// The command to run.
    pub command: ExecCommand,
}

/// `checkResult` of a task: the latest result of its check. Empty if the check did not complete.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CheckResult {
    /// Result of an HTTP check.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http: Option<HttpCheckResult>,
    /// Result of a TCP check.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tcp: Option<TcpCheckResult>,
    /// Result of a command.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<CommandCheckResult>,
}

/// `checkResult.http`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct HttpCheckResult {
    /// Status code of the response.
    pub status_code: u32,
}

/// `checkResult.tcp`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TcpCheckResult {
    /// Whether the connection was accepted.
    pub succeeded: bool,
}

/// `checkResult.command`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct CommandCheckResult {
    /// Exit code of the command.
    pub exit_code: i32,
}
