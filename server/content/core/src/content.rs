//! The state machine: its state, its timers, and the step that follows every command.
//!
//! The store gives agents *orders*, such as to fetch or to release a root. An *inventory* is an agent's list of all roots
//! that it holds, which `Order::Survey` asks for. *Discovery* is the short time after a subscription or the first use in
//! which the store waits for the first inventories of all agents.
//!
//! **Invariants:**
//! * Until there is an item, or a client wakes the store, nothing is stored or sent.
//! * An agent counts as a holder only once it has said so itself, and stops counting before it is told to release.
//! * Nothing is copied, released or swept before the master has listed all agents.

mod agents;
mod claims;
mod folders;
mod offsite;
mod placement;
mod replication;
mod reports;
mod sweeping;

use std::collections::BTreeSet;
use std::time::Duration;

use model::AgentId;
use model::content::Digest;
use runtime::Part;

use self::agents::Agents;
use self::offsite::Offsite;
use self::replication::Replication;
pub use self::reports::Member;
use self::sweeping::Retention;
use crate::records::Path;
use crate::{Context, Event, Item, Name, Records, Snapshot};

/// What the store reads of the other parts.
pub trait Needs {
    /// The roots of every stored version of every app, and of every job. It is asked anew for each decision to delete.
    fn roots(&self) -> BTreeSet<Digest>;
    /// Whether the records may be behind the disks, as after a restore of the masters.
    fn is_resyncing(&self) -> bool;
}

/// What to check when a timer fires. A stale timer has no effect.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Discovery ends, although some agents have not answered.
    Discovery,
    /// A request or its answer may have been lost.
    Resend(AgentId),
    /// The agent's next inventory is due.
    Inventory(AgentId),
    /// The agents that have failed to fetch this root may be tried again.
    Retry(Digest),
    /// The off-site repository may be tried again.
    Offsite,
    /// It is time to look for items that are no longer needed.
    Review,
}

/// The state machine. Its public methods are its commands.
#[derive(Debug)]
pub struct Content {
    snapshot: Snapshot,
    /// Whether the master has listed all agents since we last subscribed.
    knows_all_agents: bool,
    /// Whether the cluster was restored only for a test, and so must not change what the original cluster uses.
    is_read_only_restore: bool,
    /// Changes when the masters are restored from a backup.
    restore_generation: u64,
    agents: Agents,
    replication: Replication,
    retention: Retention,
    offsite: Offsite,
}

impl Part for Content {
    type Timer = Timer;
    type Message = model::content::messages::Request;
    type Event = Event;
}

impl Content {
    /// An empty store. `seed` keeps the ids of its orders apart from those of other leaders.
    pub fn new(keep_volumes_for: Duration, seed: u64, restore_generation: u64) -> Self {
        Self {
            snapshot: Snapshot::default(),
            knows_all_agents: false,
            is_read_only_restore: false,
            restore_generation,
            agents: Agents::new(seed),
            replication: Replication::default(),
            retention: Retention::new(keep_volumes_for),
            offsite: Offsite::default(),
        }
    }

    /// Loads the records of the last leader.
    pub fn restore(&mut self, cx: &mut Context, records: Records) {
        let Records { items, leftovers, unwritten } = records;
        if !(items.is_empty() && leftovers.is_empty() && unwritten.is_empty()) {
            self.wake(cx);
        }
        self.offsite.restore(leftovers);
        self.restore_unwritten(cx, unwritten);
        for (root, item) in items {
            self.restore_item(cx, root, item);
        }
    }

    /// Has the agents report from now on.
    pub fn wake(&mut self, cx: &mut Context) {
        if !self.snapshot.is_awake {
            self.snapshot.is_awake = true;
            self.retention.schedule_review(cx);
            self.start_discovery(cx);
        }
    }

    /// Begins or ends a read-only restore, during which nothing is swept and the off-site repository is only read.
    pub fn rehearse(&mut self, is_on: bool) {
        self.is_read_only_restore = is_on;
    }

    /// Handles the timers that are due.
    pub fn tick(&mut self, cx: &mut Context, needs: &dyn Needs) {
        while let Some(timer) = cx.take_due_timer() {
            match timer {
                Timer::Discovery => self.end_discovery(cx),
                Timer::Resend(agent) => self.agents.mark_due(&agent),
                Timer::Inventory(agent) => self.refresh_inventory(cx, &agent),
                Timer::Retry(root) => self.replication.enqueue([root]),
                Timer::Offsite => {}
                Timer::Review => self.review(cx, needs),
            }
        }
    }

    /// Reconciles the roots that a command has affected, and sends the requests that are due. It must follow every command.
    pub fn settle(&mut self, cx: &mut Context) {
        if self.knows_all_agents && self.snapshot.is_awake {
            if self.agents.are_all_verified() {
                self.end_discovery(cx);
            }
            while let Some(root) = self.replication.dequeue() {
                self.reconcile_copies(cx, root);
            }
            self.reconcile_offsite(cx);
        }
        self.send_requests(cx);
    }

    /// The state for readers.
    pub const fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    /// Moving a tag takes two writes, so a failover can leave it on two items. The later push keeps it.
    fn restore_item(&mut self, cx: &mut Context, root: Digest, mut item: Item) {
        for tag in Vec::from_iter(item.tags().cloned()) {
            let Some(other) = self.snapshot.tagged(&tag.text) else { continue };
            let is_later = |name: &Name| name.text == tag.text && name.at > tag.at;
            if self.snapshot.items.get(&other).is_some_and(|other| other.tags().any(is_later)) {
                item.lose_tag(&tag.text);
                cx.persist(Path::Item(root).put(&item));
            } else {
                self.update(cx, other, |other| other.lose_tag(&tag.text));
            }
        }
        self.snapshot.set(root, Some(item));
    }

    fn store(&mut self, cx: &mut Context, root: Digest, item: Item) {
        cx.persist(Path::Item(root).put(&item));
        self.snapshot.set(root, Some(item));
        self.replication.enqueue([root]);
    }

    /// Changes an item if there is one, and stores it if it differs then.
    fn update(&mut self, cx: &mut Context, root: Digest, change: impl FnOnce(&mut Item)) {
        let Some(old) = self.snapshot.items.get(&root) else { return };
        let mut new = Item::clone(old);
        change(&mut new);
        if new != **old {
            self.store(cx, root, new);
        }
    }

    fn add_holder(&mut self, cx: &mut Context, root: Digest, agent: &AgentId) {
        self.update(cx, root, |item| item.holders.extend([agent.clone()]));
    }

    fn remove_holder(&mut self, cx: &mut Context, root: Digest, agent: &AgentId) {
        self.update(cx, root, |item| item.holders.retain(|holder| holder != agent));
    }
}

#[cfg(test)]
mod tests;
