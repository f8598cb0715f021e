//! Brings instances back to the own copies that their predecessors have written to.
//!
//! Nothing of this is stored: the agents say which copies they have. An agent that is lost or drained has no vacancy, so
//! its instances start on fresh copies elsewhere.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::iter::repeat_n;

use matching::Spread;
use model::AgentId;

use super::Marathon;
use crate::run_spec::{Operator, RunSpec, VersionedRunSpec};
use crate::spread::spread_of;

/// Where the waiting instances of one app may go, during one pass.
#[derive(Debug, Default)]
pub(super) struct Vacancies {
    by_agent: BTreeMap<AgentId, Vacancy>,
    /// How many more instances wait than there are vacancies.
    unbound: usize,
}

/// The written copies on one agent that no instance is going to keep.
#[derive(Debug)]
struct Vacancy {
    free: usize,
    /// Whether an instance has yet to end on one.
    is_clearing: bool,
}

impl Vacancies {
    /// Whether its copies decide where the instances of `spec` run. A volume would decide first.
    pub(super) fn apply_to(spec: &RunSpec) -> bool {
        spec.has_own_copies()
            && !spec.is_on_every_agent()
            && !spec.has_mounts()
            && !spec.is_resident()
            && spec.guest_of().is_none()
    }

    pub(super) fn admits(&self, agent: &AgentId) -> bool {
        match self.by_agent.get(agent) {
            Some(Vacancy { free: 1.., .. }) => true,
            // A fresh copy there would pass for the one that is about to be left.
            Some(Vacancy { is_clearing: true, .. }) => false,
            Some(_) | None => self.unbound > 0,
        }
    }

    pub(super) fn fill(&mut self, agent: &AgentId) {
        match self.by_agent.get_mut(agent).filter(|it| it.free > 0) {
            Some(vacancy) => vacancy.free -= 1,
            None => self.unbound = self.unbound.saturating_sub(1),
        }
    }
}

/// Whether a constraint may allow no second instance on an agent, which would then wait for its copy there for ever.
pub(super) fn is_limited(spec: &RunSpec) -> bool {
    spec.constraints().iter().any(|it| {
        matches!(it.operator, Operator::Unique | Operator::MaxPer(_) | Operator::GroupBy(_))
    })
}

impl Marathon {
    /// Like [`Vacancies::apply_to`]. A berth would decide first too.
    pub(super) fn goes_by_copies(&self, spec: &RunSpec) -> bool {
        Vacancies::apply_to(spec) && self.state.volumes.berth_of(spec.id()).is_none()
    }

    /// The spread of the instances whose tasks are meant to stay where they are.
    pub(super) fn lasting_spread(&self, definition: &VersionedRunSpec) -> Spread {
        let all = self.state.instances_of(definition.spec.id()).map(|it| &**it);
        spread_of(
            definition,
            all.filter(|it| it.is_wanted() && !self.is_being_killed(it) && !self.displaces(it)),
        )
    }

    pub(super) fn vacancies(&self, definition: &VersionedRunSpec) -> Vacancies {
        let spec = &definition.spec;
        if self.state.content.is_calling {
            return Vacancies::default();
        }
        let (mut staying, mut ending) = (BTreeMap::new(), BTreeMap::new());
        for it in self.state.instances_of(spec.id()) {
            if let Some(agent) =
                it.agent().filter(|_| it.condition.is_active() || it.condition.is_unreachable())
            {
                let counts = if it.is_wanted() && !self.is_being_killed(it) {
                    &mut staying
                } else {
                    &mut ending
                };
                *counts.entry(agent).or_insert(0) += 1;
            }
        }
        let mut vacancies = Vacancies {
            by_agent: BTreeMap::new(),
            unbound: self.launches.waiting(spec.id()).count(),
        };
        // Nobody waits for a copy from which a constraint keeps it for good.
        let lasting = self.lasting_spread(definition);
        let is_full = |agent: &AgentId| {
            let agent = self.state.roster.agents.get(agent);
            agent.is_some_and(|it| lasting.is_full(definition, &it.host, &it.attributes))
        };
        for (agent, written) in self.current_copies(spec).into_iter().filter(|it| !is_full(it.0)) {
            let count = |all: &BTreeMap<&AgentId, usize>| all.get(agent).copied().unwrap_or(0);
            let vacant = written.saturating_sub(count(&staying));
            let free = vacant.saturating_sub(count(&ending));
            vacancies.unbound = vacancies.unbound.saturating_sub(vacant);
            vacancies.by_agent.insert(agent.clone(), Vacancy { free, is_clearing: free < vacant });
        }
        vacancies
    }

    /// How many written copies on each agent are meant for the instances. After scaling down there are more copies than
    /// instances, and those that were used last count; otherwise each restart could show other data.
    fn current_copies(&self, spec: &RunSpec) -> BTreeMap<&AgentId, usize> {
        let is_limited = is_limited(spec);
        let (copies, mut all) = (self.state.content.copies.get(spec.id()), Vec::new());
        for (agent, it) in copies.into_iter().flatten().filter(|it| self.may_run_on(spec, it.0)) {
            let in_use = repeat_n(None, (it.written as usize).saturating_sub(it.idle_since.len()));
            let own = in_use.chain(it.idle_since.iter().map(|at| Some(Reverse(*at))));
            all.extend(own.take(if is_limited { 1 } else { usize::MAX }).map(|it| (it, agent)));
        }
        all.sort();
        all.truncate(all.partition_point(|it| it.0.is_none()).max(spec.instances() as usize));
        let mut counts = BTreeMap::new();
        for (_, agent) in all {
            *counts.entry(agent).or_default() += 1;
        }
        counts
    }

    /// Whether `agent` takes new tasks, and is of the right kind for `spec`.
    pub(super) fn may_run_on(&self, spec: &RunSpec, agent: &AgentId) -> bool {
        self.state.roster.agents.get(agent).is_some_and(|it| {
            let window =
                it.unavailability.and_then(|it| it.avoided(self.settings.maintenance_lead));
            !(it.is_deactivated
                || self.vacating.includes(agent)
                || window.is_some_and(|it| it.contains(&self.wall())))
                && self.state.content.agents.contains_key(agent)
                && self.state.volumes.tied_host(spec.id()).is_none_or(|host| host == &*it.host)
                && matching::belongs_on(spec, &it.host, &it.attributes)
        })
    }

    /// Asks again for the offers that waiting instances have declined, since their vacancies may have changed.
    pub(super) fn revive_for_copies(&mut self) {
        let is_bound =
            |app| self.state.tree.get(app).is_some_and(|it| Vacancies::apply_to(&it.spec));
        self.subscription.wants_offers |=
            self.state.content.is_awake && self.launches.apps().any(is_bound);
    }
}
