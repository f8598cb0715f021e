//! What is stored about the lineage of a set and about its disk, and the description that the disk has in return.
//!
//! All of this is stored as JSON, so the names of the fields are a format.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::copying::Stamp;
use model::{AgentId, AppId, FrameworkId, InstanceId, Role, Timestamp, VolumeId};
use serde::{Deserialize, Serialize};
use wire::volumes::{Doubt, Protection, Reason};

use crate::{HostFolder, Lifecycle, Owner, VolumeSet};

/// The sets that have taken each other's place, by a move, a restore or `volume give`, are one line. The highest generation of a
/// line is the one to run on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage {
    /// The name of the line, unless that is the set's own label.
    pub line: Option<InstanceId>,
    pub generation: Stamp,
    /// The label of the set whose place this one has taken.
    pub replaces: Option<InstanceId>,
    /// The names that this set has had. Restored masters tell a rename from `volume give` by them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub former_owners: BTreeSet<Owner>,
    /// The apps that have gone on with other data in its place. Restored masters would start them on this older one.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub left_by: BTreeSet<AppId>,
}

impl Lineage {
    pub(crate) fn note_rename(&mut self, from: &Owner, to: &Owner) {
        self.former_owners.remove(to);
        self.former_owners.insert(from.clone());
    }
}

/// How the record of a set compares with its disk.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Disk {
    /// The revision of the set's description.
    pub revision: Stamp,
    /// The newest revision that the disk is known to have had.
    pub written: Stamp,
    /// Whether the disk may know more than the record.
    #[serde(rename = "is_unheard")]
    pub is_unverified: bool,
    /// Whether a newer set of its line may be on an agent that has not answered since the masters were restored.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub awaits_agents: bool,
    pub fault: Option<Fault>,
    #[serde(rename = "dissent")]
    pub conflict: Option<Conflict>,
    /// Another agent that has these volumes too, with its host name.
    pub twin: Option<(AgentId, Arc<str>)>,
}

/// What is wrong with a disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fault {
    /// A folder cannot be found.
    Missing,
    /// The description is older than one that was there before.
    Outdated,
}

/// Where the disks contradict the record, and nothing could be done about that yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Conflict {
    /// The set is held, but had been given up for this reason. It stays held, so that its app does not start empty.
    Superseded(Reason),
    /// The set is kept, but had belonged to its app.
    Claimed,
}

impl Disk {
    /// Whether the disk's description is evidence, which only a person's decision may overwrite.
    pub(crate) const fn is_frozen(&self) -> bool {
        self.is_unverified || self.conflict.is_some()
    }
}

/// The content of the note beside each volume of a set: enough to go on without the record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Description {
    pub(crate) framework: Option<FrameworkId>,
    pub(crate) label: InstanceId,
    #[serde(rename = "app")]
    pub(crate) owner: Owner,
    pub(crate) role: Role,
    /// Each volume with its name.
    pub(crate) volumes: Vec<(VolumeId, String)>,
    pub(crate) created_at: Timestamp,
    /// The number of the latest run. It makes a copy of the disk that has missed a run recognisable.
    pub(crate) incarnation: u64,
    #[serde(rename = "descent")]
    pub(crate) lineage: Lineage,
    /// Why the set no longer belongs to its app.
    pub(crate) given_up: Option<Reason>,
    /// The name of its repositories.
    pub(crate) repository: Option<String>,
    pub(crate) protection: Protection,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) folder: Option<HostFolder>,
}

impl VolumeSet {
    /// The name of its line.
    pub fn line(&self) -> &InstanceId {
        self.lineage.line.as_ref().unwrap_or(&self.label)
    }

    /// Why the set is kept.
    pub const fn reason(&self) -> Option<Reason> {
        if let Lifecycle::Kept { reason, .. } = self.lifecycle { Some(reason) } else { None }
    }

    /// Why nothing may start on the set, or be copied from it.
    pub fn doubt(&self) -> Option<Doubt> {
        let is_unlisted = self.copies.series.as_ref().is_some_and(|it| it.awaits_listing);
        match (self.disk.conflict, self.disk.fault) {
            (_, Some(Fault::Missing)) => Some(Doubt::Missing),
            _ if self.disk.is_unverified || is_unlisted => Some(Doubt::Unheard),
            (Some(Conflict::Superseded(_)), _) => Some(Doubt::Superseded),
            (_, Some(Fault::Outdated)) => Some(Doubt::Outdated),
            (Some(Conflict::Claimed) | None, None) => {
                (self.disk.awaits_agents && self.is_held()).then_some(Doubt::Unheard)
            }
        }
    }

    /// Whether the set has had an instance, and is not being deleted.
    pub(crate) const fn is_described(&self) -> bool {
        matches!(self.lifecycle, Lifecycle::Held | Lifecycle::Kept { .. })
    }
}
