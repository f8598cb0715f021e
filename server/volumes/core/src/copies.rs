//! What is stored about the copies of a set's data: its snapshots, a move or a restore, and its lease.
//!
//! A move or a restore never writes to a volume that has been used. It fills a new set, which then takes the place
//! of the old one, and that is kept. So an old machine that returns has nothing that it could overwrite.
//!
//! All of this is part of the set's record, so the names of the fields are a format.

pub(crate) mod eviction;
pub(crate) mod pacing;
mod protection;
pub(crate) mod thinning;
mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::copying::{Fingerprint, Place, Stamp};
use model::{AgentId, InstanceId, Timestamp};
use serde::{Deserialize, Serialize};
use wire::volumes::Activity;

pub use self::protection::check_protection;
pub use self::thinning::Unwanted;
use crate::Owner;

/// The part of a set that concerns copies.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Copies {
    pub series: Option<Series>,
    /// The transfer of which this set is the source.
    pub transfer: Option<Transfer>,
    pub lease: Lease,
    /// When and why each kind of work has last failed, unless it has succeeded since.
    pub problems: BTreeMap<Activity, (Timestamp, String)>,
    /// Whether it was given up with its machine, and has not been seen since. It is not deleted meanwhile.
    pub is_away: bool,
    /// The snapshot that was restored in its place. What was written after that is only here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forked_at: Option<i64>,
    /// The series that `series` replaces as soon as it has a snapshot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former: Option<Series>,
    /// This volume's parts of the snapshots from before its set was split. The other parts' sets name the same
    /// repositories, so nothing is added there or thinned out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inherited: Option<Series>,
}

/// The snapshots of one instance's data. They go along when that is moved or restored.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Series {
    /// The name of its repositories.
    pub id: String,
    pub since: Timestamp,
    pub holders: Vec<Holder>,
    /// Oldest first.
    pub taken: Vec<Taken>,
    /// The snapshot from which the present data descends.
    pub base: Option<i64>,
    /// The snapshot that is under way.
    pub wanted: Option<SnapshotRequest>,
    /// The id of the last one that was wanted.
    pub last_id: i64,
    /// How many have been thinned out of `taken`, but not out of the repositories.
    pub unpruned: u32,
    #[serde(default, skip_serializing_if = "Unwanted::is_empty")]
    pub unwanted: Unwanted,
    pub is_pruning: bool,
    /// The run of the instance that had ended before the newest snapshot began.
    pub complete_up_to: Option<u64>,
    /// The snapshot that comes next, whatever the schedule says.
    pub queued: Option<SnapshotRequest>,
    /// The places that may have snapshots which `taken` lacks.
    pub unlisted: Vec<Place>,
    /// Whether those places have not even been tried.
    pub awaits_listing: bool,
    /// The highest generation that a listing has shown.
    pub generation: Stamp,
    /// The listing or the check that is under way.
    pub reading: Option<Reading>,
    /// When the last listing began, in milliseconds.
    pub listed_at: i64,
    /// The same for the last check.
    pub checked_at: Option<i64>,
    /// How many checks have passed, which decides the slice that the next one reads.
    pub checks: u32,
    /// For how many milliseconds its agent has worked on the last snapshot, whether that has succeeded or not.
    pub work_ms: u64,
}

/// Work that only reads the repositories.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reading {
    List,
    /// Reads one slice of the data.
    Check,
    /// Reads all data.
    Verify,
}

impl Series {
    /// The places that have a snapshot.
    pub(crate) fn places(&self) -> Vec<Place> {
        let all = self.taken.iter().flat_map(|it| &it.copies).map(|(at, _)| at.clone());
        Vec::from_iter(BTreeSet::from_iter(all))
    }

    /// Whether the last snapshot that was wanted has arrived nowhere.
    pub(crate) fn has_failed(&self) -> bool {
        self.taken.last().is_none_or(|it| it.request.id != self.last_id)
    }

    /// The holders that have a copy of `taken`.
    pub(crate) fn holders_of<'a>(&'a self, taken: &'a Taken) -> impl Iterator<Item = &'a Holder> {
        self.holders.iter().filter(|it| it.place.as_ref().is_some_and(|at| taken.is_at(at)))
    }

    /// Whether `taken` would outlast the machine `host`.
    pub(crate) fn outlasts(&self, taken: &Taken, host: &str) -> bool {
        taken.is_offsite() || self.holders_of(taken).any(|it| *it.host != *host)
    }

    /// Whether the off-site repository has snapshots, or may have.
    pub(crate) fn is_offsite(&self) -> bool {
        self.unlisted.contains(&Place::Offsite) || self.places().contains(&Place::Offsite)
    }

    /// Whether the newest snapshot may be one that is not known yet. A holder may be lost for good, so it is tried only once.
    pub(crate) fn may_have_newer(&self) -> bool {
        self.awaits_listing || self.unlisted.contains(&Place::Offsite)
    }
}

/// An agent that keeps a repository of a series.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Holder {
    pub agent: AgentId,
    pub host: Arc<str>,
    /// Known once it has answered.
    pub place: Option<Place>,
    pub duty: Duty,
}

/// What is expected of a holder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Duty {
    /// It has yet to agree.
    Asked,
    /// It gets new snapshots.
    Active { failing_since: Option<Timestamp> },
    /// It only keeps the ones it has, until they are thinned out.
    Retired,
}

/// The order to an agent to delete a repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Discard {
    /// When it is given up.
    pub(crate) until: Timestamp,
    /// The snapshots that may go with it. `None` if its volume has been deleted, and so all may.
    pub(crate) known_parts: Option<Vec<String>>,
}

/// A snapshot that has been asked for.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotRequest {
    /// The time of that, in milliseconds.
    pub id: i64,
    pub is_manual: bool,
    pub user: Option<String>,
    /// The instance's last run, if it was suspended.
    pub after_run: Option<u64>,
    /// What the volumes had just before, if that has led to the snapshot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<Fingerprint>,
    /// Whether launches wait for it, because they are going to change the volume's files.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub precedes_sync: bool,
}

/// A snapshot that exists.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Taken {
    #[serde(rename = "wish")]
    pub request: SnapshotRequest,
    pub added_bytes: u64,
    pub pause_ms: u64,
    /// Where it is, with one part for each volume, in the order of their names.
    pub copies: Vec<(Place, Vec<String>)>,
}

impl Taken {
    pub(crate) fn is_offsite(&self) -> bool {
        self.is_at(&Place::Offsite)
    }

    pub(crate) fn is_at(&self, place: &Place) -> bool {
        self.copies.iter().any(|(at, _)| at == place)
    }
}

/// Whether the instance is killed when its agent loses Marathon.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lease {
    #[default]
    Off,
    /// The agent has been told to begin or to end it, or is about to be.
    Unsure,
    /// The agent has confirmed it, and has not been told to end it.
    On,
}

/// The data of a set on its way into a new one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Transfer {
    /// Also the name of a move's repository, and of an import's stream.
    pub id: String,
    pub since: Timestamp,
    pub purpose: Purpose,
    /// What gets the new set.
    #[serde(rename = "app")]
    pub owner: Owner,
    /// The labels of all sets that are transferred together; empty if this one goes alone.
    #[serde(default, rename = "convoy", skip_serializing_if = "Vec::is_empty")]
    pub group: Vec<InstanceId>,
    /// The agent that has been asked for.
    pub host: Option<String>,
    /// The label of the new set, and its agent's name.
    pub target: Option<(InstanceId, Arc<str>)>,
    pub phase: Phase,
    /// Where the data is taken from, with its parts as far as they exist.
    pub from: Vec<(Place, Vec<String>)>,
}

/// Why data is transferred.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Purpose {
    /// The instance goes to another agent, and loses nothing.
    Move,
    /// The instance goes back to a snapshot.
    Restore { snapshot: i64, machine_is_off: bool },
    /// The same without anybody asking, for as long as its machine is lost.
    Rescue { snapshot: i64 },
    /// An app gets a snapshot, and the source stays as it is.
    Copy { snapshot: i64 },
    /// A tar stream takes the place of the data.
    Import,
}

/// How far a transfer is. [`Purpose::phase_after`] has the order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The new agent opens a repository for the move.
    Open,
    /// The old agent sends the data, while the instance runs.
    Send,
    /// The new agent unpacks that.
    Fetch,
    /// The instance stops.
    Stop,
    /// The old agent sends what has changed.
    SendRest,
    /// The new agent fills the new volumes.
    Fill,
    /// All is done, and the rest of the transfer group is awaited.
    Ready,
}

impl Purpose {
    const fn phases(self) -> &'static [Phase] {
        use Phase::{Fetch, Fill, Open, Send, SendRest, Stop};
        match self {
            Self::Move => &[Open, Send, Fetch, Stop, SendRest, Fill],
            Self::Restore { .. } | Self::Rescue { .. } | Self::Import => &[Fill, Stop],
            Self::Copy { .. } => &[Fill],
        }
    }

    pub(crate) const fn first_phase(self) -> Phase {
        self.phases()[0]
    }

    /// `None` after the last, when the new set takes over.
    pub fn phase_after(self, phase: Phase) -> Option<Phase> {
        self.phases().iter().copied().skip_while(|it| *it != phase).nth(1)
    }

    pub(crate) const fn snapshot(self) -> Option<i64> {
        match self {
            Self::Move | Self::Import => None,
            Self::Restore { snapshot, .. }
            | Self::Rescue { snapshot }
            | Self::Copy { snapshot } => Some(snapshot),
        }
    }

    pub(crate) const fn activity(self) -> Activity {
        if matches!(self, Self::Move) { Activity::Move } else { Activity::Restore }
    }
}

impl Copies {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether a snapshot, a pruning or a reading is under way.
    pub(crate) fn is_busy(&self) -> bool {
        self.series
            .as_ref()
            .is_some_and(|it| it.wanted.is_some() || it.is_pruning || it.reading.is_some())
    }

    /// Whether launches wait for a snapshot.
    pub(crate) fn holds_up_sync(&self) -> bool {
        self.series
            .iter()
            .flat_map(|it| it.wanted.iter().chain(&it.queued))
            .any(|it| it.precedes_sync)
    }

    /// Whether the data is leaving its agent.
    pub fn is_moving(&self) -> bool {
        self.transfer.as_ref().is_some_and(|it| it.purpose == Purpose::Move)
    }

    /// Whether the instance must not be launched.
    pub(crate) fn is_halted(&self) -> bool {
        self.transfer.as_ref().is_some_and(|it| match it.purpose {
            _ if it.phase == Phase::Ready => true,
            Purpose::Import => true,
            Purpose::Move => matches!(it.phase, Phase::Stop | Phase::SendRest | Phase::Fill),
            Purpose::Restore { .. } => it.phase == Phase::Stop,
            Purpose::Rescue { .. } | Purpose::Copy { .. } => false,
        })
    }

    /// The snapshot with this id, or else the one from which the present data descends.
    pub(crate) fn snapshot(&self, id: Option<i64>) -> Option<&Taken> {
        self.find(id).map(|(_, it)| it)
    }

    /// The same with its series.
    pub(crate) fn find(&self, id: Option<i64>) -> Option<(&Series, &Taken)> {
        self.all_series().find_map(|series| {
            let base = series.taken.iter().find(|it| Some(it.request.id) == id.or(series.base));
            Some((series, base.or(series.taken.last().filter(|_| id.is_none()))?))
        })
    }

    /// Newest first.
    pub fn all_series(&self) -> impl Iterator<Item = &Series> {
        self.series.iter().chain(&self.inherited)
    }
}

/// What only the present leader knows of a set.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Observation {
    /// How far its job is.
    pub percent: Option<u8>,
    /// Whether its agent has not answered for longer than a lease lasts.
    pub is_silent: bool,
    /// Whether its instance runs on an agent that is being vacated.
    pub is_in_the_way: bool,
}
