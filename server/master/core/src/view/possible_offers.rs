//! The offers that a framework could get, for forecasts of where its tasks would go.

use model::{OfferId, Resources, Role};
use proto::mesos::v1 as pb;

use crate::offers::offer_message;
use crate::update::time_info;
use crate::{Agent, Framework, Offer, Snapshot};

/// What each agent would offer the framework in `role`, if no offer were outstanding and none had been declined.
///
/// An agent with too little to offer has an empty offer, because its tasks may end. So has one that is being drained,
/// with the unavailability of its inverse offers.
pub fn possible_offers(snapshot: &Snapshot, framework: &Framework, role: &Role) -> Vec<pb::Offer> {
    let offer = |agent: &Agent| {
        let drain = snapshot.switches.drain(&agent.id).filter(|drain| !drain.is_drained);
        let drain =
            drain.map(|it| pb::Unavailability { start: time_info(it.started_at), duration: None });
        let takes_gpus =
            framework.capabilities.gpu_resources || !snapshot.config.allocator.filters_gpus;
        let is_wanted = framework.wants(role, agent.info(), &snapshot.config.master)
            && (takes_gpus || agent.ledger.total().gpus().is_zero());
        if drain.is_none() && !(is_wanted && snapshot.is_offerable(agent)) {
            return None;
        }
        let free = agent
            .ledger
            .unused()
            .filter(|kind| framework.capabilities.abilities().allow(role, kind));
        let is_offered = drain.is_none() && snapshot.config.allocator.minimum.is_met_by(&free);
        let offer = Offer {
            id: OfferId::from("possible"),
            framework: framework.id.clone(),
            agent: agent.id.clone(),
            role: role.clone(),
            resources: if is_offered { free } else { Resources::new() },
            created_at: snapshot.elected_at,
        };
        let unavailability =
            drain.or_else(|| snapshot.switches.maintenance.window_of(&agent.description));
        Some(pb::Offer { unavailability, url: None, ..offer_message(&offer, framework, agent) })
    };
    snapshot.agents.values().filter_map(|agent| offer(agent)).collect()
}
