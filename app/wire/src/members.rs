//! The cluster membership API, which every master serves under `/ekiden/v1` on port 5050.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// `GET` returns [`Members`], and `POST` takes a [`NewMember`]. The subpaths are `DELETE /ID`, `POST /ID/replace` with
/// a [`Replacement`], and `POST /ID/move` with a [`Move`].
pub const PATH: &str = "/ekiden/v1/members";
/// `GET` returns a backup of the cluster's state.
pub const BACKUP_PATH: &str = "/ekiden/v1/backup";
/// `GET` with `?after=EPOCH` waits until the leadership epoch is higher than `EPOCH`, then returns the [`Leader`].
pub const LEADER_PATH: &str = "/ekiden/v1/leader";
/// `GET`, also on port 8080, returns the [`MasterList`]. With `?known=TAG` it waits until the list has another tag, or for
/// [`LEADER_WAIT`].
pub const LIST_PATH: &str = "/ekiden/v1/masters";
/// The header in which a master that accepts an agent's link names its [generation](Leader::generation).
pub const GENERATION_HEADER: &str = "ekiden-generation";
/// How long a request to [`LEADER_PATH`] waits before returning 204.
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
    /// The master's id, equivalent to ZooKeeper's `myid`.
    pub id: u64,
    /// `HOST:PORT` at which the other masters reach this master.
    pub address: String,
    /// Its role in the replicated log.
    pub role: Role,
    /// Whether it is the leading Mesos master.
    pub leads_mesos: bool,
    /// Whether it is the leading Marathon.
    pub leads_marathon: bool,
    /// The master's last reported state; `None` unless it and the raft leader reach each other.
    pub status: Option<Status>,
}

/// A master's role in the replicated log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// The raft leader, which orders all writes.
    Leader,
    /// Stores all writes and takes part in voting.
    Follower,
    /// Copies the data and serves clients, but never votes or leads.
    Observer,
    /// A master that is still catching up on the data and does not vote yet.
    Learner,
    /// A master that has been added to the cluster but not started yet.
    Invited,
}

impl Member {
    /// Whether the master is running, is a voter, has a session and can store writes.
    pub fn is_in_service(&self) -> bool {
        matches!(self.role, Role::Leader | Role::Follower)
            && self.status.as_ref().is_some_and(|status| !status.disk_full && !status.lacks_session)
    }
}

/// The state of a running master.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// Replication lag, in log entries.
    pub lag: u64,
    /// Its version of Ekiden.
    pub version: String,
    /// Whether the master is unable to append to its log.
    pub disk_full: bool,
    /// Whether the master has no session, without which it cannot lead or write.
    #[serde(default)]
    pub lacks_session: bool,
}

/// A master to add.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewMember {
    /// The new master's id.
    pub id: u64,
    /// The new master's peer address, as `HOST` or `HOST:PORT`.
    pub address: String,
}

/// Request to replace a master that has lost its data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Replacement {
    /// The replacement's address, if it differs from the old one.
    pub address: Option<String>,
}

/// Request to reach a master, which has kept its data, at another address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Move {
    /// Its new peer address, as `HOST` or `HOST:PORT`.
    pub address: String,
}

/// The leading Mesos master.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leader {
    /// Rises whenever the cluster is recovered or restored. It outranks the epoch.
    #[serde(default)]
    pub generation: u64,
    /// The leadership epoch, which increases with every new leader.
    pub epoch: u64,
    /// `HOST:PORT` of its API.
    pub address: String,
    /// Whether the responding master is itself the leader.
    pub is_here: bool,
}

/// Where the masters are.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MasterList {
    /// Changes with the rest.
    pub tag: String,
    /// `HOST:PORT` of each master's peer port, by its number.
    pub peers: BTreeMap<u8, String>,
    /// The port of Mesos on those hosts.
    pub port: u16,
    /// The port of Marathon.
    pub http_port: u16,
}

impl MasterList {
    /// `HOST:port` for each master.
    pub fn on_port(&self, port: u16) -> Vec<String> {
        let hosts = self.peers.values().filter_map(|peer| peer.rsplit_once(':'));
        hosts.map(|(host, _)| format!("{host}:{port}")).collect()
    }
}
