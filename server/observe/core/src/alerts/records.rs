//! The replicated records: one for each alert, receiver and mute, as JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::RecordWrite;
use serde::Serialize;
use wire::alerts::Mute;

use super::tracking::Tracker;
use super::{Alerts, Book, Entry, StoredReceiver};

/// All records are below this path.
pub const PREFIX: &str = "/alerts";
/// A change is full with so many records or bytes, far below the limit of the log.
const PER_CHANGE: (usize, usize) = (2_000, 4 << 20);

/// Receivers and mutes come first, so that a request is stored by the first change.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Name {
    Receiver(String),
    Mute(u64),
    Entry(u64),
}

impl Name {
    fn path(&self) -> String {
        match self {
            Self::Entry(id) => format!("{PREFIX}/entries/{id}"),
            Self::Mute(id) => format!("{PREFIX}/mutes/{id}"),
            Self::Receiver(name) => {
                let hex: String = name.bytes().map(|byte| format!("{byte:02x}")).collect();
                format!("{PREFIX}/receivers/{hex}")
            }
        }
    }
}

impl Book {
    /// Reads the records below [`PREFIX`]. Returns the paths of those that cannot be read, too.
    pub fn read<'a>(records: impl Iterator<Item = (&'a str, &'a [u8])>) -> (Self, Vec<String>) {
        let (mut book, mut unread) = (Self::default(), Vec::new());
        for (path, value) in records.filter(|(_, value)| !value.is_empty()) {
            if book.add(path, value).is_none() {
                unread.push(path.to_owned());
            }
        }
        (book, unread)
    }

    fn add(&mut self, path: &str, value: &[u8]) -> Option<()> {
        match path.strip_prefix(PREFIX)?.split('/').nth(1)? {
            "entries" => {
                let entry: Entry = serde_json::from_slice(value).ok()?;
                self.entries.insert(entry.alert.id, Arc::new(entry));
            }
            "mutes" => {
                let mute: Mute = serde_json::from_slice(value).ok()?;
                self.mutes.insert(mute.id, mute);
            }
            "receivers" => {
                let receiver: StoredReceiver = serde_json::from_slice(value).ok()?;
                self.receivers.insert(receiver.shown.name.clone(), Arc::new(receiver));
            }
            _ => return None,
        }
        Some(())
    }
}

impl Alerts {
    /// Takes over from the previous leader.
    pub fn new(book: Book, now_ms: u64) -> Self {
        let ended = book.entries.values().filter(|it| it.alert.ended_ms.is_some());
        Self {
            leads_since_ms: now_ms,
            last_id: book.entries.keys().chain(book.mutes.keys()).copied().max().unwrap_or(0),
            tracker: Tracker::of(&book),
            lines: BTreeMap::new(),
            unsaved: BTreeSet::new(),
            // The previous leader may have been lost before the other masters had copied its history.
            archive: ended.map(|it| it.alert.clone()).collect(),
            book,
        }
    }

    /// The next change to store. Nothing is left once it is empty.
    pub fn take_writes(&mut self) -> Vec<RecordWrite> {
        let (mut writes, mut bytes) = (Vec::new(), 0);
        while writes.len() < PER_CHANGE.0
            && bytes < PER_CHANGE.1
            && let Some(name) = self.unsaved.pop_first()
        {
            let value = match &name {
                Name::Entry(id) => self.book.entries.get(id).map(json),
                Name::Mute(id) => self.book.mutes.get(id).map(json),
                Name::Receiver(name) => self.book.receivers.get(name).map(json),
            };
            bytes += value.as_ref().map_or(0, Vec::len);
            writes.push(RecordWrite { path: name.path(), value: value.map(Into::into) });
        }
        writes
    }
}

fn json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("a record has only text, numbers and lists")
}
