//! Writes the apps into the map, and publishes the result to readers and agents.

use std::collections::{BTreeMap, BTreeSet};

use model::{AppId, InstanceId};
use overlay::feed::Feed;
use overlay::{Endpoint, Entry, Ranges, Service};

use super::{Network, REVIEW_INTERVAL, Timer};
use crate::records::Path;
use crate::{Apps, Context, Event};

impl Network {
    /// Brings the map up to date, stores its allocations, and sends it to the agents that wait for an update.
    pub(super) fn publish(&mut self, cx: &mut Context, apps: &dyn Apps) {
        let had_containers = self.balancers_need_containers();
        self.update_map(cx, apps);
        if !self.is_initialized || self.can_switch_ranges() {
            self.rebuild_map(cx, self.wanted_ranges, apps);
        }
        self.are_invitations_stale |= self.balancers_need_containers() != had_containers;
        self.review_invitations(cx, apps);
        self.advance_encryption(cx);
        self.agents.persist_subnets(cx);
        self.addresses.persist(cx);
        if !self.snapshot.balancers.is_empty()
            && self.snapshot.map.machines() != self.feed.map().machines()
        {
            cx.emit(Event::Reroute);
        }
        self.snapshot.map = self.feed.map().clone();
        self.agents.send_updates(cx, &self.feed);
        let applied = self.agents.oldest_revision(&self.feed);
        self.withdrawals.advance(cx, self.feed.revision(), applied);
    }

    /// Builds the map from scratch, in a new feed.
    pub(super) fn rebuild_map(&mut self, cx: &mut Context, ranges: Ranges, apps: &dyn Apps) {
        cx.persist(Path::Ranges.write(Some(ranges)));
        self.is_initialized = true;
        self.feed = Feed::new(self.random.next_u64(), ranges);
        self.tracked_apps.reset(apps);
        self.addresses.reset(ranges);
        cx.timers.arm(cx.now + REVIEW_INTERVAL, Timer::Review);
        self.publish_settings();
        self.agents.republish(cx, &mut self.feed);
        self.update_map(cx, apps);
        self.feed.mark_origin();
        self.request_reports(cx);
    }

    /// A container cannot change its address, so newly configured ranges have to wait until there is none.
    fn can_switch_ranges(&self) -> bool {
        let map = self.feed.map();
        map.ranges() != self.wanted_ranges
            && !map.endpoints().any(|(.., endpoint)| endpoint.is_attached)
    }

    fn update_map(&mut self, cx: &mut Context, apps: &dyn Apps) {
        if self.is_initialized {
            for app in self.tracked_apps.refresh(apps) {
                self.publish_app(cx, &app, apps);
            }
        }
    }

    fn publish_app(&mut self, cx: &mut Context, app: &AppId, apps: &dyn Apps) {
        let (mut endpoints, mut services) = (BTreeMap::new(), BTreeSet::new());
        if self.has_clients() {
            endpoints = apps.endpoints_of(app, self.feed.map());
            let forwards = endpoints.values().flat_map(|endpoint| &endpoint.forwards);
            services.extend(apps.vips_of(app));
            services.extend(forwards.map(|forward| forward.vip.service()));
            if self.tracked_apps.is_attached(app) {
                services.insert(Service::App(app.clone()));
            }
        }
        self.addresses.set_services(&mut self.feed, app, services, cx.wall);
        self.publish_endpoints(cx, app, endpoints);
        self.publish_zones_and_names(app, apps);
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
                self.agents.count_endpoint(cx, old, new.as_ref());
                self.feed.set(Entry::Endpoint(app.clone(), id, new));
            }
        }
    }

    fn publish_zones_and_names(&mut self, app: &AppId, apps: &dyn Apps) {
        let is_attached = self.tracked_apps.is_attached(app);
        self.feed.set(Entry::Member(app.clone(), apps.member_of(app).filter(|_| is_attached)));
        let mut wanted = if is_attached { apps.names_of(app) } else { BTreeMap::new() };
        // An empty list removes the names of an instance that is gone.
        let published = self.feed.map().names().get(app);
        for id in published.into_iter().flat_map(|by_instance| by_instance.keys()) {
            wanted.entry(id.clone()).or_default();
        }
        for (id, names) in wanted {
            self.feed.set(Entry::Names(app.clone(), id, names));
        }
    }
}
