//! The masters of a cluster, below `/ekiden/v1` on port 5050 of each of them.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// `GET` returns [`Members`], and `POST` takes a [`NewMember`]. Below it are `DELETE /ID`, and `POST /ID/replace`, which
/// takes a [`Replacement`].
pub const PATH: &str = "/ekiden/v1/members";
/// `GET` returns a backup.
pub const BACKUP_PATH: &str = "/ekiden/v1/backup";
/// `GET` with `?after=EPOCH` waits for a [`Leader`] with a higher epoch.
pub const LEADER_PATH: &str = "/ekiden/v1/leader";
/// How long that request waits before it is answered with 204.
pub const LEADER_WAIT: Duration = Duration::from_secs(50);

/// All masters.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Members {
    /// Sorted by id.
    pub members: Vec<Member>,
}

/// One master.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// Its number, ZooKeeper's `myid`.
    pub id: u64,
    /// `HOST:PORT` of its peer port.
    pub address: String,
    /// Its role in the replicated log.
    pub role: Role,
    /// Whether it is the leading Mesos master.
    pub leads_mesos: bool,
    /// Whether it is the leading Marathon.
    pub leads_marathon: bool,
    /// What it has last reported; `None` if it cannot be reached.
    pub status: Option<Status>,
}

/// A master's role in the replicated log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Orders all writes.
    Leader,
    /// Stores all writes and votes.
    Follower,
    /// Is copying the data, and does not vote yet.
    Learner,
    /// Has not been started yet.
    Invited,
}

impl Member {
    /// Whether it is running, votes and can store writes.
    pub fn is_in_service(&self) -> bool {
        matches!(self.role, Role::Leader | Role::Follower)
            && self.status.as_ref().is_some_and(|it| !it.disk_full)
    }
}

/// The state of a running master.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// How many log entries it is behind.
    pub lag: u64,
    /// Its version of Ekiden.
    pub version: String,
    /// Whether its log cannot grow.
    pub disk_full: bool,
}

/// A master to add.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewMember {
    /// Its number.
    pub id: u64,
    /// `HOST`, or `HOST:PORT` of its peer port.
    pub address: String,
}

/// The successor of a master that has lost its data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Replacement {
    /// Its address, if that is a new one.
    pub address: Option<String>,
}

/// The leading Mesos master.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leader {
    /// Higher than the epoch of every earlier leader.
    pub epoch: u64,
    /// `HOST:PORT` of its API.
    pub address: String,
    /// Whether it is the master that answered.
    pub is_here: bool,
}
