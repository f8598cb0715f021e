//! The records of the content store.

use std::collections::{BTreeMap, BTreeSet};

use model::content::Digest;
use model::stored::{self, from_record};
use model::{AgentId, RecordWrite, VolumeId};
use serde::{Deserialize, Serialize};

use crate::Item;

/// The folder of these records.
pub const PREFIX: &str = "/marathon/content";

/// A swept root that is still off site.
#[derive(Serialize, Deserialize)]
pub(crate) struct Leftover {
    /// Its fingerprint.
    pub(crate) location: String,
}

/// The volumes that were unwritten when an agent last reported.
#[derive(Serialize, Deserialize)]
pub(crate) struct Unwritten {
    /// The restore generation at that time.
    pub(crate) era: u64,
    pub(crate) volumes: BTreeSet<VolumeId>,
}

/// The path of a record.
#[derive(Debug)]
pub(crate) enum Path {
    Item(Digest),
    Leftover(Digest),
    Unwritten(AgentId),
}

impl Path {
    fn parse(path: &str) -> Option<Self> {
        match path.strip_prefix(PREFIX)?.strip_prefix('/')?.split_once('/')? {
            ("items", root) => Digest::from_hex(root).map(Self::Item),
            ("leftovers", root) => Digest::from_hex(root).map(Self::Leftover),
            ("unwritten", agent) => AgentId::named(agent).map(Self::Unwritten),
            _ => None,
        }
    }

    fn text(&self) -> String {
        match self {
            Self::Item(root) => format!("{PREFIX}/items/{}", root.hex()),
            Self::Leftover(root) => format!("{PREFIX}/leftovers/{}", root.hex()),
            Self::Unwritten(agent) => format!("{PREFIX}/unwritten/{agent}"),
        }
    }

    pub(crate) fn put(self, value: impl Serialize) -> RecordWrite {
        RecordWrite::of(&self.text(), &value)
    }

    pub(crate) fn delete(self) -> RecordWrite {
        RecordWrite::delete(self.text())
    }
}

/// The write that removes the agents from a record, for a restore after all machines were lost. `None` if it needs none.
pub fn without_machines(path: &str, value: &[u8]) -> Option<RecordWrite> {
    match Path::parse(path)? {
        path @ Path::Item(_) => {
            Some(path.put(Item { holders: BTreeSet::new(), ..from_record(value).ok()? }))
        }
        path @ Path::Unwritten(_) => Some(path.delete()),
        Path::Leftover(_) => None,
    }
}

/// The decoded records.
#[derive(Debug, Default)]
pub struct Records {
    pub(crate) items: BTreeMap<Digest, Item>,
    pub(crate) leftovers: BTreeMap<Digest, String>,
    pub(crate) unwritten: BTreeMap<AgentId, (u64, BTreeSet<VolumeId>)>,
}

impl Records {
    /// Adds a record, if it is one of the store.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn add(&mut self, path: &str, value: &[u8]) -> Result<(), stored::Undecodable> {
        match Path::parse(path) {
            Some(Path::Item(root)) => drop(self.items.insert(root, from_record(value)?)),
            Some(Path::Leftover(root)) => {
                let Leftover { location } = from_record(value)?;
                self.leftovers.insert(root, location);
            }
            Some(Path::Unwritten(agent)) => {
                let Unwritten { era, volumes } = from_record(value)?;
                self.unwritten.insert(agent, (era, volumes));
            }
            None => {}
        }
        Ok(())
    }
}
