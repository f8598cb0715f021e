//! Decides where the published ports of services are served. Does no I/O.
//!
//! A published port is opened beside the service port, which stays as the way in where the published one is taken.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use wire::routes::{Claim, Port, Routes};

use super::labels::Options;
use super::plan::{Plan, Service, Settings};

/// A published port that this balancer is to serve.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Published {
    /// As the app has asked for it.
    pub(super) port: u16,
    pub(super) door: Door,
}

/// Where its connections come in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Door {
    /// Port 80: the requests that no virtual host claims.
    Http,
    /// Port 443: the connections that name no virtual host, with their TLS untouched.
    Https,
    /// Any other.
    Own(Vec<SocketAddr>),
    /// Something else has the port.
    Closed,
}

impl Published {
    /// 80 and 443 are served even while a machine is to open them, since a new balancer may have taken them from it.
    /// `only` is the label `BIND_ADDR`.
    pub(super) fn of(settings: &Settings, declared: &Port, only: Option<IpAddr>) -> Option<Self> {
        let is_served = |it: &Claim| !it.is_taken && it.address.is_none() && declared.is_tcp;
        let Claim { port, is_on_machine, .. } = declared.claim.filter(is_served)?;
        let door = match port {
            80 => Door::Http,
            443 => Door::Https,
            _ if is_on_machine || port == 0 => return None,
            _ => Door::Own(
                only.map_or_else(|| settings.addresses(port), |ip| vec![(ip, port).into()]),
            ),
        };
        Some(Self { port, door })
    }

    /// 80 and 443 leave no choice of the mode. Returns whether the label `MODE` has asked for the other.
    pub(super) fn impose_mode(&self, options: &mut Options) -> bool {
        let is_http = match self.door {
            Door::Http => true,
            Door::Https => false,
            Door::Own(_) | Door::Closed => return false,
        };
        options.is_http.replace(is_http) == Some(!is_http)
    }

    /// The balancer's port on which it is reached.
    pub(super) fn number(&self, settings: &Settings) -> u16 {
        match self.door {
            Door::Http => settings.http_port,
            Door::Https => settings.https_port,
            Door::Own(_) | Door::Closed => self.port,
        }
    }
}

impl Service {
    /// The addresses of its published port, unless it shares one of the balancer's.
    pub(super) fn published_binds(&self) -> &[SocketAddr] {
        match &self.published {
            Some(Published { door: Door::Own(binds), .. }) => binds,
            Some(_) | None => &[],
        }
    }
}

impl Plan {
    /// The position of the service that gets what no virtual host claims at `door`.
    pub(super) fn behind(&self, door: &Door) -> Option<usize> {
        self.services.iter().position(|it| it.published.as_ref().is_some_and(|it| it.door == *door))
    }

    /// Leaves the service at index `at` with its service port.
    pub(super) fn close_published(&mut self, at: usize, reason: &str) {
        let Service { app, published: Some(published), .. } = &mut self.services[at] else {
            return;
        };
        published.door = Door::Closed;
        let (app, port) = (app.clone(), published.port);
        self.warn(&app, format!("published port {port} is not open: {reason}"));
    }

    /// Gives each published port to one service, whose position is returned for it. Marathon allows only one claim, but
    /// a canary upgrade still shows the old definition of an app.
    pub(super) fn assign_published(&mut self, own_ports: &[u16]) -> BTreeMap<u16, usize> {
        let mut owners = BTreeMap::new();
        for at in 0..self.services.len() {
            let Some(Published { port, door }) = self.services[at].published.clone() else {
                continue;
            };
            if matches!(door, Door::Own(_)) && own_ports.contains(&port) {
                self.close_published(at, "the balancer itself uses it");
            } else if let Some(&owner) = owners.get(&port) {
                let Service { app, .. } = &self.services[owner];
                self.close_published(at, &format!("{app} uses it"));
            } else {
                owners.insert(port, at);
            }
        }
        owners
    }

    /// For each published port, whether it is served.
    pub(super) fn published_ports(&self) -> BTreeMap<u16, bool> {
        let mut all = BTreeMap::new();
        for it in self.services.iter().flat_map(|it| &it.published) {
            *all.entry(it.port).or_default() |= it.door != Door::Closed;
        }
        all
    }
}

/// Whether an app opens this port on the machines of its tasks.
pub(super) fn is_on_machines(routes: &Routes, port: u16) -> bool {
    let mut claims = routes.apps.iter().flat_map(|it| &it.ports).flat_map(|it| it.claim);
    claims.any(|it| it.is_on_machine && !it.is_taken && it.port == port)
}
