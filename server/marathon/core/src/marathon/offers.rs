//! Matches offers with the apps that have instances waiting to launch.
//!
//! Offers are accepted or declined immediately. Matching is round-robin, one instance per offer per round, which
//! spreads instances across agents. Provisioned instances are stored before their ACCEPT call is sent.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::{AppId, Resources, identity};

use super::Marathon;
use super::instances::Write;
use crate::effect::{Call, Launch};
use crate::health::Checks;
use crate::instance::{Condition, Instance, Task};
use crate::matching::{self, Placement};
use crate::offer::Offer;
use crate::queue::{RejectReason, UnusedOffer};
use crate::run_spec::VersionedRunSpec;

/// An offer while it is being matched.
struct OfferInMatching {
    offer: Arc<Offer>,
    left: Resources,
    launches: Vec<Launch>,
    refused: BTreeMap<AppId, Vec<RejectReason>>,
    /// Whether every app has been tried and none fits the offer's remaining resources.
    is_done: bool,
}

/// The offers being matched, and the remaining budget of match attempts.
struct Pass {
    offers_in_matching: Vec<OfferInMatching>,
    attempts_left: usize,
}

impl Marathon {
    pub(super) fn offers(&mut self, offers: Vec<Offer>) {
        self.stop_vacating_offered(&offers);
        self.start_moves(&offers);
        let matching = |offer: Offer| OfferInMatching {
            left: offer.resources.clone(),
            offer: Arc::new(offer),
            launches: Vec::new(),
            refused: BTreeMap::new(),
            is_done: false,
        };
        let offers_in_matching = offers.into_iter().map(matching).collect();
        let mut pass = Pass { offers_in_matching, attempts_left: self.settings.max_match_attempts };
        while self.fill_one_round(&mut pass) {}
        for matching in &pass.offers_in_matching {
            self.record_statistics(matching);
        }
        self.accept_or_decline(pass.offers_in_matching);
    }

    /// Places at most one instance on each offer; returns whether any was placed.
    fn fill_one_round(&mut self, pass: &mut Pass) -> bool {
        let mut placed_any = false;
        for index in 0..pass.offers_in_matching.len() {
            let matching = &pass.offers_in_matching[index];
            if matching.is_done || matching.launches.len() >= self.settings.max_instances_per_offer
            {
                continue;
            }
            let Some(spreads) =
                self.fill(&mut pass.offers_in_matching[index], &mut pass.attempts_left)
            else {
                continue;
            };
            placed_any = true;
            // Placing an instance of an app with a GROUP_BY constraint changes how the app's instances are spread over
            // the constraint's values. Offers that were refused for this app may now satisfy the constraint, so try
            // them again.
            if let Some(app) = spreads {
                for matching in &mut pass.offers_in_matching {
                    matching.is_done &= matching.refused.remove(&app).is_none();
                }
            }
        }
        placed_any
    }

    /// Places one instance of any app on the offer. Returns `None` if nothing was placed. Otherwise returns
    /// `Some(Some(app))` if the placed app has a GROUP_BY constraint, or `Some(None)` if it has no such constraint.
    fn fill(
        &mut self,
        matching: &mut OfferInMatching,
        attempts_left: &mut usize,
    ) -> Option<Option<AppId>> {
        let mut app = self.launches.next_in_turn()?;
        let first = app.clone();
        loop {
            // If an app is already known not to fit this offer, skip the app without using up a match attempt
            // (`attempts_left`).
            if !matching.refused.contains_key(&app) {
                *attempts_left = attempts_left.checked_sub(1)?;
                if let Some(definition) = self.place(&app, matching) {
                    self.launches.end_turn(&app);
                    return Some(definition.spec.spreads().then_some(app));
                }
            }
            app = self.launches.after(&app)?;
            if app == first {
                matching.is_done = true;
                return None;
            }
        }
    }

    /// Places one instance of `app` on the offer, and returns the definition that the instance is launched with. If the
    /// app does not fit, records the reason instead.
    fn place(
        &mut self,
        app: &AppId,
        matching: &mut OfferInMatching,
    ) -> Option<Arc<VersionedRunSpec>> {
        let (instance, definition) = self.next_launch(app)?;
        if self.avoids(&matching.offer) {
            // Compat: report maintenance as the reason for refusing the offer. The original Marathon reports an
            // unfulfilled constraint instead, which hides the real cause.
            matching.refused.insert(app.clone(), vec![RejectReason::AgentMaintenance]);
            return None;
        }
        let planned = self.moves.of(app);
        if planned.is_some_and(|planned| planned.to != matching.offer.agent) {
            matching.refused.insert(app.clone(), vec![RejectReason::UnfulfilledConstraint]);
            return None;
        }
        let placed = self.instances_of(app);
        let placed = placed.values().map(|instance| &**instance);
        let placed =
            placed.filter(|instance| planned.is_none_or(|planned| planned.leaving != instance.id));
        let placed = placed.filter(|instance| !self.vacating.displaces(instance));
        let (offer, left) = (&matching.offer, &matching.left);
        match matching::place(&definition, offer, left, placed, &mut self.entropy) {
            Ok(placement) => {
                self.provision(&instance, &definition, matching, placement);
                Some(definition)
            }
            Err(reasons) => {
                matching.refused.insert(app.clone(), reasons);
                None
            }
        }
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
        let definition = self.held_definition(instance).or_else(|| self.state.tree.get(app))?;
        Some((Arc::clone(instance), Arc::clone(definition)))
    }

    /// Creates a task on this offer for an instance that is waiting to launch.
    fn provision(
        &mut self,
        instance: &Instance,
        definition: &Arc<VersionedRunSpec>,
        matching: &mut OfferInMatching,
        placement: Placement,
    ) {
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
            agent: matching.offer.agent.clone(),
            host: Arc::clone(&matching.offer.host),
            attributes: Arc::clone(&matching.offer.attributes),
            role: matching.offer.role.clone(),
            state: None,
            staged_at: wall,
            started_at: None,
            ports: placement.ports,
            addresses: Vec::new(),
            staging_progress: None,
        });
        matching.left = placement.left;
        let launch = Launch {
            instance: Arc::new(instance.clone()),
            definition: Arc::clone(definition),
            resources: placement.used,
            env_vars_prefix: Arc::clone(&self.settings.env_vars_prefix),
        };
        matching.launches.push(launch);
        self.watch_launch(&instance);
        self.backoffs.alive(&instance.app, self.now);
        self.put(instance, Write::Now);
    }

    /// Records whether each app could use the offer. `/v2/queue` shows these statistics.
    fn record_statistics(&mut self, matching: &OfferInMatching) {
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

    fn accept_or_decline(&mut self, offers_in_matching: Vec<OfferInMatching>) {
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
