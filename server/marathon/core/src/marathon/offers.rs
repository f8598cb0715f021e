//! Matches offers with the apps that have instances waiting to launch.
//!
//! Offers are accepted or declined immediately. Provisioned instances are stored before their ACCEPT call is sent.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use matching::numbers::Numbers;
use matching::pass::{OfferInMatching, Pass, Placed, Queue, Turns};
use matching::{Placement, Spread};
use model::standing::Standing;
use model::{AppId, OfferId, Resources, Role, Timestamp};
use proto::mesos::v1::offer::Operation;

use super::Marathon;
use crate::apps::Launching;
use crate::effect::{Call, Launch};
use crate::instance::Instance;
use crate::offer::Offer;
use crate::queue::RejectReason;
use crate::roles::role_of;
use crate::run_spec::VersionedRunSpec;

/// How long the rest of an offer is withheld that was only used to give something back. If the master refuses that,
/// this is the pause before the next try.
const AFTER_UPKEEP: Duration = Duration::from_secs(1);

/// A launch, or why the offer does not fit. `None` if the app has no use for it, which is no news.
type Outcome = Option<Result<Placed<Launch>, Vec<RejectReason>>>;
type Operations = BTreeMap<OfferId, Vec<Operation>>;

/// The launch queue of one role during one pass over offers.
struct Matcher<'a> {
    core: &'a mut Marathon,
    role: &'a Role,
    spreads: PerVersion<Spread>,
    numbers: PerVersion<Numbers>,
    operations: &'a mut Operations,
}

/// For each app that has been tried, something that is counted once in a pass, with the version that it was counted for.
struct PerVersion<T>(BTreeMap<AppId, (Timestamp, T)>);

impl<T> PerVersion<T> {
    fn get(&mut self, definition: &VersionedRunSpec, count: impl Fn() -> T) -> &mut T {
        let fresh = || (definition.version, count());
        let known = self.0.entry(definition.spec.id().clone()).or_insert_with(fresh);
        if known.0 != definition.version {
            *known = fresh();
        }
        &mut known.1
    }
}

fn rejected(reason: RejectReason) -> Outcome {
    Some(Err(vec![reason]))
}

impl Queue for Matcher<'_> {
    type Launch = Launch;

    fn turns(&mut self) -> &mut Turns {
        self.core.apps.get_mut().tracking.launches.turns(self.role)
    }

    fn place(&mut self, app: &AppId, offer: &Offer, left: &Resources) -> Outcome {
        let (tracking, agent) = (&self.core.apps.tracking, &offer.agent);
        tracking.launches.waiting(app).next()?;
        if tracking.machine_ports.withholds(app, agent)
            || self.core.with_apps(|apps| apps.placement().awaits_last_agent(app, agent))
        {
            return None;
        }
        let outcome = self.try_offer(app, offer, left);
        let has_fitted = matches!(outcome, Some(Ok(_)));
        self.core.with_apps(|apps| apps.placement().note_attempt(app, agent, has_fitted));
        outcome
    }
}

impl Matcher<'_> {
    /// Instances whose persistent volumes are in the offer come first.
    fn try_offer(&mut self, app: &AppId, offer: &Offer, left: &Resources) -> Outcome {
        let mut reasons = vec![RejectReason::NoCorrespondingReservationFound];
        let awaited = self.core.volumes.awaited_in(self.core.volumes.context(), &offer.agent, left);
        for set in Vec::from_iter(awaited.filter(|set| set.owner.app() == Some(app)).cloned()) {
            let resident = Arc::clone(self.core.state.owner_of(&set)?);
            let definition = self.core.state.definition_for(&resident)?;
            match self.core.volumes.get_mut().place(&set, &definition, offer, left) {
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
        match self.core.view().next_unbound(app) {
            Some(instance) => self.try_unbound(&instance, offer, left, reasons),
            None => Some(Err(reasons)),
        }
    }

    /// Tries an instance that has no persistent volumes yet. `reasons` are given if there is none of its own.
    fn try_unbound(
        &mut self,
        instance: &Instance,
        offer: &Offer,
        left: &Resources,
        reasons: Vec<RejectReason>,
    ) -> Outcome {
        let definition = self.core.state.definition_for(instance)?;
        let (app, spec) = (&instance.app, &definition.spec);
        if spec.is_resident() && self.core.volumes.awaits_data(app) {
            return Some(Err(reasons));
        }
        let alone = Spread::new(&definition);
        let affinity = self.core.state.volumes.affinity_of(app);
        let has_machine = affinity.is_some_and(|affinity| affinity.host().is_some());
        let Some(standing) = self.core.standing_on(spec, offer) else {
            // A machine is chosen only if the service fits there, and that is the reason to show.
            let misfit =
                (!has_machine).then(|| self.core.fit(&definition, offer, left, &alone).err());
            return Some(Err(misfit.flatten().unwrap_or(reasons)));
        };
        let (has_mounts, has_own_volumes) = (spec.has_mounts(), spec.has_own_copies());
        let mut number = has_own_volumes.then(|| self.number_at_home(&definition, offer)).flatten();
        if (has_mounts || has_own_volumes)
            && self.core.mounted_for(spec, number, &offer.agent).is_none()
        {
            if !self.core.state.volumes.sets_named_in(spec).is_empty() {
                return Some(Err(reasons));
            }
            // A volume gets no agent on which its user does not fit, and that is the reason to show.
            let spread = if has_mounts {
                &alone
            } else {
                self.spreads.get(&definition, || self.core.view().spread(&definition))
            };
            return Some(Err(self
                .core
                .fit(&definition, offer, left, spread)
                .err()
                .unwrap_or(reasons)));
        }

        let view = self.core.view();
        let must_be_here =
            || has_machine || has_mounts || self.core.state.has_own_data(app, number);
        if view.avoids(offer) && !must_be_here() {
            // Compat: report maintenance as the reason for refusing the offer. The original Marathon reports an
            // unfulfilled constraint instead, which hides the real cause.
            return rejected(RejectReason::AgentMaintenance);
        }
        if self.core.apps.agents.moves.of(app).is_some_and(|planned| planned.to != offer.agent) {
            return rejected(RejectReason::UnfulfilledConstraint);
        }
        if spec.is_on_every_agent() && !view.is_vacant(app, &offer.agent) {
            return None;
        }
        if role_of(spec) != *self.role {
            return rejected(RejectReason::UnfulfilledRole);
        }
        if spec.is_numbered() && !has_own_volumes {
            number = self.numbers_of(&definition).choose(instance.number());
            if number.is_none() {
                return Some(Err(reasons));
            }
        }

        let spread = self.spreads.get(&definition, || self.core.view().spread(&definition));
        // Its volumes have been spread, so it need not wait for its turn under GROUP_BY.
        let is_placed =
            has_own_volumes && !spread.is_full(&definition, &offer.host, &offer.attributes);
        let placement = match self.core.fit(
            &definition,
            offer,
            left,
            if is_placed { &alone } else { spread },
        ) {
            Ok(placement) => placement,
            Err(reasons) => return Some(Err(reasons)),
        };
        spread.add(&definition, &offer.host, &offer.attributes);
        if let Some(number) = number {
            self.numbers_of(&definition).take(number);
        }
        self.launch(instance, &definition, offer, placement, Standing { number, ..standing })
    }

    fn numbers_of(&mut self, definition: &VersionedRunSpec) -> &mut Numbers {
        self.numbers.get(definition, || self.core.view().numbers(definition))
    }

    /// A free number whose own volumes are ready on the agent of `offer`.
    fn number_at_home(&mut self, definition: &VersionedRunSpec, offer: &Offer) -> Option<u32> {
        let awaited = self.core.volumes.numbers_awaited_on(definition.spec.id(), &offer.agent);
        awaited.into_iter().find(|&number| {
            !self.numbers_of(definition).is_held(number)
                && self.core.mounted_for(&definition.spec, Some(number), &offer.agent).is_some()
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
        let (core, spec) = (&mut *self.core, &definition.spec);
        if core.is_rehearsal() && spec.external_volumes().next().is_some() {
            return rejected(RejectReason::NoCorrespondingReservationFound);
        }
        if spec.is_on_every_agent() {
            core.with_apps(|apps| apps.placement().fill_vacancy(&instance.app, &offer.agent));
        }
        let mut instance = instance.clone();
        let resources = if spec.is_resident() {
            // After a restore of the masters, the disk knows of later runs than the instance does.
            let set = core.state.volumes_of(&instance).filter(|set| set.is_confirmed);
            instance.incarnation = instance.incarnation.max(set.map_or(0, |set| set.incarnation));
            let run = (&instance.id, instance.incarnation + 1);
            let prepared =
                core.with_volumes(|volumes, cx| volumes.prepare(cx, run, spec, offer, &placement))?;
            self.operations.entry(offer.id.clone()).or_default().extend(prepared.operations);
            instance.data_since = core.state.volumes_of(&instance).map(|set| set.created_at);
            instance.volumes = prepared.volumes;
            prepared.resources
        } else {
            placement.used
        };
        let mounted = core.mounted_for(spec, standing.number, &offer.agent);
        let launching =
            Launching { definition, offer, ports: placement.ports, resources, standing, mounted };
        let launch = core.with_apps(|apps| apps.placement().provision(instance, launching));
        Some(Ok(Placed {
            launch,
            left: placement.left,
            spreads: spec.spreads(),
            bytes: spec.config_bytes(),
        }))
    }
}

impl Marathon {
    pub(super) fn offers(&mut self, mut offers: Vec<Offer>) {
        self.mark_detached(&mut offers);
        self.with_apps(|apps| {
            apps.placement().stop_vacating_offered(&offers);
            apps.catch_up();
            apps.placement().survey_ports(&offers);
        });
        self.place_waiting(&offers);
        self.with_apps(|apps| apps.placement().start_moves(&offers));
        let mut by_role = BTreeMap::<Role, Vec<Offer>>::new();
        offers
            .into_iter()
            .for_each(|offer| by_role.entry(offer.role.clone()).or_default().push(offer));
        for (role, mut offers) in by_role {
            let mut operations = Operations::new();
            if volumes_core::is_role(&role) {
                operations =
                    self.with_volumes(|volumes, cx| volumes.offered(cx, &role, &mut offers));
            }
            self.use_offers(&role, offers, operations);
        }
    }

    fn use_offers(&mut self, role: &Role, offers: Vec<Offer>, mut operations: Operations) {
        let waiting = Vec::from_iter(offers.iter().map(|offer| self.apps_waiting_for(offer)));
        let mut pass = Pass::new(
            offers,
            self.settings.max_match_attempts,
            self.settings.max_instances_per_offer,
        );
        let (spreads, numbers) = (PerVersion(BTreeMap::new()), PerVersion(BTreeMap::new()));
        let mut queue = Matcher { core: self, role, spreads, numbers, operations: &mut operations };
        for (offer, apps) in waiting.iter().enumerate() {
            apps.iter().for_each(|app| pass.out_of_turn(offer, app, &mut queue));
        }
        pass.run(&mut queue);
        for matching in &pass.offers {
            self.with_apps(|apps| apps.placement().record_statistics(matching));
            self.note_refusals(matching);
        }
        self.accept_or_decline(role, pass.offers, operations);
    }

    /// The apps that need the agent of `offer` and no other, and so are tried before their turn.
    fn apps_waiting_for(&self, offer: &Offer) -> Vec<AppId> {
        let sets = self.volumes.awaited_in(self.volumes.context(), &offer.agent, &offer.resources);
        let residents = sets.filter_map(|set| set.owner.app().cloned());
        let users = self.volumes.awaiting(&offer.agent);
        residents.chain(users).chain(self.view().missing_on(&offer.agent).cloned()).collect()
    }

    /// Finds room for an instance of `definition` in what is `left` of `offer`.
    fn fit(
        &mut self,
        definition: &VersionedRunSpec,
        offer: &Offer,
        left: &Resources,
        spread: &Spread,
    ) -> Result<Placement, Vec<RejectReason>> {
        matching::place(definition, offer, left, spread, &mut self.apps.get_mut().entropy)
    }

    /// An instance that does not fit beside its own volumes gets others, once the agent has said that those have no writes.
    fn note_refusals(&mut self, matching: &OfferInMatching<Launch>) {
        let agent = &matching.offer.agent;
        let mut is_refused_at_home = false;
        for app in matching.refused.keys() {
            let waits = self.apps.tracking.launches.waiting(app).next().is_some();
            if let Some(definition) =
                self.state.tree.get(app).filter(|it| waits && it.spec.has_own_copies()).cloned()
            {
                is_refused_at_home |= self
                    .with_volumes(|volumes, cx| volumes.note_refusal(cx, &definition.spec, agent));
            }
        }
        if is_refused_at_home {
            self.ask_for_writes(agent);
        }
    }

    fn accept_or_decline(
        &mut self,
        role: &Role,
        offers: Vec<OfferInMatching<Launch>>,
        mut operations: Operations,
    ) {
        let is_idle = self.apps.tracking.launches.is_idle(role);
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
                self.outbox.call(Call::Accept { offer, operations, launches, refuse });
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
                self.outbox.call(Call::Decline { offers, refuse });
            }
        }
    }
}
