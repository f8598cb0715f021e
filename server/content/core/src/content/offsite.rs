//! Saves needed items to the off-site repository, and deletes swept ones there.
//!
//! **Invariant:** at most one order in the whole cluster writes to the repository, and none during a read-only restore.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::time::Duration;

use model::AgentId;
use model::content::Digest;
use model::content::messages::Order;

use super::agents::Priority;
use super::{Content, Timer};
use crate::item::Saved;
use crate::records::{Leftover, Path};
use crate::{Context, Item};

const FIRST_BACK_OFF: Duration = Duration::from_secs(5);
const LONGEST_BACK_OFF: Duration = Duration::from_secs(600);
/// How many roots one order deletes.
const MAX_DELETIONS: usize = 100;

/// What remains to be done in the off-site repository.
#[derive(Debug, Default)]
pub(super) struct Offsite {
    /// The needed roots that are not there yet, and that some agent could send.
    unsaved: BTreeSet<Digest>,
    /// The swept roots that are still there, with the fingerprints of their locations.
    leftovers: BTreeMap<Digest, String>,
    /// The agent and the id of the latest order, which may have ended.
    order: Option<(AgentId, u64)>,
    /// Roots are saved round-robin, so that one which always fails holds up no other.
    last_tried: Option<Digest>,
    failures_in_a_row: u32,
    /// Grows with each failure, so that another agent tries next.
    agent_index: usize,
}

impl Content {
    /// Sets the fingerprint of the off-site repository's location. `None` if there is no repository.
    pub fn offsite_is(&mut self, cx: &mut Context, location: Option<String>) {
        if self.snapshot.offsite == location {
            return;
        }
        if let Some((agent, id)) = self.offsite.order.take() {
            self.agents.remove_order(&agent, id);
        }
        self.snapshot.offsite = location;
        self.offsite.failures_in_a_row = 0;
        cx.timers.disarm(&Timer::Offsite);
        self.replication.clear_all_failures();
        self.replication.enqueue(self.snapshot.items.keys().copied());
    }

    /// Gives the next order for the repository, unless one is open. Saves come before deletions.
    pub(super) fn reconcile_offsite(&mut self, cx: &mut Context) {
        let is_busy =
            self.offsite.order.as_ref().is_some_and(|(_, id)| self.agents.is_order_open(*id));
        let is_backing_off = cx.timers.contains(&Timer::Offsite);
        if is_busy || is_backing_off || self.is_read_only_restore || self.snapshot.is_calling {
            return;
        }
        let Some(location) = self.snapshot.offsite.clone() else { return };
        let next = self.next_save(cx, &location).or_else(|| self.next_deletion(cx, &location));
        if let Some((agent, order)) = next {
            let id = self.agents.add_order(&agent, Priority::Offsite, order);
            self.offsite.order = id.map(|id| (agent, id));
        }
    }

    pub(super) fn save_ended(
        &mut self,
        cx: &mut Context,
        agent: &AgentId,
        root: Digest,
        outcome: Result<(), String>,
    ) {
        self.offsite.update_back_off(cx, outcome.is_ok());
        match outcome {
            Ok(()) => {
                self.update(cx, root, |item| {
                    if let Some(saved) = &mut item.saved {
                        saved.is_whole = true;
                    }
                });
                if !self.replication.has_failures(&root) {
                    self.snapshot.problems.remove(&root);
                }
            }
            Err(reason) => self.snapshot.record_problem(agent, root, "copy it off site", &reason),
        }
    }

    fn next_save(&mut self, cx: &mut Context, location: &str) -> Option<(AgentId, Order)> {
        loop {
            let root = self.offsite.next_unsaved()?;
            let sources = self.snapshot.sources(&root).map(|(id, _)| id);
            let idle = sources.filter(|id| !self.agents.has_order(id, &root));
            if let Some(agent) = self.offsite.choose_agent(idle) {
                // Even a save that fails may leave data there, which a sweep has to delete.
                let partial = Saved { location: location.to_owned(), is_whole: false };
                self.update(cx, root, |item| item.saved = Some(partial));
                return Some((agent, Order::Save(root)));
            }
            // The next change of its holders or orders adds it again.
            self.offsite.set_unsaved(root, false);
        }
    }

    fn next_deletion(&mut self, cx: &mut Context, location: &str) -> Option<(AgentId, Order)> {
        let roots = self.offsite.next_leftovers(cx, location);
        if roots.is_empty() {
            return None;
        }
        let verified = self.snapshot.agents.iter().filter(|(_, agent)| agent.is_heard);
        let agent = self.offsite.choose_agent(verified.map(|(id, _)| id))?;
        Some((agent, Order::Forget(roots)))
    }
}

impl Offsite {
    /// Takes over the stored leftovers.
    pub(super) fn restore(&mut self, leftovers: BTreeMap<Digest, String>) {
        self.leftovers = leftovers;
    }

    pub(super) fn set_unsaved(&mut self, root: Digest, is_unsaved: bool) {
        if is_unsaved {
            self.unsaved.insert(root);
        } else {
            self.unsaved.remove(&root);
        }
    }

    /// `root` is being swept. Records it as a leftover if any of it may be in the repository.
    pub(super) fn schedule_deletion(&mut self, cx: &mut Context, root: Digest, item: &Item) {
        self.unsaved.remove(&root);
        if let Some(Saved { location, .. }) = item.saved.clone() {
            cx.persist(Path::Leftover(root).put(Leftover { location: location.clone() }));
            self.leftovers.insert(root, location);
        }
    }

    /// A swept root is needed again. Returns where a part of it may still be.
    pub(super) fn cancel_deletion(&mut self, cx: &mut Context, root: Digest) -> Option<Saved> {
        let location = self.leftovers.remove(&root)?;
        cx.persist(Path::Leftover(root).delete());
        Some(Saved { location, is_whole: false })
    }

    pub(super) fn deletion_ended(
        &mut self,
        cx: &mut Context,
        roots: &[Digest],
        outcome: Result<(), String>,
    ) {
        self.update_back_off(cx, outcome.is_ok());
        if let Err(reason) = outcome {
            tracing::warn!("cannot delete unneeded content off site: {reason}");
            return;
        }
        for root in roots {
            if self.leftovers.remove(root).is_some() {
                cx.persist(Path::Leftover(*root).delete());
            }
        }
    }

    fn next_unsaved(&mut self) -> Option<Digest> {
        let start = self.last_tried.map_or(Bound::Unbounded, Bound::Excluded);
        let root =
            *self.unsaved.range((start, Bound::Unbounded)).next().or(self.unsaved.first())?;
        self.last_tried = Some(root);
        Some(root)
    }

    /// The next roots to delete at `location`. Leftovers at a former location are given up, since nobody has its keys.
    fn next_leftovers(&mut self, cx: &mut Context, location: &str) -> Vec<Digest> {
        while let Some(first) = self.leftovers.first_entry()
            && first.get() != location
        {
            let (root, _) = first.remove_entry();
            cx.persist(Path::Leftover(root).delete());
        }
        let batch = self.leftovers.iter().take(MAX_DELETIONS);
        batch.filter(|(_, saved_at)| *saved_at == location).map(|(root, _)| *root).collect()
    }

    fn choose_agent<'a>(&self, agents: impl Iterator<Item = &'a AgentId>) -> Option<AgentId> {
        let agents = Vec::from_iter(agents);
        Some(agents[self.agent_index.checked_rem(agents.len())?].clone())
    }

    /// Backs off exponentially after a failure.
    fn update_back_off(&mut self, cx: &mut Context, has_succeeded: bool) {
        if has_succeeded {
            self.failures_in_a_row = 0;
            return;
        }
        let delay = (FIRST_BACK_OFF * (1 << self.failures_in_a_row.min(10))).min(LONGEST_BACK_OFF);
        self.failures_in_a_row = self.failures_in_a_row.saturating_add(1);
        self.agent_index = self.agent_index.wrapping_add(1);
        cx.timers.arm(cx.now + delay, Timer::Offsite);
    }
}
