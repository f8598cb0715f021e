//! Matches offers with the apps that have instances waiting to launch.
//!
//! Offers are accepted or declined immediately. Provisioned instances are stored before their ACCEPT call is sent.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use matching::numbers::Numbers;
use matching::pass::{OfferInMatching, Pass, Placed, Queue, Turns};
use matching::{Placement, Spread};
use model::standing::Standing;
use model::{AppId, OfferId, Resources, Role, Timestamp, identity};
use proto::mesos::v1::offer::Operation;
use volumes_core::Prepared;

use super::Marathon;
use super::instances::Write;
use crate::effect::{Call, Launch};
use crate::health::Checks;
use crate::instance::{Condition, Instance, Run, Task};
use crate::offer::Offer;
use crate::queue::{RejectReason, UnusedOffer};
use crate::roles::role_of;
use crate::run_spec::VersionedRunSpec;
use crate::spread::{spread_of, spread_of_residents};

/// How long the rest of an offer is withheld that was only used to give something back. If the master refuses that,
/// this is the pause before the next try.
const AFTER_UPKEEP: Duration = Duration::from_secs(1);

type Outcome = Option<Result<Placed<Launch>, Vec<RejectReason>>>;
type Operations = BTreeMap<OfferId, Vec<Operation>>;

/// The launch queue of one role during one pass.
struct Launching<'a> {
    core: &'a mut Marathon,
    role: &'a Role,
    /// For each app that has been tried, the version that was, and the spread for its constraints.
    spreads: BTreeMap<AppId, (Timestamp, Spread)>,
    /// For each service that has been tried, the version that was, and its numbers.
    numbers: BTreeMap<AppId, (Timestamp, Numbers)>,
    operations: &'a mut Operations,
}

impl Queue for Launching<'_> {
    type Launch = Launch;

    fn turns(&mut self) -> &mut Turns {
        self.core.launches.turns(self.role)
    }

    fn place(&mut self, app: &AppId, offer: &Offer, left: &Resources) -> Outcome {
        self.core.launches.waiting(app).next()?;
        if self.core.machine_ports.withholds(app, &offer.agent)
            || self.core.awaits_last_agent(app, &offer.agent)
        {
            return None;
        }
        let outcome = self.try_offer(app, offer, left);
        if let Some(known) = self.core.last_agents.get_mut(app) {
            self.core.subscription.wants_offers |=
                known.tried(&offer.agent, matches!(outcome, Some(Ok(_))));
        }
        outcome
    }
}

impl Launching<'_> {
    fn try_offer(&mut self, app: &AppId, offer: &Offer, left: &Resources) -> Outcome {
        let mut reasons = vec![RejectReason::NoCorrespondingReservationFound];
        let own = self
            .core
            .volumes
            .awaited_in(&offer.agent, left)
            .filter(|it| it.owner.app() == Some(app));
        for set in own.cloned().collect::<Vec<_>>() {
            let resident = Arc::clone(self.core.state.owner_of(&set)?);
            let definition = self.core.definition_for(&resident)?;
            match self.core.volumes.place(&set, &definition, offer, left) {
                Some(Ok(placement)) => {
                    return self.launch(
                        &resident,
                        &definition,
                        offer,
                        placement,
                        Standing::default(),
                    );
                }
                Some(Err(own)) => reasons = own,
                None => {}
            }
        }
        let core = &mut *self.core;
        let Some(instance) = core.next_unbound(app) else { return Some(Err(reasons)) };
        let definition = core.definition_for(&instance)?;
        if definition.spec.is_resident() && core.volumes.awaits_data(app) {
            return Some(Err(reasons));
        }
        let standing = core.standing_on(&definition.spec, offer);
        let is_bound = core.state.volumes.affinity_of(app).is_some_and(|it| it.host().is_some());
        let Some(standing) = standing else {
            // A machine is chosen only if the service fits there, and that is the reason to show.
            let misfit = || {
                let alone = Spread::new(&definition);
                matching::place(&definition, offer, left, &alone, &mut core.entropy).err()
            };
            return Some(Err((!is_bound).then(misfit).flatten().unwrap_or(reasons)));
        };
        let (has_mounts, has_own) =
            (definition.spec.has_mounts(), definition.spec.has_own_copies());
        let mut number = if has_own { self.number_at_home(&definition, offer) } else { None };
        let core = &mut *self.core;
        if (has_mounts || has_own)
            && core.volumes.mounted_for(&definition.spec, number, &offer.agent).is_none()
        {
            // A volume gets no agent on which its user does not fit, and that is the reason to show.
            if core.state.volumes.sets_named_in(&definition.spec).is_empty() {
                let spread = if has_mounts {
                    &Spread::new(&definition)
                } else {
                    spread_in(&mut self.spreads, core, &definition)
                };
                reasons = matching::place(&definition, offer, left, spread, &mut core.entropy)
                    .err()
                    .unwrap_or(reasons);
            }
            return Some(Err(reasons));
        }
        if core.avoids(offer) && !(is_bound || has_mounts || core.state.has_own_data(app, number)) {
            // Compat: report maintenance as the reason for refusing the offer. The original Marathon reports an
            // unfulfilled constraint instead, which hides the real cause.
            return Some(Err(vec![RejectReason::AgentMaintenance]));
        }
        if core.moves.of(app).is_some_and(|planned| planned.to != offer.agent) {
            return Some(Err(vec![RejectReason::UnfulfilledConstraint]));
        }
        if definition.spec.is_on_every_agent() && !core.is_vacant(app, &offer.agent) {
            return None;
        }
        if role_of(&definition.spec) != *self.role {
            return Some(Err(vec![RejectReason::UnfulfilledRole]));
        }
        if definition.spec.is_numbered() && !has_own {
            number = self.numbers_of(&definition).choose(instance.number());
            if number.is_none() {
                return Some(Err(reasons));
            }
        }
        let (core, alone) = (&mut *self.core, Spread::new(&definition));
        let spread = spread_in(&mut self.spreads, core, &definition);
        // Its volumes have been spread, so it need not wait for its turn under GROUP_BY.
        let is_placed = has_own && !spread.is_full(&definition, &offer.host, &offer.attributes);
        match matching::place(
            &definition,
            offer,
            left,
            if is_placed { &alone } else { spread },
            &mut core.entropy,
        ) {
            Ok(placement) => {
                spread.add(&definition, &offer.host, &offer.attributes);
                if let Some(number) = number {
                    self.numbers_of(&definition).take(number);
                }
                self.launch(
                    &instance,
                    &definition,
                    offer,
                    placement,
                    Standing { number, ..standing },
                )
            }
            Err(reasons) => Some(Err(reasons)),
        }
    }
}

/// The spread for the constraints of `definition`, which is counted once in a pass.
fn spread_in<'a>(
    all: &'a mut BTreeMap<AppId, (Timestamp, Spread)>,
    core: &Marathon,
    definition: &VersionedRunSpec,
) -> &'a mut Spread {
    let count = || (definition.version, core.spread(definition));
    let known = all.entry(definition.spec.id().clone()).or_insert_with(count);
    if known.0 != definition.version {
        *known = count();
    }
    &mut known.1
}

impl Launching<'_> {
    fn numbers_of(&mut self, definition: &VersionedRunSpec) -> &mut Numbers {
        let count = || (definition.version, self.core.numbers(definition));
        let known = self.numbers.entry(definition.spec.id().clone()).or_insert_with(count);
        if known.0 != definition.version {
            *known = count();
        }
        &mut known.1
    }

    /// A free number whose own volumes are ready on the agent of `offer`.
    fn number_at_home(&mut self, definition: &VersionedRunSpec, offer: &Offer) -> Option<u32> {
        let awaited = self.core.volumes.numbers_awaited_on(definition.spec.id(), &offer.agent);
        awaited.into_iter().find(|it| {
            !self.numbers_of(definition).is_held(*it)
                && self
                    .core
                    .volumes
                    .mounted_for(&definition.spec, Some(*it), &offer.agent)
                    .is_some()
        })
    }

    fn launch(
        &mut self,
        instance: &Instance,
        definition: &Arc<VersionedRunSpec>,
        offer: &Offer,
        placement: Placement,
        standing: Standing,
    ) -> Outcome {
        if self.core.is_rehearsal() && definition.spec.external_volumes().next().is_some() {
            return Some(Err(vec![RejectReason::NoCorrespondingReservationFound]));
        }
        if definition.spec.is_on_every_agent() {
            self.core.fill_vacancy(&instance.app, &offer.agent);
        }
        let launch = if definition.spec.is_resident() {
            // After a restore of the masters, the disk knows of later runs than the instance does.
            let used = self
                .core
                .state
                .volumes_of(instance)
                .filter(|it| it.is_confirmed)
                .map_or(0, |it| it.incarnation);
            let incarnation = instance.incarnation.max(used);
            let run = (&instance.id, incarnation + 1);
            let Prepared { volumes, operations, resources } = self
                .core
                .with_volumes(|it| it.prepare(run, &definition.spec, offer, &placement))?;
            self.operations.entry(offer.id.clone()).or_default().extend(operations);
            let data_since = self.core.state.volumes_of(instance).map(|it| it.created_at);
            let instance = Instance { volumes, data_since, incarnation, ..instance.clone() };
            self.core.provision(&instance, definition, offer, placement.ports, resources, standing)
        } else {
            self.core.provision(
                instance,
                definition,
                offer,
                placement.ports,
                placement.used,
                standing,
            )
        };
        let (spreads, bytes) = (definition.spec.spreads(), definition.spec.config_bytes());
        Some(Ok(Placed { launch, left: placement.left, spreads, bytes }))
    }
}

impl Marathon {
    pub(super) fn offers(&mut self, mut offers: Vec<Offer>) {
        offers.iter_mut().for_each(|it| self.mark_if_detached(it));
        self.stop_vacating_offered(&offers);
        self.catch_up();
        self.survey_ports(&offers);
        self.place_waiting(&offers);
        self.start_moves(&offers);
        let mut by_role = BTreeMap::<Role, Vec<Offer>>::new();
        offers.into_iter().for_each(|it| by_role.entry(it.role.clone()).or_default().push(it));
        for (role, mut offers) in by_role {
            let mut operations = Operations::new();
            if volumes_core::is_role(&role) {
                operations = self.with_volumes(|it| it.offered(&role, &mut offers));
            }
            self.use_offers(&role, offers, operations);
        }
    }

    fn use_offers(&mut self, role: &Role, offers: Vec<Offer>, mut operations: Operations) {
        let limits = &self.settings;
        let bound = |offer: &Offer| {
            Vec::from_iter(
                self.volumes
                    .awaited_in(&offer.agent, &offer.resources)
                    .filter_map(|it| it.owner.app().cloned())
                    .chain(self.volumes.awaiting(&offer.agent))
                    .chain(self.missing_on(&offer.agent).cloned()),
            )
        };
        let owners: Vec<_> = offers.iter().map(bound).collect();
        let mut pass = Pass::new(offers, limits.max_match_attempts, limits.max_instances_per_offer);
        let mut queue = Launching {
            core: self,
            role,
            spreads: BTreeMap::new(),
            numbers: BTreeMap::new(),
            operations: &mut operations,
        };
        for (at, apps) in owners.iter().enumerate() {
            apps.iter().for_each(|app| pass.out_of_turn(at, app, &mut queue));
        }
        pass.run(&mut queue);
        for matching in &pass.offers {
            self.record_statistics(matching);
            self.note_refusals(matching);
        }
        self.accept_or_decline(role, pass.offers, operations);
    }

    /// The spread of the app's instances, without those that are about to move.
    fn spread(&self, definition: &VersionedRunSpec) -> Spread {
        if definition.spec.is_resident() {
            return spread_of_residents(definition, &self.state);
        }
        if definition.spec.is_on_every_agent() {
            return Spread::new(definition);
        }
        let app = definition.spec.id();
        let leaving = self.moves.of(app).map(|planned| &planned.leaving);
        let all = self.state.instances_of(app).map(|instance| &**instance);
        let stays = |it: &&Instance| leaving != Some(&it.id) && !self.displaces(it);
        spread_of(definition, all.filter(stays))
    }

    /// The instance of `app` to launch next, of those that may go to any agent.
    pub(super) fn next_unbound(&self, app: &AppId) -> Option<Arc<Instance>> {
        let instances = self.state.instances.get(app)?;
        let waiting = self.launches.waiting(app).filter_map(|id| instances.get(id));
        let mut waiting = waiting.filter(|it| !it.is_resident());
        // Launch instances of the old version first, so that a canary that fits on no agent does not block them.
        let is_mixed = self
            .state
            .deployment_of(app)
            .is_some_and(|it| it.is_paused || it.staged.contains_key(app));
        if is_mixed { waiting.min_by_key(|it| it.version) } else { waiting.next() }.cloned()
    }

    /// The definition with which an instance is launched next.
    pub(super) fn definition_for(&self, instance: &Instance) -> Option<Arc<VersionedRunSpec>> {
        self.state.held_definition(instance).or_else(|| self.state.tree.get(&instance.app)).cloned()
    }

    /// Creates a task on this offer for an instance that is waiting to launch.
    fn provision(
        &mut self,
        instance: &Instance,
        definition: &Arc<VersionedRunSpec>,
        offer: &Offer,
        mut ports: Vec<u16>,
        resources: Resources,
        standing: Standing,
    ) -> Launch {
        let (mut instance, wall) = (instance.clone(), self.wall());
        let is_gated = definition.spec.is_attached()
            || definition.spec.is_on_every_agent()
            || self.state.locks.contains_key(&instance.app)
            || definition.spec.autoscale().is_some()
            || self.vacating.concerns(&instance.app)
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
        instance.checks.awaited_ports = self.ports_to_await(&definition.spec, &instance, &ports);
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
            mounted: self.volumes.mounted_for(&definition.spec, instance.number(), &offer.agent),
            instance: Arc::new(instance.clone()),
            definition: Arc::clone(definition),
            resources,
            env_vars_prefix: Arc::clone(&self.settings.env_vars_prefix),
            has_enforced_role: self.state.tree.enforced_role(&instance.app).is_some(),
            synced: self.state.synced_paths(&definition.spec),
        };
        self.watch_launch(&instance);
        self.backoffs.alive(&instance.app, self.now);
        self.put(instance, Write::Now);
        launch
    }

    /// An instance that does not fit beside its own volumes gets others, once the agent has said that those have no writes.
    fn note_refusals(&mut self, matching: &OfferInMatching<Launch>) {
        let (agent, tree) = (&matching.offer.agent, &self.state.tree);
        let refused =
            matching.refused.keys().filter(|app| self.launches.waiting(app).next().is_some());
        let own = refused.filter_map(|app| tree.get(app)).filter(|it| it.spec.has_own_copies());
        if own.filter(|it| self.volumes.note_refusal(&it.spec, agent)).count() > 0 {
            self.ask_for_writes(agent);
        }
    }

    /// Records whether each app could use the offer. `/v2/queue` shows these statistics.
    fn record_statistics(&mut self, matching: &OfferInMatching<Launch>) {
        let wall = self.wall();
        let used: BTreeSet<&AppId> =
            matching.launches.iter().map(|launch| &launch.instance.app).collect();
        for app in &used {
            self.launches.statistics_mut(app).matched(&matching.offer.agent, wall);
        }
        for (app, reasons) in matching.refused.iter().filter(|(app, _)| !used.contains(app)) {
            let (offer, reasons) = (Arc::clone(&matching.offer), reasons.clone());
            self.launches.statistics_mut(app).rejected(UnusedOffer {
                offer,
                reasons,
                timestamp: wall,
            });
        }
    }

    fn accept_or_decline(
        &mut self,
        role: &Role,
        offers: Vec<OfferInMatching<Launch>>,
        mut operations: Operations,
    ) {
        let is_idle = self.launches.is_idle(role);
        // If more instances are waiting, ask the master to re-offer the unused resources immediately.
        let refuse = if is_idle { self.settings.decline_offer_duration } else { Duration::ZERO };
        let mut declined = Vec::new();
        let mut untried = Vec::new();
        for matching in offers {
            let (offer, launches) = (matching.offer.id.clone(), matching.launches);
            let operations = operations.remove(&offer).unwrap_or_default();
            if !launches.is_empty() || !operations.is_empty() {
                let is_upkeep =
                    launches.is_empty() || operations.iter().any(|it| it.destroy.is_some());
                let refuse = if is_upkeep { AFTER_UPKEEP } else { refuse };
                self.call(Call::Accept { offer, operations, launches, refuse });
            } else if matching.is_done || is_idle {
                declined.push(offer);
            } else {
                untried.push(offer);
            }
        }
        let long = self.settings.decline_offer_duration;
        // Decline the `untried` offers for only a short time, because matching stopped before every app was tried on
        // them.
        for (offers, refuse) in [(declined, long), (untried, self.settings.short_decline_duration)]
        {
            if !offers.is_empty() {
                self.call(Call::Decline { offers, refuse });
            }
        }
    }
}
