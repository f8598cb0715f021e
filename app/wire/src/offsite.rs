//! The off-site repository of a cluster and its recovery key, on port 5050. All routes are for operators.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::machines::Secret;

/// `GET` returns the [`Status`], `PUT` takes [`Settings`] and returns [`Accepted`], and `DELETE` ends the backups.
pub const PATH: &str = "/ekiden/v1/offsite";
/// `POST` makes a backup now, and returns the [`Status`].
pub const BACKUPS_PATH: &str = "/ekiden/v1/offsite/backups";
/// `POST` takes a [`Confirmation`], ends a rehearsal, and returns the [`Status`].
pub const CONFIRM_PATH: &str = "/ekiden/v1/offsite/confirm";
/// `POST` returns the [`Recovery`].
pub const KEY_PATH: &str = "/ekiden/v1/recovery-key";
/// On an agent, for masters: `PUT` stores the encrypted backup that `name` names, and `DELETE` removes those of its key.
pub const AGENT_PATH: &str = "/ekiden/v1/master-backups";
/// The folder of those backups in an agent's work directory.
pub const AGENT_FOLDER: &str = "master-backups";
/// The allowed times between two backups.
pub const EVERY_SECONDS: RangeInclusive<u32> = 10..=86_400;

/// Where backups and snapshots go.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// In restic's notation.
    pub location: Secret<String>,
    /// The credentials, as restic's variables. If they are left out and the location stays, so do they.
    pub environment: Option<Secret<BTreeMap<String, String>>>,
    /// The time between two backups of the masters. If it is left out, it stays.
    pub every_seconds: Option<u32>,
    /// Whether the backups get a new recovery key.
    #[serde(default)]
    pub new_key: bool,
}

/// The answer to [`Settings`].
#[derive(Debug, Serialize, Deserialize)]
pub struct Accepted {
    /// After the first backup with these settings.
    pub status: Status,
    /// The key, if the cluster had no off-site repository, or the key is new.
    pub recovery_key: Option<Secret<String>>,
}

/// How the masters' backups fare. It is stored as it is.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The repository of the masters' backups, without a password.
    pub repository: String,
    /// The time between two backups.
    pub every_seconds: u32,
    /// When the newest backup was made.
    pub backup_ms: i64,
    /// Why the attempts since then have failed.
    pub problem: Option<String>,
    /// When this cluster was restored, until an operator confirms that the old one is gone.
    pub rehearses_since_ms: Option<i64>,
}

/// What brings the masters back after the loss of their disks.
#[derive(Debug, Serialize, Deserialize)]
pub struct Recovery {
    /// Opens the backups on agents, and those off site.
    pub recovery_key: Secret<String>,
    /// Those on agents.
    pub backups: OnAgents,
}

/// How the masters' backups on agents fare. It is stored as it is.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OnAgents {
    /// When the newest was made.
    pub backup_ms: Option<i64>,
    /// The machines that have it.
    pub hosts: Vec<String>,
    /// Why fewer machines than wanted have taken the latest attempt.
    pub problem: Option<String>,
}

/// The operator's word that the old cluster is gone.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Confirmation {
    /// Whether it holds even if the repository says otherwise, or cannot be read.
    #[serde(default)]
    pub force: bool,
}
