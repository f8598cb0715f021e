//! Decides which agents hold each item, so that it has two copies.
//!
//! **Invariant:** a holder is told to release an item only while two others have confirmed their copies to this leader.

use std::sync::Arc;

use model::AgentId;
use model::content::Digest;
use model::content::messages::Order;

use super::Content;
use super::agents::Priority;
use crate::{Agent, Context, Item};

pub(super) const COPIES: usize = 2;
/// The most lost holders that a record remembers.
const MAX_HOLDERS: usize = 8;
/// How long after a claim its client is assumed to wait for the copies.
const CLAIM_MILLIS: i64 = 60_000;

impl Content {
    /// Adds a copy of `root` if it has too few, or releases those that it has too many.
    pub(super) fn reconcile_copies(&mut self, cx: &mut Context, root: Digest) {
        let Some(item) = self.snapshot.items.get(&root).cloned() else { return };
        // An unverified holder most likely still has its copy. So it needs no replacement, but justifies no release.
        let copies = self.active_holders(&root).count();
        let confirmed = self.active_holders(&root).filter(|agent| agent.is_heard).count();
        if confirmed >= COPIES {
            self.release_surplus(cx, root, &item);
        } else {
            if self.cancel_releases(cx, root) {
                return;
            }
            if item.holders.len() > MAX_HOLDERS {
                self.forget_lost_holders(cx, root);
            }
            let is_being_fetched = self.agents.fetching(&root).next().is_some();
            if copies < COPIES && !item.is_stray() && !is_being_fetched {
                self.add_copy(cx, root, &item);
            }
        }
        let needs_saving =
            item.is_needed() && self.snapshot.offsite.is_some() && !self.snapshot.is_offsite(&item);
        self.offsite.set_unsaved(root, needs_saving);
    }

    /// The addresses from which `root` can be fetched.
    pub(super) fn addresses_of(&self, root: &Digest) -> Vec<String> {
        self.snapshot.sources(root).map(|(_, agent)| agent.address.to_string()).collect()
    }

    pub(super) fn order_copy(
        &mut self,
        agent: &AgentId,
        root: Digest,
        priority: Priority,
        order: Order,
    ) {
        self.agents.add_order(agent, priority, order);
        self.snapshot.copying.insert(root);
    }

    pub(super) fn copy_ended(
        &mut self,
        cx: &mut Context,
        agent: &AgentId,
        root: Digest,
        outcome: Result<(), String>,
    ) {
        self.orders_changed(root);
        match outcome {
            Ok(()) => {
                self.snapshot.problems.remove(&root);
                self.add_holder(cx, root, agent);
            }
            Err(reason) => {
                self.replication.record_failure(root, agent, cx.now);
                self.snapshot.record_problem(agent, root, "take a copy", &reason);
            }
        }
    }

    /// An order for `root` has ended, or has been cancelled.
    pub(super) fn orders_changed(&mut self, root: Digest) {
        if self.agents.fetching(&root).next().is_none() {
            self.snapshot.copying.remove(&root);
        }
        self.replication.enqueue([root]);
    }

    /// Tells `agent` to give up its copy, which stops counting at once.
    pub(super) fn release(&mut self, cx: &mut Context, agent: &AgentId, root: Digest) {
        self.remove_holder(cx, root, agent);
        self.agents.add_order(agent, Priority::Release, Order::Release(vec![root]));
    }

    /// The holders whose copies count: they are neither lost nor deactivated.
    fn active_holders(&self, root: &Digest) -> impl Iterator<Item = &Agent> + use<'_> {
        let holders = self.snapshot.live_holders(root).map(|(_, agent)| agent);
        holders.filter(|agent| !agent.is_deactivated)
    }

    fn add_copy(&mut self, cx: &mut Context, root: Digest, item: &Item) {
        let sources = self.addresses_of(&root);
        let is_lost =
            self.snapshot.live_holders(&root).next().is_none() && !self.snapshot.is_calling;
        // A restore is tried even if the record knows of no copy off site, since it may be from an older backup.
        let order = if is_lost && item.is_needed() && self.snapshot.offsite.is_some() {
            Order::Restore(root)
        } else if sources.is_empty() {
            return self.replication.block(root);
        } else {
            Order::Hold(root, sources)
        };
        self.replication.schedule_retry(cx, root);
        let Some(agent) = self.choose_target(cx, &root, item) else {
            return self.replication.block(root);
        };
        let is_awaited =
            item.named_at().is_some_and(|at| cx.wall.as_millis() - at.as_millis() < CLAIM_MILLIS);
        let priority = if is_awaited { Priority::Claim } else { Priority::Repair };
        self.order_copy(&agent, root, priority, order);
    }

    /// Prefers an agent that has never failed to fetch `root`, and then one on a host without a copy.
    fn choose_target(&self, cx: &Context, root: &Digest, item: &Item) -> Option<AgentId> {
        if self.replication.has_too_many_failures(root, cx.now) {
            return None;
        }
        let used_hosts = Vec::from_iter(self.active_holders(root).map(|agent| &agent.host));
        let candidates = self.snapshot.candidates(item.group(), root).into_iter();
        let eligible = candidates.filter(|(id, _)| {
            !item.holders.contains(*id) && !self.replication.is_backing_off(root, id, cx.now)
        });
        let (best, _) = eligible.min_by_key(|(id, agent)| {
            (self.replication.failed_at(root, id), used_hosts.contains(&&agent.host))
        })?;
        Some(best.clone())
    }

    /// Keeps the best two of the confirmed copies, on different hosts if possible.
    fn release_surplus(&mut self, cx: &mut Context, root: Digest, item: &Item) {
        let mut sources = Vec::from_iter(self.snapshot.sources(&root));
        self.snapshot.rank(&mut sources, item.group(), &root);
        sources.sort_by_key(|(_, agent)| agent.is_deactivated);
        let first_host = Arc::clone(&sources[0].1.host);
        sources[1..].sort_by_key(|(_, agent)| (agent.is_deactivated, agent.host == first_host));
        for agent in Vec::from_iter(sources.into_iter().skip(COPIES).map(|(id, _)| id.clone())) {
            self.release(cx, &agent, root);
        }
        for agent in Vec::from_iter(self.agents.fetching(&root).cloned()) {
            // The agent may have finished already, which only an inventory can tell.
            self.agents.cancel(&agent, &root);
            self.survey(cx, &agent);
        }
        self.snapshot.copying.remove(&root);
        if self.replication.clear_failures(&root) {
            self.snapshot.problems.remove(&root);
        }
        self.forget_lost_holders(cx, root);
    }

    /// Cancels the open releases of `root`, and returns whether there were any.
    ///
    /// A request is repeated until it is answered, and by then a surplus copy may have become the last one.
    fn cancel_releases(&mut self, cx: &mut Context, root: Digest) -> bool {
        let agents = Vec::from_iter(self.agents.releasing(&root).cloned());
        for agent in &agents {
            self.agents.cancel(agent, &root);
            // The agent is an unverified holder until its inventory tells whether the cancellation came in time.
            self.add_holder(cx, root, agent);
            self.snapshot.set_verified(agent, false);
            self.agents.mark_unverified(agent);
            self.survey(cx, agent);
        }
        !agents.is_empty()
    }

    /// This loses nothing, since an agent that comes back sends an inventory.
    fn forget_lost_holders(&mut self, cx: &mut Context, root: Digest) {
        let live = self.snapshot.live_holders(&root).map(|(id, _)| id.clone()).collect();
        self.update(cx, root, |item| item.holders = live);
    }
}
