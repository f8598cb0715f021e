//! Resource offers. The allocator creates them. An offer stays outstanding until it is answered or rescinded, or until
//! its agent or framework is lost.
//!
//! Each offer is listed in three places: `Master::offers`, `Framework::offers` and `Agent::offers`. It is always in all
//! three or in none.

mod accept;
mod allocate;
mod decline;
mod launch;
mod launch_group;
#[cfg(test)]
mod tests;

use model::{AgentId, FrameworkId, OfferId, Resources, Role, Timestamp};

use allocator::Share;

use crate::master::Master;
use crate::update::events;

pub(crate) use self::accept::Accepted;
pub(crate) use self::allocate::{attributes_of, message as offer_message};
pub(crate) use self::decline::refusal_of;

/// Free resources of one agent, offered to one framework in one role.
#[derive(Debug, Clone, PartialEq)]
pub struct Offer {
    /// Offer id.
    pub id: OfferId,
    /// Framework that received the offer.
    pub framework: FrameworkId,
    /// Agent that has the resources.
    pub agent: AgentId,
    /// Role in which the resources are offered.
    pub role: Role,
    /// Offered resources.
    pub resources: Resources,
    /// When the offer was made.
    pub created_at: Timestamp,
}

impl Offer {
    pub(crate) fn share(&self) -> Share {
        Share { framework: self.framework.clone(), role: self.role.clone() }
    }
}

impl Master {
    /// Removes an offer. The ledger has its resources as offered until they are taken back or used.
    pub(crate) fn take_offer(&mut self, id: &OfferId) -> Option<Offer> {
        let offer = (*self.offers.remove(id)?).clone();
        if let Some(framework) = self.frameworks.get_mut(&offer.framework) {
            framework.offers.remove(id);
        }
        if let Some(agent) = self.agents.get_mut(&offer.agent) {
            agent.offers.remove(id);
        }
        self.allocator.answered(&offer.share());
        Some(offer)
    }

    /// Drops an offer and releases its resources, which can then be offered to any framework.
    pub(crate) fn drop_offer(&mut self, id: &OfferId) {
        if let Some(offer) = self.take_offer(id) {
            self.take_back(&offer.share(), &offer.agent, &offer.resources, None);
        }
    }

    /// Drops an offer and sends RESCIND to its framework.
    pub(crate) fn rescind(&mut self, id: &OfferId) {
        let Some(offer) = self.offers.get(id).cloned() else { return };
        self.drop_offer(id);
        self.send_event_to(&offer.framework, events::rescind(id));
    }

    /// Rescinds an offer that was not answered in time. Other frameworks get the first chance at its resources.
    pub(crate) fn offer_deadline(&mut self, id: &OfferId) {
        let Some(offer) = self.take_offer(id) else { return self.inverse_offer_deadline(id) };
        let refuse = Some(self.config.allocator.interval);
        self.take_back(&offer.share(), &offer.agent, &offer.resources, refuse);
        self.send_event_to(&offer.framework, events::rescind(id));
    }

    /// Rescinds every offer of an agent.
    pub(crate) fn rescind_agents_offers(&mut self, id: &AgentId) {
        let offers = self.agents.get(id).map(|agent| agent.offers.clone()).unwrap_or_default();
        for offer in &offers {
            self.rescind(offer);
        }
    }

    /// Drops every offer of a framework that has lost its stream, without sending RESCIND.
    pub(crate) fn drop_frameworks_offers(&mut self, id: &FrameworkId) {
        self.drop_inverse_offers(id);
        let framework = self.frameworks.get(id);
        let offers = framework.map(|framework| framework.offers.clone()).unwrap_or_default();
        for offer in &offers {
            self.drop_offer(offer);
        }
    }
}
