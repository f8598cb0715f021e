//! Asks agents whether the ports are free that an instance would open on their machines, and launches accordingly.

use std::collections::{BTreeMap, BTreeSet};

use matching::Spread;
use model::{AgentId, AppId};
use network_core::survey::{Candidate, Survey};
use overlay::messages::Notice;
use overlay::ports::{Answer, Socket};

use crate::apps::handlers::PlacementHandler;
use crate::apps::{Event, Timer};
use crate::offer::Offer;
use crate::run_spec::{RunSpec, VersionedRunSpec};

#[derive(Debug, Default)]
pub(crate) struct MachinePorts {
    pub(crate) survey: Survey,
    /// During a pass, the agents whose offers each app may not use yet.
    withheld: BTreeMap<AppId, BTreeSet<AgentId>>,
}

impl MachinePorts {
    pub(crate) fn withholds(&self, app: &AppId, agent: &AgentId) -> bool {
        self.withheld.get(app).is_some_and(|it| it.contains(agent))
    }
}

impl PlacementHandler<'_> {
    /// Asks the agents of `offers` about the ports of the apps that wait. This has to come before a new volume or a path
    /// binds an app to one of those agents.
    pub(crate) fn survey_ports(&mut self, offers: &[Offer]) {
        let (launches, tree) = (&self.tracking.launches, &self.state.tree);
        let waits = |app: &AppId| launches.waiting(app).next().is_some();
        self.tracking.machine_ports.survey.tidy(waits, |app| tree.get(app).is_some());
        self.tracking.machine_ports.withheld.clear();
        let apps = self.tracking.launches.launchable().filter_map(|it| self.state.tree.get(it));
        let apps = apps.filter(|it| it.spec.machine_ports().next().is_some());
        for definition in Vec::from_iter(apps.cloned()) {
            self.ask_for_ports(&definition, offers);
            self.withhold_offers(definition.spec.id());
        }
        self.cx.emit(Event::OffersWithheld(self.tracking.machine_ports.withheld.clone()));
    }

    fn ask_for_ports(&mut self, definition: &VersionedRunSpec, offers: &[Offer]) {
        let (spec, alone) = (&definition.spec, Spread::new(definition));
        let (held, id) = (self.held_ports(spec.id()), self.entropy.next_u64());
        self.tracking.machine_ports.survey.begin(spec, held, (self.cx.now, id));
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
                || matching::place(definition, offer, resources, &alone, self.entropy).is_ok();
            if has_room
                && let Some(question) = self.tracking.machine_ports.survey.ask(
                    spec.id(),
                    Candidate { agent, is_bound },
                    self.cx.now,
                )
            {
                self.cx.join_role();
                self.cx.send(agent, Notice::TryPorts(question));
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
        let withheld = self.tracking.machine_ports.survey.withheld(app, self.cx.now);
        if let Some(at) = withheld.values().min() {
            self.cx.timers.arm(*at, Timer::MachinePorts(app.clone()));
        }
        self.tracking.machine_ports.withheld.insert(app.clone(), withheld.into_keys().collect());
    }

    pub(crate) fn ports_tried(&mut self, agent: &AgentId, answer: &Answer) {
        if self.tracking.machine_ports.survey.answered(agent, answer) {
            self.cx.want_offers();
        }
    }

    /// Chooses the machine's ports for an instance that still counts as waiting.
    pub(crate) fn take_machine_ports(
        &mut self,
        spec: &RunSpec,
        agent: &AgentId,
        ports: &mut [u16],
    ) {
        if spec.machine_ports().next().is_none() {
            return;
        }
        self.tracking.machine_ports.survey.launch(spec, agent, ports);
        if self.tracking.launches.waiting(spec.id()).nth(1).is_none() {
            self.tracking.machine_ports.survey.finish(spec.id());
        }
        self.withhold_offers(spec.id());
    }
}
