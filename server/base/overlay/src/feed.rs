//! How the map gets from Marathon to the agents.
//!
//! An agent says where it stands, and gets what has changed since. So any message may be lost or repeated, and a slow
//! agent skips the states that it has missed.
//!
//! **Invariant:** a replica only ever shows a map that a feed has had as a whole.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher as _};

use serde::{Deserialize, Serialize};

use crate::map::Key;
use crate::settings::Settings;
use crate::{Entry, Map, Ranges};

/// How many entries, forwards and names fill an update, which then has about half a mebibyte.
const PAGE: usize = if cfg!(test) { 3 } else { 2_000 };
/// How many removals are remembered. Whoever has missed an earlier one starts over.
const MAX_REMOVALS: usize = if cfg!(test) { 2 } else { 10_000 };

/// How much of a feed a replica has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    feed: u64,
    revision: u64,
    /// The feed's revision when the replica started from nothing. No earlier removal concerns it.
    began: u64,
    /// That of the map, if the replica has a whole one.
    digest: Option<u64>,
}

/// The way from one position to a later one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Update {
    /// `None` starts from nothing.
    from: Option<Position>,
    to: Position,
    ranges: Ranges,
    entries: Vec<Entry>,
    is_last: bool,
    /// An agent of the last release could not read an update that had this among its entries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    settings: Option<Box<Settings>>,
}

impl Update {
    fn new(
        (from, to): (Option<Position>, Position),
        ranges: Ranges,
        mut entries: Vec<Entry>,
        is_last: bool,
    ) -> Self {
        let mut settings = None;
        entries.retain(|entry| {
            let Entry::Settings(it) = entry else { return true };
            settings = Some(Box::new(it.clone()));
            false
        });
        Self { from, to, ranges, entries, is_last, settings }
    }

    /// How many entries it has.
    pub fn size(&self) -> usize {
        self.entries.len()
    }
}

/// The map, with the order of its changes.
#[derive(Debug, Default)]
pub struct Feed {
    id: u64,
    map: Map,
    revision: u64,
    /// Each key at the revision of its latest change.
    changes: BTreeMap<u64, Key>,
    revisions: BTreeMap<Key, u64>,
    removals: BTreeSet<u64>,
    /// The latest removal that has been forgotten.
    horizon: u64,
    /// The same for equal maps.
    digest: u64,
    /// Where replicas of an earlier feed can go on from.
    origin: Option<Position>,
}

impl Feed {
    /// `id` must differ from that of every earlier feed.
    pub fn new(id: u64, ranges: Ranges) -> Self {
        Self { id, map: Map::new(ranges), digest: hash(&ranges), ..Self::default() }
    }

    /// Lets whoever has the present map from an earlier feed go on from here. After a failover, that is nearly everybody.
    pub fn mark_origin(&mut self) {
        self.origin = Some(Position {
            feed: self.id,
            revision: self.revision,
            began: 0,
            digest: Some(self.digest),
        });
    }

    /// Its id.
    pub fn id(&self) -> u64 {
        self.id
    }

    /// The present map.
    pub fn map(&self) -> &Map {
        &self.map
    }

    /// The number of changes so far.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// How many of those changes a replica at `position` has.
    pub fn progress(&self, position: Option<Position>) -> u64 {
        position.filter(|it| it.feed == self.id).map_or(0, |it| it.revision)
    }

    /// Changes the map, unless it already says so.
    pub fn set(&mut self, entry: Entry) {
        let key = entry.key();
        let old = self.map.get(&key);
        if old == entry {
            return;
        }
        self.digest ^= hash(&old) ^ hash(&entry);
        self.revision += 1;
        if let Some(before) = self.revisions.insert(key.clone(), self.revision) {
            self.changes.remove(&before);
            self.removals.remove(&before);
        }
        self.changes.insert(self.revision, key);
        self.removals.extend(entry.is_removal().then_some(self.revision));
        self.map.set(entry);
        if self.removals.len() > MAX_REMOVALS
            && let Some(oldest) = self.removals.pop_first()
            && let Some(key) = self.changes.remove(&oldest)
        {
            self.revisions.remove(&key);
            self.horizon = oldest;
        }
    }

    /// The next update for a replica at `position`; `None` if it has everything.
    pub fn after(&self, position: Option<Position>) -> Option<Update> {
        let translate = |it: Position| {
            if it.feed == self.id {
                Some(it)
            } else {
                self.origin.filter(|own| own.digest == it.digest)
            }
        };
        let start =
            position.and_then(translate).filter(|it| it.revision.max(it.began) >= self.horizon);
        if start == position && start.is_some_and(|it| it.revision >= self.revision) {
            return None;
        }
        let mut to = start.unwrap_or(Position {
            feed: self.id,
            revision: 0,
            began: self.revision,
            digest: None,
        });
        let entries = page(&mut self.changes.range(to.revision + 1..).map(|(revision, key)| {
            to.revision = *revision;
            self.map.get(key)
        }));
        let is_last = to.revision == self.revision;
        to.digest = is_last.then_some(self.digest);
        Some(Update::new((start.and(position), to), self.map.ranges(), entries, is_last))
    }
}

/// Another build may hash differently, which only costs a start from nothing.
pub(crate) fn hash(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

fn page(all: &mut impl Iterator<Item = Entry>) -> Vec<Entry> {
    let (mut entries, mut forwards) = (Vec::new(), 0);
    while entries.len() + forwards < PAGE
        && let Some(entry) = all.next()
    {
        if let Entry::Endpoint(.., Some(endpoint)) = &entry {
            forwards += endpoint.forwards.len();
        } else if let Entry::Member(_, Some(member)) = &entry {
            forwards += member.size();
        }
        entries.push(entry);
    }
    entries
}

/// An agent's copy of the map.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Replica {
    map: Map,
    /// What will replace `map` when its last update has come.
    unfinished: Option<Map>,
    position: Option<Position>,
}

impl Replica {
    /// The latest whole map.
    pub fn map(&self) -> &Map {
        &self.map
    }

    /// What to ask the feed with.
    pub fn position(&self) -> Option<Position> {
        self.position
    }

    /// Whether the latest update has announced more.
    pub fn expects_more(&self) -> bool {
        self.unfinished.is_some()
    }

    /// Returns whether the update fits. One that does not is the second answer to a repeated question.
    pub fn apply(&mut self, update: Update) -> bool {
        let mut next = match update.from {
            None => Map::new(update.ranges),
            from if from == self.position => {
                self.unfinished.take().unwrap_or_else(|| self.map.clone())
            }
            Some(_) => return false,
        };
        let settings = update.settings.map(|it| Entry::Settings(*it));
        update.entries.into_iter().chain(settings).for_each(|entry| next.set(entry));
        self.position = Some(update.to);
        if update.is_last {
            (self.map, self.unfinished) = (next, None);
        } else {
            self.unfinished = Some(next);
        }
        true
    }

    /// The updates that turn a new replica into this one.
    pub fn checkpoint(&self) -> Vec<Update> {
        let mut updates = Vec::new();
        let Some(to) = self.position else { return updates };
        let unfinished = self.unfinished.iter().map(|it| (it, false));
        for (map, is_whole) in [(&self.map, true)].into_iter().chain(unfinished) {
            let (mut rest, mut from) = (map.entries().peekable(), None);
            while from.is_none() || rest.peek().is_some() {
                let entries = page(&mut rest);
                let is_last = is_whole && rest.peek().is_none();
                updates.push(Update::new((from.replace(to), to), map.ranges(), entries, is_last));
            }
        }
        updates
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;
    use crate::fixtures::{endpoint, instance};

    fn entry(number: u8, value: u8) -> Entry {
        instance("/db", number, (value > 0).then(|| endpoint(1, value, 1)))
    }

    /// The feed of a new leader that has lost some entries.
    fn successor(old: &Feed, lost: usize) -> Feed {
        let mut feed = Feed::new(old.id + 1, Ranges::default());
        old.map.entries().skip(lost).for_each(|it| feed.set(it));
        feed.mark_origin();
        feed
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::with_cases(128) })]

        #[test]
        fn a_replica_shows_only_whole_maps_and_catches_up(steps in prop::collection::vec((0..40_u8, 0..9_u8, 0..3_u8), 0..150)) {
            let (mut feed, mut replica) = (Feed::default(), Replica::default());
            let (mut seen, mut under_way) = (vec![Map::default()], VecDeque::new());
            for (step, number, value) in steps {
                match step {
                    0 | 39 => feed = successor(&feed, value.into()),
                    1..3 => drop(under_way.pop_front()),
                    3..6 => {
                        let before = std::mem::take(&mut replica);
                        prop_assert!(before.checkpoint().into_iter().all(|it| replica.apply(it)));
                        prop_assert_eq!(&replica, &before);
                    }
                    6..13 => under_way.extend(feed.after(replica.position())),
                    13..20 => drop(under_way.pop_front().map(|it| replica.apply(it))),
                    _ => feed.set(entry(number, value)),
                }
                seen.push(feed.map().clone());
                prop_assert!(seen.contains(replica.map()));
            }
            for _ in 0..4 {
                prop_assert!(feed.after(replica.position()).is_none_or(|it| replica.apply(it)));
            }
            prop_assert_eq!((replica.map(), feed.after(replica.position())), (feed.map(), None));
        }
    }

    #[test]
    fn churn_leaves_nothing_behind_and_an_update_has_only_the_news() {
        let mut feed = Feed::new(1, Ranges::default());
        for number in 0..200 {
            feed.set(entry(number, number));
            feed.set(entry(number, 0));
        }
        assert_eq!((feed.revisions.len(), feed.map()), (MAX_REMOVALS, &Map::default()));
        feed.set(entry(1, 1));
        let position = feed.after(None).map(|it| it.to);
        [entry(1, 1), entry(2, 1), entry(2, 2)].into_iter().for_each(|it| feed.set(it));
        assert_eq!(feed.after(position).unwrap().entries, [entry(2, 2)]);
        let position = feed.after(position).map(|it| it.to);
        assert_eq!(
            [0, 1].map(|lost| successor(&feed, lost).after(position).unwrap().size()),
            [0, 1]
        );
    }
}
