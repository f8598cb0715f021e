//! Copies what is needed to the off-site repository, and deletes there what has been swept.
//!
//! **Invariant:** one job in the whole cluster writes to the repository at a time, and none during a rehearsal.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::time::Duration;

use model::AgentId;
use model::content::Digest;
use model::content::messages::Order;

use super::jobs::Urgency;
use super::{Content, Timer};
use crate::item::Saved;
use crate::records::{Leftover, Path};
use crate::{Context, Item};

const FIRST_PAUSE: Duration = Duration::from_secs(5);
const LONGEST_PAUSE: Duration = Duration::from_secs(600);
const MAX_FORGOTTEN: usize = 100;

#[derive(Debug, Default)]
pub(super) struct Offsite {
    /// The needed roots that are not there yet, and that some agent could send.
    unsaved: BTreeSet<Digest>,
    /// The swept roots that are still there, with the fingerprints of their locations.
    pub(super) leftovers: BTreeMap<Digest, String>,
    /// The latest job, which may have ended.
    job: Option<(AgentId, u64)>,
    /// The roots take turns, so that one which always fails holds up no other.
    last_tried: Option<Digest>,
    failures_in_a_row: u32,
    /// Grows with each failure, so that another agent tries next.
    turn: usize,
}

impl Content {
    /// The off-site repository has the location with this fingerprint, or there is none.
    pub fn offsite_is(&mut self, cx: &mut Context, location: Option<String>) {
        if self.state.offsite == location {
            return;
        }
        if let Some((agent, id)) = self.offsite.job.take() {
            self.jobs.remove(&agent, id);
        }
        self.state.offsite = location;
        self.offsite.failures_in_a_row = 0;
        cx.timers.disarm(&Timer::Offsite);
        self.failures.clear();
        self.due.extend(self.state.items.keys());
    }

    pub(super) fn note_offsite(&mut self, root: Digest, item: &Item) {
        if item.is_needed() && self.state.offsite.is_some() && !self.state.is_offsite(item) {
            self.offsite.unsaved.insert(root);
        } else {
            self.offsite.unsaved.remove(&root);
        }
    }

    /// `root` is being swept.
    pub(super) fn leave_offsite(&mut self, cx: &mut Context, root: Digest, item: &Item) {
        self.offsite.unsaved.remove(&root);
        if let Some(Saved { location, .. }) = item.saved.clone() {
            cx.persist(Path::Leftover(root).put(Leftover { location: location.clone() }));
            self.offsite.leftovers.insert(root, location);
        }
    }

    /// A swept root is wanted again. Returns where a part of it may still be.
    pub(super) fn offsite_again(&mut self, cx: &mut Context, root: Digest) -> Option<Saved> {
        let location = self.offsite.leftovers.remove(&root)?;
        cx.persist(Path::Leftover(root).delete());
        Some(Saved { location, is_whole: false })
    }

    pub(super) fn tend_offsite(&mut self, cx: &mut Context) {
        let is_busy = self.offsite.job.as_ref().is_some_and(|(_, id)| self.jobs.is_open(*id));
        let must_wait =
            self.is_rehearsal || self.state.is_calling || cx.timers.contains(&Timer::Offsite);
        let Some(location) =
            self.state.offsite.as_ref().filter(|_| !is_busy && !must_wait).cloned()
        else {
            return;
        };
        if let Some((agent, order)) =
            self.next_save(cx, &location).or_else(|| self.next_forgetting(cx, &location))
        {
            let id = self.jobs.add(&agent, Urgency::Offsite, order);
            self.offsite.job = Some((agent, id));
        }
    }

    fn next_save(&mut self, cx: &mut Context, location: &str) -> Option<(AgentId, Order)> {
        loop {
            let Offsite { unsaved, last_tried, .. } = &self.offsite;
            let start = last_tried.map_or(Bound::Unbounded, Bound::Excluded);
            let root = *unsaved.range((start, Bound::Unbounded)).next().or(unsaved.first())?;
            self.offsite.last_tried = Some(root);
            let is_free = |id: &&AgentId| self.jobs.of_root(&root).all(|(other, _)| other != *id);
            let sources = self.state.sources(&root).map(|(id, _)| id).filter(is_free);
            if let Some(agent) = self.in_turn(sources) {
                // Whatever becomes of the job, a sweep has to look there.
                self.update(cx, root, |it| {
                    it.saved = Some(Saved { location: location.to_owned(), is_whole: false })
                });
                return Some((agent, Order::Save(root)));
            }
            // It comes back with the next change of its holders or jobs.
            self.offsite.unsaved.remove(&root);
        }
    }

    fn next_forgetting(&mut self, cx: &mut Context, location: &str) -> Option<(AgentId, Order)> {
        // Nobody has the keys of a former location.
        while let Some(first) =
            self.offsite.leftovers.first_entry().filter(|it| it.get() != location)
        {
            let (root, _) = first.remove_entry();
            cx.persist(Path::Leftover(root).delete());
        }
        let first = self.offsite.leftovers.iter().take(MAX_FORGOTTEN);
        let roots = Vec::from_iter(first.filter(|(_, it)| *it == location).map(|(root, _)| *root));
        roots.first()?;
        let heard = self.state.agents.iter().filter(|(_, it)| it.is_heard);
        Some((self.in_turn(heard.map(|(id, _)| id))?, Order::Forget(roots)))
    }

    fn in_turn<'a>(&self, agents: impl Iterator<Item = &'a AgentId>) -> Option<AgentId> {
        let all = Vec::from_iter(agents);
        Some(all[self.offsite.turn.checked_rem(all.len())?].clone())
    }

    pub(super) fn save_ended(
        &mut self,
        cx: &mut Context,
        agent: &AgentId,
        root: Digest,
        outcome: Result<(), String>,
    ) {
        self.pace(cx, outcome.is_ok());
        match outcome {
            Ok(()) => {
                self.update(cx, root, |it| it.saved.iter_mut().for_each(|it| it.is_whole = true));
                if !self.failures.contains_key(&root) {
                    self.state.problems.remove(&root);
                }
            }
            Err(reason) => self.note_problem(agent, root, "copy it off site", &reason),
        }
    }

    pub(super) fn forgetting_ended(
        &mut self,
        cx: &mut Context,
        roots: &[Digest],
        outcome: Result<(), String>,
    ) {
        self.pace(cx, outcome.is_ok());
        match outcome {
            Ok(()) => {
                for root in roots.iter().filter(|it| self.offsite.leftovers.remove(it).is_some()) {
                    cx.persist(Path::Leftover(*root).delete());
                }
            }
            Err(reason) => tracing::warn!("cannot delete unneeded content off site: {reason}"),
        }
    }

    fn pace(&mut self, cx: &mut Context, has_succeeded: bool) {
        let Offsite { failures_in_a_row, turn, .. } = &mut self.offsite;
        if has_succeeded {
            *failures_in_a_row = 0;
            return;
        }
        let pause = (FIRST_PAUSE * (1 << (*failures_in_a_row).min(10))).min(LONGEST_PAUSE);
        (*failures_in_a_row, *turn) = (failures_in_a_row.saturating_add(1), turn.wrapping_add(1));
        cx.timers.arm(cx.now + pause, Timer::Offsite);
    }
}
