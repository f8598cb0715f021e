//! The watches that clients have set on one server, indexed by path. Watches are not replicated. A watch ends when its
//! connection closes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::{ConnectionId, parent};

/// Estimated memory use of one watch in bytes, without its path.
const OVERHEAD: usize = 256;

/// What happened to a watched node. Each variant's value is its number on the wire.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Event {
    Created = 1,
    Deleted = 2,
    DataChanged = 3,
    ChildrenChanged = 4,
}

/// A set of kinds of watches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Kinds(u8);

impl Kinds {
    pub(crate) const DATA: Self = Self(1);
    pub(crate) const CHILDREN: Self = Self(2);
    pub(crate) const PERSISTENT: Self = Self(4);
    pub(crate) const RECURSIVE: Self = Self(8);
    const ONE_SHOT: Self = Self(Self::DATA.0 | Self::CHILDREN.0);
    const ALL: Self = Self(15);

    /// Translates the mode of `addWatch`.
    pub(crate) fn of_mode(mode: i32) -> Option<Self> {
        match mode {
            0 => Some(Self::PERSISTENT),
            1 => Some(Self::RECURSIVE),
            _ => None,
        }
    }

    /// Translates the watcher type of `checkWatches` and `removeWatches`.
    pub(crate) fn of_type(number: i32) -> Option<Self> {
        match number {
            1 => Some(Self::CHILDREN),
            2 => Some(Self::DATA),
            3 => Some(Self::ALL),
            4 => Some(Self::PERSISTENT),
            5 => Some(Self::RECURSIVE),
            _ => None,
        }
    }

    fn triggered_by(event: Event) -> Self {
        match event {
            Event::Created | Event::DataChanged => Self::ALL.without(Self::CHILDREN),
            Event::Deleted => Self::ALL,
            Event::ChildrenChanged => Self(Self::CHILDREN.0 | Self::PERSISTENT.0),
        }
    }

    fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    fn overlaps(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }
}

/// All watches of a server.
#[derive(Debug, Default)]
pub(crate) struct Watches {
    by_path: BTreeMap<Arc<str>, BTreeMap<ConnectionId, Kinds>>,
    /// A separate index of the recursive watches, so that a change need not scan all watches on the node's ancestors.
    recursive: BTreeMap<Arc<str>, BTreeSet<ConnectionId>>,
    by_connection: BTreeMap<ConnectionId, Watched>,
}

#[derive(Debug, Default)]
struct Watched {
    paths: BTreeSet<Arc<str>>,
    weight: usize,
}

impl Watches {
    pub(crate) fn add(&mut self, id: ConnectionId, path: &Arc<str>, kinds: Kinds) {
        self.by_path.entry(Arc::clone(path)).or_default().entry(id).or_default().0 |= kinds.0;
        if kinds.overlaps(Kinds::RECURSIVE) {
            self.recursive.entry(Arc::clone(path)).or_default().insert(id);
        }
        let watched = self.by_connection.entry(id).or_default();
        if watched.paths.insert(Arc::clone(path)) {
            watched.weight += OVERHEAD + path.len();
        }
    }

    pub(crate) fn has(&self, id: ConnectionId, path: &str, kinds: Kinds) -> bool {
        self.by_path
            .get(path)
            .and_then(|watchers| watchers.get(&id))
            .is_some_and(|held| held.overlaps(kinds))
    }

    pub(crate) fn remove(&mut self, id: ConnectionId, path: &str, kinds: Kinds) {
        if kinds.overlaps(Kinds::RECURSIVE)
            && let Some(watchers) = self.recursive.get_mut(path)
            && watchers.remove(&id)
            && watchers.is_empty()
        {
            self.recursive.remove(path);
        }
        let Some(watchers) = self.by_path.get_mut(path) else { return };
        let Some(held) = watchers.get_mut(&id) else { return };
        *held = held.without(kinds);
        if held.overlaps(Kinds::ALL) {
            return;
        }
        watchers.remove(&id);
        if watchers.is_empty() {
            self.by_path.remove(path);
        }
        if let Some(watched) = self.by_connection.get_mut(&id) {
            watched.paths.remove(path);
            watched.weight -= OVERHEAD + path.len();
        }
    }

    pub(crate) fn remove_all(&mut self, id: ConnectionId) {
        for path in self.by_connection.remove(&id).unwrap_or_default().paths {
            self.remove(id, &path, Kinds::ALL);
        }
    }

    /// Removes the one-shot watches that an event triggers. Returns the connections to notify, each with a flag that is
    /// true if the connection had a one-shot watch.
    pub(crate) fn trigger(&mut self, event: Event, path: &str) -> BTreeMap<ConnectionId, bool> {
        let triggered = Kinds::triggered_by(event);
        let spent = Kinds(triggered.0 & Kinds::ONE_SHOT.0);
        let watchers = self
            .by_path
            .get(path)
            .into_iter()
            .flatten()
            .filter(|(_, held)| held.overlaps(triggered));
        let mut notified: BTreeMap<_, _> =
            watchers.map(|(id, held)| (*id, held.overlaps(spent))).collect();
        for id in notified.keys() {
            self.remove(*id, path, spent);
        }
        if triggered.overlaps(Kinds::RECURSIVE) && !self.recursive.is_empty() {
            let ancestors = std::iter::successors(parent(path), |path| parent(path));
            for id in ancestors.filter_map(|ancestor| self.recursive.get(ancestor)).flatten() {
                notified.entry(*id).or_insert(false);
            }
        }
        notified
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_path.is_empty()
    }

    /// Estimated memory use of a connection's watches in bytes.
    pub(crate) fn weight(&self, id: ConnectionId) -> usize {
        self.by_connection.get(&id).map_or(0, |watched| watched.weight)
    }

    /// The watches that fire on this event, sorted by path.
    pub(crate) fn waiting_for(&self, event: Event) -> impl Iterator<Item = (&str, ConnectionId)> {
        self.by_path.iter().flat_map(move |(path, watchers)| {
            let waiting =
                watchers.iter().filter(move |(_, held)| held.overlaps(Kinds::triggered_by(event)));
            waiting.map(|(id, _)| (&**path, *id))
        })
    }
}
