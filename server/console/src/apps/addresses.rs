//! The addresses at which `ekiden lb` and `ekiden dns` expose an application.

use std::collections::BTreeSet;
use std::sync::Arc;

use console_data::Addresses;
use marathon_core::document::Collection;
use marathon_core::{Snapshot, render};
use model::AppId;
use wire::consumers::{Balancer, Kind};
use wire::domains::checks::{Leg, Verdict};

use super::AppsConsole;

impl AppsConsole {
    /// The addresses at which the application can be reached; `None` if it does not exist.
    pub(super) fn addresses(&self, snapshot: &Snapshot, id: &AppId) -> Option<Addresses> {
        let routes = render::app_routes(snapshot, id)?;
        let described = self.balancers();
        // A balancer's name is that of its machine, and its admin port.
        let balancers: Vec<_> = described
            .iter()
            .map(|(name, it)| {
                (name.rsplit_once(':').map_or(name.as_str(), |(machine, _)| machine), &**it)
            })
            .collect();
        let groups: BTreeSet<_> = described.iter().flat_map(|(_, it)| &it.groups).collect();
        let (name_servers, failing) = self
            .observer
            .edge
            .as_ref()
            .map(|it| it.consumers().count(Kind::NameServer))
            .unwrap_or_default();
        let (spec, mut balanced) =
            (&snapshot.apps.get(id)?.definition.spec, lb::addresses(&routes, &balancers));
        balanced.warnings.extend(snapshot.network.problems_of(spec));
        for row in
            self.domains_of(snapshot, id).into_iter().filter(|it| it.alias_of.is_none()).rev()
        {
            let Some(port) = row.target.and_then(|it| balanced.ports.get_mut(it.port_index)) else {
                continue;
            };
            let is_served = row.checks.verdict(Leg::Balancers) != Verdict::Broken;
            if let Some(url) = row.url.filter(|_| is_served) {
                // For a label, this is the better of its two addresses.
                port.served_hosts.retain(|it| *it != url);
                port.served_hosts.insert(0, url);
            }
            port.domains.insert(0, row.name);
        }
        let mut mappings = spec.networking().port_mappings().into_iter().flatten();
        if spec.is_attached() && mappings.all(|it| it.host_port.is_none()) {
            balanced.ports.retain(|it| it.is_undeclared);
        }
        Some(Addresses {
            dns_name: dns::app_name(id, &self.observer.marathon.framework_name()),
            network: snapshot.network.addresses_of(spec),
            balancers: snapshot.documents_in(Collection::Balancers).count(),
            served_groups: groups.into_iter().cloned().collect(),
            name_servers: name_servers - failing,
            ..balanced
        })
    }

    pub(super) fn balancers(&self) -> Vec<(String, Arc<Balancer>)> {
        self.observer.edge.as_ref().map(|edge| edge.consumers().balancers()).unwrap_or_default()
    }
}
