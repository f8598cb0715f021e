//! Name servers that the agent gives to the containers of a network (`--default_container_dns`).

use crate::container::Network;
use crate::engine_options::EngineOptions;

/// Name servers for one network or kind of network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NetworkDns {
    /// The network.
    pub network: DnsNetwork,
    /// Addresses of name servers.
    pub servers: Vec<String>,
    /// Search domains.
    pub search: Vec<String>,
    /// Resolver options.
    pub options: Vec<String>,
}

/// Networks for which name servers can be configured.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum DnsNetwork {
    /// The host's network.
    Host,
    /// The engine's default bridge.
    Bridge,
    /// The network with this name.
    Named(String),
    /// All other named networks.
    AnyNamed,
}

/// What is configured for a network.
pub(crate) fn find<'a>(configured: &'a [NetworkDns], network: &Network) -> Option<&'a NetworkDns> {
    let lookup = |wanted: &DnsNetwork| configured.iter().find(|dns| dns.network == *wanted);
    match network {
        Network::Host => lookup(&DnsNetwork::Host),
        Network::Bridge => lookup(&DnsNetwork::Bridge),
        Network::None => None,
        // A container that shares another container's network also uses that container's name servers.
        Network::Named(name) if name.starts_with("container:") => None,
        Network::Named(name) => {
            lookup(&DnsNetwork::Named(name.clone())).or_else(|| lookup(&DnsNetwork::AnyNamed))
        }
    }
}

/// Prepends the name servers configured for the container's network to those that the task specifies.
pub(crate) fn add(configured: &[NetworkDns], network: &Network, options: &mut EngineOptions) {
    let found = find(configured, network);
    let Some(NetworkDns { servers, search, options: resolver, .. }) = found else { return };
    options.dns = [servers.as_slice(), &options.dns].concat();
    options.dns_search = [search.as_slice(), &options.dns_search].concat();
    options.dns_options = [resolver.as_slice(), &options.dns_options].concat();
}
