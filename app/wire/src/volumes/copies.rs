//! Snapshots of volumes, and the moves and restores that are made from them.

use serde::{Deserialize, Serialize};

/// `GET`, `PUT` and `DELETE` on this path, followed by an app's id, read and set its [`Protection`].
pub const PROTECTION_PATH: &str = "/ekiden/v1/protection";

/// The same for the protection that an app gets with its first volume.
pub const DEFAULT_PROTECTION_PATH: &str = "/ekiden/v1/default-protection";

/// How an app's data is protected against the loss of a machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Protection {
    /// The time between two snapshots. Without it, snapshots are automatic.
    pub every_seconds: Option<u32>,
    /// The choice to go without automatic snapshots.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub manual_only: bool,
    /// How many other agents get each snapshot.
    pub copies: u32,
    /// Whether each snapshot has to go off site, even if only its agent has a `--snapshot_repository`.
    pub offsite: bool,
    /// The choice to keep snapshots out of the cluster's off-site repository, which otherwise gets all.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub onsite_only: bool,
    /// A snapshot fails if the instance would have to be paused for longer. An automatic one has a second.
    pub max_pause_seconds: u32,
    /// Whether an instance moves with its data when its agent is drained.
    pub move_on_drain: bool,
    /// Whether the latest snapshot is restored elsewhere as soon as a machine is lost. Instances then hold a lease, and
    /// are killed [`LEASE_SECONDS`] after their agent has last heard from the masters.
    pub restore_on_loss: bool,
    /// How long a lost machine is waited for before that, since it may only be rebooting. At least until the lease has ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restore_after_seconds: Option<u32>,
    /// If the latest snapshot was older than this when the machine was lost, a person decides instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_loss_seconds: Option<u32>,
}

/// How long a lease lasts.
pub const LEASE_SECONDS: u32 = 20;

impl Default for Protection {
    fn default() -> Self {
        Self {
            every_seconds: None,
            manual_only: false,
            copies: 1,
            offsite: false,
            onsite_only: false,
            max_pause_seconds: 10,
            move_on_drain: false,
            restore_on_loss: false,
            restore_after_seconds: None,
            max_loss_seconds: None,
        }
    }
}

impl Protection {
    /// The range of `every_seconds`, `restore_after_seconds` and `max_loss_seconds`: 10 seconds to 31 days.
    pub const EVERY_SECONDS: std::ops::RangeInclusive<u32> = 10..=31 * 86_400;
    /// The most `copies`.
    pub const MAX_COPIES: u32 = 3;
    /// The range of `max_pause_seconds`.
    pub const PAUSE_SECONDS: std::ops::RangeInclusive<u32> = 1..=600;

    /// Whether snapshots are taken without a schedule, when the volume has changed.
    pub const fn is_automatic(&self) -> bool {
        self.every_seconds.is_none() && !self.manual_only
    }

    /// Volumes that are mounted together get their snapshots together if this is the same.
    pub const fn schedule(&self) -> (Option<u32>, bool) {
        (self.every_seconds, self.manual_only)
    }
}

/// What exists of a volume on other machines, and what is under way.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Copies {
    /// That of its app.
    pub protection: Protection,
    /// Whether its snapshots go off site, by that protection or because the cluster has an off-site repository.
    pub goes_offsite: bool,
    /// Why its agent takes no automatic snapshots, in English.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<String>,
    /// How many snapshots there are.
    pub snapshots: usize,
    /// The snapshot that a restore takes by default: the newest, or the one that has been restored since.
    pub latest: Option<Snapshot>,
    /// Whether a snapshot is being taken, or waits for its turn.
    pub is_taking: bool,
    /// Whether two snapshots of the schedule have been missed in a row.
    pub is_overdue: bool,
    /// Whether its agent does not answer.
    pub is_lost: bool,
    /// Whether its agent has confirmed the lease. A restore then needs nobody's word that the machine is off.
    pub is_leased: bool,
    /// Whether its instance keeps an agent from being drained, and is not moving.
    pub holds_agent: bool,
    /// The move or restore that is under way.
    pub transfer: Option<Transfer>,
    /// The latest failure of each kind, until that kind succeeds.
    pub problems: Vec<Problem>,
    /// Why no instance may start on the volume.
    pub doubt: Option<Doubt>,
    /// Whether its repositories are being checked.
    pub is_checking: bool,
    /// Whether the repositories have yet to say which snapshots they have, after a restore of the masters.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_listing: bool,
    /// When the last check of its repositories began.
    pub checked_ms: Option<i64>,
}

/// Why a volume may not have its instance's newest data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Doubt {
    /// The masters have been restored, and its agent or its repositories have not been heard since.
    Unheard,
    /// Its agent cannot find its folder.
    Missing,
    /// Its disk has gone back to an earlier state.
    Outdated,
    /// Another volume has taken its place, and has not been found.
    Superseded,
}

/// `GET /ekiden/v1/volumes/ID/snapshots`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshots {
    /// Newest first.
    pub snapshots: Vec<Snapshot>,
}

/// All volumes of an instance at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    /// When it was asked for, in milliseconds. It has all that was written until then.
    pub id: i64,
    /// Whether it was asked for by hand.
    pub is_manual: bool,
    /// By whom, if the cluster has accounts.
    pub user: Option<String>,
    /// The bytes that its repository did not have yet.
    pub added_bytes: u64,
    /// How long the instance was paused.
    pub pause_ms: u64,
    /// The other agents that have it. There is none while the volume's own agent is the only one.
    pub hosts: Vec<String>,
    /// Whether the `--snapshot_repository` has it.
    pub is_offsite: bool,
}

/// A move or a restore.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transfer {
    /// The snapshot that is restored; `None` for a move or an import.
    pub snapshot: Option<i64>,
    /// Whether the data comes from a client.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_import: bool,
    /// The app or the named volume that gets the data.
    pub app: String,
    /// The agent that gets it, once that is known.
    pub host: Option<String>,
    /// What is happening.
    pub step: Step,
    /// How far that step is, where that can be told.
    pub percent: Option<u8>,
    /// Since when it is under way.
    pub since_ms: i64,
}

/// A step of a [`Transfer`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// An agent with enough room is sought.
    Placing,
    /// The data is copied. The instance keeps running.
    Copying,
    /// The instance is stopped, or its lease runs out.
    Stopping,
    /// What has changed during a move's first copy is copied.
    Finishing,
}

/// Something that has failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// What.
    pub of: Activity,
    /// When.
    pub at_ms: i64,
    /// Why, in English.
    pub message: String,
}

/// What a [`Problem`] is of.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Activity {
    /// Taking a snapshot, or storing one of its copies.
    Snapshot,
    /// Deleting the snapshots that have been thinned out.
    Thinning,
    /// A move.
    Move,
    /// A restore.
    Restore,
    /// Setting up the lease.
    Lease,
    /// Checking the repositories.
    Check,
    /// Listing the off-site repository after a restore of the masters.
    Listing,
}

/// The body of `POST /ekiden/v1/volumes/ID/restore`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Restore {
    /// The id of a snapshot; by default [`Copies::latest`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub snapshot: Option<i64>,
    /// Another app that gets the data. If it does not exist, it is created as a copy without instances.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub app: Option<String>,
    /// A named volume that gets the data instead. If it does not exist, it is created.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// Whether the volumes that are mounted together with this one go back to the same snapshot.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub together: bool,
    /// The agent that gets it. By default the volume's own for a restore in place, unless that is lost; otherwise any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// The caller's word that a lost machine runs the instance no longer.
    pub machine_is_off: bool,
}

/// The body of `POST /ekiden/v1/volumes/ID/move`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Move {
    /// The agent to move to; by default any other that has room.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
}

/// The answer to `POST /ekiden/v1/volumes/ID/key`: what `restic` needs to read the snapshots without Ekiden.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Key {
    /// The name of the repository.
    pub repository: String,
    /// Its password.
    pub password: String,
}

impl std::fmt::Debug for Key {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Key").field("repository", &self.repository).finish_non_exhaustive()
    }
}
