//! The allocation cycle, which decides which share gets which agent.

use model::{AgentId, Instant, Kind, Resources};

use crate::accounts::{Account, AgentSlot, Booking, Share, ShareSlot};
use crate::allocator::{Allocator, Demand, Grant};
use crate::quota::Standing;
use crate::tree::Race;

impl Allocator {
    /// Drops expired filters, then allocates the resources of every agent that has an eligible share. A share is a pair
    /// of a framework and a role.
    ///
    /// Each agent goes to the eligible pair with the lowest dominant share. That pair gets all of the agent's free
    /// resources, except resources reserved for other roles. The reserved resources are then allocated to the roles
    /// that they are reserved for. Quota may cut a grant short, and roles below their guarantee come first. The
    /// grants are already booked as offered.
    pub fn allocate(&mut self, now: Instant) -> Vec<Grant> {
        self.allocate_where(now, |_, _| true)
    }

    /// Like [`Self::allocate`], but grants an agent's resources to a share only if `eligible(share, agent)` returns
    /// true.
    ///
    /// The allocator does not reconsider an agent for the same share unless the agent has changed. So if the result of
    /// `eligible` changes, you must tell the allocator. Call [`Self::set_framework`] for the affected share, or
    /// [`Self::update_agent`] for the affected agent.
    pub fn allocate_where(
        &mut self,
        now: Instant,
        eligible: impl Fn(&Share, &AgentId) -> bool,
    ) -> Vec<Grant> {
        for agent in self.filters.expire(now) {
            self.enqueue(agent);
            self.plan_review();
        }
        self.begin_batches(now);
        self.review_if_due(now);
        self.is_due = false;
        self.tree.refresh();
        let mut cycle = Cycle { now, eligible, grants: Vec::new() };
        self.serve_lagging(&mut cycle);
        self.serve_level(&mut cycle);
        cycle.grants
    }

    /// A share (a framework in one role) is granted agents in batches. If a share has filled its batch and has waited
    /// out the interval between batches, this starts its next batch, so that it can be granted more agents.
    fn begin_batches(&mut self, now: Instant) {
        while let Some(&(at, share)) = self.next_batches.first().filter(|(at, _)| *at <= now) {
            self.next_batches.pop_first();
            let demand = self.demand_mut(share);
            if let Some(demand) = demand.filter(|demand| demand.next_batch == Some(at)) {
                demand.begin_batch();
                self.regroup(share);
            }
        }
    }

    /// Lets the lagging shares catch up: tries them against the queued agents for which the up-to-date shares have
    /// already been considered. Continues until each lagging share has caught up or has filled its batch.
    fn serve_lagging(&mut self, cycle: &mut Cycle<impl Fn(&Share, &AgentId) -> bool>) {
        let mut lagging = std::mem::take(&mut self.lagging).into_iter().peekable();
        let mut competing = Vec::new();
        let mut position = 0;
        while position < self.level {
            if self.tree.is_empty(Race::CatchUp) {
                let Some((seen, _)) = lagging.peek() else { break };
                position = position.max(*seen); // Every lagging share has been tried for all agents up to here.
            }
            let Some((&next, &agent)) = self.queue.range(position + 1..=self.level).next() else {
                break;
            };
            while let Some((_, share)) = lagging.next_if(|(seen, _)| *seen < next) {
                self.tree.attach(Race::CatchUp, share);
                competing.push(share);
            }
            position = next;
            self.try_agent(cycle, Race::CatchUp, agent, position);
        }
        for share in competing.into_iter().chain(lagging.map(|(_, share)| share)) {
            self.tree.detach(Race::CatchUp, share);
            let (level, batch_size) = (self.level, self.settings.batch);
            if let Some(demand) = self.demand_mut(share).filter(|d| d.open < batch_size) {
                demand.seen = level;
                self.tree.attach(Race::Level, share);
            }
        }
    }

    /// Takes each agent that is queued after position `self.level`, and allocates it to the up-to-date shares
    /// ([`Race::Level`]).
    fn serve_level(&mut self, cycle: &mut Cycle<impl Fn(&Share, &AgentId) -> bool>) {
        while !self.tree.is_empty(Race::Level) {
            let next = self.queue.range(self.level + 1..).next();
            let Some((&next, &agent)) = next else { return };
            self.level = next;
            self.try_agent(cycle, Race::Level, agent, next);
        }
    }

    /// Grants the agent's resources to the first eligible share in the given `Race`, and any remainder to the next
    /// eligible share.
    ///
    /// A grant takes all the free resources that the share's role may use. Nothing that the share can use is left on
    /// the agent, so the loop never picks the same share twice.
    fn try_agent(
        &mut self,
        cycle: &mut Cycle<impl Fn(&Share, &AgentId) -> bool>,
        race: Race,
        agent: AgentSlot,
        position: u64,
    ) {
        while let Some(share) = self.next_recipient(cycle, race, agent) {
            let Some(grant) = self.record_grant(share, agent) else { return };
            cycle.grants.push(grant);
            let (batch_size, next_batch) =
                (self.settings.batch, cycle.now + self.settings.interval);
            let Some(demand) = self.demand_mut(share) else { return };
            demand.open += 1;
            demand.seen = position;
            if demand.open >= batch_size {
                if demand.next_batch.is_none() {
                    demand.next_batch = Some(next_batch);
                    self.next_batches.insert((next_batch, share));
                }
                self.tree.detach(race, share);
            }
        }
    }

    fn next_recipient(
        &self,
        cycle: &Cycle<impl Fn(&Share, &AgentId) -> bool>,
        race: Race,
        agent: AgentSlot,
    ) -> Option<ShareSlot> {
        let account =
            self.agents.get(agent.0).filter(|account| !account.ledger.free().is_empty())?;
        let wanted = |share| self.is_eligible(cycle, share, agent, account);
        let free = account.ledger.free();
        let for_anyone = || {
            let is_owed = |share: ShareSlot| {
                self.holders
                    .get(share.0)
                    .is_some_and(|it| self.quotas.is_owed(&it.share.role, free))
            };
            let competing: &[_] =
                if self.quotas.leaves_nothing() { &[] } else { &[Standing::Owed, Standing::Fair] };
            self.tree
                .first(race, &[Standing::Owed], &|share| is_owed(share) && wanted(share))
                .or_else(|| self.tree.first(race, competing, &wanted))
        };
        let for_owners = || {
            free.reservations()
                .into_iter()
                .find_map(|role| self.tree.first_within(role, race, &wanted))
        };
        free.kinds()
            .any(|kind| kind.role().is_none())
            .then(for_anyone)
            .flatten()
            .or_else(for_owners)
    }

    /// Whether a share may be granted the free resources of an agent.
    fn is_eligible(
        &self,
        cycle: &Cycle<impl Fn(&Share, &AgentId) -> bool>,
        share: ShareSlot,
        agent: AgentSlot,
        account: &Account,
    ) -> bool {
        let Some(holder) = self.holders.get(share.0) else { return false };
        let Some(demand) = &holder.demand else { return false };
        // Compat: agents with GPUs are offered only to frameworks that have declared their use of GPUs
        // (--filter_gpu_resources).
        if self.settings.filters_gpus
            && !demand.abilities.gpus
            && !account.ledger.total().gpus().is_zero()
        {
            return false;
        }
        let offered = self.offerable(&holder.share, demand, account);
        // Shared volumes are always free, so they alone would be offered without end.
        !offered.kinds().all(Kind::is_shared)
            && self.minimums.of(&holder.share).unwrap_or(&self.settings.minimum).is_met_by(&offered)
            && !self.filters.withholds(cycle.now, share, agent, &offered)
            && (cycle.eligible)(&holder.share, &account.id)
    }

    fn offerable(&self, share: &Share, demand: &Demand, account: &Account) -> Resources {
        let free = account.ledger.free().filter(|kind| demand.abilities.allow(&share.role, kind));
        self.quotas.cap(&share.role, free)
    }

    fn record_grant(&mut self, share: ShareSlot, agent: AgentSlot) -> Option<Grant> {
        let (account, holder) = (self.agents.get(agent.0)?, self.holders.get(share.0)?);
        let resources = self.offerable(&holder.share, holder.demand.as_ref()?, account);
        let grant = Grant { share: holder.share.clone(), agent: account.id.clone(), resources };
        self.book(share, agent, Booking::Offer(&grant.resources.exclusive())).ok()?;
        Some(grant)
    }
}

/// The state of a running cycle.
struct Cycle<F> {
    now: Instant,
    eligible: F,
    grants: Vec<Grant>,
}
