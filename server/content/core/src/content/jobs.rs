//! The open jobs of the agents. A root has at most one on each.

use std::collections::{BTreeMap, BTreeSet};

use model::AgentId;
use model::content::Digest;
use model::content::messages::{Job, Order};

/// How many jobs a request lists. The others wait for their turn.
const MAX_LISTED: usize = 32;

/// The order in which the jobs of an agent are listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Urgency {
    Survey,
    /// A client waits for it.
    Claim,
    Release,
    /// There is only one such job, which would hold up all the others if it waited.
    Offsite,
    Repair,
}

type Key = (Urgency, u64);

#[derive(Debug, Default)]
pub(super) struct Jobs {
    last_id: u64,
    by_agent: BTreeMap<AgentId, BTreeMap<Key, Order>>,
    by_root: BTreeMap<Digest, BTreeMap<AgentId, Key>>,
    urgencies: BTreeMap<u64, Urgency>,
    /// The agents that are due to get a request.
    outdated: BTreeSet<AgentId>,
}

impl Jobs {
    pub(super) fn new(seed: u64) -> Self {
        Self { last_id: seed >> 1, ..Self::default() }
    }

    /// Adds a job, in place of any other of its root on that agent. Returns its id.
    pub(super) fn add(&mut self, agent: &AgentId, urgency: Urgency, order: Order) -> u64 {
        self.last_id += 1;
        let key = (urgency, self.last_id);
        if let Some(root) = root_of(&order) {
            self.cancel(agent, &root);
            self.by_root.entry(root).or_default().insert(agent.clone(), key);
        }
        self.by_agent.entry(agent.clone()).or_default().insert(key, order);
        self.urgencies.insert(self.last_id, urgency);
        self.repeat(agent.clone());
        self.last_id
    }

    /// Takes a job off the list of `agent`; `None` if it is not there.
    pub(super) fn remove(&mut self, agent: &AgentId, id: u64) -> Option<Order> {
        let own = self.by_agent.get_mut(agent)?;
        let order = own.remove(&(*self.urgencies.get(&id)?, id))?;
        if own.is_empty() {
            self.by_agent.remove(agent);
        }
        self.urgencies.remove(&id);
        if let Some(root) = root_of(&order)
            && self
                .by_root
                .get_mut(&root)
                .is_some_and(|it| it.remove(agent).is_some() && it.is_empty())
        {
            self.by_root.remove(&root);
        }
        self.repeat(agent.clone());
        Some(order)
    }

    pub(super) fn cancel(&mut self, agent: &AgentId, root: &Digest) -> Option<Order> {
        let (_, id) = *self.by_root.get(root)?.get(agent)?;
        self.remove(agent, id)
    }

    /// Cancels the jobs of `agent` whose urgency `is_meant` accepts, and returns their roots.
    pub(super) fn cancel_all(
        &mut self,
        agent: &AgentId,
        is_meant: impl Fn(Urgency) -> bool,
    ) -> Vec<Digest> {
        let own = self.by_agent.get(agent).into_iter().flat_map(|it| it.keys());
        let ids = Vec::from_iter(own.filter(|(it, _)| is_meant(*it)).map(|(_, id)| *id));
        ids.into_iter().filter_map(|id| root_of(&self.remove(agent, id)?)).collect()
    }

    pub(super) fn is_open(&self, id: u64) -> bool {
        self.urgencies.contains_key(&id)
    }

    pub(super) fn of_root(
        &self,
        root: &Digest,
    ) -> impl Iterator<Item = (&AgentId, &Order)> + use<'_> {
        let all = self.by_root.get(root).into_iter().flatten();
        all.filter_map(|(agent, key)| Some((agent, self.by_agent.get(agent)?.get(key)?)))
    }

    /// The agents that have been told to get `root`.
    pub(super) fn getting(&self, root: &Digest) -> impl Iterator<Item = &AgentId> + use<'_> {
        let is_getting = |(_, it): &(_, &Order)| matches!(it, Order::Hold(..) | Order::Restore(_));
        self.of_root(root).filter(is_getting).map(|(agent, _)| agent)
    }

    /// The agents that have been told to release `root`.
    pub(super) fn releasing(&self, root: &Digest) -> impl Iterator<Item = &AgentId> + use<'_> {
        self.of_root(root).filter(|(_, it)| matches!(it, Order::Release(_))).map(|(agent, _)| agent)
    }

    pub(super) fn listed(&self, agent: &AgentId) -> Vec<Job> {
        let own = self.by_agent.get(agent).into_iter().flatten().take(MAX_LISTED);
        own.map(|((_, id), order)| Job { id: *id, order: order.clone() }).collect()
    }

    pub(super) fn repeat(&mut self, agent: AgentId) {
        self.outdated.insert(agent);
    }

    pub(super) fn take_outdated(&mut self) -> BTreeSet<AgentId> {
        std::mem::take(&mut self.outdated)
    }
}

/// A release is always of one root, so that it can be called off by itself.
fn root_of(order: &Order) -> Option<Digest> {
    match order {
        Order::Hold(root, _) | Order::Restore(root) | Order::Save(root) => Some(*root),
        Order::Release(roots) => roots.first().copied(),
        Order::Survey | Order::Forget(_) => None,
    }
}
