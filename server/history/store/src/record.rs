//! The records of the history.
//!
//! Every record has a unique sort key that orders it within the history. Times are milliseconds since the Unix epoch.

use serde::{Deserialize, Serialize};

/// Something to be recorded.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Record {
    /// A task has ended.
    Task(Box<TaskRecord>),
    /// An app got a new definition.
    Version(Box<VersionRecord>),
    /// A deployment has started or ended.
    Deployment(Box<DeploymentRecord>),
    /// A new leader has taken over and resumed the listed deployments. If any other deployment is recorded as running,
    /// it must have ended without its end being recorded.
    Resumed {
        /// The ids of the running deployments.
        running: Vec<String>,
        /// When the leader took over.
        at_ms: i64,
    },
    /// A request has changed something, or has tried to.
    Audit(Box<crate::AuditRecord>),
    /// An alert has ended.
    Alert(Box<crate::AlertRecord>),
}

/// An ended task, as recorded by the leading master. Records are ordered by (`epoch`, `sequence`).
///
/// A record in `TASK_UNREACHABLE` says when a task's agent was lost. The task may have another one for its end.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskRecord {
    /// Leadership epoch of the master that recorded the task.
    pub epoch: i64,
    /// Number of the record within the epoch.
    pub sequence: i64,
    /// Id of its framework.
    pub framework_id: String,
    /// Name of its framework.
    pub framework: String,
    /// Its id, unique within the framework.
    pub task_id: String,
    /// Name that the framework gave it.
    pub name: String,
    /// Role whose resources it used.
    pub role: String,
    /// Id of the agent that it ran on.
    pub agent_id: String,
    /// The agent's host name, if the agent was known.
    pub host: Option<String>,
    /// Id of its executor.
    pub executor_id: String,
    /// Name of its Docker container, if known.
    pub container: Option<String>,
    /// Its final state: `TASK_FINISHED` and so on.
    pub state: String,
    /// The reason for that state, if one was given: `REASON_…`.
    pub reason: Option<String>,
    /// Message of the last update.
    pub message: Option<String>,
    /// Why it ended, as its agent names it: `exited:3`. Earlier versions neither record nor send this.
    #[serde(default)]
    pub cause: Option<String>,
    /// Time of its first non-terminal status update.
    pub started_ms: Option<i64>,
    /// When it ended.
    pub ended_ms: i64,
    /// The resources that it held: `cpus:0.2; mem:32`.
    pub resources: String,
    /// When this was recorded. The retention period starts at this time.
    pub recorded_ms: i64,
}

/// Who requested a change, as far as that is known.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caller {
    /// Address of the client.
    pub client_ip: Option<String>,
    /// Path of the request.
    pub uri: Option<String>,
}

/// One version of an app's definition. Records are ordered by (`version_ms`, `app_id`).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionRecord {
    /// The version, which is the time of the change. Versions never decrease.
    pub version_ms: i64,
    /// Id of the app.
    pub app_id: String,
    /// The definition as JSON.
    pub definition: String,
    /// Who requested it.
    pub caller: Caller,
    /// When this was recorded. The retention period starts at this time.
    pub recorded_ms: i64,
}

/// A deployment. Records are ordered by (`version_ms`, `deployment_id`).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeploymentRecord {
    /// The version of the root group that this deployment creates. A version is a timestamp, so this is also the time
    /// when the deployment was requested.
    pub version_ms: i64,
    /// Its id.
    pub deployment_id: String,
    /// Ids of the apps that it changes, as a JSON array.
    pub apps: String,
    /// Its steps as JSON.
    pub steps: String,
    /// Its outcome.
    pub outcome: Outcome,
    /// Why it failed.
    pub reason: Option<String>,
    /// When it ended.
    pub ended_ms: Option<i64>,
    /// Who requested it.
    pub caller: Caller,
    /// When this was recorded. The retention period starts at this time.
    pub recorded_ms: i64,
}

/// The outcome of a deployment. Success and failure are final.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The deployment is still running.
    #[default]
    Running,
    /// All changes were made.
    Succeeded,
    /// The deployment was stopped, or replaced by another one.
    Failed,
    /// The deployment ended without being observed, so its result is unknown.
    Unseen,
}

/// A stored string that is not a known outcome.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not a valid deployment outcome")]
pub struct UnknownOutcome(String);

impl Outcome {
    /// The string stored in the database.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Succeeded => "succeeded",
            Self::Failed => "failed",
            Self::Unseen => "unseen",
        }
    }

    /// Parses a stored string.
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Running, Self::Succeeded, Self::Failed, Self::Unseen]
            .into_iter()
            .find(|outcome| outcome.name() == name)
    }
}

impl TryFrom<String> for Outcome {
    type Error = UnknownOutcome;

    fn try_from(name: String) -> Result<Self, UnknownOutcome> {
        Self::from_name(&name).ok_or(UnknownOutcome(name))
    }
}
