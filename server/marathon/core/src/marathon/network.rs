//! Keeps the map of the cluster's network in step with the apps. A job counts as one, and its runs as instances.
//!
//! Only the ranges, the agents' sockets and the claims on addresses are stored. A new leader derives the rest before it
//! answers any agent.
//!
//! **Invariants:**
//! * Until an app is on the network, nothing is stored or sent.
//! * A claim is stored before an agent hears of it.

mod agents;
mod withdrawals;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use model::{AgentId, AppId, InstanceId, Timestamp};
use overlay::feed::Feed;
use overlay::pool::Pool;
use overlay::{Endpoint, Entry, Service};

use super::Marathon;
use crate::records::network::{Path, StoredNetwork};
use crate::timers::Timer;

/// How long changes are gathered, since each update costs every agent a transaction in its kernel.
const GATHERING: Duration = Duration::from_millis(25);
const REVIEW_INTERVAL: Duration = Duration::from_secs(10);
/// For how many milliseconds a freed address is kept for its last holder.
const MEMORY: i64 = 30 * 86_400_000;

#[derive(Debug, Default)]
pub(super) struct Keeper {
    /// Whether an app has ever been on the network. Its ranges are stored from then on.
    is_founded: bool,
    feed: Feed,
    subnets: Pool<SocketAddr>,
    addresses: Pool<Service>,
    attached: BTreeSet<AppId>,
    /// The apps that are in the map, with what they need addresses for.
    published: BTreeMap<AppId, BTreeSet<Service>>,
    /// How many apps need each address.
    needs: BTreeMap<Service, usize>,
    /// The apps whose part of the map may be outdated.
    stale: BTreeSet<AppId>,
    agents: BTreeMap<AgentId, agents::Peer>,
    pace: agents::Pace,
    withdrawals: withdrawals::Withdrawals,
}

impl Keeper {
    pub(super) fn publishes(&self, app: &AppId) -> bool {
        self.published.contains_key(app)
    }

    /// Differs from leader to leader.
    pub(super) fn term(&self) -> u64 {
        self.feed.id()
    }

    fn give_address(&mut self, service: &Service) -> bool {
        // With a wish that follows from the name, an app keeps its address even if a backup is restored.
        let wish = service
            .name()
            .bytes()
            .fold(0_u32, |sum, it| sum.wrapping_mul(31).wrapping_add(it.into()));
        let ranges = self.feed.map().ranges();
        let address = match service {
            Service::Fixed(own) => Some(*own.ip()).filter(|it| !ranges.contains(*it)),
            Service::App(_) | Service::Vip(_) => {
                self.addresses.claim(service, wish).map(|it| ranges.address(it))
            }
        };
        self.feed.set(Entry::Service(service.clone(), address));
        address.is_some()
    }
}

impl Marathon {
    /// Runs after the apps and instances have been restored.
    pub(super) fn restore_network(&mut self, stored: StoredNetwork) {
        let StoredNetwork { ranges, subnets, addresses, sockets } = stored;
        let mut ids = self.state.apps.keys().chain(self.state.jobs.jobs.keys());
        if ranges.is_none() && !ids.any(|it| self.state.is_attached(it)) {
            return;
        }
        (self.network.subnets, self.network.addresses) = (subnets, addresses);
        sockets.into_iter().for_each(|(agent, socket)| self.restore_peer(&agent, socket));
        self.found_network(ranges.unwrap_or(self.settings.network_ranges));
        let wall = self.wall();
        let Keeper { addresses, needs, .. } = &mut self.network;
        let unneeded: Vec<_> =
            addresses.holders().filter(|it| !needs.contains_key(it)).cloned().collect();
        unneeded.iter().for_each(|it| addresses.release(it, wall));
        self.publish_network();
    }

    /// Makes the map from scratch.
    fn found_network(&mut self, ranges: overlay::Ranges) {
        self.persist(Path::Ranges.write(Some(ranges)));
        let keeper = &mut self.network;
        (keeper.is_founded, keeper.feed) = (true, Feed::new(self.entropy.next_u64(), ranges));
        (keeper.attached, keeper.published, keeper.needs) = Default::default();
        keeper.subnets.resize(ranges.subnet_count());
        keeper.addresses.resize(ranges.address_count());
        self.timers.arm(self.now + REVIEW_INTERVAL, Timer::NetworkReview);
        self.republish_peers();
        self.mark_all_stale();
        self.update_map();
        self.network.feed.mark_origin();
        self.call_roll();
    }

    /// Notes that the definition, the instances or the traffic of `app` may have changed.
    pub(super) fn review_network_of(&mut self, app: &AppId) {
        let spec = self.state.tree.get(app).map(|it| &it.spec);
        let has_vips = || spec.is_some_and(|it| it.vips().next().is_some());
        let is_relevant = self.network.publishes(app)
            || spec.is_some_and(|it| it.is_attached())
            || self.state.is_attached_job(app)
            || (!self.network.attached.is_empty() && has_vips());
        if is_relevant {
            self.network.stale.insert(app.clone());
            self.join_as_keeper();
            self.publish_network_soon();
        }
    }

    fn publish_network_soon(&mut self) {
        self.timers.arm_by(self.now + GATHERING, Timer::Network);
    }

    fn mark_all_stale(&mut self) {
        let known = self
            .state
            .apps
            .keys()
            .chain(self.state.instances.keys())
            .chain(self.state.jobs.jobs.keys());
        self.network.stale.extend(known.cloned());
    }

    /// Brings the map up to date, and tells the agents that wait for news.
    pub(super) fn publish_network(&mut self) {
        self.update_map();
        let (wanted, map) = (self.settings.network_ranges, self.network.feed.map());
        // A container cannot change its address, so other ranges have to wait until there is none.
        let is_vacant = || !map.endpoints().any(|(.., it)| it.is_attached);
        if !self.network.is_founded || (map.ranges() != wanted && is_vacant()) {
            self.found_network(wanted);
        }
        for (slot, claim) in self.network.subnets.take_writes() {
            self.persist(Path::Subnet(slot).write(claim));
        }
        for (slot, claim) in self.network.addresses.take_writes() {
            self.persist(Path::Address(slot).write(claim));
        }
        self.state.network.map = self.network.feed.map().clone();
        self.send_news();
        self.end_withdrawals();
    }

    pub(super) fn review_network(&mut self) {
        self.timers.arm(self.now + REVIEW_INTERVAL, Timer::NetworkReview);
        self.review_peers();
        let (limit, keeper) =
            (Timestamp::from_millis(self.wall().as_millis() - MEMORY), &mut self.network);
        keeper.subnets.forget(limit);
        keeper.addresses.forget(limit);
        if keeper.needs.len() > keeper.feed.map().services().len() {
            for service in Vec::from_iter(keeper.needs.keys().cloned()) {
                keeper.give_address(&service);
            }
        }
        self.publish_network();
    }

    fn update_map(&mut self) {
        let Keeper { is_founded: true, stale, attached, .. } = &mut self.network else { return };
        let was_idle = attached.is_empty();
        for app in &*stale {
            attached.remove(app);
            attached.extend(self.state.is_attached(app).then(|| app.clone()));
        }
        // VIPs exist only while there can be clients for them.
        if was_idle != attached.is_empty() {
            self.mark_all_stale();
        }
        for app in std::mem::take(&mut self.network.stale) {
            self.publish_app(&app);
        }
    }

    fn publish_app(&mut self, app: &AppId) {
        let (mut endpoints, mut services) = (BTreeMap::new(), BTreeSet::new());
        if !self.network.attached.is_empty() {
            endpoints = self.state.endpoints_of(app, self.network.feed.map());
            let declared = self.state.tree.get(app).into_iter().flat_map(|it| it.spec.vips());
            services.extend(declared.map(|(.., vip)| vip.service()));
            services
                .extend(endpoints.values().flat_map(|it| &it.forwards).map(|it| it.vip.service()));
            services.extend(self.network.attached.get(app).cloned().map(Service::App));
        }
        let before = self.network.published.remove(app).unwrap_or_default();
        self.publish_services(&before, &services);
        if !services.is_empty() || !endpoints.is_empty() {
            self.network.published.insert(app.clone(), services);
        }
        self.publish_endpoints(app, endpoints);
    }

    fn publish_services(&mut self, before: &BTreeSet<Service>, after: &BTreeSet<Service>) {
        let (wall, keeper) = (self.wall(), &mut self.network);
        for service in before.difference(after) {
            if let Some(count @ 2..) = keeper.needs.remove(service) {
                keeper.needs.insert(service.clone(), count - 1);
            } else {
                keeper.addresses.release(service, wall);
                keeper.feed.set(Entry::Service(service.clone(), None));
            }
        }
        for service in after.difference(before) {
            *keeper.needs.entry(service.clone()).or_default() += 1;
            if !keeper.give_address(service) {
                tracing::warn!("`{}` gets no address; /ekiden/v1/network says why", service.name());
            }
        }
    }

    fn publish_endpoints(&mut self, app: &AppId, mut wanted: BTreeMap<InstanceId, Endpoint>) {
        let map = self.network.feed.map().clone();
        let ids: BTreeSet<_> =
            map.endpoints_of(app).map(|(id, _)| id).chain(wanted.keys()).cloned().collect();
        for id in ids {
            let (old, new) = (map.endpoint(app, &id), wanted.remove(&id));
            if old != new.as_ref() {
                self.count_endpoint(old, new.as_ref());
                self.network.feed.set(Entry::Endpoint(app.clone(), id, new));
            }
        }
    }
}
