//! The master's way to the allocator's ledgers. Every booking passes here, so readers never see a stale copy.

use std::time::Duration;

use allocator::{Allocator, Share, Unbalanced};
use model::{AgentId, Resources};
use tracing::error;

use crate::master::Master;

impl Master {
    /// Makes a booking that follows from the master's own state, and so cannot fail. Returns whether it was made.
    pub(crate) fn book(
        &mut self,
        agent: &AgentId,
        booking: impl FnOnce(&mut Allocator) -> Result<(), Unbalanced>,
    ) -> bool {
        let outcome = booking(&mut self.allocator);
        self.publish_ledger(agent);
        let Err(problem) = outcome else { return true };
        self.counters.refused_bookings += 1;
        error!(agent.id = %agent, "the ledger of agent `{agent}` refused a booking: {problem}; restart this master to rebuild it");
        false
    }

    /// Frees offered resources, and keeps them from the share for the time `refuse`.
    pub(crate) fn take_back(
        &mut self,
        share: &Share,
        agent: &AgentId,
        resources: &Resources,
        refuse: Option<Duration>,
    ) {
        let now = self.now;
        self.book(agent, |it| it.take_back(now, share, agent, resources, refuse));
    }

    /// Frees resources that a task or an executor has used.
    pub(crate) fn free(&mut self, share: &Share, agent: &AgentId, resources: &Resources) {
        self.book(agent, |it| it.end(share, agent, resources));
    }

    /// Books resources that an agent reports as used.
    pub(crate) fn adopt(
        &mut self,
        share: &Share,
        agent: &AgentId,
        resources: &Resources,
    ) -> Result<(), Unbalanced> {
        self.allocator.adopt(share, agent, resources)?;
        self.publish_ledger(agent);
        Ok(())
    }

    /// Sets an agent's total, and drops the offer filters on it.
    pub(crate) fn set_total(&mut self, agent: &AgentId, total: Resources) {
        self.allocator.update_agent(agent, total);
        self.publish_ledger(agent);
    }

    pub(crate) fn publish_ledger(&mut self, id: &AgentId) {
        if let Some((agent, ledger)) = self.agents.get_mut(id).zip(self.allocator.ledger(id)) {
            agent.ledger = ledger.clone();
        }
    }
}
