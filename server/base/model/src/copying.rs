//! What Marathon and an agent say to each other about copies of volumes, and about leases.
//!
//! The messages travel as those between a framework and an executor do, so any of them may be lost. Each therefore says
//! all there is to say: a [`Request`] lists every job that is wanted, and a [`Report`] has the status of each.

mod inspection;

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

pub use self::inspection::{Findings, Fitness, Inspection, Note, NoteWrite, OnDisk, Room, Stamp};
use crate::VolumeId;

/// The role whose frameworks may do that, about the volumes of the roles that [`is_role`] accepts.
pub const ROLE: &str = "marathon";

/// The HTTP header with [`Keys::token`].
pub const TOKEN: &str = "ekiden-repository-token";
/// The HTTP header of the requests of an automatic snapshot, for which a holder has less room than for others.
pub const AUTOMATIC: &str = "ekiden-automatic-snapshot";
/// At an agent, the tar stream of an import or an export is the file with this name in the job's repository.
pub const STREAM: &str = "stream";

/// Whether `role` is [`ROLE`], or the role of that name below another one.
pub fn is_role(role: &str) -> bool {
    role.rsplit('/').next() == Some(ROLE)
}

/// From Marathon to an agent.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// Changes with `leased` and `released`.
    pub serial: u64,
    /// The agent starts those that are new, and cancels those that are missing.
    pub jobs: Vec<Job>,
    /// The volumes that may be used only until `until`.
    pub leased: Vec<VolumeId>,
    /// Those that need no lease any more.
    pub released: Vec<VolumeId>,
    /// Counted from the time in a report, so that no delay makes a lease last longer than Marathon thinks.
    pub until: Option<Moment>,
    /// Repeated until a report has its findings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inspection: Option<Inspection>,
}

/// From an agent to Marathon: in answer to a request, and whenever a job has news.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// That of the latest request.
    pub serial: u64,
    /// When it was made.
    pub at: Moment,
    /// The status of each job of that request, by its id.
    pub jobs: Vec<(String, Status)>,
    /// The same for its volumes.
    pub leases: Vec<(VolumeId, LeaseStatus)>,
    /// Always true. Masters of 0.32.0 do not wait for the findings of an agent that does not say so.
    #[serde(default)]
    pub inspects: bool,
    /// Those of an inspection that has just ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub findings: Option<Findings>,
}

/// A time on an agent's clock.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moment {
    /// The agent's process. A time of another one may be from before a reboot.
    pub process: String,
    /// Since the machine's start.
    pub millis: u64,
}

/// Whether the users of a volume are killed when its lease ends.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaseStatus {
    /// They are not.
    Absent,
    /// It cannot be told yet.
    Pending,
    /// They are, whatever becomes of the agent.
    Guarded,
    /// The agent cannot promise it, for this reason.
    Failed(String),
}

/// Something for an agent to do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Job {
    /// Never used for anything else. An agent that has restarted does the job again.
    pub id: String,
    /// The name of the restic repository, which is the same in every place.
    pub repository: String,
    /// The volumes that it works on.
    pub volumes: Vec<VolumeId>,
    /// What to do.
    pub order: Order,
    /// Makes an [`Order::Discard`] leave the repository alone if it has any snapshot but these parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known_parts: Option<Vec<String>>,
    /// Marks a job of an automatic snapshot, with the size of its volumes. Such a job leaves a fifth of each disk free.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub automatic_bytes: Option<u64>,
    /// For the volumes whose folders are paths of the machine. An agent that reports no [`Fitness`] would ignore this.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub host_paths: BTreeMap<VolumeId, HostPath>,
    /// Added on the way out, so that no core has them.
    pub keys: Keys,
}

/// Where a volume has its data, in place of the folder that the agent has made for it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostPath {
    /// An absolute path.
    pub path: PathBuf,
    /// The paths within that which other jobs fill.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nested: Vec<PathBuf>,
}

/// What opens a repository.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keys {
    /// Decrypts it. An agent that only holds the repository does not get this.
    pub password: String,
    /// Admits to it at an agent that holds it.
    pub token: String,
    /// Where [`Place::Offsite`] is, for an agent that has no setting of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offsite: Option<Remote>,
}

/// A place for repositories, with what admits to it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remote {
    /// In restic's notation. It may contain a password.
    pub location: String,
    /// For restic's environment.
    pub variables: Vec<(String, String)>,
}

impl fmt::Debug for Remote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Remote").finish_non_exhaustive()
    }
}

impl Remote {
    /// The location of the repository with this name.
    pub fn of(&self, repository: &str) -> String {
        format!("{}/{repository}", self.location.trim_end_matches('/'))
    }
}

impl Order {
    /// Whether it reads or writes the files of volumes.
    pub const fn opens_volumes(&self) -> bool {
        match self {
            Self::Fingerprint
            | Self::Take { .. }
            | Self::Export { .. }
            | Self::Import
            | Self::Send { .. }
            | Self::Fill { .. } => true,
            Self::Hold
            | Self::Discard
            | Self::List { .. }
            | Self::Check { .. }
            | Self::Thin { .. }
            | Self::AwaitIdle => false,
        }
    }

    /// Whether it reads or writes [`Place::Offsite`].
    pub fn goes_offsite(&self) -> bool {
        match self {
            Self::Take { to: at, .. }
            | Self::List { at, .. }
            | Self::Check { at, .. }
            | Self::Thin { at, .. } => at.contains(&Place::Offsite),
            Self::Fill { from, .. } => from.iter().any(|(it, _)| *it == Place::Offsite),
            Self::Hold
            | Self::Discard
            | Self::Export { .. }
            | Self::Import
            | Self::Fingerprint
            | Self::Send { .. }
            | Self::AwaitIdle => false,
        }
    }
}

impl fmt::Debug for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Keys").finish_non_exhaustive()
    }
}

/// What a [`Job`] is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Order {
    /// Serve the repository from now on. With a volume, it is kept beside that, and goes when that is filled or destroyed.
    Hold,
    /// Delete the repository.
    Discard,
    /// Sum up the entries of each volume, without a pause.
    Fingerprint,
    /// Take a snapshot.
    Take {
        /// Where it goes.
        to: Vec<Place>,
        /// Its id.
        snapshot: i64,
        /// How long the volumes' users may be paused.
        max_pause_seconds: u32,
        /// How long the clone is worth keeping for the next snapshot.
        next_in_seconds: u32,
        /// What the repository says of the snapshot.
        #[serde(default)]
        tags: Tags,
        /// Other volumes that get a snapshot with this id. The first of their jobs clones them all in one pause.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        with: Vec<VolumeId>,
    },
    /// Clone the volume, and offer the clone as a tar stream under the name of the repository.
    Export {
        /// How long the volume's users may be paused.
        max_pause_seconds: u32,
    },
    /// Fill a volume that has never been used from a tar stream, which arrives under the name of the repository.
    Import,
    /// List the snapshots that are whole.
    List {
        /// Where.
        at: Vec<Place>,
        /// How many parts a whole snapshot has.
        parts: usize,
    },
    /// Check the structure of the repository, and read some of its data.
    Check {
        /// Where.
        at: Vec<Place>,
        /// Which slice of the data is read, from 1, and of how many.
        slice: (u32, u32),
    },
    /// Delete the named snapshots and no others. Masters that were restored from a backup do not know the newest.
    Thin {
        /// Where.
        at: Vec<Place>,
        /// The parts of those that go.
        #[serde(default)]
        forget: Vec<String>,
        /// Always 0, and without effect. Agents of 0.32.0 cannot read an order that lacks this or `keep`.
        #[serde(default)]
        up_to: i64,
        /// Always empty.
        #[serde(default)]
        keep: Vec<String>,
    },
    /// Copy the volumes as they are, for a move.
    Send {
        /// Where to.
        to: Place,
        /// For the final copy, which waits until the volumes are idle: the parts of the first.
        after: Option<Vec<String>>,
    },
    /// Restore volumes that have never been used.
    Fill {
        /// The places to try, each with one part for each volume.
        from: Vec<(Place, Vec<String>)>,
        /// If not, the data is only fetched, so that the final one has less to do.
        is_final: bool,
    },
    /// Wait until no container has the volumes.
    AwaitIdle,
}

/// Where a repository is.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Place {
    /// At the agent with this `host:port`.
    Agent(String),
    /// Below the `--snapshot_repository` of the agent that does the job.
    Offsite,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Agent(address) => write!(f, "the agent at {address}"),
            Self::Offsite => f.write_str("the off-site repository"),
        }
    }
}

/// How a job is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Status {
    /// It waits or runs, and is so far.
    Running(Option<u8>),
    /// It has paused the volumes' users.
    Pausing,
    /// It has succeeded, or failed for this reason.
    Ended(Result<Outcome, String>),
}

/// What a job has achieved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// What it was told.
    Done,
    /// The repository is served here.
    Held(Place),
    /// The volumes have been copied.
    Copied {
        /// How long their users were paused.
        pause_ms: u64,
        /// How that went for each place.
        copies: Vec<(Place, Result<Stored, String>)>,
    },
    /// What each place has.
    Listed(Vec<(Place, Result<Vec<Listed>, String>)>),
    /// What each volume has.
    Fingerprints(Vec<(VolumeId, Fingerprint)>),
}

/// A summary of the entries of a volume, or of several.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprint {
    /// Changes with every write, and with every entry that comes or goes.
    pub hash: u64,
    /// How many files, folders and links there are.
    pub entries: u64,
    /// What they take on the disk.
    pub bytes: u64,
}

impl std::ops::Add for Fingerprint {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            hash: self.hash.wrapping_add(other.hash),
            entries: self.entries.saturating_add(other.entries),
            bytes: self.bytes.saturating_add(other.bytes),
        }
    }
}

/// What a snapshot says of itself.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tags {
    /// The app whose data it has.
    pub app: String,
    /// The generation of its volumes.
    pub generation: Stamp,
    /// Whether a person has asked for it.
    pub is_manual: bool,
}

/// A snapshot that has been found in a repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listed {
    /// Its id.
    pub snapshot: i64,
    /// The default for one that an agent before 0.24.0 has taken.
    pub tags: Tags,
    /// As in [`Stored`].
    pub parts: Vec<String>,
}

/// A snapshot in one place.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stored {
    /// The id of restic's snapshot of each volume.
    pub parts: Vec<String>,
    /// How much the repository did not have yet.
    pub added_bytes: u64,
    /// Whether the repository had to be created, and so has no earlier snapshot.
    pub is_first: bool,
}

/// Whether restic's snapshot with this id is one of `parts`. Some versions of restic report only the start of an id.
pub fn is_among(id: &str, parts: &[String]) -> bool {
    parts.iter().any(|part| !part.is_empty() && id.starts_with(part))
}

/// The `data` of the message that carries a request or a report.
pub fn encode(message: &impl Serialize) -> Bytes {
    serde_json::to_vec(message).expect("the messages have only string keys and integers").into()
}

/// Reads what [`encode`] has written; `None` for anything else.
pub fn decode<T: serde::de::DeserializeOwned>(data: &[u8]) -> Option<T> {
    serde_json::from_slice(data).ok()
}
