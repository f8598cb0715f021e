//! The records of the content store.

use std::collections::{BTreeMap, BTreeSet};

use model::content::Digest;
use model::stored;
use model::{AgentId, RecordWrite, VolumeId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::Item;

const PREFIX: &str = "/marathon-extensions/content";

/// A value with the version of its format, in postcard. A new version is a new variant at the end.
#[derive(Serialize, Deserialize)]
enum Stored<T> {
    V1(T),
}

/// The path of a record.
#[derive(Debug)]
pub(crate) enum Path {
    Item(Digest),
    /// A swept root that is still off site, with the fingerprint of the location.
    Leftover(Digest),
    /// The era in which an agent has last reported, and its volumes that were unwritten then.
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
        let value = postcard::to_vec(&Stored::V1(value));
        RecordWrite::put(self.text(), value.expect("every list in a record has a length"))
    }

    pub(crate) fn delete(self) -> RecordWrite {
        RecordWrite::delete(self.text())
    }
}

/// What becomes of a record when all machines are lost, if it is one of the store and has to change.
pub fn without_machines(path: &str, value: &[u8]) -> Option<RecordWrite> {
    match Path::parse(path)? {
        path @ Path::Item(_) => {
            Some(path.put(Item { holders: BTreeSet::new(), ..read(value).ok()? }))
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
            Some(Path::Item(root)) => drop(self.items.insert(root, read(value)?)),
            Some(Path::Leftover(root)) => drop(self.leftovers.insert(root, read(value)?)),
            Some(Path::Unwritten(agent)) => drop(self.unwritten.insert(agent, read(value)?)),
            None => {}
        }
        Ok(())
    }
}

fn read<T: DeserializeOwned>(value: &[u8]) -> Result<T, stored::Undecodable> {
    stored::decode(value).map(|Stored::V1(it)| it)
}
