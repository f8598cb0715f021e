//! DECLINE, REVIVE and SUPPRESS.

use std::collections::BTreeSet;
use std::time::Duration;

use allocator::refusal;
use model::{FrameworkId, OfferId, Role};
use proto::mesos::v1 as pb;
use proto::mesos::v1::scheduler::call;
use tracing::debug;

use crate::master::Master;

impl Master {
    /// Handles DECLINE. The framework is not offered these resources again until its filter expires. The filter lasts
    /// at least one allocation interval.
    pub(crate) fn decline(&mut self, framework: &FrameworkId, decline: &call::Decline) {
        self.counters.messages_decline_offers += 1;
        let refuse = self.filter_for_unused_offer(refusal_of(decline.filters.as_ref()));
        for offer in &decline.offer_ids {
            let Some(id) = OfferId::named(&offer.value) else { continue };
            if self.offers.get(&id).is_none_or(|offer| offer.framework != *framework) {
                debug!(offer.id = %id, "declined offer `{id}` is no longer valid");
                continue;
            }
            if let Some(offer) = self.take_offer(&id) {
                let (share, resources) = (offer.share(), &offer.resources);
                self.take_back(&share, &offer.agent, resources, Some(refuse));
            }
        }
    }

    /// Returns the filter duration for a completely unused offer. The duration is `refuse`, but at least one allocation
    /// interval.
    ///
    /// Compat: this minimum imitates Mesos, where declined resources wait for the next allocation cycle. Without the
    /// minimum, a framework that refuses resources for 0 seconds would get the same offer again as fast as the network
    /// allows.
    pub(crate) fn filter_for_unused_offer(&self, refuse: Duration) -> Duration {
        refuse.max(self.config.allocator.interval)
    }

    /// Handles REVIVE: the framework wants offers again, including the offers that its filters have been blocking.
    pub(crate) fn revive(&mut self, framework: &FrameworkId, revive: Option<call::Revive>) {
        self.counters.messages_revive_offers += 1;
        let roles = roles(revive.map(|revive| revive.roles));
        self.allocator.revive(framework, &roles);
        self.revive_inverse_offers(framework);
    }

    /// Handles SUPPRESS: the framework wants no offers until it sends REVIVE.
    pub(crate) fn suppress(&mut self, framework: &FrameworkId, suppress: Option<call::Suppress>) {
        self.counters.messages_suppress_offers += 1;
        let roles = roles(suppress.map(|suppress| suppress.roles));
        self.allocator.suppress(framework, &roles);
    }
}

pub(crate) fn refusal_of(filters: Option<&pb::Filters>) -> Duration {
    refusal(filters.and_then(|filters| filters.refuse_seconds))
}

fn roles(roles: Option<Vec<String>>) -> BTreeSet<Role> {
    roles.unwrap_or_default().into_iter().map(Role::from).collect()
}
