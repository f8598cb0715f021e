//! The state that the allocator keeps between cycles.
//!
//! Agents that have enough free resources for an offer wait in a queue. An agent that gains free resources moves to the
//! back. For each share (a framework and role pair), the allocator remembers how far along the queue it has got, and
//! continues from that position in the next cycle. A cycle therefore does not repeat the work of earlier cycles, and
//! the cost of an event does not depend on the number of agents and frameworks.
//!
//! **Invariant:** between cycles, a share is in exactly one of two groups if it wants offers and has not filled its
//! batch (see `Settings::batch`). It is in [`Race::Level`] if all agents up to queue position `level` have been
//! considered for it, and in `lagging` otherwise. All other shares are in neither group.

mod bookings;
mod cycle;
mod minimums;
mod quotas;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{AgentId, FrameworkId, Instant, Kind, Resources, Role};

use crate::accounts::{Account, AgentSlot, Share, ShareSlot};
use crate::filters::Filters;
use crate::minimum::MinimumAllocatable;
use crate::quota::Quotas;
use crate::slots::Slots;
use crate::tree::{Race, Tree};
use crate::weights::Weight;

/// Settings that an operator can change.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The minimum free resources that an agent needs before it can be offered.
    pub minimum: MinimumAllocatable,
    /// Batch size: the maximum number of agents offered to a framework in one role. Once the batch is full, the
    /// framework gets further offers only when it answers an offer or when `interval` has passed.
    ///
    /// This prevents a large cluster from being offered to one framework all at once.
    pub batch: usize,
    /// How long the allocator waits after a batch of offers is full before it starts the next batch. After this delay,
    /// the next batch starts even if the framework has not answered the earlier offers.
    pub interval: Duration,
    /// Whether agents with GPUs go only to frameworks that have declared their use of GPUs.
    pub filters_gpus: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            minimum: MinimumAllocatable::default(),
            batch: 64,
            interval: Duration::from_secs(1),
            filters_gpus: true,
        }
    }
}

/// An allocation to one framework in one role. It covers all of one agent's free resources that the role may use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Grant {
    /// The framework and role that get the resources.
    pub share: Share,
    /// The agent that has the resources.
    pub agent: AgentId,
    /// The granted resources; never empty.
    pub resources: Resources,
}

/// What a framework has declared that it can deal with.
#[derive(Debug, Clone, Copy, Default)]
pub struct Abilities {
    /// Agents with GPUs.
    pub gpus: bool,
    /// Reservations within reservations.
    pub refinement: bool,
    /// Shared volumes.
    pub sharing: bool,
}

impl Abilities {
    /// Whether the framework may be offered this kind of resource in `role`.
    pub fn allow(self, role: &Role, kind: &Kind) -> bool {
        kind.role().is_none_or(|reserved| role.is_within(reserved))
            && (self.refinement || !kind.is_refined())
            && (self.sharing || !kind.is_shared())
    }
}

#[derive(Debug, Default)]
struct Framework {
    roles: BTreeMap<Role, ShareSlot>,
    is_active: bool,
}

/// A share that wants resources, holds some, or both.
#[derive(Debug)]
struct Holder {
    share: Share,
    /// The framework's demand in this role; `None` while the framework is unknown or does not have the role.
    demand: Option<Demand>,
    /// The number of agents where the share holds resources.
    holdings: usize,
}

/// A framework's demand in one role, and the allocator's progress in serving it.
#[derive(Debug, Default)]
struct Demand {
    is_active: bool,
    is_suppressed: bool,
    abilities: Abilities,
    /// How many grants of the current batch have not been answered.
    open: usize,
    /// The time at which the next batch of offers starts, even if earlier offers are still unanswered. It is set as
    /// soon as the current batch is full.
    next_batch: Option<Instant>,
    /// The queue position of the last agent considered for this share. Not updated while the share is in
    /// [`Race::Level`].
    seen: u64,
}

impl Demand {
    /// Starts a new batch. Earlier grants no longer count towards the batch size.
    const fn begin_batch(&mut self) {
        self.open = 0;
        self.next_batch = None;
    }
}

/// Tracks which frameworks hold which resources and which frameworks want more. Decides which framework is offered the
/// next agent's free resources.
#[derive(Debug)]
pub struct Allocator {
    settings: Settings,
    agents: Slots<Account>,
    by_agent: BTreeMap<AgentId, AgentSlot>,
    holders: Slots<Holder>,
    by_share: BTreeMap<Share, ShareSlot>,
    frameworks: BTreeMap<FrameworkId, Framework>,
    tree: Tree,
    filters: Filters,
    quotas: Quotas,
    review: quotas::Review,
    minimums: minimums::Minimums,
    /// Agents with enough free resources for an offer, ordered by how long they have waited, longest first.
    queue: BTreeMap<u64, AgentSlot>,
    /// The most recently assigned queue position; positions start at 1.
    last_position: u64,
    /// A position in `queue`. Every agent up to this position has been considered for all shares that are up to date
    /// (those in [`Race::Level`]).
    level: u64,
    /// Shares that can be granted resources but have not yet been considered for every agent up to queue position
    /// `level`. They are ordered by the position that each has reached (`seen`).
    lagging: BTreeSet<(u64, ShareSlot)>,
    /// The shares whose current batch is full, each with the time at which its next batch starts. An entry is stale if
    /// that time differs from the share's `next_batch`.
    next_batches: BTreeSet<(Instant, ShareSlot)>,
    is_due: bool,
}

impl Allocator {
    /// Creates an allocator without agents and frameworks.
    pub fn new(settings: Settings) -> Self {
        Self {
            settings,
            agents: Slots::default(),
            by_agent: BTreeMap::new(),
            holders: Slots::default(),
            by_share: BTreeMap::new(),
            frameworks: BTreeMap::new(),
            tree: Tree::default(),
            filters: Filters::default(),
            quotas: Quotas::default(),
            review: quotas::Review::default(),
            minimums: minimums::Minimums::default(),
            queue: BTreeMap::new(),
            last_position: 0,
            level: 0,
            lagging: BTreeSet::new(),
            next_batches: BTreeSet::new(),
            is_due: false,
        }
    }

    /// Sets the weight of a role.
    pub fn set_weight(&mut self, role: Role, weight: Weight) {
        self.tree.set_weight(role, weight);
    }

    /// Adds a framework, or changes its roles. A new framework is inactive until it is activated.
    ///
    /// `suppressed` are the roles in which the framework wants no offers for now. If the framework loses a role, its
    /// filters in that role are dropped.
    pub fn set_framework(
        &mut self,
        id: FrameworkId,
        roles: impl IntoIterator<Item = Role>,
        suppressed: &BTreeSet<Role>,
        abilities: Abilities,
    ) {
        let mut framework = self.frameworks.remove(&id).unwrap_or_default();
        let mut old = std::mem::take(&mut framework.roles);
        for role in roles {
            let slot = old
                .remove(&role)
                .unwrap_or_else(|| self.slot(Share { framework: id.clone(), role: role.clone() }));
            if let Some(holder) = self.holders.get_mut(slot.0) {
                let demand = holder.demand.get_or_insert_default();
                demand.is_active = framework.is_active;
                demand.is_suppressed = suppressed.contains(&role);
                demand.abilities = abilities;
            }
            framework.roles.insert(role, slot);
            self.reset_position(slot);
        }
        self.frameworks.insert(id, framework);
        for share in old.into_values() {
            self.leave_role(share);
        }
    }

    /// Sets whether the framework may get offers; deactivating it drops its filters.
    pub fn set_framework_active(&mut self, id: &FrameworkId, is_active: bool) {
        let Some(framework) = self.frameworks.get_mut(id) else { return };
        framework.is_active = is_active;
        for share in framework.roles.values().copied().collect::<Vec<_>>() {
            if let Some(demand) = self.demand_mut(share) {
                demand.is_active = is_active;
                if !is_active {
                    demand.begin_batch();
                }
            }
            if !is_active {
                self.filters.clear_share(share);
            }
            self.reset_position(share);
        }
    }

    /// Removes a framework. The caller must release any resources that the framework still holds.
    pub fn remove_framework(&mut self, id: &FrameworkId) {
        self.set_minimums(id, BTreeMap::new());
        let Some(framework) = self.frameworks.remove(id) else { return };
        for share in framework.roles.into_values() {
            self.leave_role(share);
        }
    }

    /// Reports that one of the share's grants was answered or rescinded. A share may have only a limited number of
    /// outstanding grants, so this makes room for another one.
    pub fn answered(&mut self, share: &Share) {
        let Some(&share) = self.by_share.get(share) else { return };
        if let Some(demand) = self.demand_mut(share) {
            demand.open = demand.open.saturating_sub(1);
            self.regroup(share);
        }
    }

    /// Drops all filters in `roles` (all roles if empty) and resumes offers.
    pub fn revive(&mut self, id: &FrameworkId, roles: &BTreeSet<Role>) {
        for share in self.set_suppressed(id, roles, false) {
            self.filters.clear_share(share);
            self.reset_position(share);
        }
    }

    /// Stops offers in `roles` (all roles if empty) until they are revived.
    pub fn suppress(&mut self, id: &FrameworkId, roles: &BTreeSet<Role>) {
        for share in self.set_suppressed(id, roles, true) {
            self.regroup(share);
        }
    }

    /// Whether running an allocation cycle now might grant any resources.
    pub const fn is_due(&self) -> bool {
        self.is_due
    }

    /// The next time at which a filter expires, a batch starts or quota is reviewed. A cycle may be due then.
    pub fn next_expiry(&self) -> Option<Instant> {
        let next_batch = self.next_batches.first().map(|(at, _)| *at);
        self.filters.next_expiry().into_iter().chain(next_batch).chain(self.review.planned()).min()
    }

    /// The number of agents on which the share has filters.
    pub fn active_filters(&self, share: &Share) -> usize {
        self.by_share.get(share).map_or(0, |share| self.filters.active(*share))
    }

    /// Whether offers to the share are suppressed.
    pub fn is_suppressed(&self, share: &Share) -> bool {
        let demand = self.by_share.get(share).and_then(|share| self.demand(*share));
        demand.is_some_and(|demand| demand.is_suppressed)
    }

    fn set_suppressed(
        &mut self,
        id: &FrameworkId,
        roles: &BTreeSet<Role>,
        is_suppressed: bool,
    ) -> Vec<ShareSlot> {
        let Some(framework) = self.frameworks.get(id) else { return Vec::new() };
        let selected = framework.roles.iter();
        let selected = selected.filter(|(role, _)| roles.is_empty() || roles.contains(*role));
        let shares: Vec<_> = selected.map(|(_, share)| *share).collect();
        for share in &shares {
            if let Some(demand) = self.demand_mut(*share) {
                demand.is_suppressed = is_suppressed;
            }
        }
        shares
    }

    fn demand(&self, share: ShareSlot) -> Option<&Demand> {
        self.holders.get(share.0)?.demand.as_ref()
    }

    fn demand_mut(&mut self, share: ShareSlot) -> Option<&mut Demand> {
        self.holders.get_mut(share.0)?.demand.as_mut()
    }

    /// Returns a share's internal index, creating the share if necessary.
    fn slot(&mut self, share: Share) -> ShareSlot {
        if let Some(slot) = self.by_share.get(&share) {
            return *slot;
        }
        let holder = Holder { share: share.clone(), demand: None, holdings: 0 };
        let slot = ShareSlot(self.holders.insert(holder));
        self.tree.insert(slot, &share.role);
        self.tree.set_standing(&share.role, self.quotas.standing(&share.role));
        self.by_share.insert(share, slot);
        slot
    }

    /// Handles a framework leaving a role. Resources that it still holds in that role remain allocated.
    fn leave_role(&mut self, share: ShareSlot) {
        self.filters.clear_share(share);
        self.stop_competing(share);
        self.tree.forget_grants(share);
        if let Some(holder) = self.holders.get_mut(share.0) {
            holder.demand = None;
        }
        self.count_holding(share, false, false);
    }

    /// Updates the number of agents on which `share` holds resources. Removes the share once it holds no resources and
    /// wants none.
    fn count_holding(&mut self, share: ShareSlot, had: bool, has: bool) {
        let Some(holder) = self.holders.get_mut(share.0) else { return };
        match (had, has) {
            (false, true) => holder.holdings += 1,
            (true, false) => holder.holdings -= 1,
            (false, false) | (true, true) => {}
        }
        if holder.holdings == 0
            && holder.demand.is_none()
            && let Some(holder) = self.holders.remove(share.0)
        {
            self.tree.remove(share);
            self.by_share.remove(&holder.share);
        }
    }

    /// If the agent has enough free resources for an offer, moves the agent to the back of the queue. Every share
    /// (framework and role pair) then gets another chance to be offered those resources.
    fn enqueue(&mut self, agent: AgentSlot) {
        let Some(account) = self.agents.get_mut(agent.0) else { return };
        if let Some(position) = account.position.take() {
            self.queue.remove(&position);
        }
        if account.is_active
            && self.minimums.may_be_met(&self.settings.minimum, account.ledger.free())
        {
            self.last_position += 1;
            account.position = Some(self.last_position);
            self.queue.insert(self.last_position, agent);
            self.is_due = true;
        }
    }

    /// Removes an agent from the queue if its remaining free resources are too small to offer.
    fn dequeue_if_below_minimum(&mut self, agent: AgentSlot) {
        let Some(account) = self.agents.get_mut(agent.0) else { return };
        if !self.minimums.may_be_met(&self.settings.minimum, account.ledger.free())
            && let Some(position) = account.position.take()
        {
            self.queue.remove(&position);
        }
    }

    /// Resets a share's queue position, so that every agent is considered for it again.
    fn reset_position(&mut self, share: ShareSlot) {
        self.stop_competing(share);
        if let Some(demand) = self.demand_mut(share) {
            demand.seen = 0;
        }
        self.regroup(share);
    }

    /// Saves the share's queue position in `seen`, then stops considering the share for grants.
    fn stop_competing(&mut self, share: ShareSlot) {
        let was_level = self.tree.detach(Race::Level, share);
        let level = self.level;
        let Some(demand) = self.demand_mut(share) else { return };
        if was_level {
            demand.seen = level;
        }
        let seen = demand.seen;
        self.lagging.remove(&(seen, share));
    }

    /// Puts the share into the group that this module's invariant requires: [`Race::Level`], `lagging`, or neither.
    fn regroup(&mut self, share: ShareSlot) {
        self.stop_competing(share);
        let (level, batch_size) = (self.level, self.settings.batch);
        let Some(demand) = self.demand(share) else { return };
        if !demand.is_active || demand.is_suppressed || demand.open >= batch_size {
            return;
        }
        let seen = demand.seen;
        if seen >= level {
            self.tree.attach(Race::Level, share);
        } else {
            self.lagging.insert((seen, share));
        }
        self.is_due |= self.queue.last_key_value().is_some_and(|(last, _)| *last > seen);
    }
}

#[cfg(test)]
mod tests;
