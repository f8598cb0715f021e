//! Settings of the name server: its domain, and the resolvers for all other names.

use std::net::IpAddr;
use std::time::Duration;

use nameserver::{Domain, Resolver};

/// The settings of a server.
#[derive(Debug, Clone)]
pub struct Settings {
    pub domain: Domain,
    /// The IP address that the name server's own host name resolves to.
    pub own_ip: IpAddr,
    /// Seconds for which clients may cache an answer.
    pub ttl: u32,
    pub resolvers: Vec<Resolver>,
    /// Timeout for each upstream resolver.
    pub timeout: Duration,
}
