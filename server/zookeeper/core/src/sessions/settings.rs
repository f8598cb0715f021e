//! The limits and options of a server.

use std::time::Duration;

/// The limits and options of a server. Where a field's comment gives a name in brackets, that name is the matching key
/// in `zoo.cfg`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    /// The unit of the default session time-outs (`tickTime`).
    pub tick: Duration,
    /// Lower bound of session time-outs (`minSessionTimeout`); two ticks by default.
    pub min_timeout: Option<Duration>,
    /// Upper bound of session time-outs (`maxSessionTimeout`); twenty ticks by default.
    pub max_timeout: Option<Duration>,
    /// Maximum number of connections.
    pub max_connections: usize,
    /// Maximum number of connections from one address, or 0 for no limit (`maxClientCnxns`).
    pub max_connections_per_address: usize,
    /// Maximum size of a request in bytes (`jute.maxbuffer`).
    pub max_packet_bytes: usize,
    /// Clients cannot grow the tree beyond this size in bytes.
    pub tree_max_bytes: u64,
    /// Maximum memory for the buffers and watches of all connections, in bytes.
    pub buffer_max_bytes: usize,
    /// The digest id that bypasses all ACLs (`DigestAuthenticationProvider.superDigest`).
    pub super_digest: Option<String>,
    /// The enabled four-letter words, or `*` for all (`4lw.commands.whitelist`).
    pub words: Vec<String>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            tick: Duration::from_secs(2),
            min_timeout: None,
            max_timeout: None,
            max_connections: 20_000,
            max_connections_per_address: 60,
            max_packet_bytes: 0xf_ffff,
            tree_max_bytes: 1 << 30,
            buffer_max_bytes: 512 << 20,
            super_digest: None,
            words: vec!["*".to_owned()],
        }
    }
}

impl Settings {
    /// The highest allowed value of `max_packet_bytes`. A request must fit into one log entry.
    pub const MAX_PACKET_LIMIT: usize = 3 << 20;

    /// The shortest and the longest session time-out.
    pub fn timeouts(&self) -> (Duration, Duration) {
        (self.min_timeout.unwrap_or(self.tick * 2), self.max_timeout.unwrap_or(self.tick * 20))
    }
}
