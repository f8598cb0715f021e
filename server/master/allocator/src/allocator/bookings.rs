//! Changes to the agents' ledgers, and what follows from them for the order of shares and the queue of agents.

use std::time::Duration;

use model::{AgentId, Conversion, Instant, Resources};

use crate::accounts::{Account, AgentSlot, Booking, Share, ShareSlot};
use crate::allocator::Allocator;
use crate::ledger::{Ledger, Unbalanced};
use crate::quantities::Quantities;
use crate::quota::Sign;

impl Allocator {
    /// The ledger of an agent.
    pub fn ledger(&self, agent: &AgentId) -> Option<&Ledger> {
        Some(&self.agents.get(self.by_agent.get(agent)?.0)?.ledger)
    }

    /// Adds an agent whose resources are all free. They may be offered immediately.
    pub fn add_agent(&mut self, id: AgentId, total: Resources) {
        self.remove_agent(&id);
        self.change_total(None, Some(&total));
        let agent = AgentSlot(self.agents.insert(Account::new(id.clone(), total)));
        self.by_agent.insert(id, agent);
        self.count_agent(Sign::Plus, agent);
        self.enqueue(agent);
    }

    /// Changes the agent's total resources. Drops the offer filters for this agent, since it may have more to offer
    /// now.
    pub fn update_agent(&mut self, id: &AgentId, total: Resources) {
        let Some(&agent) = self.by_agent.get(id) else { return };
        self.count_agent(Sign::Minus, agent);
        let Some(account) = self.agents.get_mut(agent.0) else { return };
        let old = account.ledger.total().clone();
        account.ledger.set_total(total.clone());
        self.count_agent(Sign::Plus, agent);
        self.change_total(Some(&old), Some(&total));
        self.filters.clear_agent(agent);
        self.enqueue(agent);
    }

    /// Removes an agent and everything held on it.
    pub fn remove_agent(&mut self, id: &AgentId) {
        let Some(agent) = self.by_agent.remove(id) else { return };
        self.filters.clear_agent(agent);
        self.count_agent(Sign::Minus, agent);
        let Some(account) = self.agents.remove(agent.0) else { return };
        self.change_total(Some(account.ledger.total()), None);
        if let Some(position) = account.position {
            self.queue.remove(&position);
        }
        for (share, held) in account.holdings() {
            self.tree.release(share, &held.quantities());
            self.count_holding(share, true, false);
        }
    }

    /// Sets whether the agent's resources may be offered.
    pub fn set_agent_active(&mut self, id: &AgentId, is_active: bool) {
        let Some(&agent) = self.by_agent.get(id) else { return };
        self.count_agent(Sign::Minus, agent);
        if let Some(account) = self.agents.get_mut(agent.0) {
            account.is_active = is_active;
            self.count_agent(Sign::Plus, agent);
            self.enqueue(agent);
        }
    }

    /// Frees offered resources. If `refuse` is given, they are not offered to the share again for that long.
    ///
    /// # Errors
    /// If they are not offered to the share.
    pub fn take_back(
        &mut self,
        now: Instant,
        share: &Share,
        agent: &AgentId,
        resources: &Resources,
        refuse: Option<Duration>,
    ) -> Result<(), Unbalanced> {
        let (share, agent) =
            self.book_by_name(share, agent, Booking::TakeBack(&resources.exclusive()))?;
        if let Some(refuse) = refuse.filter(|refuse| !refuse.is_zero())
            && self.demand(share).is_some()
        {
            self.filters.refuse(share, agent, resources.clone(), now + refuse);
        }
        Ok(())
    }

    /// Books offered resources as used.
    ///
    /// # Errors
    /// If they are not offered.
    pub fn launch(
        &mut self,
        share: &Share,
        agent: &AgentId,
        resources: &Resources,
    ) -> Result<(), Unbalanced> {
        self.book_by_name(share, agent, Booking::Launch(&resources.exclusive())).map(drop)
    }

    /// Books resources that a registering agent reports as used.
    ///
    /// # Errors
    /// If one of the ports is in use already.
    pub fn adopt(
        &mut self,
        share: &Share,
        agent: &AgentId,
        resources: &Resources,
    ) -> Result<(), Unbalanced> {
        self.book_by_name(share, agent, Booking::Adopt(&resources.exclusive())).map(drop)
    }

    /// Frees used resources.
    ///
    /// # Errors
    /// If the share does not use them.
    pub fn end(
        &mut self,
        share: &Share,
        agent: &AgentId,
        resources: &Resources,
    ) -> Result<(), Unbalanced> {
        self.book_by_name(share, agent, Booking::End(&resources.exclusive())).map(drop)
    }

    /// Converts resources that are offered to the share. The result is offered to it in their place.
    ///
    /// # Errors
    /// If they are not offered to it.
    pub fn convert(
        &mut self,
        share: &Share,
        agent: &AgentId,
        conversion: &Conversion,
    ) -> Result<(), Unbalanced> {
        self.book_by_name(share, agent, Booking::Convert(conversion)).map(drop)
    }

    fn book_by_name(
        &mut self,
        share: &Share,
        agent: &AgentId,
        booking: Booking<'_>,
    ) -> Result<(ShareSlot, AgentSlot), Unbalanced> {
        let agent = *self.by_agent.get(agent).ok_or(Unbalanced::UnknownAgent)?;
        let share = self.slot(share.clone());
        self.book(share, agent, booking).map(|()| (share, agent))
    }

    pub(super) fn book(
        &mut self,
        share: ShareSlot,
        agent: AgentSlot,
        booking: Booking<'_>,
    ) -> Result<(), Unbalanced> {
        let count = |this: &mut Self, sign| {
            if matches!(booking, Booking::Convert(_)) {
                this.count_agent(sign, agent)
            } else {
                this.count_share(sign, agent, share)
            }
        };
        count(self, Sign::Minus);
        let account = self.agents.get_mut(agent.0).ok_or(Unbalanced::UnknownAgent)?;
        let had = account.holds(share);
        let outcome = account.book(share, booking);
        let has = account.holds(share);
        count(self, Sign::Plus);
        match booking {
            _ if outcome.is_err() => {}
            Booking::Offer(part) => {
                self.tree.grant(share, &Quantities::from(part));
                self.dequeue_if_below_minimum(agent);
            }
            Booking::Adopt(part) => {
                self.tree.hold(share, &Quantities::from(part));
                self.dequeue_if_below_minimum(agent);
            }
            Booking::TakeBack(part) | Booking::End(part) => {
                self.tree.release(share, &Quantities::from(part));
                self.enqueue(agent);
                self.plan_review();
            }
            Booking::Convert(conversion) => {
                self.tree.release(share, &Quantities::from(&conversion.consumed().exclusive()));
                self.tree.hold(share, &Quantities::from(&conversion.converted().exclusive()));
                self.enqueue(agent);
            }
            Booking::Launch(_) => {}
        }
        self.count_holding(share, had, has);
        outcome
    }

    fn change_total(&mut self, old: Option<&Resources>, new: Option<&Resources>) {
        let mut total = *self.tree.total();
        if let Some(old) = old {
            total.remove(&Quantities::from(old));
        }
        if let Some(new) = new {
            total.add(&Quantities::from(new));
        }
        self.tree.set_total(total);
    }
}
