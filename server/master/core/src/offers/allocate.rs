//! Runs the allocator and sends the offers that it makes.

use std::collections::BTreeMap;
use std::sync::Arc;

use allocator::{Grant, Share};
use model::lacks::Lack;
use model::{AgentId, FrameworkId, OfferId};
use proto::link::AgentDescription;
use proto::mesos::v1 as pb;

use crate::agents::Agent;
use crate::agents::release::check_release;
use crate::command::Timer;
use crate::convert::write_resources;
use crate::frameworks::Framework;
use crate::master::Master;
use crate::offers::Offer;
use crate::update::events;

impl Master {
    /// Offers free resources. Each framework gets all its offers from this cycle in a single event.
    pub(crate) fn allocate(&mut self) {
        self.counters.allocation_runs += 1;
        let mut events: BTreeMap<FrameworkId, Vec<pb::Offer>> = BTreeMap::new();
        let (frameworks, agents, master) = (&self.frameworks, &self.agents, &self.config.master);
        let is_wanted = |share: &Share, agent: &AgentId| {
            let framework = frameworks.get(&share.framework);
            framework.zip(agents.get(agent)).is_some_and(|(framework, agent)| {
                framework.wants(&share.role, agent.info(), master)
            })
        };
        for grant in self.allocator.allocate_where(self.now, is_wanted) {
            if let Some(message) = self.make_offer(&grant) {
                events.entry(grant.share.framework).or_default().push(message);
            } else {
                // Should not happen: the allocator knows only connected agents and frameworks.
                self.allocator.answered(&grant.share);
                let resources = &grant.resources;
                self.take_back(&grant.share, &grant.agent, resources, None);
            }
        }
        for (framework, offers) in events {
            self.send_event_to(&framework, events::offers(offers));
        }
        self.review_agents();
    }

    /// Returns the id for a new offer or inverse offer, and starts its time-out.
    pub(crate) fn next_offer_id(&mut self) -> OfferId {
        let id = OfferId::generate(format_args!(
            "{}-O{}",
            self.config.master.id, self.id_counters.offers
        ));
        self.id_counters.offers += 1;
        if let Some(timeout) = self.config.offer_timeout {
            self.arm(self.now + timeout, Timer::OfferDeadline { offer: id.clone() });
        }
        id
    }

    fn make_offer(&mut self, grant: &Grant) -> Option<pb::Offer> {
        let id = self.next_offer_id();
        let framework = self.frameworks.get(&grant.share.framework)?;
        let agent = self.agents.get(&grant.agent)?;
        if !framework.is_connected() || !agent.is_connected() {
            return None;
        }
        let offer = Offer {
            id: id.clone(),
            framework: framework.id.clone(),
            agent: agent.id.clone(),
            role: grant.share.role.clone(),
            resources: grant.resources.clone(),
            created_at: self.wall,
        };
        let unavailability = self.notices.windows.get(&agent.id).copied();
        let message = pb::Offer { unavailability, ..message(&offer, framework, agent) };
        self.publish_ledger(&offer.agent);
        self.agents.get_mut(&offer.agent)?.offers.insert(id.clone());
        self.frameworks.get_mut(&offer.framework)?.offers.insert(id.clone());
        self.review_later(&offer.agent);
        self.offers.insert(id, Arc::new(offer));
        Some(message)
    }
}

/// The attributes of an agent, as frameworks see them.
pub(crate) fn attributes_of(agent: &AgentDescription) -> Vec<pb::Attribute> {
    agent.info.attributes.iter().cloned().chain(lacks_of(agent)).collect()
}

/// The attribute that tells frameworks what an agent cannot run; `None` if it can run everything.
fn lacks_of(agent: &AgentDescription) -> Option<pb::Attribute> {
    let all = [
        (Lack::Docker, agent.lacks_docker()),
        (Lack::Commands, agent.lacks_commands()),
        (Lack::Upgrade, check_release(agent).is_err()),
    ];
    let value = Lack::text(all.into_iter().filter_map(|(lack, applies)| applies.then_some(lack)))?;
    Some(pb::Attribute {
        name: model::protocol::LACKS_ATTRIBUTE.to_owned(),
        r#type: pb::value::Type::Text.into(),
        text: Some(pb::value::Text { value }),
        ..pb::Attribute::default()
    })
}

pub(crate) fn message(offer: &Offer, framework: &Framework, agent: &Agent) -> pb::Offer {
    let form = framework.form(&offer.role);
    let own = agent.executors.iter().filter(|(owner, _)| *owner == framework.id);
    let executors = own.filter_map(|(_, id)| framework.executor(&agent.id, id));
    pb::Offer {
        id: pb::OfferId { value: offer.id.to_string() },
        framework_id: pb::FrameworkId { value: offer.framework.to_string() },
        agent_id: pb::AgentId { value: offer.agent.to_string() },
        hostname: agent.hostname().to_owned(),
        url: Some(agent.url()),
        resources: write_resources(&offer.resources, form),
        attributes: attributes_of(&agent.description),
        executor_ids: executors.map(|executor| executor.info.executor_id.clone()).collect(),
        domain: agent.info().domain.clone(),
        allocation_info: form
            .allocated_to
            .map(|role| pb::resource::AllocationInfo { role: Some(role.to_string()) }),
        ..pb::Offer::default()
    }
}
