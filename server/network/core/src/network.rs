//! Keeps the map of the cluster's network in step with the apps.
//!
//! Only the ranges, the isolation, the encryption, the agents' sockets and keys, and the claims on addresses are stored. A new leader derives the rest before it
//! answers any agent.
//!
//! **Invariants:**
//! * Until an app or a balancer needs the network, no map is sent, and only the isolation and the encryption are stored.
//! * A claim is stored before an agent hears of it.

mod agents;
mod encryption;
mod refusals;
mod settings;
mod switching;
mod withdrawals;
mod zones;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use model::{AgentId, AppId, InstanceId, Timestamp};
use overlay::feed::Feed;
use overlay::pool::Pool;
use overlay::settings::Revisions;
use overlay::{Endpoint, Entry, Ranges, Service};
use runtime::{Part, Seeded};

use crate::records::Path;
use crate::{Apps, Context, Event, Records, Snapshot};

/// How long changes are gathered, since each update costs every agent a transaction in its kernel.
const GATHERING: Duration = Duration::from_millis(25);
const REVIEW_INTERVAL: Duration = Duration::from_secs(10);
/// For how many milliseconds a freed address is kept for its last holder.
const MEMORY: i64 = 30 * 86_400_000;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// The map may have changed, or a kill may no longer have to wait for it.
    Publish,
    /// An agent may have been silent for too long.
    Review,
    /// All agents may have become able to encrypt.
    Survey,
}

/// The state machine. Its public methods are its commands.
#[derive(Debug)]
pub struct Network {
    wanted_ranges: Ranges,
    random: Seeded,
    snapshot: Snapshot,
    revisions: Revisions,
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
    /// Whether the agents have to be looked up again.
    are_invitations_stale: bool,
    /// Those that could encrypt, while the masters wait for that of all. `None` if they do not.
    able: Option<BTreeSet<AgentId>>,
    withdrawals: withdrawals::Withdrawals,
}

impl Part for Network {
    type Timer = Timer;
    type Message = overlay::messages::Notice;
    type Event = Event;
}

impl Network {
    /// A network without apps. `ranges` come into force as soon as no container has an address in other ones.
    pub fn new(ranges: Ranges, seed: u64) -> Self {
        Self {
            wanted_ranges: ranges,
            random: Seeded::new(seed),
            snapshot: Snapshot::default(),
            revisions: Revisions::default(),
            is_founded: false,
            feed: Feed::default(),
            subnets: Pool::default(),
            addresses: Pool::default(),
            attached: BTreeSet::new(),
            published: BTreeMap::new(),
            needs: BTreeMap::new(),
            stale: BTreeSet::new(),
            agents: BTreeMap::new(),
            pace: agents::Pace::default(),
            are_invitations_stale: false,
            able: None,
            withdrawals: withdrawals::Withdrawals::default(),
        }
    }

    /// Goes on from the records of the last leader.
    pub fn restore(&mut self, cx: &mut Context, records: Records, apps: &dyn Apps) {
        let Records {
            ranges,
            subnets,
            addresses,
            mut keys,
            sockets,
            isolation,
            encryption,
            revisions,
        } = records;
        (self.snapshot.isolation, self.snapshot.encryption) = (isolation, encryption);
        self.revisions = revisions;
        if ranges.is_none() && !apps.ids().iter().any(|it| apps.is_attached(it)) {
            return;
        }
        (self.subnets, self.addresses) = (subnets, addresses);
        sockets
            .into_iter()
            .for_each(|(agent, socket)| self.restore_peer(cx, &agent, socket, keys.remove(&agent)));
        self.found(cx, ranges.unwrap_or(self.wanted_ranges), apps);
        let unneeded: Vec<_> =
            self.addresses.holders().filter(|it| !self.needs.contains_key(it)).cloned().collect();
        unneeded.iter().for_each(|it| self.addresses.release(it, cx.wall));
        self.publish(cx, apps);
    }

    /// Does what is due.
    pub fn tick(&mut self, cx: &mut Context, apps: &dyn Apps) {
        while let Some(timer) = cx.take_due_timer() {
            match timer {
                Timer::Publish => self.publish(cx, apps),
                Timer::Review => self.review(cx, apps),
                Timer::Survey => self.survey(cx, apps),
            }
        }
    }

    /// The state for readers.
    pub const fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    /// Whether `app` is in the map.
    pub fn publishes(&self, app: &AppId) -> bool {
        self.published.contains_key(app)
    }

    /// Whether any app is on the network, and so could connect to a VIP.
    pub fn has_clients(&self) -> bool {
        !self.attached.is_empty()
    }

    /// Differs from leader to leader.
    pub fn term(&self) -> u64 {
        self.feed.id()
    }

    /// Makes the map from scratch.
    fn found(&mut self, cx: &mut Context, ranges: Ranges, apps: &dyn Apps) {
        cx.persist(Path::Ranges.write(Some(ranges)));
        (self.is_founded, self.feed) = (true, Feed::new(self.random.next_u64(), ranges));
        (self.attached, self.published, self.needs) = Default::default();
        self.subnets.resize(ranges.subnet_count());
        self.addresses.resize(ranges.address_count());
        cx.timers.arm(cx.now + REVIEW_INTERVAL, Timer::Review);
        self.publish_settings();
        self.republish_peers(cx);
        self.stale.extend(apps.ids());
        self.update_map(cx, apps);
        self.feed.mark_origin();
        self.call_roll(cx);
    }

    /// Notes that the definition, the instances or the traffic of `app` may have changed.
    pub fn app_changed(&mut self, cx: &mut Context, app: &AppId) {
        self.stale.insert(app.clone());
        cx.join_role();
        self.publish_soon(cx);
    }

    fn publish_soon(&mut self, cx: &mut Context) {
        cx.timers.arm_by(cx.now + GATHERING, Timer::Publish);
    }

    /// Brings the map up to date, and tells the agents that wait for news.
    fn publish(&mut self, cx: &mut Context, apps: &dyn Apps) {
        let had_containers = self.has_containers_to_reach();
        self.update_map(cx, apps);
        let (wanted, map) = (self.wanted_ranges, self.feed.map());
        // A container cannot change its address, so other ranges have to wait until there is none.
        let is_vacant = || !map.endpoints().any(|(.., it)| it.is_attached);
        if !self.is_founded || (map.ranges() != wanted && is_vacant()) {
            self.found(cx, wanted, apps);
        }
        self.are_invitations_stale |= self.has_containers_to_reach() != had_containers;
        self.review_invitations(cx, apps);
        self.advance_encryption(cx);
        for (slot, claim) in self.subnets.take_writes() {
            cx.persist(Path::Subnet(slot).write(claim));
        }
        for (slot, claim) in self.addresses.take_writes() {
            cx.persist(Path::Address(slot).write(claim));
        }
        if !self.snapshot.balancers.is_empty()
            && self.snapshot.map.machines() != self.feed.map().machines()
        {
            cx.emit(Event::Reroute);
        }
        self.snapshot.map = self.feed.map().clone();
        self.send_news(cx);
        self.end_withdrawals(cx);
    }

    fn review(&mut self, cx: &mut Context, apps: &dyn Apps) {
        cx.timers.arm(cx.now + REVIEW_INTERVAL, Timer::Review);
        self.review_peers(cx);
        self.review_refusals(cx);
        self.are_invitations_stale = true;
        let limit = Timestamp::from_millis(cx.wall.as_millis() - MEMORY);
        self.subnets.forget(limit);
        self.addresses.forget(limit);
        if self.needs.len() > self.feed.map().services().len() {
            for service in Vec::from_iter(self.needs.keys().cloned()) {
                self.give_address(&service);
            }
        }
        self.publish(cx, apps);
    }

    fn update_map(&mut self, cx: &mut Context, apps: &dyn Apps) {
        let Self { is_founded: true, stale, attached, .. } = self else { return };
        let was_idle = attached.is_empty();
        for app in &*stale {
            attached.remove(app);
            attached.extend(apps.is_attached(app).then(|| app.clone()));
        }
        // VIPs exist only while there can be clients for them.
        if was_idle != attached.is_empty() {
            self.stale.extend(apps.ids());
        }
        for app in std::mem::take(&mut self.stale) {
            self.publish_app(cx, &app, apps);
        }
    }

    fn publish_app(&mut self, cx: &mut Context, app: &AppId, apps: &dyn Apps) {
        let (mut endpoints, mut services) = (BTreeMap::new(), BTreeSet::new());
        if !self.attached.is_empty() {
            endpoints = apps.endpoints_of(app, self.feed.map());
            services.extend(apps.vips_of(app));
            services
                .extend(endpoints.values().flat_map(|it| &it.forwards).map(|it| it.vip.service()));
            services.extend(self.attached.get(app).cloned().map(Service::App));
        }
        let before = self.published.remove(app).unwrap_or_default();
        self.publish_services(cx, &before, &services);
        if !services.is_empty() || !endpoints.is_empty() {
            self.published.insert(app.clone(), services);
        }
        self.publish_endpoints(cx, app, endpoints);
        self.publish_zones(app, apps);
    }

    fn publish_services(
        &mut self,
        cx: &Context,
        before: &BTreeSet<Service>,
        after: &BTreeSet<Service>,
    ) {
        for service in before.difference(after) {
            if let Some(count @ 2..) = self.needs.remove(service) {
                self.needs.insert(service.clone(), count - 1);
            } else {
                self.addresses.release(service, cx.wall);
                self.feed.set(Entry::Service(service.clone(), None));
            }
        }
        for service in after.difference(before) {
            *self.needs.entry(service.clone()).or_default() += 1;
            if !self.give_address(service) {
                tracing::warn!("`{}` gets no address; /ekiden/v1/network says why", service.name());
            }
        }
    }

    fn publish_endpoints(
        &mut self,
        cx: &mut Context,
        app: &AppId,
        mut wanted: BTreeMap<InstanceId, Endpoint>,
    ) {
        let map = self.feed.map().clone();
        let ids: BTreeSet<_> =
            map.endpoints_of(app).map(|(id, _)| id).chain(wanted.keys()).cloned().collect();
        for id in ids {
            let (old, new) = (map.endpoint(app, &id), wanted.remove(&id));
            if old != new.as_ref() {
                self.count_endpoint(cx, old, new.as_ref());
                self.feed.set(Entry::Endpoint(app.clone(), id, new));
            }
        }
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
