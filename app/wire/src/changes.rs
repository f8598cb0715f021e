//! `/ekiden/v1/changes`: who changed what, and what a rollback would do. Versions and times are in RFC 3339.

mod failure;

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::failure::{Failure, FailureKind};
use crate::marathon::DeploymentStep;
use crate::projects::Item;
use crate::volumes::LeftBehind;

/// Response of `GET /ekiden/v1/changes`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Changes {
    /// Newest first.
    pub changes: Vec<Change>,
    /// The `cursor` of the next page; omitted on the last one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// The record of one accepted change request, as returned by `GET /ekiden/v1/changes/{version}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The change's timestamp, which also serves as its id.
    pub version: String,
    pub deployment_id: String,
    pub kind: Kind,
    /// The user or principal who requested the change; omitted if there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Address of the client that requested the change; null for an automatic rollback.
    pub client_ip: Option<String>,
    /// Path of the request; null for an automatic rollback.
    pub uri: Option<String>,
    pub outcome: Outcome,
    /// Why the change failed; null if it did not fail.
    pub reason: Option<String>,
    /// The same for programs; omitted if it did not fail.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<Failure>,
    /// When the change's deployment ended; null while it is running.
    pub ended_at: Option<String>,
    /// How long the change's deployment took; null while it is running.
    pub duration_ms: Option<u64>,
    pub apps: Vec<AppChange>,
    pub groups: Vec<GroupChange>,
    /// How many apps and groups `max_apps` has left out; omitted if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub omitted: Option<usize>,
}

impl Change {
    /// Why it failed, also if an earlier version has answered.
    pub fn failure(&self) -> Option<Failure> {
        self.cause.clone().or_else(|| Failure::from_reason(self.reason.as_ref()?))
    }
}

/// The kind of change. A change that combines several kinds counts as an update.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Create,
    Update,
    Scale,
    Restart,
    Delete,
    Rollback,
}

/// The outcome of a change's deployment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    Running,
    Succeeded,
    /// A client stopped the deployment without rolling it back.
    Stopped,
    /// A forced change replaced the deployment.
    Superseded,
    /// A client rolled the deployment back.
    RolledBack,
    /// A canary or blue/green upgrade failed and was rolled back.
    Failed,
    /// The outcome was not recorded, because the deployment ended while the leader was running a release that does not
    /// record outcomes.
    Unknown,
}

/// An app that was created, modified or deleted as part of a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppChange {
    pub id: String,
    /// Its old version; null if it was created.
    pub before: Option<String>,
    /// Its new version; null if it was deleted.
    pub after: Option<String>,
    /// The changed fields. Omitted from responses that list several changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub diff: Option<Vec<Difference>>,
}

/// One field in which two definitions differ. The values of variables and files are hidden in a preview, and from a viewer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// Path of the field, such as `container.portMappings.0.hostPort`.
    pub path: String,
    /// The old value; null if the field was added.
    pub before: Option<Value>,
    /// The new value; null if the field was removed.
    pub after: Option<Value>,
}

/// A group affected by a change. The change creates the group, deletes it, or modifies its dependencies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupChange {
    pub id: String,
    /// The group's old settings; null if the change creates the group.
    pub before: Option<GroupSettings>,
    /// The group's new settings; null if the change deletes the group.
    pub after: Option<GroupSettings>,
}

/// A group's own settings, excluding its apps and subgroups.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupSettings {
    pub dependencies: Vec<String>,
    /// Omitted if false.
    #[serde(rename = "enforceRole", default, skip_serializing_if = "std::ops::Not::not")]
    pub enforce_role: bool,
}

/// Response of `GET /ekiden/v1/changes/{version}/rollback`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Preview {
    /// The apps that would change; all others are left alone.
    pub apps: Vec<AppPreview>,
    pub groups: Vec<GroupChange>,
    /// The jobs that would change; omitted if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub jobs: Vec<Item>,
    /// The same for secrets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub secrets: Vec<Item>,
    pub steps: Vec<DeploymentStep>,
    /// Running deployments that block the rollback unless it is requested with `force=true`.
    pub locked_by: Vec<String>,
    /// The data that would not go back with its app. The rollback then needs `data=empty`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_behind: Vec<LeftBehind>,
}

/// What a rollback would do to one app.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppPreview {
    pub id: String,
    /// `create`, `update`, `scale` or `delete`.
    pub kind: Kind,
    /// Instances that keep running.
    pub kept: usize,
    /// Instances that are replaced.
    pub restarted: usize,
    /// Additional instances.
    pub started: usize,
    /// Instances that are stopped without a replacement.
    pub stopped: usize,
    /// The differences between the current definition and the one to be restored.
    pub diff: Vec<Difference>,
}
