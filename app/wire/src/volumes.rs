//! Named volumes, the persistent volumes of instances, and those that are kept.
//!
//! Times are in milliseconds since the Unix epoch; sizes are in MiB.

mod copies;
mod left_behind;

use serde::{Deserialize, Serialize};

pub use self::copies::*;
pub use self::left_behind::*;

/// `GET` returns [`List`], on Marathon's port. `app=ID` narrows it to an app or a group.
pub const PATH: &str = "/ekiden/v1/volumes";

/// Volumes, in the order of their apps.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct List {
    /// The volumes.
    pub volumes: Vec<Volume>,
    /// The lists of groups that deployers have, as far as the caller sees those groups. A compose file's `name` finds a
    /// volume by itself only in a group that is on the same lists as its project.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub teams: Vec<Vec<String>>,
}

/// One volume.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Volume {
    /// Names it in requests. A move or a restore makes a new volume, with a new id. Empty while it has no agent.
    pub id: String,
    /// Its `containerPath`, or the last part of its path.
    pub name: String,
    /// For a named volume, its group and name. That names its present data in requests too, percent-encoded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// Its folder, if that is a path of the machine. Then `size` and `used` say nothing about its files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_path: Option<String>,
    /// The apps, pods and jobs that mount it by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mounted_by: Vec<String>,
    /// Its id in Mesos.
    pub persistence_id: String,
    /// The app that has it, or had it last. For a named volume, an app that mounts it, or else its group.
    pub app: String,
    /// The instance of that app. The volumes of one instance are wiped, given and deleted together.
    pub instance: String,
    /// The id of its agent.
    pub agent: String,
    /// That agent's host name.
    pub host: String,
    /// What is reserved.
    pub size: f64,
    /// The size to which a named volume grows once its agent has room.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wanted_size: Option<f64>,
    /// What its files take; `None` while its agent does not report that.
    pub used: Option<f64>,
    /// What it is doing.
    #[serde(flatten)]
    pub state: State,
    /// Its snapshots, and a move or a restore. They are the same for all volumes of an instance.
    #[serde(default)]
    pub copies: Copies,
}

/// The media type of an import and an export.
pub const TAR: &str = "application/x-tar";

/// The body of `PUT /ekiden/v1/volumes/PATH`, which creates a named volume or lets it grow.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Create {
    /// In MiB.
    pub size: u32,
    /// Its agent; by default one with other volumes of its group, or else the one with the most free disk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
}

/// The `until_ms` of a volume that only a person deletes: the start of the year 9999, since clients expect a number.
pub const NEVER_MS: i64 = 253_370_764_800_000;

/// What a volume is doing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum State {
    /// Its instance has a task.
    InUse,
    /// Its instance should run, but does not, or its agent does not answer.
    Waiting,
    /// Its app has been scaled down, and gets it back when it is scaled up; or no task has the named volume mounted.
    Suspended,
    /// It belongs to no instance any more.
    Kept {
        /// Why.
        reason: Reason,
        /// Since when.
        since_ms: i64,
        /// When it is deleted, or [`NEVER_MS`].
        until_ms: i64,
    },
    /// It is deleted as soon as its agent offers it.
    Deleting,
}

impl State {
    /// Its name in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            Self::InUse => "in_use",
            Self::Waiting => "waiting",
            Self::Suspended => "suspended",
            Self::Kept { .. } => "kept",
            Self::Deleting => "deleting",
        }
    }

    /// Whether the volume belongs to an app.
    pub const fn is_held(self) -> bool {
        matches!(self, Self::InUse | Self::Waiting | Self::Suspended)
    }
}

/// How a volume has lost its instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// The app was destroyed, or the named volume deleted.
    Destroyed,
    /// A file has left the app out, a rollback has removed it, or its project was taken down without its volumes.
    Omitted,
    /// The instance was wiped.
    Wiped,
    /// Another volume was given to the app in its place, or a snapshot was restored.
    Replaced,
    /// An agent has offered it, and Marathon had no record of it.
    Found,
    /// Its instance has moved to another agent, with a copy of it.
    Moved,
    /// Its machine was lost, and a snapshot was restored elsewhere. It has what was written after that snapshot.
    Lost,
    /// It was restored from a snapshot for an app whose instances all had their own data.
    Restored,
}

impl Reason {
    /// Whether its app has been removed, and gets the volume back if that is undone.
    pub const fn is_removal(self) -> bool {
        matches!(self, Self::Destroyed | Self::Omitted)
    }

    /// Whether such a volume is deleted when its time is up: a person has given it up, or all of it is elsewhere too.
    pub const fn expires(self) -> bool {
        matches!(self, Self::Destroyed | Self::Wiped | Self::Moved | Self::Restored)
    }
}

/// The body of `POST /ekiden/v1/volumes/ID/give`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Give {
    /// The app that gets the volume, or the path that it gets.
    pub app: String,
    /// The id of a volume of that app, which makes way and is kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replace: Option<String>,
}
