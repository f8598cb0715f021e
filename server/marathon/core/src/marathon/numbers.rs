//! Gathers what decides the number of a service's next instance. The numbers are stored with the runs, and the agents
//! say which of them go with their written copies.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use matching::Spread;
use matching::numbers::{Choice, Numbers, Tenure};
use model::AgentId;

use super::Marathon;
use super::own_copies::is_limited;
use crate::instance::Instance;
use crate::offer::Offer;
use crate::run_spec::VersionedRunSpec;

/// The numbers of one service during one pass.
#[derive(Debug)]
pub(super) struct Numbering {
    numbers: Numbers,
    /// Counts the instances that stay, and those that have yet to return to their copies. It is `None` without such copies.
    claims: Option<Spread>,
}

impl Numbering {
    /// A number for an instance that has had `own`. It gets none where it would keep another from its copy.
    pub(super) fn choose(
        &self,
        own: Option<u32>,
        definition: &VersionedRunSpec,
        offer: &Offer,
    ) -> Option<Choice> {
        let is_full = |it: &Spread| it.is_full(definition, &offer.host, &offer.attributes);
        let choice = self.numbers.choose(own, &offer.agent)?;
        (choice.is_at_home || !self.claims.as_ref().is_some_and(is_full)).then_some(choice)
    }

    /// An instance has been launched with `choice`.
    pub(super) fn take(&mut self, choice: Choice, definition: &VersionedRunSpec, offer: &Offer) {
        self.numbers.take(choice.number);
        if let Some(claims) = self.claims.as_mut().filter(|_| !choice.is_at_home) {
            claims.add(definition, &offer.host, &offer.attributes);
        }
    }
}

impl Marathon {
    /// The numbers as an instance sees them that is launched with `definition`.
    pub(super) fn numbers(&self, definition: &VersionedRunSpec) -> Numbering {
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
        let mut homes = self.homes(definition);
        let claims = (self.goes_by_copies(spec) && !homes.is_empty()).then(|| {
            let staying = held.iter().filter(|it| it.1 == Tenure::Staying).map(|it| it.0);
            let staying = BTreeSet::from_iter(staying);
            let awaited = BTreeSet::from_iter(waiting.iter().flatten().copied());
            self.claim(definition, &mut homes, |it| {
                !staying.contains(&it) && (it <= most || awaited.contains(&it))
            })
        });
        Numbering { numbers: Numbers::new(most, held, &waiting, homes), claims }
    }

    /// Keeps a place at its home for each number that `is_due`. Where another instance has taken that place, before the agent
    /// told of the copy, the number loses its home; it would wait for ever.
    fn claim(
        &self,
        definition: &VersionedRunSpec,
        homes: &mut BTreeMap<u32, AgentId>,
        is_due: impl Fn(u32) -> bool,
    ) -> Spread {
        let mut claims = self.lasting_spread(definition);
        homes.retain(|number, agent| {
            let Some(agent) = self.state.roster.agents.get(agent).filter(|_| is_due(*number))
            else {
                return true;
            };
            let has_room = !claims.is_full(definition, &agent.host, &agent.attributes);
            if has_room {
                claims.add(definition, &agent.host, &agent.attributes);
            }
            has_room
        });
        claims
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
