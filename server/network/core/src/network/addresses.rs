//! Allocates the virtual addresses of apps and VIPs, and enters them in the map.
//!
//! **Invariant:** a service keeps its address for as long as any app uses that service.

use std::collections::{BTreeMap, BTreeSet};

use model::{AppId, Timestamp};
use overlay::feed::Feed;
use overlay::pool::Pool;
use overlay::{Entry, Ranges, Service};

use crate::Context;
use crate::records::Path;

/// The virtual addresses, and the apps that use them.
#[derive(Debug, Default)]
pub(super) struct Addresses {
    pool: Pool<Service>,
    /// The services of each app that has any.
    by_app: BTreeMap<AppId, BTreeSet<Service>>,
    /// How many apps use each service. Several can share a VIP.
    user_counts: BTreeMap<Service, usize>,
}

impl Addresses {
    /// Takes over the stored allocations.
    pub(super) fn restore(&mut self, pool: Pool<Service>) {
        self.pool = pool;
    }

    /// Starts over for an empty map. The allocations that fit into `ranges` are kept.
    pub(super) fn reset(&mut self, ranges: Ranges) {
        self.by_app.clear();
        self.user_counts.clear();
        self.pool.resize(ranges.address_count());
    }

    /// Whether `app` uses any service.
    pub(super) fn is_user(&self, app: &AppId) -> bool {
        self.by_app.contains_key(app)
    }

    /// Replaces the services of `app`. A new service gets an address, and one without users loses its own.
    pub(super) fn set_services(
        &mut self,
        feed: &mut Feed,
        app: &AppId,
        services: BTreeSet<Service>,
        wall: Timestamp,
    ) {
        let before = self.by_app.remove(app).unwrap_or_default();
        for service in before.difference(&services) {
            if let Some(count @ 2..) = self.user_counts.remove(service) {
                self.user_counts.insert(service.clone(), count - 1);
            } else {
                self.pool.release(service, wall);
                feed.set(Entry::Service(service.clone(), None));
            }
        }
        for service in services.difference(&before) {
            *self.user_counts.entry(service.clone()).or_default() += 1;
            if !self.allocate(feed, service) {
                tracing::warn!("`{}` gets no address; /ekiden/v1/network says why", service.name());
            }
        }
        if !services.is_empty() {
            self.by_app.insert(app.clone(), services);
        }
    }

    /// Tries again if a service has got no address.
    pub(super) fn allocate_missing(&mut self, feed: &mut Feed) {
        if self.user_counts.len() > feed.map().services().len() {
            for service in Vec::from_iter(self.user_counts.keys().cloned()) {
                self.allocate(feed, &service);
            }
        }
    }

    /// Frees the stored addresses whose apps were removed just before a failover.
    pub(super) fn release_unused(&mut self, wall: Timestamp) {
        let unused = self.pool.holders().filter(|service| !self.user_counts.contains_key(service));
        for service in Vec::from_iter(unused.cloned()) {
            self.pool.release(&service, wall);
        }
    }

    /// Forgets who had the addresses that were freed before this time.
    pub(super) fn expire_reservations(&mut self, freed_before: Timestamp) {
        self.pool.forget(freed_before);
    }

    /// Stores the allocations that have changed since the last call.
    pub(super) fn persist(&mut self, cx: &mut Context) {
        for (slot, claim) in self.pool.take_writes() {
            cx.persist(Path::Address(slot).write(claim));
        }
    }

    /// Returns whether `service` has an address afterwards.
    fn allocate(&mut self, feed: &mut Feed, service: &Service) -> bool {
        let ranges = feed.map().ranges();
        let address = match service {
            Service::Fixed(socket) => Some(*socket.ip()).filter(|ip| !ranges.contains(*ip)),
            Service::App(_) | Service::Vip(_) => {
                let slot = self.pool.claim(service, preferred_slot(service));
                slot.map(|slot| ranges.address(slot))
            }
        };
        feed.set(Entry::Service(service.clone(), address));
        address.is_some()
    }
}

/// A hash of the name, so that an app gets the same address again after an older backup has been restored.
fn preferred_slot(service: &Service) -> u32 {
    service.name().bytes().fold(0, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()))
}
