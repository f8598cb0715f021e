//! Matches offers with the apps that have something to launch.
//!
//! Offers are answered immediately. Matching is round-robin, one instance per offer per round, which spreads instances
//! across agents. Provisioned instances are written before their ACCEPT is sent.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;

use model::{AppId, Resources};

use super::Marathon;
use super::instances::Write;
use crate::effect::{Call, Launch};
use crate::health::Checks;
use crate::identity;
use crate::instance::{Condition, Task};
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
    /// Every app has been tried, and none fits into what is left.
    is_done: bool,
}

/// The offers being matched, and the remaining budget of match attempts.
struct Pass {
    offers_in_matching: Vec<OfferInMatching>,
    questions: usize,
}

impl Marathon {
    pub(super) fn offers(&mut self, offers: Vec<Offer>) {
        let matching = |offer: Offer| OfferInMatching {
            left: offer.resources.clone(),
            offer: Arc::new(offer),
            launches: Vec::new(),
            refused: BTreeMap::new(),
            is_done: false,
        };
        let offers_in_matching = offers.into_iter().map(matching).collect();
        let mut pass = Pass { offers_in_matching, questions: self.settings.max_match_questions };
        while self.fill_one_round(&mut pass) {}
        for matching in &pass.offers_in_matching {
            self.count(matching);
        }
        self.answer(pass.offers_in_matching);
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
            let Some(spreads) = self.fill(&mut pass.offers_in_matching[index], &mut pass.questions)
            else {
                continue;
            };
            placed_any = true;
            // An app with a GROUP_BY constraint may now fit offers that it did not fit before.
            if let Some(app) = spreads {
                for matching in &mut pass.offers_in_matching {
                    matching.is_done &= matching.refused.remove(&app).is_none();
                }
            }
        }
        placed_any
    }

    /// Places one instance of any app on the offer. Returns `None` if nothing was placed. Otherwise the inner value
    /// names the app if it has a GROUP_BY constraint.
    ///
    /// Apps take turns so that none starves: matching starts after the most recently placed app.
    fn fill(
        &mut self,
        matching: &mut OfferInMatching,
        questions: &mut usize,
    ) -> Option<Option<AppId>> {
        let mut asked = self.next_launchable(self.last_placed.as_ref())?;
        let first = asked.clone();
        loop {
            // Skipping an app that is known not to fit does not count against the `questions` budget.
            if !matching.refused.contains_key(&asked) {
                *questions = questions.checked_sub(1)?;
                if let Some(definition) = self.place(&asked, matching) {
                    self.last_placed = Some(asked.clone());
                    return Some(definition.spec.spreads().then_some(asked));
                }
            }
            asked = self.next_launchable(Some(&asked))?;
            if asked == first {
                matching.is_done = true;
                return None;
            }
        }
    }

    /// Places one instance of `app` on the offer and returns the definition that it is launched with, or records why
    /// it does not fit.
    fn place(
        &mut self,
        app: &AppId,
        matching: &mut OfferInMatching,
    ) -> Option<Arc<VersionedRunSpec>> {
        let definition = self.launch_definition(app)?;
        let placed = self.instances_of(app);
        let placed = placed.values().map(|instance| &**instance);
        let (offer, left) = (&matching.offer, &matching.left);
        match matching::place(&definition, offer, left, placed, &mut self.entropy) {
            Ok(placement) => {
                self.provision(app, &definition, matching, placement);
                Some(definition)
            }
            Err(reasons) => {
                matching.refused.insert(app.clone(), reasons);
                None
            }
        }
    }

    /// The next app after `app` that has something to launch, wrapping around at the end.
    fn next_launchable(&self, app: Option<&AppId>) -> Option<AppId> {
        let after = app.and_then(|app| {
            self.launchable.range::<AppId, _>((Bound::Excluded(app), Bound::Unbounded)).next()
        });
        after.or_else(|| self.launchable.first()).cloned()
    }

    /// The definition with which to launch `app`: the old one until its deployment reaches the app.
    fn launch_definition(&self, app: &AppId) -> Option<Arc<VersionedRunSpec>> {
        let current = self.state.apps.get(app).map(|app| &app.definition);
        let deployment = self.state.locks.get(app).and_then(|id| self.state.deployments.get(id));
        let Some(deployment) = deployment else { return current.cloned() };
        let plan = &deployment.plan;
        if plan.first_step_of(app).is_some_and(|first| first <= deployment.current_step) {
            return current.cloned();
        }
        plan.intent_of(app)?.original.clone()
    }

    /// Turns the app's first waiting instance into a task on this offer.
    fn provision(
        &mut self,
        app: &AppId,
        definition: &Arc<VersionedRunSpec>,
        matching: &mut OfferInMatching,
        placement: Placement,
    ) {
        let first = self.waiting.get(app).and_then(|waiting| waiting.first());
        let Some(instance) = first.and_then(|id| self.instance(id)) else { return };
        let (mut instance, wall) = ((**instance).clone(), self.wall());
        instance.incarnation += 1;
        instance.version = definition.version;
        instance.condition = Condition::Provisioned;
        instance.since = wall;
        instance.healthy = None;
        instance.checks = Checks::of(&definition.spec);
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
        self.backoffs.alive(app, self.now);
        self.put(instance, Write::Now);
    }

    /// Records for `/v2/queue` whether each app could use the offer.
    fn count(&mut self, matching: &OfferInMatching) {
        let wall = self.wall();
        let used: BTreeSet<&AppId> =
            matching.launches.iter().map(|launch| &launch.instance.app).collect();
        for app in &used {
            self.count_for(app).matched(&matching.offer.agent, wall);
        }
        for (app, reasons) in matching.refused.iter().filter(|(app, _)| !used.contains(app)) {
            let (offer, reasons) = (Arc::clone(&matching.offer), reasons.clone());
            self.count_for(app).rejected(UnusedOffer { offer, reasons, timestamp: wall });
        }
    }

    fn count_for(&mut self, app: &AppId) -> &mut crate::queue::OfferStatistics {
        self.requeued.insert(app.clone());
        Arc::make_mut(self.statistics.entry(app.clone()).or_default())
    }

    fn answer(&mut self, offers_in_matching: Vec<OfferInMatching>) {
        // If there is more to launch, the rest of an accepted offer should come back immediately.
        let refuse = if self.launchable.is_empty() {
            self.settings.decline_offer_duration
        } else {
            Duration::ZERO
        };
        let mut declined = Vec::new();
        let mut unasked = Vec::new();
        let asked_nobody = self.launchable.is_empty();
        for matching in offers_in_matching {
            let offer = matching.offer.id.clone();
            if !matching.launches.is_empty() {
                self.call(Call::Accept { offer, launches: matching.launches, refuse });
            } else if matching.is_done || asked_nobody {
                declined.push(offer);
            } else {
                unasked.push(offer);
            }
        }
        let long = self.settings.decline_offer_duration;
        // Matching stopped before every app had been tried on the `unasked` offers, so they should come back soon.
        for (offers, refuse) in [(declined, long), (unasked, self.settings.short_decline_duration)]
        {
            if !offers.is_empty() {
                self.call(Call::Decline { offers, refuse });
            }
        }
    }
}
