//! The state machine: its state, and the commands that tell it about its surroundings.
//!
//! **Invariants:**
//! * Until there is an item, or somebody wakes it, nothing is stored or sent.
//! * An agent counts as a holder only on its own word, and stops counting before it is told to release.
//! * Nothing is copied, released or swept while the roster is incomplete.

mod agents;
mod claims;
mod jobs;
mod offsite;
mod placing;
mod sweeping;
mod ties;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::content::Digest;
use model::{AgentId, Instant, RecordWrite, Timestamp};
use runtime::{Deadlines, Now};

pub use self::agents::Member;
use crate::records::Path;
use crate::{Effect, Item, Records, Snapshot};

/// What the host knows and the store does not.
pub trait Needs {
    /// The roots of every stored version of every app, and of every job. It is asked anew for each decision to delete.
    fn roots(&self) -> BTreeSet<Digest>;
    /// Whether the records may be behind the disks, as after a restore of the masters.
    fn is_hearing(&self) -> bool;
}

/// What to check when a timer fires. A stale timer has no effect.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    /// The agents that have not answered by now are no longer waited for.
    RollCall,
    /// A request or its answer may have been lost.
    Repeat(AgentId),
    /// The agent is due to say again what it holds.
    Survey(AgentId),
    /// The agents that have failed to take this root may be tried again.
    Retry(Digest),
    /// The off-site repository may be tried again.
    Offsite,
    /// It is time to see what is needed.
    Review,
}

/// The state machine. Its public methods are its commands.
#[derive(Debug)]
pub struct Content {
    keep_volumes_for: Duration,
    now: Instant,
    wall: Timestamp,
    timers: Deadlines<Timer>,
    effects: Vec<Effect>,
    state: Snapshot,
    is_connected: bool,
    /// Whether the master has listed all agents since we last subscribed.
    is_complete: bool,
    is_rehearsal: bool,
    peers: BTreeMap<AgentId, agents::Peer>,
    /// The agents whose first survey is open.
    unheard: BTreeSet<AgentId>,
    jobs: jobs::Jobs,
    /// The roots whose holders may have to change.
    due: BTreeSet<Digest>,
    /// The roots that wait for another agent.
    short: BTreeSet<Digest>,
    /// When each agent has last failed to take a root.
    failures: BTreeMap<Digest, BTreeMap<AgentId, Instant>>,
    /// Since when this leader has known each item as unneeded. Unlike the record, this does not depend on a wall clock.
    idle_since: BTreeMap<Digest, Instant>,
    offsite: offsite::Offsite,
    /// The cluster's generation.
    era: u64,
}

impl Content {
    /// An empty store. `seed` keeps the ids of its jobs apart from those of other leaders.
    pub fn new(keep_volumes_for: Duration, seed: u64, era: u64) -> Self {
        Self {
            keep_volumes_for,
            now: Instant::ZERO,
            wall: Timestamp::default(),
            timers: Deadlines::default(),
            effects: Vec::new(),
            state: Snapshot::default(),
            is_connected: false,
            is_complete: false,
            is_rehearsal: false,
            peers: BTreeMap::new(),
            unheard: BTreeSet::new(),
            jobs: jobs::Jobs::new(seed),
            due: BTreeSet::new(),
            short: BTreeSet::new(),
            failures: BTreeMap::new(),
            idle_since: BTreeMap::new(),
            offsite: offsite::Offsite::default(),
            era,
        }
    }

    /// Sets the time for the commands that follow.
    pub fn advance(&mut self, now: Now) {
        (self.now, self.wall) = (now.instant, now.wall);
    }

    /// Goes on from the records of the last leader.
    pub fn restore(&mut self, records: Records) {
        let Records { items, leftovers, unwritten } = records;
        if !(items.is_empty() && leftovers.is_empty() && unwritten.is_empty()) {
            self.wake();
        }
        self.offsite.leftovers = leftovers;
        self.restore_unwritten(unwritten);
        for (root, mut item) in items {
            // A failover has come between the two writes that move a tag.
            for name in Vec::from_iter(item.tags().cloned()) {
                let Some(other) = self.state.tagged(&name.text) else { continue };
                let is_newer =
                    |it: &Item| it.tags().any(|it| it.text == name.text && it.at > name.at);
                if self.state.items.get(&other).is_some_and(|it| is_newer(it)) {
                    item.lose_tag(&name.text);
                    self.persist(Path::Item(root).put(&item));
                } else {
                    self.update(other, |it| it.lose_tag(&name.text));
                }
            }
            self.state.set(root, Some(item));
        }
    }

    /// Has the agents report from now on.
    pub fn wake(&mut self) {
        if !std::mem::replace(&mut self.state.is_awake, true) {
            self.review_later();
            self.call_roll();
        }
    }

    /// Begins or ends the time in which nothing is swept, and the off-site repository may only be read.
    pub fn rehearse(&mut self, is_on: bool) {
        self.is_rehearsal = is_on;
    }

    /// Does what is due.
    pub fn tick(&mut self, needs: &dyn Needs) {
        while let Some(timer) = self.timers.take_due(self.now) {
            match timer {
                Timer::RollCall => self.end_roll_call(),
                Timer::Repeat(agent) => self.jobs.repeat(agent),
                Timer::Survey(agent) => self.survey_holder(&agent),
                Timer::Retry(root) => drop(self.due.insert(root)),
                Timer::Offsite => {}
                Timer::Review => self.review(needs),
            }
        }
    }

    /// When [`Self::tick`] has something to do.
    pub fn next_timer(&self) -> Option<Instant> {
        self.timers.next()
    }

    /// Makes the decisions that follow from the commands since the last call, and returns the effects of it all.
    pub fn settle(&mut self) -> Vec<Effect> {
        if self.is_complete && self.state.is_awake {
            if self.unheard.is_empty() {
                self.end_roll_call();
            }
            while let Some(root) = self.due.pop_first() {
                self.tend(root);
            }
            self.tend_offsite();
        }
        self.send_requests();
        std::mem::take(&mut self.effects)
    }

    /// The state for readers.
    pub const fn snapshot(&self) -> &Snapshot {
        &self.state
    }

    fn persist(&mut self, write: RecordWrite) {
        self.effects.push(Effect::Persist(write));
    }

    fn store(&mut self, root: Digest, item: Item) {
        self.persist(Path::Item(root).put(&item));
        self.state.set(root, Some(item));
        self.due.insert(root);
    }

    /// Changes an item if there is one, and stores it if it differs then.
    fn update(&mut self, root: Digest, change: impl FnOnce(&mut Item)) {
        let Some(old) = self.state.items.get(&root) else { return };
        let mut new = Item::clone(old);
        change(&mut new);
        if new != **old {
            self.store(root, new);
        }
    }
}

#[cfg(test)]
mod tests;
