//! An inspection: Marathon has notes written beside an agent's volumes, and learns what is really on its disks.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::Place;
use crate::{Scalar, Source, VolumeId};

/// A counter that also rises across a restore of the masters, which forgets how far it had counted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Stamp {
    /// The cluster's generation, which rises with every restore and recovery of the masters.
    pub era: u64,
    /// The count.
    pub number: u64,
}

impl Stamp {
    /// The stamp of what has never been counted.
    pub const ZERO: Self = Self { era: 0, number: 0 };

    /// The next stamp of a cluster in `era`.
    #[must_use]
    pub fn next(self, era: u64) -> Self {
        Self { era: era.max(self.era), number: self.number + 1 }
    }
}

/// What a framework keeps beside a volume's data. The agent does not read the content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    /// Rises with every change.
    pub revision: Stamp,
    /// In JSON.
    pub content: String,
}

/// The order to write notes, and then to look at all volumes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inspection {
    /// Comes back in the [`Findings`].
    pub id: u64,
    /// The notes that have changed.
    pub writes: Vec<NoteWrite>,
    /// The volumes whose files are at these paths of the machine. One is missing if its path has been there, and is gone.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub host_paths: BTreeMap<VolumeId, PathBuf>,
}

/// A new note for one volume.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoteWrite {
    /// The volume.
    pub volume: VolumeId,
    /// The revision that the disk is known to have had.
    pub at_least: Stamp,
    /// The note.
    pub note: Note,
}

impl NoteWrite {
    /// A note that is older or newer than the framework expects stays, since it is the only evidence of that.
    pub fn replaces(&self, present: Option<&Note>) -> bool {
        (self.at_least..self.note.revision).contains(&present.map_or(Stamp::ZERO, |it| it.revision))
    }
}

/// The answer to an [`Inspection`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Findings {
    /// That of the inspection.
    pub id: u64,
    /// All volumes of the roles that [`super::is_role`] accepts.
    pub volumes: Vec<OnDisk>,
    /// The names of the repositories that the agent holds.
    pub repositories: Vec<String>,
    /// Where it serves those.
    pub place: Place,
    /// Always true. Masters of 0.32.0 refuse imports and exports on an agent that does not say so.
    #[serde(default)]
    pub has_streams: bool,
    /// `None` from an agent of 0.32.0, whose volumes get automatic snapshots once it is upgraded.
    #[serde(default)]
    pub fitness: Option<Fitness>,
}

/// Whether an agent can take and hold automatic snapshots.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fitness {
    /// Why it cannot copy its own volumes, with the cure. It can still hold the snapshots of others.
    pub obstacle: Option<String>,
    /// How full the disk is on which it holds repositories.
    pub room: Room,
}

/// How much of a disk is left for automatic snapshots.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Room {
    /// They can stay.
    #[default]
    Ample,
    /// All have to go but the last of each volume.
    Short,
    /// Tasks are about to run out of room, so those have to go too.
    Exhausted,
}

/// One volume as its agent finds it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OnDisk {
    /// Its id.
    pub id: VolumeId,
    /// What is reserved for it.
    pub size: Scalar,
    /// Its disk, unless that is the one of the work directory.
    pub source: Option<Source>,
    /// Whether its folder cannot be found.
    pub is_missing: bool,
    /// Its note, which is synced.
    pub note: Option<Note>,
    /// What its files took when they were last measured.
    #[serde(default)]
    pub used_bytes: Option<u64>,
    /// Whether its users are paused, because it has grown into the room that other volumes have reserved.
    #[serde(default)]
    pub is_paused: bool,
}

impl OnDisk {
    /// The revision of its note.
    pub fn revision(&self) -> Stamp {
        self.note.as_ref().map_or(Stamp::ZERO, |it| it.revision)
    }
}
