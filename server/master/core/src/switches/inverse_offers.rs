//! Inverse offers, which ask a framework to leave an agent.
//!
//! A framework gets an inverse offer if it has tasks, executors or offers on an agent with a maintenance window. The
//! framework's reply includes a filter; when that filter expires, the framework gets another inverse offer.
//!
//! A framework can set a label to declare that it moves its own tasks. Such a framework also gets an inverse offer for
//! every draining agent. Its inverse offers stay outstanding until the drain or maintenance ends, so that it always
//! receives the rescind event.
//!
//! A framework has at most one inverse offer per agent, and none while it is disconnected. Nothing in this module is
//! persisted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use imbl::OrdMap;
use model::{AgentId, FrameworkId, Instant, OfferId, Timestamp};
use proto::mesos::v1 as pb;
use proto::mesos::v1::Unavailability;

use crate::command::Timer;
use crate::master::Master;
use crate::offers::refusal_of;
use crate::update::{events, time_info};

/// An outstanding request to a framework to leave an agent.
#[derive(Debug, Clone, PartialEq)]
pub struct InverseOffer {
    /// Framework that received it.
    pub framework: FrameworkId,
    /// Agent that will be unavailable.
    pub agent: AgentId,
    /// The inverse offer as it was sent.
    pub message: pb::InverseOffer,
}

/// A framework's latest answer to the inverse offers for an agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct InverseOfferAnswer {
    /// Whether the framework agreed to vacate the agent.
    pub is_accepted: bool,
    /// When it answered.
    pub at: Timestamp,
}

/// Tracks the inverse offers sent to frameworks for agents that will be unavailable.
#[derive(Debug, Default)]
pub(crate) struct InverseOfferNotices {
    /// Maintenance windows of registered agents.
    pub(crate) windows: BTreeMap<AgentId, Unavailability>,
    pub(crate) offers: OrdMap<OfferId, Arc<InverseOffer>>,
    pub(crate) answers: OrdMap<(AgentId, FrameworkId), InverseOfferAnswer>,
    by_agent: BTreeMap<AgentId, BTreeMap<FrameworkId, Notice>>,
}

/// The unavailability announced to one framework for one agent, and the state of that inverse offer.
#[derive(Debug)]
struct Notice {
    unavailability: Unavailability,
    state: State,
}

#[derive(Debug)]
enum State {
    Outstanding(OfferId),
    FilteredUntil(Instant),
}

impl Master {
    /// Rescinds an agent's inverse offers that no longer apply, and sends any that are due.
    pub(super) fn update_inverse_offers(&mut self, agent: &AgentId) {
        let mut notices = BTreeMap::new();
        for (framework, notice) in self.notices.by_agent.remove(agent).unwrap_or_default() {
            if self.unavailability_for(agent, &framework) == Some(notice.unavailability) {
                notices.insert(framework, notice);
                continue;
            }
            if let State::Outstanding(offer) = &notice.state {
                self.rescind_inverse_offer(offer);
            }
            self.notices.answers.remove(&(agent.clone(), framework));
        }
        for framework in self.affected_frameworks(agent) {
            let is_due = notices.get(&framework).is_none_or(|notice: &Notice| {
                matches!(notice.state, State::FilteredUntil(end) if end <= self.now)
            });
            if is_due && let Some(notice) = self.send_inverse_offer(agent, &framework) {
                notices.insert(framework, notice);
            }
        }
        if !notices.is_empty() {
            self.notices.by_agent.insert(agent.clone(), notices);
        }
    }

    fn draining_since(&self, agent: &AgentId) -> Option<Timestamp> {
        self.switches.drain(agent).filter(|drain| !drain.is_drained).map(|drain| drain.started_at)
    }

    fn unavailability_for(
        &self,
        agent: &AgentId,
        framework: &FrameworkId,
    ) -> Option<Unavailability> {
        let moves_tasks = self.frameworks.get(framework)?.moves_tasks();
        match self.draining_since(agent).filter(|_| moves_tasks) {
            Some(start) => Some(Unavailability { start: time_info(start), duration: None }),
            None => self.notices.windows.get(agent).copied(),
        }
    }

    fn affected_frameworks(&self, id: &AgentId) -> BTreeSet<FrameworkId> {
        let mut affected = BTreeSet::new();
        if let Some(agent) = self.agents.get(id) {
            affected.extend(agent.tasks.iter().map(|(framework, _)| framework.clone()));
            affected.extend(agent.executors.iter().map(|(framework, _)| framework.clone()));
            let offers = agent.offers.iter().filter_map(|offer| self.offers.get(offer));
            affected.extend(offers.map(|offer| offer.framework.clone()));
        }
        if self.draining_since(id).is_some() {
            // The master does not know an agent's tasks until the agent re-registers, so it may not know which
            // frameworks the drain affects. Include every framework that moves its own tasks.
            let moving = self.frameworks.known.values().filter(|framework| framework.moves_tasks());
            affected.extend(moving.map(|framework| framework.id.clone()));
        }
        affected
    }

    fn send_inverse_offer(&mut self, agent: &AgentId, framework: &FrameworkId) -> Option<Notice> {
        let unavailability = self.unavailability_for(agent, framework)?;
        let stream = self.frameworks.get(framework)?.stream()?.clone();
        let id = self.next_offer_id();
        let message = pb::InverseOffer {
            id: pb::OfferId { value: id.to_string() },
            url: self.agents.get(agent).map(|agent| agent.url()),
            framework_id: pb::FrameworkId { value: framework.to_string() },
            agent_id: Some(pb::AgentId { value: agent.to_string() }),
            unavailability,
            resources: Vec::new(), // An empty list means the whole agent.
        };
        self.send_event(&stream, events::inverse_offer(message.clone()));
        let offer = InverseOffer { framework: framework.clone(), agent: agent.clone(), message };
        self.notices.offers.insert(id.clone(), Arc::new(offer));
        Some(Notice { unavailability, state: State::Outstanding(id) })
    }

    fn rescind_inverse_offer(&mut self, id: &OfferId) {
        let Some(offer) = self.notices.offers.remove(id) else { return };
        self.send_event_to(&offer.framework, events::rescind_inverse_offer(id));
    }

    /// Handles ACCEPT_INVERSE_OFFERS and DECLINE_INVERSE_OFFERS. Ids that are no longer valid are skipped.
    pub(crate) fn answer_inverse_offers(
        &mut self,
        framework: &FrameworkId,
        ids: &[pb::OfferId],
        filters: Option<&pb::Filters>,
        is_accepted: bool,
    ) {
        for id in ids {
            let Some(id) = OfferId::named(&id.value) else { continue };
            let offer = self.notices.offers.get(&id).filter(|offer| offer.framework == *framework);
            let Some(offer) = offer.cloned() else { continue };
            let answer = InverseOfferAnswer { is_accepted, at: self.wall };
            self.notices.answers.insert((offer.agent.clone(), framework.clone()), answer);
            if !self.frameworks.moves_tasks(framework) {
                self.notices.offers.remove(&id);
                self.filter_inverse_offers(&offer, refusal_of(filters));
            }
        }
    }

    /// Rescinds an inverse offer that was not answered in time; a new inverse offer is sent later.
    pub(crate) fn inverse_offer_deadline(&mut self, id: &OfferId) {
        let Some(offer) = self.notices.offers.get(id).cloned() else { return };
        if !self.frameworks.moves_tasks(&offer.framework) {
            self.rescind_inverse_offer(id);
            self.filter_inverse_offers(&offer, Duration::ZERO);
        }
    }

    fn filter_inverse_offers(&mut self, offer: &InverseOffer, refuse: Duration) {
        let end = self.now + self.filter_for_unused_offer(refuse);
        let notices = self.notices.by_agent.get_mut(&offer.agent);
        if let Some(notice) = notices.and_then(|notices| notices.get_mut(&offer.framework)) {
            notice.state = State::FilteredUntil(end);
        }
        self.arm(end, Timer::InverseFilterExpires { agent: offer.agent.clone() });
    }

    /// Clears a framework's inverse offer filters.
    pub(crate) fn revive_inverse_offers(&mut self, framework: &FrameworkId) {
        for (agent, notices) in &mut self.notices.by_agent {
            if let Some(Notice { state: State::FilteredUntil(end), .. }) =
                notices.get_mut(framework)
            {
                *end = self.now;
                self.to_review.insert(agent.clone());
            }
        }
    }

    /// Drops the inverse offers and filters of a framework that has lost its event stream. The framework's answers to
    /// earlier inverse offers are kept.
    pub(crate) fn drop_inverse_offers(&mut self, framework: &FrameworkId) {
        for (agent, notices) in &mut self.notices.by_agent {
            let Some(notice) = notices.get_mut(framework) else { continue };
            if let State::Outstanding(offer) = &notice.state {
                self.notices.offers.remove(offer);
            }
            notice.state = State::FilteredUntil(self.now);
            self.to_review.insert(agent.clone());
        }
    }
}
