//! Decides which concerns are alerts, and what each receiver is told.
//!
//! Marathon's leader shows this core all concerns every [`PASS_MS`]. A concern that is seen twice opens an alert, and one
//! that stays away ends it. What a receiver is owed follows from the alerts alone, so there is no queue that a leader
//! could take with it.
//!
//! Invariants: the driver stores the writes before it asks what is [`Alerts::due`]. A receiver has one message under way at
//! most, and a message counts as sent only once it has been accepted. So a failover loses none, and repeats at most one.

mod failures;
mod findings;
mod losses;
pub mod message;
mod mutes;
mod outbox;
pub mod receiver;
mod records;
pub mod requests;
mod tracking;
mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};
use wire::alerts::{Alert, Mute, Receiver};
use wire::attention::{Cause, Concern, Fix, Severity, Subject};

pub use self::failures::Failures;
pub use self::findings::{Sighting, is_of_machine};
pub use self::mutes::silences;
pub use self::outbox::{Delivery, Receipt};
pub use self::records::PREFIX;
pub use self::view::{narrowed, touches};

/// How often the concerns are looked at.
pub const PASS_MS: u64 = 5_000;
const MAX_RECEIVERS: usize = 100;
const MAX_MUTES: usize = 1_000;

/// What the masters replicate. It is cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Book {
    /// The alerts that are open or have just ended, by id.
    pub entries: OrdMap<u64, Arc<Entry>>,
    pub receivers: OrdMap<String, Arc<StoredReceiver>>,
    pub mutes: OrdMap<u64, Mute>,
}

/// An alert as it is stored. A field may be added, but never changed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    pub alert: Alert,
    /// What the sightings of one concern have in common.
    key: String,
    /// When it opened, became more severe or ended.
    news_ms: u64,
}

/// A receiver as it is stored. A field may be added, but never changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredReceiver {
    pub shown: Receiver,
    /// Its [`receiver::Access`], encrypted.
    pub sealed: String,
}

/// The core of one leadership.
#[derive(Debug)]
pub struct Alerts {
    book: Book,
    leads_since_ms: u64,
    last_id: u64,
    tracker: tracking::Tracker,
    lines: BTreeMap<String, outbox::Line>,
    /// The records that the next writes put or delete.
    unsaved: BTreeSet<records::Name>,
    archive: Vec<Alert>,
}

/// Why a request changes nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("there is no receiver `{0}`; `ekiden alert receiver list` shows them")]
    NoReceiver(String),
    #[error("the alert {0} is not open; name its app or its machine instead")]
    NotOpen(u64),
    #[error("there is no mute {0}; `ekiden alert mutes` shows those in force")]
    NoMute(u64),
    #[error("there can be at most {0} {1}; remove one first")]
    TooMany(usize, &'static str),
    #[error("{0}")]
    Invalid(String),
}

impl Book {
    /// Whether nothing has changed between the two, at no cost.
    pub fn is_same(&self, other: &Self) -> bool {
        self.entries.ptr_eq(&other.entries)
            && self.receivers.ptr_eq(&other.receivers)
            && self.mutes.ptr_eq(&other.mutes)
    }

    /// A failure knows only its last attempt. Its alert knows when the failing began.
    pub fn backdate(&self, concerns: &mut [Concern]) {
        let open = self.entries.values().filter(|it| it.alert.ended_ms.is_none());
        let failing = open.filter(|it| findings::counts_failures(&it.key));
        let began: BTreeMap<_, _> = failing.map(|it| (&it.key, it.alert.opened_ms)).collect();
        for concern in concerns {
            if let Some(&began) = began.get(&findings::key_of(concern)) {
                concern.since_ms = concern.since_ms.map(|last| last.min(began));
            }
        }
    }

    /// The receivers that do not get their messages.
    pub fn concerns(&self) -> impl Iterator<Item = Concern> {
        self.receivers.values().filter_map(|it| {
            let Receiver { name, problem, failing_since_ms, .. } = &it.shown;
            let subject = Subject::Receiver { name: name.clone() };
            Some(Concern {
                since_ms: Some((*failing_since_ms)?),
                fixes: vec![Fix::Run { command: format!("ekiden alert receiver test '{name}'") }],
                raw: problem.clone(),
                ..Concern::new(Severity::Warning, subject, Cause::ReceiverFailing)
            })
        })
    }
}

impl Alerts {
    /// The present state. It includes details of open alerts that are not worth a write yet.
    pub fn book(&self) -> &Book {
        &self.book
    }

    /// The alerts that the history should have. One may come several times, and the last counts.
    pub fn take_archive(&mut self) -> Vec<Alert> {
        std::mem::take(&mut self.archive)
    }

    /// Makes or replaces a receiver.
    ///
    /// # Errors
    /// If there are too many.
    pub fn set_receiver(&mut self, receiver: StoredReceiver) -> Result<(), Refusal> {
        let name = receiver.shown.name.clone();
        if self.book.receivers.len() >= MAX_RECEIVERS && !self.book.receivers.contains_key(&name) {
            return Err(Refusal::TooMany(MAX_RECEIVERS, "receivers"));
        }
        self.lines.entry(name.clone()).or_default().start_over();
        self.book.receivers.insert(name.clone(), Arc::new(receiver));
        self.unsaved.insert(records::Name::Receiver(name));
        Ok(())
    }

    /// # Errors
    /// If there is no such receiver.
    pub fn remove_receiver(&mut self, name: &str) -> Result<(), Refusal> {
        self.book.receivers.remove(name).ok_or_else(|| Refusal::NoReceiver(name.to_owned()))?;
        self.unsaved.insert(records::Name::Receiver(name.to_owned()));
        Ok(())
    }

    /// Ids follow the clock, so a new leader needs no counter to continue above those in the history.
    fn next_id(&mut self, now_ms: u64) -> u64 {
        self.last_id = now_ms.max(self.last_id + 1);
        self.last_id
    }

    /// Changes an entry, and has it stored.
    fn edit(&mut self, id: u64, change: impl FnOnce(&mut Entry)) {
        if let Some(entry) = self.book.entries.get_mut(&id) {
            change(Arc::make_mut(entry));
            self.unsaved.insert(records::Name::Entry(id));
        }
    }
}

#[cfg(test)]
mod tests;
