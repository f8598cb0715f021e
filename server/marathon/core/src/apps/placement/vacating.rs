//! Tracks the agents that instances have to leave, because of a drain or a maintenance window.
//!
//! Marathon accepts an inverse offer only once the agent is empty. Until then, it leaves the offer unanswered, because
//! an Apache Mesos master can rescind only unanswered inverse offers. The rescind message is how Marathon learns that
//! the drain or window has ended.
//!
//! The set of agents being vacated is stored, because a new leader reconciles its apps before it receives any inverse
//! offers. Without the stored set, the new leader would not know that instances are being moved, and would kill their
//! replacements as surplus.

mod moves;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use model::{AgentId, AppId, OfferId, Timestamp};

use crate::apps::events::Emit as _;
use crate::apps::handlers::PlacementHandler;
use crate::apps::instances::Write;
use crate::apps::{Event, Timer};
use crate::effect::Call;
use crate::health::Checks;
use crate::instance::Instance;
use crate::offer::{InverseOffer, Offer};
use crate::records::{self, Path};

/// How long Marathon waits, after subscribing, for the master to resend an inverse offer. The master cannot resend the
/// offer until the affected agent has registered, so the timeout leaves time for that registration.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(crate) struct Vacating {
    /// The unanswered inverse offers, each with its agent and the period during which the agent should be empty.
    requests: BTreeMap<OfferId, (AgentId, Range<Timestamp>)>,
    /// The agents that are being vacated, with the apps that are still there.
    agents: BTreeMap<AgentId, BTreeSet<AppId>>,
    /// The entries of `agents` for which the master has not resent an inverse offer since we last subscribed.
    unconfirmed: BTreeSet<AgentId>,
}

impl Vacating {
    pub(crate) fn concerns(&self, app: &AppId) -> bool {
        self.agents.values().any(|apps| apps.contains(app))
    }

    /// The apps that are still on `agent`; `None` if it is not being vacated.
    pub(crate) fn apps_on(&self, agent: &AgentId) -> Option<&BTreeSet<AppId>> {
        self.agents.get(agent)
    }

    pub(crate) fn all(&self) -> BTreeSet<AgentId> {
        self.agents.keys().cloned().collect()
    }

    pub(crate) fn includes(&self, agent: &AgentId) -> bool {
        self.agents.contains_key(agent)
    }
}

impl PlacementHandler<'_> {
    pub(crate) fn inverse_offers(&mut self, offers: Vec<InverseOffer>) {
        for offer in offers {
            if let Some(period) = offer.unavailability.avoided(self.settings.maintenance_lead) {
                self.agents.vacating.requests.insert(offer.id, (offer.agent, period));
            }
        }
        self.review_vacating();
    }

    pub(crate) fn inverse_offer_rescinded(&mut self, offer: &OfferId) {
        self.agents.vacating.requests.remove(offer);
        self.review_vacating();
    }

    /// Discards the previous subscription's inverse offers, and waits for the master to resend those that still apply.
    pub(crate) fn await_inverse_offers(&mut self) {
        self.agents.vacating.requests.clear();
        self.agents.vacating.unconfirmed = self.agents.vacating.agents.keys().cloned().collect();
        if !self.agents.vacating.unconfirmed.is_empty() {
            self.cx.timers.arm(self.cx.now + CONFIRMATION_TIMEOUT, Timer::InverseOffers);
        }
    }

    /// The master resends its inverse offers after we subscribe. This stops vacating any agent whose inverse offer has
    /// not been resent.
    pub(crate) fn stop_vacating_unconfirmed(&mut self) {
        self.agents.vacating.unconfirmed.clear();
        self.review_vacating();
    }

    /// Stops vacating agents whose drain or maintenance window was cancelled while we were not subscribed.
    ///
    /// We infer the cancellation from two facts: the master has not resent the agent's inverse offer, and it now offers
    /// the agent's resources outside any maintenance window.
    pub(crate) fn stop_vacating_offered(&mut self, offers: &[Offer]) {
        for offer in offers {
            if !self.view().is_in_maintenance(offer)
                && self.agents.vacating.unconfirmed.remove(&offer.agent)
            {
                self.review_vacating();
            }
        }
    }

    /// Uses the outstanding inverse offers and the current time to recompute which agents to vacate.
    pub(crate) fn review_vacating(&mut self) {
        let wall = self.cx.wall;
        let requests = self.agents.vacating.requests.values();
        let edges = requests.clone().flat_map(|(_, period)| [period.start, period.end]);
        if let Some(next) = edges.filter(|edge| *edge > wall).min() {
            // Wait at most an hour. A drain has no end time and is treated as ending in the far future, so `next` may
            // be very far away.
            let wait = Duration::from_millis(next.as_millis().abs_diff(wall.as_millis()));
            self.cx.timers.arm(self.cx.now + wait.min(Duration::from_secs(3_600)), Timer::Vacating);
        }
        let due = requests.filter(|(_, period)| period.contains(&wall));
        let mut due: BTreeSet<AgentId> = due.map(|(agent, _)| agent.clone()).collect();
        self.agents.vacating.unconfirmed.retain(|agent| !due.contains(agent));
        due.extend(self.agents.vacating.unconfirmed.iter().cloned());

        let known: BTreeSet<AgentId> = self.agents.vacating.agents.keys().cloned().collect();
        known.difference(&due).for_each(|agent| self.stop_vacating(agent));
        let new = &due - &known;
        new.iter().for_each(|agent| self.cx.persist(records::put_vacating(agent, wall)));
        // An app that is asleep would find its volumes out of reach only when a visitor waits.
        for user in Vec::from_iter(new.iter().flat_map(|agent| self.others.users_at(agent))) {
            self.scaling().set_asleep(&user, false);
        }
        self.start_vacating(&new);
    }

    fn start_vacating(&mut self, agents: &BTreeSet<AgentId>) {
        if agents.is_empty() {
            return;
        }
        for agent in agents {
            self.tracking.launches.forget_offers_of(agent);
            self.cx.emit(Event::Vacating(agent.clone(), true));
        }
        let mut found: BTreeMap<AgentId, BTreeSet<AppId>> =
            agents.iter().map(|agent| (agent.clone(), BTreeSet::new())).collect();
        for instance in self.state.instances.values().flat_map(|instances| instances.values()) {
            if let Some(apps) = occupied_agent(instance).and_then(|agent| found.get_mut(agent)) {
                apps.insert(instance.app.clone());
            }
        }
        for (app, agent) in self.others.moving_volumes() {
            found.get_mut(agent).map(|apps| apps.insert(app.clone()));
        }
        for app in found.values().flatten() {
            self.cancel_move(app);
            self.tracking.pending.touch(app);
        }
        self.agents.vacating.agents.extend(found);
        self.release_empty_agents();
    }

    fn stop_vacating(&mut self, agent: &AgentId) {
        self.cx.emit(Event::Vacating(agent.clone(), false));
        self.agents.vacating.unconfirmed.remove(agent);
        for app in self.agents.vacating.agents.remove(agent).unwrap_or_default() {
            self.tracking.pending.touch(&app);
            self.cx.want_offers();
        }
        self.touch_followers();
        self.cx.persist(Path::Vacating(agent.clone()).delete());
    }

    /// Each agent that is being vacated has a list of the apps that still run on it. Removes `app` from the lists of
    /// the agents that no longer run it.
    pub(crate) fn update_vacating(&mut self, app: &AppId) {
        if !self.agents.vacating.concerns(app) {
            return;
        }
        let moving = self.state.volumes.data_of(app).into_iter().filter(|it| it.copies.is_moving());
        let running = self.state.instances_of(app).filter_map(|it| occupied_agent(it));
        let occupied: BTreeSet<&AgentId> = running.chain(moving.map(|it| &it.agent)).collect();
        let mut has_left = false;
        for (agent, apps) in &mut self.agents.vacating.agents {
            has_left |= !occupied.contains(agent) && apps.remove(app);
        }
        if has_left {
            self.touch_followers();
        }
        self.release_empty_agents();
    }

    fn release_empty_agents(&mut self) {
        let empty = self.agents.vacating.agents.iter().filter(|(_, apps)| apps.is_empty());
        let empty: BTreeSet<AgentId> = empty.map(|(agent, _)| agent.clone()).collect();
        let (wall, mut accepted) = (self.cx.wall, Vec::new());
        self.agents.vacating.requests.retain(|id, (agent, period)| {
            let is_met = empty.contains(&*agent) && period.contains(&wall);
            accepted.extend(is_met.then(|| id.clone()));
            !is_met
        });
        empty.iter().for_each(|agent| self.stop_vacating(agent));
        let refuse = self.settings.decline_offer_duration;
        for offer in accepted {
            self.cx.call(Call::AcceptInverseOffer { offer, refuse });
        }
    }

    /// Resumes vacating agents, using the list that the previous leader stored. The readiness of replacement instances
    /// is not stored, so it is checked again.
    pub(crate) fn restore_vacating(&mut self, stored: &BTreeMap<AgentId, Timestamp>) {
        self.start_vacating(&stored.keys().cloned().collect());
        self.await_inverse_offers();
        let mut replacements = BTreeMap::new();
        for (agent, since) in stored {
            let apps = self.agents.vacating.agents.get(agent).into_iter().flatten();
            for instance in apps.flat_map(|app| self.state.live_instances(app)) {
                if instance.run.as_ref().is_some_and(|run| run.staged_at >= *since)
                    && !self.view().displaces(instance)
                    && let Some(definition) = self.state.definition_of(instance)
                {
                    let checks = Checks::of(&definition.spec);
                    replacements
                        .insert(instance.id.clone(), Instance { checks, ..(**instance).clone() });
                }
            }
        }
        for mut instance in replacements.into_values() {
            instance.checks.gate();
            self.instances().watch_checks(&instance);
            self.instances().put(instance, Write::Never);
        }
    }
}

/// The agent on which the instance may have a live task.
pub(crate) fn occupied_agent(instance: &Instance) -> Option<&AgentId> {
    instance
        .agent()
        .filter(|_| instance.condition.is_active() || instance.condition.is_unreachable())
}
