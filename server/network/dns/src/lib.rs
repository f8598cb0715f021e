//! `ekiden dns`: serves the same names as Mesos-DNS, over UDP, TCP and HTTP.
//!
//! `names` derives a task's records, `zone` stores them, and `answer` builds the response to a query; these three
//! modules do no I/O. `follow` keeps the zone up to date. `sockets` and `http` serve the zone.
//!
//! Invariant: a query never waits for a master, and is forwarded only to resolvers that the operator has configured.
#![forbid(unsafe_code)]

mod answer;
pub mod follow;
pub mod http;
mod names;
mod settings;
#[cfg(test)]
mod tests;
mod zone;

use std::net::IpAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};

use arc_swap::ArcSwap;
use nameserver::{Decision, Forwarder, Transport};
pub use nameserver::{Domain, Resolver, sockets};

pub use self::names::app_name;
pub use self::settings::Settings;
use self::zone::Zone;

/// State shared by the parts of the server.
#[derive(Debug)]
pub struct Server {
    settings: Settings,
    zone: ArcSwap<Zone>,
    forwarder: Forwarder,
    health: Mutex<Health>,
}

/// What the server knows about the masters.
#[derive(Debug, Default)]
struct Health {
    /// The master that it has turned to last.
    master: Option<String>,
    /// Why no updates arrive.
    master_problem: Option<String>,
    /// Whether the masters refuse this server's credentials.
    is_unauthorized: bool,
}

impl Server {
    pub fn new(settings: Settings) -> Self {
        let zone = ArcSwap::from_pointee(Zone::new(settings.domain.clone(), settings.own_ip));
        Self {
            forwarder: Forwarder::new(settings.timeout),
            settings,
            zone,
            health: Mutex::default(),
        }
    }

    /// The master that it follows, or tries to.
    pub fn master(&self) -> Option<String> {
        self.health().master.clone()
    }

    fn problem(&self) -> Option<String> {
        self.health().master_problem.clone().or_else(|| self.forwarder.problems().pop())
    }

    fn health(&self) -> MutexGuard<'_, Health> {
        self.health.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl sockets::Server for Server {
    fn decide(&self, packet: &[u8], _: IpAddr, transport: Transport) -> Option<Decision> {
        let rotation = usize::from(rand::random::<u16>());
        answer::decide(&self.zone.load(), &self.settings, packet, transport, rotation)
    }

    fn forwarder(&self) -> &Forwarder {
        &self.forwarder
    }
}
