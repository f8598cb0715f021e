//! What Marathon and an agent say to each other about the content store.
//!
//! The messages travel as those about volumes do: in order, but any may be lost. So a [`Request`] lists every job that is
//! wanted, and a [`Report`] has the status of each.
//!
//! An agent has a root either *held* or only cached. It deletes a cached one by itself once no task has used it for a while,
//! and nothing but an [`Order`] makes a root held or ends that.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Digest;
use crate::copying::Remote;
use crate::{AppId, TaskId, Timestamp, VolumeId};

/// From Marathon to an agent. An agent reports only after the first one that its process has got.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// The agent starts those that are new, in this order, and cancels and forgets those that are missing.
    pub jobs: Vec<Job>,
    /// For some of [`Report::wants`]: `host:port` of the agents that have it, or why none will.
    pub sources: Vec<(Digest, Result<Vec<String>, String>)>,
    /// Added on the way out, so that no core has them.
    pub keys: Keys,
}

/// What opens the stores of other agents, and the off-site repository.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keys {
    /// For the header [`super::calls::TOKEN`]. Empty without a cluster secret.
    pub token: String,
    /// Only in a request with a job that needs it.
    pub offsite: Option<Offsite>,
}

/// The one restic repository with all content of a cluster.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offsite {
    /// Where the cluster's repositories are.
    pub remote: Remote,
    /// Its name there.
    pub repository: String,
    /// Decrypts it.
    pub password: String,
}

impl fmt::Debug for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Keys").finish_non_exhaustive()
    }
}

impl fmt::Debug for Offsite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Offsite").finish_non_exhaustive()
    }
}

/// Something for an agent to do. An agent that has restarted does it again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Job {
    /// Never used for anything else, not even by another leader.
    pub id: u64,
    /// What to do.
    pub order: Order,
}

/// What a [`Job`] is. A survey and a release end before the agent sends its next report, or reads its next request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Order {
    /// List the roots that are held and whole.
    Survey,
    /// Hold the root, after fetching what is lacking from these agents, by `host:port`.
    Hold(Digest, Vec<String>),
    /// Hold the root, after fetching it from the off-site repository.
    Restore(Digest),
    /// Do not hold these roots any more.
    Release(Vec<Digest>),
    /// Copy a root to the off-site repository.
    Save(Digest),
    /// Delete these roots from the off-site repository.
    Forget(Vec<Digest>),
}

impl Order {
    /// Whether it needs [`Keys::offsite`].
    pub fn goes_offsite(&self) -> bool {
        matches!(self, Self::Restore(_) | Self::Save(_) | Self::Forget(_))
    }
}

/// From an agent to Marathon: in answer to a request, whenever anything in it changes, and every few seconds while it wants
/// something.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// `host:port` of the agent.
    pub address: String,
    /// Of the images that it can run, such as `linux/amd64`.
    pub platform: String,
    /// The status of each job of the latest request.
    pub jobs: Vec<(u64, Status)>,
    /// The roots that launches wait for.
    pub wants: Vec<Digest>,
    /// Whether it has found a held root damaged since its last survey.
    pub needs_survey: bool,
    /// All named volumes on it that a tree has been copied into, and those of instances.
    pub volumes: Vec<Seeded>,
    /// The folders of instances that have yet to become volumes.
    pub copies: Vec<Copies>,
}

/// How a job is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Status {
    /// It waits or runs.
    Running,
    /// It has succeeded.
    Done,
    /// A survey has found these roots, each with its size in bytes.
    Found(Vec<(Digest, u64)>),
    /// It has failed for this reason.
    Failed(String),
}

/// A named volume that a tree or an image fills.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seeded {
    /// Its id.
    pub id: VolumeId,
    /// What it has now.
    pub state: Writes,
}

/// Whether a folder has anything but the files that were copied into it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Writes {
    /// It has, or nobody can tell.
    Some,
    /// It had not a moment ago, but a container has it.
    NoneSoFar,
    /// It has not, and no container has had it since the agent looked.
    None,
}

/// The folders that instances of one app have on one agent since before 0.33.0.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Copies {
    /// The app.
    pub app: AppId,
    /// Where they are on the agent.
    pub folder: String,
    /// Empty until the agent has been upgraded, and knows which of them are in use.
    #[serde(default)]
    pub slots: Vec<Slot>,
}

/// The folders of one instance.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slot {
    /// The name of each, and a uuid. The agent turns it into the volume that is created with this uuid.
    pub folders: Vec<(String, String)>,
    /// That of the instance, if it had one.
    pub number: Option<u32>,
    /// The task that has them now.
    pub task: Option<TaskId>,
    /// When the last task left them.
    pub idle_since: Option<Timestamp>,
}
