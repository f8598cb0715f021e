//! `ekiden dns`: serves the same names as Mesos-DNS, over UDP, TCP and HTTP.
//!
//! `names` derives a task's records, `zone` stores them, and `answer` builds the response to a query; these three
//! modules do no I/O. `follow` keeps the zone up to date. `sockets`, `forward` and `http` serve the zone.
//!
//! Invariant: a query never waits for a master, and is forwarded only to resolvers that the operator has configured.
#![forbid(unsafe_code)]

mod answer;
pub mod follow;
mod forward;
mod health;
pub mod http;
mod names;
mod settings;
pub mod sockets;
#[cfg(test)]
mod tests;
mod zone;

use std::sync::{Mutex, MutexGuard, PoisonError};

use arc_swap::ArcSwap;
use tokio::sync::Semaphore;

use self::health::Health;
pub use self::names::app_name;
pub use self::settings::{Domain, Resolver, Settings};
use self::zone::Zone;

/// Maximum number of concurrent queries to upstream resolvers. Each query holds a socket.
const MAX_FORWARDED: usize = 256;

/// State shared by the parts of the server.
#[derive(Debug)]
pub struct Server {
    settings: Settings,
    zone: ArcSwap<Zone>,
    forwarded: Semaphore,
    health: Mutex<Health>,
}

impl Server {
    pub fn new(settings: Settings) -> Self {
        let zone = ArcSwap::from_pointee(Zone::new(settings.domain.clone(), settings.own_ip));
        Self { settings, zone, forwarded: Semaphore::new(MAX_FORWARDED), health: Mutex::default() }
    }

    fn health(&self) -> MutexGuard<'_, Health> {
        self.health.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
