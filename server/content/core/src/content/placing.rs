//! Keeps two copies of each item.
//!
//! **Invariant:** a holder is told to release an item only while two others have confirmed theirs to this leader.

use std::sync::Arc;
use std::time::Duration;

use model::AgentId;
use model::content::Digest;
use model::content::messages::Order;

use super::jobs::Urgency;
use super::{Content, Timer};
use crate::Context;
use crate::Item;

const COPIES: usize = 2;
/// How long an agent that has failed to take a root is passed over.
const PASSED_OVER: Duration = Duration::from_secs(30);
/// After so many failures within that time, the fault is probably not with the agents.
const MAX_FAILURES: usize = 3;
/// The most lost holders that a record remembers.
const MAX_HOLDERS: usize = 8;
/// For so many milliseconds after a claim, its client is taken to wait for the copies.
const CLAIM_MILLIS: i64 = 60_000;

impl Content {
    /// Decides whether `root` needs another holder, or has one too many.
    pub(super) fn tend(&mut self, cx: &mut Context, root: Digest) {
        self.short.remove(&root);
        let Some(item) = self.state.items.get(&root).cloned() else { return };
        let active =
            Vec::from_iter(self.state.live_holders(&root).filter(|(_, it)| !it.is_deactivated));
        // One that has yet to be heard most likely has its copy still.
        let (copies, confirmed) =
            (active.len(), active.iter().filter(|(_, it)| it.is_heard).count());
        if confirmed >= COPIES {
            self.trim(cx, root, &item);
        } else {
            if self.call_off_releases(cx, root) {
                return;
            }
            if item.holders.len() > MAX_HOLDERS {
                self.forget_lost_holders(cx, root);
            }
            if copies < COPIES && !item.is_stray() && self.jobs.getting(&root).next().is_none() {
                self.add_copy(cx, root, &item);
            }
        }
        self.note_offsite(root, &item);
    }

    fn add_copy(&mut self, cx: &mut Context, root: Digest, item: &Item) {
        let sources = self.addresses_of(&root);
        let is_lost = self.state.live_holders(&root).next().is_none() && !self.state.is_calling;
        // The record may be from a backup that is older than the copy off site.
        let order = if is_lost && item.is_needed() && self.state.offsite.is_some() {
            Some(Order::Restore(root))
        } else {
            (!sources.is_empty()).then_some(Order::Hold(root, sources))
        };
        let Some((order, agent)) = order.and_then(|it| Some((it, self.choose(cx, &root, item)?)))
        else {
            self.short.insert(root);
            return;
        };
        let is_awaited =
            item.named_at().is_some_and(|it| cx.wall.as_millis() - it.as_millis() < CLAIM_MILLIS);
        self.order_copy(
            &agent,
            root,
            if is_awaited { Urgency::Claim } else { Urgency::Repair },
            order,
        );
    }

    pub(super) fn addresses_of(&self, root: &Digest) -> Vec<String> {
        self.state.sources(root).map(|(_, it)| it.address.to_string()).collect()
    }

    pub(super) fn order_copy(
        &mut self,
        agent: &AgentId,
        root: Digest,
        urgency: Urgency,
        order: Order,
    ) {
        self.jobs.add(agent, urgency, order);
        self.state.copying.insert(root);
    }

    fn choose(&mut self, cx: &mut Context, root: &Digest, item: &Item) -> Option<AgentId> {
        let failures = self.failures.get(root);
        let ends = failures.into_iter().flat_map(|it| it.values()).map(|at| *at + PASSED_OVER);
        let ends = Vec::from_iter(ends.filter(|it| *it > cx.now));
        if let Some(first) = ends.iter().min() {
            cx.timers.arm(*first, Timer::Retry(*root));
        }
        if ends.len() >= MAX_FAILURES {
            return None;
        }
        let failed_at = |id: &AgentId| failures.and_then(|it| it.get(id)).copied();
        let is_open = |id: &AgentId| {
            !item.holders.contains(id) && failed_at(id).is_none_or(|at| at + PASSED_OVER <= cx.now)
        };
        let copies = self.state.live_holders(root).filter(|(_, it)| !it.is_deactivated);
        let hosts = Vec::from_iter(copies.map(|(_, it)| &it.host));
        let open =
            self.state.candidates(item.group(), root).into_iter().filter(|(id, _)| is_open(id));
        open.min_by_key(|(id, it)| (failed_at(id), hosts.contains(&&it.host)))
            .map(|(id, _)| id.clone())
    }

    pub(super) fn copy_ended(
        &mut self,
        cx: &mut Context,
        agent: &AgentId,
        root: Digest,
        outcome: Result<(), String>,
    ) {
        self.note_jobs_of(root);
        match outcome {
            Ok(()) => {
                self.state.problems.remove(&root);
                self.update(cx, root, |it| it.holders.extend([agent.clone()]));
            }
            Err(reason) => {
                self.failures.entry(root).or_default().insert(agent.clone(), cx.now);
                self.note_problem(agent, root, "take a copy", &reason);
            }
        }
    }

    /// Shows why `agent` could not do `what`, and logs each new reason.
    pub(super) fn note_problem(&mut self, agent: &AgentId, root: Digest, what: &str, reason: &str) {
        let host = self.state.agents.get(agent).map_or(agent.as_str(), |it| &it.host);
        let problem = format!("{host} could not {what}: {reason}");
        if self.state.problem_of(&root) != Some(&problem) {
            tracing::warn!("{root}: {problem}");
            self.state.problems.insert(root, problem);
        }
    }

    /// A job of `root` has ended, or has been cancelled.
    pub(super) fn note_jobs_of(&mut self, root: Digest) {
        if self.jobs.getting(&root).next().is_none() {
            self.state.copying.remove(&root);
        }
        self.due.insert(root);
    }

    /// Keeps the best two of the confirmed copies.
    fn trim(&mut self, cx: &mut Context, root: Digest, item: &Item) {
        let mut sources = Vec::from_iter(self.state.sources(&root));
        self.state.rank(&mut sources, item.group(), &root);
        sources.sort_by_key(|(_, it)| it.is_deactivated);
        let first = Arc::clone(&sources[0].1.host);
        sources[1..].sort_by_key(|(_, it)| (it.is_deactivated, it.host == first));
        for agent in Vec::from_iter(sources.into_iter().skip(COPIES).map(|(id, _)| id.clone())) {
            self.release(cx, &agent, root);
        }
        for agent in Vec::from_iter(self.jobs.getting(&root).cloned()) {
            // It may have ended already, which only a survey can tell.
            self.jobs.cancel(&agent, &root);
            self.survey(cx, &agent);
        }
        self.state.copying.remove(&root);
        if self.failures.remove(&root).is_some() {
            self.state.problems.remove(&root);
        }
        self.forget_lost_holders(cx, root);
    }

    pub(super) fn release(&mut self, cx: &mut Context, agent: &AgentId, root: Digest) {
        self.update(cx, root, |it| it.holders.retain(|it| it != agent));
        self.jobs.add(agent, Urgency::Release, Order::Release(vec![root]));
    }

    /// A request is repeated until it is answered, and by then the surplus may be the last copy. Returns whether there
    /// was any.
    pub(super) fn call_off_releases(&mut self, cx: &mut Context, root: Digest) -> bool {
        let agents = Vec::from_iter(self.jobs.releasing(&root).cloned());
        for agent in &agents {
            self.jobs.cancel(agent, &root);
            // Until the survey tells whether it was too late, it is a holder that has yet to be heard.
            self.update(cx, root, |it| it.holders.extend([agent.clone()]));
            self.state.agents.get_mut(agent).into_iter().for_each(|it| it.is_heard = false);
            self.unheard.insert(agent.clone());
            self.survey(cx, agent);
        }
        !agents.is_empty()
    }

    /// One that comes back says in its survey what it has.
    fn forget_lost_holders(&mut self, cx: &mut Context, root: Digest) {
        let live = self.state.live_holders(&root).map(|(id, _)| id.clone()).collect();
        self.update(cx, root, |it| it.holders = live);
    }
}
