//! The channel to each agent, with the orders that it has yet to carry out.
//!
//! **Invariants:**
//! * An agent has at most one open order for each root.
//! * Every change of an agent's orders makes its channel due.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::content::Digest;
use model::content::messages::{Job, Order, Request};
use model::{AgentId, AppId, Instant};
use runtime::Channels;

use super::Timer;
use crate::Context;

/// How many orders a request lists. The others wait for their turn.
const MAX_LISTED: usize = 32;
/// How often a request is repeated while it has open orders.
const RESEND_INTERVAL: Duration = Duration::from_secs(3);
/// Each request brings a report, so an unchanged answer to the report's wants must not follow at once.
const ANSWER_INTERVAL: Duration = Duration::from_secs(1);

/// For each root that an agent wants: the addresses of the agents that have it, or why none will.
pub(super) type Sources = Vec<(Digest, Result<Vec<String>, String>)>;

/// The kinds of orders, beginning with the one that a request lists first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Priority {
    Inventory,
    /// A copy for which a client waits.
    Claim,
    Release,
    /// The cluster has only one such order at a time, so delaying it would delay all that follow.
    Offsite,
    /// Any other copy.
    Repair,
}

/// Sorts the orders of an agent: by priority, and then by id.
type OrderKey = (Priority, u64);

/// The agents that have a store.
#[derive(Debug, Default)]
pub(super) struct Agents {
    channels: Channels<AgentState>,
    /// The agents whose recorded holdings an inventory has yet to confirm.
    unverified: BTreeSet<AgentId>,
    last_order_id: u64,
    /// The priorities of the open orders, by their ids.
    priorities: BTreeMap<u64, Priority>,
    /// The open orders that concern a root.
    by_root: BTreeMap<Digest, BTreeMap<AgentId, OrderKey>>,
}

#[derive(Debug, Default)]
struct AgentState {
    orders: BTreeMap<OrderKey, Order>,
    /// The id of its open order for an inventory.
    inventory: Option<u64>,
    /// The roots that its launches wait for.
    wants: Vec<Digest>,
    /// What it was last told about those, and when.
    last_answer: Option<(Sources, Instant)>,
    /// The apps that have writable folders on it which have yet to become volumes.
    folder_apps: Vec<AppId>,
}

impl Agents {
    pub(super) fn new(seed: u64) -> Self {
        Self { last_order_id: seed >> 1, ..Self::default() }
    }

    pub(super) fn ids(&self) -> Vec<AgentId> {
        self.channels.agents()
    }

    /// Opens the channel to `agent`, unless it is open.
    pub(super) fn open(&mut self, agent: &AgentId, now: Instant) {
        self.channels.open(agent, now);
    }

    /// Forgets `agent`, and returns the roots of its cancelled orders.
    pub(super) fn close(&mut self, cx: &mut Context, agent: &AgentId) -> Vec<Digest> {
        let roots = self.cancel_where(agent, |_| true);
        self.channels.close(agent);
        self.unverified.remove(agent);
        cx.timers.disarm(&Timer::Inventory(agent.clone()));
        roots
    }

    pub(super) fn mark_unverified(&mut self, agent: &AgentId) {
        self.unverified.insert(agent.clone());
    }

    /// Returns whether `agent` was unverified until now.
    pub(super) fn mark_verified(&mut self, agent: &AgentId) -> bool {
        self.unverified.remove(agent)
    }

    pub(super) fn is_unverified(&self, agent: &AgentId) -> bool {
        self.unverified.contains(agent)
    }

    pub(super) fn are_all_verified(&self) -> bool {
        self.unverified.is_empty()
    }

    /// Orders an inventory in place of any that is open. Returns `false` if `agent` has no channel.
    pub(super) fn order_inventory(&mut self, agent: &AgentId) -> bool {
        if let Some(open) = self.open_inventory(agent) {
            self.remove_order(agent, open);
        }
        let id = self.add_order(agent, Priority::Inventory, Order::Survey);
        if let Some(state) = self.channels.get_mut(agent) {
            state.inventory = id;
        }
        id.is_some()
    }

    /// The id of the order for an inventory that `agent` has yet to answer.
    pub(super) fn open_inventory(&self, agent: &AgentId) -> Option<u64> {
        self.channels.get(agent)?.inventory
    }

    /// Adds an order, in place of any other for its root on that agent. Returns its id, or `None` if `agent` has no channel.
    pub(super) fn add_order(
        &mut self,
        agent: &AgentId,
        priority: Priority,
        order: Order,
    ) -> Option<u64> {
        let root = root_of(&order);
        if let Some(root) = &root {
            self.cancel(agent, root);
        }
        let state = self.channels.get_mut(agent)?;
        self.last_order_id += 1;
        let id = self.last_order_id;
        state.orders.insert((priority, id), order);
        self.priorities.insert(id, priority);
        if let Some(root) = root {
            self.by_root.entry(root).or_default().insert(agent.clone(), (priority, id));
        }
        self.channels.mark_due(agent);
        Some(id)
    }

    /// Removes an order that has ended or is cancelled; `None` if `agent` has no such order.
    pub(super) fn remove_order(&mut self, agent: &AgentId, id: u64) -> Option<Order> {
        let priority = *self.priorities.get(&id)?;
        let state = self.channels.get_mut(agent)?;
        let order = state.orders.remove(&(priority, id))?;
        if state.inventory == Some(id) {
            state.inventory = None;
        }
        self.priorities.remove(&id);
        if let Some(root) = root_of(&order)
            && let Some(agents) = self.by_root.get_mut(&root)
        {
            agents.remove(agent);
            if agents.is_empty() {
                self.by_root.remove(&root);
            }
        }
        self.channels.mark_due(agent);
        Some(order)
    }

    /// Cancels the order that `agent` has for `root`, if any.
    pub(super) fn cancel(&mut self, agent: &AgentId, root: &Digest) {
        if let Some(&(_, id)) = self.by_root.get(root).and_then(|agents| agents.get(agent)) {
            self.remove_order(agent, id);
        }
    }

    /// Cancels the orders of `agent` whose priority `matches`, and returns their roots.
    pub(super) fn cancel_where(
        &mut self,
        agent: &AgentId,
        matches: impl Fn(Priority) -> bool,
    ) -> Vec<Digest> {
        let keys = self.channels.get(agent).into_iter().flat_map(|state| state.orders.keys());
        let ids =
            Vec::from_iter(keys.filter(|(priority, _)| matches(*priority)).map(|(_, id)| *id));
        ids.into_iter().filter_map(|id| root_of(&self.remove_order(agent, id)?)).collect()
    }

    pub(super) fn is_order_open(&self, id: u64) -> bool {
        self.priorities.contains_key(&id)
    }

    /// Whether `agent` has any open order for `root`.
    pub(super) fn has_order(&self, agent: &AgentId, root: &Digest) -> bool {
        self.by_root.get(root).is_some_and(|agents| agents.contains_key(agent))
    }

    /// The agents that have been told to fetch `root`, from other agents or from the off-site repository.
    pub(super) fn fetching(&self, root: &Digest) -> impl Iterator<Item = &AgentId> + use<'_> {
        self.orders_for(root)
            .filter(|(_, order)| matches!(order, Order::Hold(..) | Order::Restore(_)))
            .map(|(agent, _)| agent)
    }

    /// The agents that have been told to release `root`.
    pub(super) fn releasing(&self, root: &Digest) -> impl Iterator<Item = &AgentId> + use<'_> {
        self.orders_for(root)
            .filter(|(_, order)| matches!(order, Order::Release(_)))
            .map(|(agent, _)| agent)
    }

    /// The roots that the launches of `agent` wait for.
    pub(super) fn wants(&self, agent: &AgentId) -> &[Digest] {
        self.channels.get(agent).map_or(&[], |state| &state.wants)
    }

    /// Records what `agent` wants. It is owed a request if there are `sources` that it has not just been told.
    pub(super) fn set_wants(
        &mut self,
        agent: &AgentId,
        wants: Vec<Digest>,
        sources: &Sources,
        now: Instant,
    ) {
        let Some(state) = self.channels.get_mut(agent) else { return };
        state.wants = wants;
        let was_just_told = state
            .last_answer
            .as_ref()
            .is_some_and(|(told, at)| told == sources && now < *at + ANSWER_INTERVAL);
        if !sources.is_empty() && !was_just_told {
            self.channels.mark_due(agent);
        }
    }

    /// The apps with writable folders in the last report of `agent`; `None` if it has no channel.
    pub(super) fn folder_apps_mut(&mut self, agent: &AgentId) -> Option<&mut Vec<AppId>> {
        self.channels.get_mut(agent).map(|state| &mut state.folder_apps)
    }

    pub(super) fn mark_due(&mut self, agent: &AgentId) {
        self.channels.mark_due(agent);
    }

    /// Removes and returns the agents that are owed a request.
    pub(super) fn take_due(&mut self, cx: &Context) -> BTreeSet<AgentId> {
        self.channels.take_due(cx)
    }

    /// Sends `agent` its open orders, with the `sources` of what it wants.
    pub(super) fn send_request(&mut self, cx: &mut Context, agent: &AgentId, sources: Sources) {
        let Some(state) = self.channels.get_mut(agent) else { return };
        if state.orders.is_empty() {
            cx.timers.disarm(&Timer::Resend(agent.clone()));
        } else {
            cx.timers.arm(cx.now + RESEND_INTERVAL, Timer::Resend(agent.clone()));
        }
        state.last_answer = Some((sources.clone(), cx.now));
        let listed = state.orders.iter().take(MAX_LISTED);
        let orders = listed.map(|(&(_, id), order)| Job { id, order: order.clone() }).collect();
        cx.send(agent, Request { jobs: orders, sources, ..Request::default() });
    }

    fn orders_for(&self, root: &Digest) -> impl Iterator<Item = (&AgentId, &Order)> + use<'_> {
        let keys = self.by_root.get(root).into_iter().flatten();
        keys.filter_map(|(agent, key)| Some((agent, self.channels.get(agent)?.orders.get(key)?)))
    }
}

/// A release is always for a single root, so that it can be cancelled without affecting others.
fn root_of(order: &Order) -> Option<Digest> {
    match order {
        Order::Hold(root, _) | Order::Restore(root) | Order::Save(root) => Some(*root),
        Order::Release(roots) => roots.first().copied(),
        Order::Survey | Order::Forget(_) => None,
    }
}
