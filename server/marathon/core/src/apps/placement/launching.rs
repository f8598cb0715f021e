//! Chooses the next instance to launch and its number, and gives it a task once an offer fits.

use std::collections::BTreeSet;
use std::sync::Arc;

use matching::numbers::{Numbers, Tenure};
use matching::pass::OfferInMatching;
use matching::{Mounted, Spread};
use model::standing::Standing;
use model::{AppId, Resources, identity};

use crate::apps::handlers::{PlacementHandler, View};
use crate::apps::instances::Write;
use crate::effect::Launch;
use crate::health::Checks;
use crate::instance::{Condition, Instance, Run, Task};
use crate::offer::Offer;
use crate::queue::UnusedOffer;
use crate::run_spec::VersionedRunSpec;
use crate::spread::{spread_of, spread_of_residents};

/// What has been decided about a launch.
pub(crate) struct Launching<'a> {
    pub(crate) definition: &'a Arc<VersionedRunSpec>,
    pub(crate) offer: &'a Offer,
    pub(crate) ports: Vec<u16>,
    pub(crate) resources: Resources,
    pub(crate) standing: Standing,
    /// Its named volumes.
    pub(crate) mounted: Option<Mounted>,
}

impl View<'_> {
    /// The numbers as an instance sees them that is launched with `definition`.
    pub(crate) fn numbers(&self, definition: &VersionedRunSpec) -> Numbers {
        let (spec, mut held, mut waiting) = (&definition.spec, Vec::new(), Vec::new());
        // During a staged upgrade, old and new instances each have all numbers to themselves, unless those have volumes.
        let own = definition.info.last_config_change_at..=definition.version;
        let moving = self.agents.moves.of(spec.id()).map(|it| &it.leaving);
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
            } else if self
                .state
                .definition_for(it)
                .is_some_and(|it| it.version == definition.version || it.spec.has_own_copies())
            {
                waiting.push(it.number());
            }
        }
        let most = if spec.is_on_every_agent() { u32::MAX } else { spec.instances() };
        Numbers::new(most, held, &waiting)
    }

    /// The spread of the app's instances, without those that are about to move.
    pub(crate) fn spread(&self, definition: &VersionedRunSpec) -> Spread {
        if definition.spec.is_resident() {
            return spread_of_residents(definition, self.state);
        }
        if definition.spec.is_on_every_agent() {
            return Spread::new(definition);
        }
        let app = definition.spec.id();
        let leaving = self.agents.moves.of(app).map(|planned| &planned.leaving);
        let all = self.state.instances_of(app).map(|instance| &**instance);
        let stays = |it: &&Instance| leaving != Some(&it.id) && !self.displaces(it);
        spread_of(definition, all.filter(stays))
    }

    /// The instance of `app` to launch next, of those that may go to any agent.
    pub(crate) fn next_unbound(&self, app: &AppId) -> Option<Arc<Instance>> {
        let instances = self.state.instances.get(app)?;
        let waiting = self.tracking.launches.waiting(app).filter_map(|id| instances.get(id));
        let mut waiting = waiting.filter(|it| !it.is_resident());
        // Launch instances of the old version first, so that a canary that fits on no agent does not block them.
        let is_mixed = self
            .state
            .deployment_of(app)
            .is_some_and(|it| it.is_paused || it.staged.contains_key(app));
        if is_mixed { waiting.min_by_key(|it| it.version) } else { waiting.next() }.cloned()
    }
}

impl PlacementHandler<'_> {
    /// Creates a task on this offer for an instance that is waiting to launch.
    pub(crate) fn provision(&mut self, mut instance: Instance, launching: Launching<'_>) -> Launch {
        let Launching { definition, offer, mut ports, resources, standing, mounted } = launching;
        let wall = self.cx.wall;
        let is_gated = definition.spec.is_attached()
            || definition.spec.is_on_every_agent()
            || self.state.locks.contains_key(&instance.app)
            || definition.spec.autoscale().is_some()
            || self.agents.vacating.concerns(&instance.app)
            || (instance.condition == Condition::Scheduled && instance.checks.blocks_traffic());
        self.take_machine_ports(&definition.spec, &offer.agent, &mut ports);
        instance.incarnation += 1;
        instance.version = definition.version;
        instance.condition = Condition::Provisioned;
        instance.since = wall;
        instance.healthy = None;
        instance.checks = Checks::of(&definition.spec);
        if is_gated {
            instance.checks.gate();
        }
        instance.checks.awaited_ports =
            self.view().ports_to_await(&definition.spec, &instance, &ports);
        let tasks = definition.spec.workloads().iter().map(|workload| {
            let id = match &workload.name {
                Some(name) => identity::task_of_container(&instance.id, name, instance.incarnation),
                None => identity::task_of(&instance.id, instance.incarnation),
            };
            Task::new(id, Condition::Provisioned, None, wall)
        });
        instance.run = Some(Run {
            agent: offer.agent.clone(),
            host: Arc::clone(&offer.host),
            attributes: Arc::clone(&offer.attributes),
            role: offer.role.clone(),
            staged_at: wall,
            started_at: None,
            ports,
            addresses: Vec::new(),
            standing,
            tasks: tasks.collect(),
        });
        let launch = Launch {
            mounted,
            instance: Arc::new(instance.clone()),
            definition: Arc::clone(definition),
            resources,
            env_vars_prefix: Arc::clone(&self.settings.env_vars_prefix),
            has_enforced_role: self.state.tree.enforced_role(&instance.app).is_some(),
            synced: self.state.synced_paths(&definition.spec),
        };
        self.instances().watch_launch(&instance);
        self.tracking.backoffs.alive(&instance.app, self.cx.now);
        self.instances().put(instance, Write::Now);
        launch
    }

    /// Records whether each app could use the offer. `/v2/queue` shows these statistics.
    pub(crate) fn record_statistics(&mut self, matching: &OfferInMatching<Launch>) {
        let wall = self.cx.wall;
        let used: BTreeSet<&AppId> =
            matching.launches.iter().map(|launch| &launch.instance.app).collect();
        for app in &used {
            self.tracking.launches.statistics_mut(app).matched(&matching.offer.agent, wall);
        }
        for (app, reasons) in matching.refused.iter().filter(|(app, _)| !used.contains(app)) {
            let (offer, reasons) = (Arc::clone(&matching.offer), reasons.clone());
            self.tracking.launches.statistics_mut(app).rejected(UnusedOffer {
                offer,
                reasons,
                timestamp: wall,
            });
        }
    }
}
