//! Matches offers with the apps that have instances waiting to launch.
//!
//! Offers are accepted or declined immediately. Provisioned instances are stored before their ACCEPT call is sent.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::{AppId, Resources, Timestamp, identity};

use super::Marathon;
use super::instances::Write;
use crate::effect::{Call, Launch};
use crate::health::Checks;
use crate::instance::{Condition, Instance, Task};
use crate::matching::pass::{OfferInMatching, Pass, Placed, Queue, Turns};
use crate::matching::{self, Spread};
use crate::offer::Offer;
use crate::queue::{RejectReason, UnusedOffer};
use crate::run_spec::VersionedRunSpec;

/// The launch queue during one pass.
struct Launching<'a> {
    core: &'a mut Marathon,
    /// For each app that has been tried, the version that was, and the spread for its constraints.
    spreads: BTreeMap<AppId, (Timestamp, Spread)>,
}

impl Queue for Launching<'_> {
    type Launch = Launch;

    fn turns(&mut self) -> &mut Turns {
        &mut self.core.launches.launchable
    }

    fn place(
        &mut self,
        app: &AppId,
        offer: &Offer,
        left: &Resources,
    ) -> Option<Result<Placed<Launch>, Vec<RejectReason>>> {
        let core = &mut *self.core;
        let (instance, definition) = core.next_launch(app)?;
        if core.avoids(offer) {
            // Compat: report maintenance as the reason for refusing the offer. The original Marathon reports an
            // unfulfilled constraint instead, which hides the real cause.
            return Some(Err(vec![RejectReason::AgentMaintenance]));
        }
        if core.moves.of(app).is_some_and(|planned| planned.to != offer.agent) {
            return Some(Err(vec![RejectReason::UnfulfilledConstraint]));
        }
        if self.spreads.get(app).is_none_or(|(version, _)| *version != definition.version) {
            self.spreads.insert(app.clone(), (definition.version, core.spread(&definition)));
        }
        let (_, spread) = self.spreads.get_mut(app)?;
        let placement = matching::place(&definition, offer, left, spread, &mut core.entropy);
        Some(placement.map(|it| {
            spread.add(&definition, &offer.host, &offer.attributes);
            let launch = core.provision(&instance, &definition, offer, it.ports, it.used);
            Placed { launch, left: it.left, spreads: definition.spec.spreads() }
        }))
    }
}

impl Marathon {
    pub(super) fn offers(&mut self, offers: Vec<Offer>) {
        self.stop_vacating_offered(&offers);
        self.start_moves(&offers);
        let limits = &self.settings;
        let mut pass = Pass::new(offers, limits.max_match_attempts, limits.max_instances_per_offer);
        pass.run(&mut Launching { core: self, spreads: BTreeMap::new() });
        for matching in &pass.offers {
            self.record_statistics(matching);
        }
        self.accept_or_decline(pass.offers);
    }

    /// The spread of the app's instances, without those that are about to move.
    fn spread(&self, definition: &VersionedRunSpec) -> Spread {
        let app = definition.spec.id();
        let leaving = self.moves.of(app).map(|planned| &planned.leaving);
        let all = self.state.instances_of(app).map(|instance| &**instance);
        let stays = |it: &&Instance| leaving != Some(&it.id) && !self.vacating.displaces(it);
        Spread::of(definition, all.filter(stays))
    }

    /// The instance of `app` to launch next, with its definition.
    fn next_launch(&self, app: &AppId) -> Option<(Arc<Instance>, Arc<VersionedRunSpec>)> {
        let instances = self.state.instances.get(app)?;
        let waiting = || self.launches.waiting(app).filter_map(|id| instances.get(id));
        // Launch instances of the old version first, so that a canary that fits on no agent does not block them.
        let is_mixed = self
            .state
            .deployment_of(app)
            .is_some_and(|it| it.is_paused || it.staged.contains_key(app));
        let instance =
            if is_mixed { waiting().min_by_key(|it| it.version)? } else { waiting().next()? };
        let definition =
            self.state.held_definition(instance).or_else(|| self.state.tree.get(app))?;
        Some((Arc::clone(instance), Arc::clone(definition)))
    }

    /// Creates a task on this offer for an instance that is waiting to launch.
    fn provision(
        &mut self,
        instance: &Instance,
        definition: &Arc<VersionedRunSpec>,
        offer: &Offer,
        ports: Vec<u16>,
        resources: Resources,
    ) -> Launch {
        let (mut instance, wall) = (instance.clone(), self.wall());
        let is_gated = self.state.locks.contains_key(&instance.app)
            || self.vacating.concerns(&instance.app)
            || (instance.condition == Condition::Scheduled && instance.checks.blocks_traffic());
        instance.incarnation += 1;
        instance.version = definition.version;
        instance.condition = Condition::Provisioned;
        instance.since = wall;
        instance.healthy = None;
        instance.checks = Checks::of(&definition.spec);
        if is_gated {
            instance.checks.gate();
        }
        instance.task = Some(Task {
            id: identity::task_of(&instance.id, instance.incarnation),
            agent: offer.agent.clone(),
            host: Arc::clone(&offer.host),
            attributes: Arc::clone(&offer.attributes),
            role: offer.role.clone(),
            state: None,
            staged_at: wall,
            started_at: None,
            ports,
            addresses: Vec::new(),
            staging_progress: None,
        });
        let launch = Launch {
            instance: Arc::new(instance.clone()),
            definition: Arc::clone(definition),
            resources,
            env_vars_prefix: Arc::clone(&self.settings.env_vars_prefix),
        };
        self.watch_launch(&instance);
        self.backoffs.alive(&instance.app, self.now);
        self.put(instance, Write::Now);
        launch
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

    fn accept_or_decline(&mut self, offers_in_matching: Vec<OfferInMatching<Launch>>) {
        // If more instances are waiting, ask the master to re-offer the unused resources immediately.
        let refuse = if self.launches.is_idle() {
            self.settings.decline_offer_duration
        } else {
            Duration::ZERO
        };
        let mut declined = Vec::new();
        let mut untried = Vec::new();
        let is_idle = self.launches.is_idle();
        for matching in offers_in_matching {
            let offer = matching.offer.id.clone();
            if !matching.launches.is_empty() {
                self.call(Call::Accept { offer, launches: matching.launches, refuse });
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
