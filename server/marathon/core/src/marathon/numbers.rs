//! Gathers what decides the number of a service's next instance. The numbers are stored with the runs, and the agents
//! say which of them go with their written copies.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use matching::numbers::{Numbers, Tenure};
use model::AgentId;

use super::Marathon;
use super::own_copies::is_limited;
use crate::instance::Instance;
use crate::run_spec::VersionedRunSpec;

impl Marathon {
    /// The numbers as an instance sees them that is launched with `definition`.
    pub(super) fn numbers(&self, definition: &VersionedRunSpec) -> Numbers {
        let (spec, mut held, mut waiting) = (&definition.spec, Vec::new(), Vec::new());
        // During a staged upgrade, old and new instances each have all numbers to themselves.
        let own = definition.info.last_config_change_at..=definition.version;
        let moving = self.moves.of(spec.id()).map(|it| &it.leaving);
        let tenure = |it: &Instance| {
            if !it.is_wanted() {
                Tenure::Ending
            } else if !own.contains(&it.version) || self.displaces(it) || moving == Some(&it.id) {
                Tenure::Leaving
            } else {
                Tenure::Staying
            }
        };
        for it in self.state.instances_of(spec.id()) {
            if !it.waits_for_launch() {
                held.extend(it.number().zip(Some(tenure(it))));
            } else if self.definition_for(it).is_some_and(|it| it.version == definition.version) {
                waiting.push(it.number());
            }
        }
        let most = if spec.is_on_every_agent() { u32::MAX } else { spec.instances() };
        Numbers::new(most, held, &waiting, self.homes(definition))
    }

    /// The agent of each number that has a written copy on one that can be used. Of several, the copy that was used last
    /// counts.
    fn homes(&self, definition: &VersionedRunSpec) -> BTreeMap<u32, AgentId> {
        let spec = &definition.spec;
        // All other instances with copies are on one agent, which finds the copy for each number itself.
        if !(self.goes_by_copies(spec) || (spec.has_own_copies() && spec.is_on_every_agent())) {
            return BTreeMap::new();
        }
        let copies = self.state.content.copies.get(spec.id()).into_iter().flatten();
        let mut all = Vec::new();
        for (agent, it) in copies.filter(|(agent, _)| self.may_run_on(spec, agent)) {
            all.extend(it.numbers.iter().map(|(number, idle)| (idle.map(Reverse), *number, agent)));
        }
        all.sort();
        let (mut homes, mut used) = (BTreeMap::new(), BTreeSet::new());
        for (_, number, agent) in all {
            if !homes.contains_key(&number) && (used.insert(agent) || !is_limited(spec)) {
                homes.insert(number, agent.clone());
            }
        }
        homes
    }
}
