//! Asks agents whether the ports are free that an instance would open on their machines, and launches accordingly.

use std::collections::{BTreeMap, BTreeSet};

use matching::Spread;
use model::{AgentId, AppId, Role};
use network_core::survey::{Candidate, Survey};
use overlay::messages::Notice;
use overlay::ports::{Answer, Socket};

use super::Marathon;
use crate::effect::Call;
use crate::instance::Instance;
use crate::offer::Offer;
use crate::run_spec::{RunSpec, VersionedRunSpec};
use crate::timers::Timer;

#[derive(Debug, Default)]
pub(super) struct MachinePorts {
    survey: Survey,
    /// During a pass, the agents whose offers each app may not use yet.
    withheld: BTreeMap<AppId, BTreeSet<AgentId>>,
}

impl MachinePorts {
    pub(super) fn withholds(&self, app: &AppId, agent: &AgentId) -> bool {
        self.withheld.get(app).is_some_and(|it| it.contains(agent))
    }
}

impl Marathon {
    /// Runs before offers are used, also before a new volume or a path would tie an app to one of their agents.
    pub(super) fn survey_ports(&mut self, offers: &[Offer]) {
        let (launches, tree) = (&self.launches, &self.state.tree);
        let waits = |app: &AppId| launches.waiting(app).next().is_some();
        self.machine_ports.survey.tidy(waits, |app| tree.get(app).is_some());
        self.machine_ports.withheld.clear();
        let apps = self.launches.launchable().filter_map(|it| self.state.tree.get(it));
        let apps = apps.filter(|it| it.spec.machine_ports().next().is_some());
        for definition in Vec::from_iter(apps.cloned()) {
            self.ask_for_ports(&definition, offers);
            self.withhold_offers(definition.spec.id());
        }
        self.volumes.withhold(self.machine_ports.withheld.clone());
    }

    fn ask_for_ports(&mut self, definition: &VersionedRunSpec, offers: &[Offer]) {
        let (spec, alone) = (&definition.spec, Spread::new(definition));
        let (held, id) = (self.held_ports(spec.id()), self.entropy.next_u64());
        self.machine_ports.survey.begin(spec, held, (self.now, id));
        let volumes = &self.state.volumes;
        let affinity = volumes.affinity_of(spec.id()).and_then(|it| it.host()).map(str::to_owned);
        let home = volumes.sets_named_in(spec).first().map(|it| it.host.to_string()).or(affinity);
        let is_bound = home.is_some()
            || spec.is_resident()
            || spec.is_on_every_agent()
            || spec.has_own_copies();
        let possible =
            offers.iter().filter(|it| home.as_ref().is_none_or(|home| **home == *it.host));
        for offer @ Offer { agent, resources, .. } in possible {
            // An offer that is of no use is not withheld either, so that the launch queue says what it lacks.
            let has_room = spec.is_resident()
                || matching::place(definition, offer, resources, &alone, &mut self.entropy).is_ok();
            if has_room
                && let Some(question) = self.machine_ports.survey.ask(
                    spec.id(),
                    Candidate { agent, is_bound },
                    self.now,
                )
            {
                self.join(&Role::from(volumes_core::ROLE));
                self.call(Call::Network {
                    agent: agent.clone(),
                    notice: Notice::TryPorts(question),
                });
            }
        }
    }

    fn held_ports(&self, app: &AppId) -> BTreeMap<AgentId, BTreeSet<Socket>> {
        let mut held = BTreeMap::<_, BTreeSet<_>>::new();
        let active = self.state.instances_of(app).filter(|it| it.condition.is_active());
        for (run, definition) in
            active.filter_map(|it| it.run.as_ref().zip(self.state.definition_of(it)))
        {
            let sockets = definition.spec.machine_ports().filter_map(|it| {
                Some(Socket { port: *run.ports.get(it.claim.mapping)?, ..it.socket })
            });
            held.entry(run.agent.clone()).or_default().extend(sockets);
        }
        held
    }

    fn withhold_offers(&mut self, app: &AppId) {
        let withheld = self.machine_ports.survey.withheld(app, self.now);
        if let Some(at) = withheld.values().min() {
            self.timers.arm(*at, Timer::MachinePorts(app.clone()));
        }
        self.machine_ports.withheld.insert(app.clone(), withheld.into_keys().collect());
    }

    pub(super) fn ports_tried(&mut self, agent: &AgentId, answer: &Answer) {
        self.subscription.wants_offers |= self.machine_ports.survey.answered(agent, answer);
    }

    /// Chooses the machine's ports for an instance that still counts as waiting.
    pub(super) fn take_machine_ports(
        &mut self,
        spec: &RunSpec,
        agent: &AgentId,
        ports: &mut [u16],
    ) {
        if spec.machine_ports().next().is_none() {
            return;
        }
        self.machine_ports.survey.launch(spec, agent, ports);
        if self.launches.waiting(spec.id()).nth(1).is_none() {
            self.machine_ports.survey.finish(spec.id());
        }
        self.withhold_offers(spec.id());
    }

    pub(super) fn release_machine_ports(&mut self, instance: &Instance, agent: &AgentId) {
        let definition = self.state.definition_of(instance);
        if definition.is_some_and(|it| it.spec.machine_ports().next().is_some()) {
            self.machine_ports.survey.ended(&instance.app, agent);
            self.subscription.wants_offers = true;
        }
    }
}
