//! The history API, `GET /ekiden/v1/history/…`. `tasks` is served on the master's port; `versions` and `deployments`
//! are served on Marathon's port.
//!
//! Every response is a [`HistoryPage`], newest first. Every list accepts `limit` (100 by default, at most 1,000),
//! `cursor` (the `next` of the previous page), `since_ms` and `until_ms`. Any further parameters are documented on the
//! list's row type. As in our other APIs, names are in snake_case and times are in milliseconds since the Unix epoch.
//! The status is 400 for unknown parameters or invalid values, and 503 if the history cannot be read. Both error
//! responses have a `message`.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::marathon::DeploymentStep;

/// One page of a list.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct HistoryPage<T> {
    /// The rows, newest first.
    pub rows: Vec<T>,
    /// Cursor of the next page; null on the last page.
    pub next: Option<String>,
    /// Number of records that could not be stored since the process started.
    pub skipped: u64,
    /// Why no history is being recorded at the moment; null if there is no problem.
    pub problem: Option<String>,
}

/// An ended task, as returned by `tasks?framework_id=&task_id=&agent_id=&state=`. The query parameters `since_ms` and
/// `until_ms` filter by `ended_ms`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedTask {
    /// Id of its framework.
    pub framework_id: String,
    /// Name of the framework.
    pub framework: String,
    /// Unique within the framework.
    pub task_id: String,
    /// Name given by the framework.
    pub name: String,
    /// Role whose resources the task used.
    pub role: String,
    /// Id of the agent.
    pub agent_id: String,
    /// Host name of the agent, if the agent was known when the task ended.
    pub host: Option<String>,
    /// Id of the task's executor. For a command task, this is the same as the task id.
    pub executor_id: String,
    /// Name of its container in the Docker Engine, if known.
    pub container: Option<String>,
    /// The full state name, such as `TASK_FINISHED`.
    pub state: String,
    /// The reason, if one was reported, such as `REASON_COMMAND_EXECUTOR_FAILED`.
    pub reason: Option<String>,
    /// Message of the last status update.
    pub message: Option<String>,
    /// Why it ended, as its agent names it: `exited:3`. Omitted if that names none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// Time of the first non-terminal status update.
    pub started_ms: Option<u64>,
    /// Time of the terminal status.
    pub ended_ms: u64,
    /// Resources allocated to the task, in the format of `--resources`.
    pub resources: String,
}

/// A version of an app's definition, as listed by `versions?app_id=`. The parameters `since_ms` and `until_ms` filter
/// the list by `version_ms`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct AppVersion {
    /// Id of the app.
    pub app_id: String,
    /// The version in Marathon's format, which is a timestamp.
    pub version: String,
    /// The version in milliseconds since the Unix epoch.
    pub version_ms: u64,
    /// The definition as Marathon returns it.
    pub definition: Value,
    /// Address of the client that requested the change; null if unknown or if no client was involved (as in a
    /// rollback).
    pub client_ip: Option<String>,
    /// Path of the API request that made the change.
    pub uri: Option<String>,
}

/// A deployment, as listed by `deployments?app_id=&outcome=`. The query parameters `since_ms` and `until_ms` filter on
/// `started_ms`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct PastDeployment {
    pub id: String,
    /// The root group version that the deployment produces, in Marathon's format.
    pub version: String,
    /// Ids of the apps that it changes.
    pub affected_apps: Vec<String>,
    pub steps: Vec<DeploymentStep>,
    /// One of `running`, `succeeded`, `failed` and `unseen`. `unseen` means that no leading Marathon recorded how the
    /// deployment ended.
    pub outcome: String,
    /// Why the deployment failed.
    pub reason: Option<String>,
    /// When it was requested.
    pub started_ms: u64,
    /// When it ended.
    pub ended_ms: Option<u64>,
    /// Address of the client that requested the deployment; null if unknown.
    pub client_ip: Option<String>,
    /// Path of the API request that made the change.
    pub uri: Option<String>,
}
