//! Keeps the sums behind the quotas in step with the ledgers, and has agents considered again once quota has room.

use std::time::Duration;

use model::{Instant, Role};

use crate::accounts::{AgentSlot, ShareSlot};
use crate::allocator::Allocator;
use crate::quota::{Quota, Sign};

/// The pause between two reviews of the whole queue, for each agent in it and each filter. It bounds the part of the time
/// that reviews take.
const PAUSE_PER_STEP: Duration = Duration::from_micros(50);

/// The golden ratio of 2^16, whose multiples spread evenly. The first agents of a review get the room that a quota has, so
/// a framework that waits for one particular agent would starve if they were always the same.
const STRIDE: u16 = 40_503;

/// When the queue is gone through again. What is freed on one agent may allow an offer of any other.
#[derive(Debug, Default)]
pub(super) struct Review {
    is_needed: bool,
    not_before: Option<Instant>,
    /// Where in the queue it begins, as a fraction of 2^16.
    start: u16,
}

impl Review {
    pub(super) fn planned(&self) -> Option<Instant> {
        self.not_before.filter(|_| self.is_needed)
    }
}

impl Allocator {
    /// Replaces all quotas. They must be of top-level roles.
    pub fn set_quotas<'a>(&mut self, quotas: impl IntoIterator<Item = (&'a Role, &'a Quota)>) {
        self.quotas.reset(quotas);
        for agent in self.by_agent.values().copied().collect::<Vec<_>>() {
            self.count_agent(Sign::Plus, agent);
        }
        for share in self.by_share.keys() {
            self.tree.set_standing(&share.role, self.quotas.standing(&share.role));
        }
        self.requeue_all();
    }

    /// Sets whether agents have yet to report to a new leader. Until they have, limits leave no room.
    pub fn set_awaiting_agents(&mut self, is_awaiting: bool) {
        if std::mem::replace(&mut self.quotas.is_incomplete, is_awaiting) != is_awaiting {
            self.plan_review();
        }
    }

    /// Takes a whole agent out of the sums before it changes, or puts it back afterwards.
    pub(super) fn count_agent(&mut self, sign: Sign, agent: AgentSlot) {
        let Some(account) = self.agents.get(agent.0).filter(|_| !self.quotas.is_empty()) else {
            return;
        };
        if account.is_active {
            self.quotas.count_free(sign, account.ledger.free());
        }
        self.quotas.count_total(sign, account.ledger.total());
        let mut roles = account.ledger.total().reservations();
        for (share, held) in account.holdings() {
            if let Some(holder) = self.holders.get(share.0) {
                self.quotas.count_held(sign, &holder.share.role, held);
                roles.insert(&holder.share.role);
            }
        }
        for role in roles {
            self.tree.set_standing(role, self.quotas.standing(role));
        }
        self.plan_review();
    }

    /// Like [`Self::count_agent`], for a change that concerns one share and not the total.
    pub(super) fn count_share(&mut self, sign: Sign, agent: AgentSlot, share: ShareSlot) {
        let both = self.agents.get(agent.0).zip(self.holders.get(share.0));
        let Some((account, holder)) = both.filter(|_| !self.quotas.is_empty()) else { return };
        if account.is_active {
            self.quotas.count_free(sign, account.ledger.free());
        }
        let role = &holder.share.role;
        if let Some(held) = account.held_by(share) {
            self.quotas.count_held(sign, role, held);
        }
        self.tree.set_standing(role, self.quotas.standing(role));
    }

    pub(super) fn plan_review(&mut self) {
        if !self.quotas.is_empty() {
            (self.review.is_needed, self.is_due) = (true, true);
        }
    }

    pub(super) fn review_if_due(&mut self, now: Instant) {
        if self.review.is_needed && self.review.not_before.is_none_or(|at| at <= now) {
            let pause = PAUSE_PER_STEP
                * u32::try_from(self.queue.len() + self.filters.count()).unwrap_or(u32::MAX);
            self.requeue_all();
            self.review = Review {
                is_needed: false,
                not_before: Some(now + pause.min(self.settings.interval)),
                start: self.review.start.wrapping_add(STRIDE),
            };
        }
    }

    fn requeue_all(&mut self) {
        let mut agents: Vec<_> = std::mem::take(&mut self.queue).into_values().collect();
        let first = (agents.len() * usize::from(self.review.start)) >> u16::BITS;
        agents.rotate_left(first);
        for agent in agents {
            self.enqueue(agent);
        }
    }
}

#[cfg(test)]
mod tests;
