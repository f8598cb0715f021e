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
use model::{AgentId, Instant};
use runtime::Part;

pub use self::agents::Member;
use crate::Event;
use crate::records::Path;
use crate::{Context, Item, Records, Snapshot};

/// What the host knows and the store does not.
pub trait Needs {
    /// The roots of every stored version of every app, and of every job. It is asked anew for each decision to delete.
    fn roots(&self) -> BTreeSet<Digest>;
    /// Whether the records may be behind the disks, as after a restore of the masters.
    fn is_resyncing(&self) -> bool;
}

/// What to check when a timer fires. A stale timer has no effect.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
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
    state: Snapshot,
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

impl Part for Content {
    type Timer = Timer;
    type Message = model::content::messages::Request;
    type Event = Event;
}

impl Content {
    /// An empty store. `seed` keeps the ids of its jobs apart from those of other leaders.
    pub fn new(keep_volumes_for: Duration, seed: u64, era: u64) -> Self {
        Self {
            keep_volumes_for,
            state: Snapshot::default(),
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

    /// Goes on from the records of the last leader.
    pub fn restore(&mut self, cx: &mut Context, records: Records) {
        let Records { items, leftovers, unwritten } = records;
        if !(items.is_empty() && leftovers.is_empty() && unwritten.is_empty()) {
            self.wake(cx);
        }
        self.offsite.leftovers = leftovers;
        self.restore_unwritten(cx, unwritten);
        for (root, mut item) in items {
            // A failover has come between the two writes that move a tag.
            for name in Vec::from_iter(item.tags().cloned()) {
                let Some(other) = self.state.tagged(&name.text) else { continue };
                let is_newer =
                    |it: &Item| it.tags().any(|it| it.text == name.text && it.at > name.at);
                if self.state.items.get(&other).is_some_and(|it| is_newer(it)) {
                    item.lose_tag(&name.text);
                    cx.persist(Path::Item(root).put(&item));
                } else {
                    self.update(cx, other, |it| it.lose_tag(&name.text));
                }
            }
            self.state.set(root, Some(item));
        }
    }

    /// Has the agents report from now on.
    pub fn wake(&mut self, cx: &mut Context) {
        if !std::mem::replace(&mut self.state.is_awake, true) {
            self.review_later(cx);
            self.call_roll(cx);
        }
    }

    /// Begins or ends the time in which nothing is swept, and the off-site repository may only be read.
    pub fn rehearse(&mut self, is_on: bool) {
        self.is_rehearsal = is_on;
    }

    /// Does what is due.
    pub fn tick(&mut self, cx: &mut Context, needs: &dyn Needs) {
        while let Some(timer) = cx.take_due_timer() {
            match timer {
                Timer::RollCall => self.end_roll_call(cx),
                Timer::Repeat(agent) => self.jobs.repeat(agent),
                Timer::Survey(agent) => self.survey_holder(cx, &agent),
                Timer::Retry(root) => drop(self.due.insert(root)),
                Timer::Offsite => {}
                Timer::Review => self.review(cx, needs),
            }
        }
    }

    /// Makes the decisions that follow from the commands since the last call.
    pub fn settle(&mut self, cx: &mut Context) {
        if self.is_complete && self.state.is_awake {
            if self.unheard.is_empty() {
                self.end_roll_call(cx);
            }
            while let Some(root) = self.due.pop_first() {
                self.tend(cx, root);
            }
            self.tend_offsite(cx);
        }
        self.send_requests(cx);
    }

    /// The state for readers.
    pub const fn snapshot(&self) -> &Snapshot {
        &self.state
    }

    fn store(&mut self, cx: &mut Context, root: Digest, item: Item) {
        cx.persist(Path::Item(root).put(&item));
        self.state.set(root, Some(item));
        self.due.insert(root);
    }

    /// Changes an item if there is one, and stores it if it differs then.
    fn update(&mut self, cx: &mut Context, root: Digest, change: impl FnOnce(&mut Item)) {
        let Some(old) = self.state.items.get(&root) else { return };
        let mut new = Item::clone(old);
        change(&mut new);
        if new != **old {
            self.store(cx, root, new);
        }
    }
}

#[cfg(test)]
mod tests;
