//! The addresses at which an app can be reached.

use serde::{Deserialize, Serialize};

/// The addresses of one app.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addresses {
    /// One entry for each port, in the order of the definition.
    pub ports: Vec<PortAddresses>,
    /// The name that `ekiden dns` gives the app in its default domain.
    pub dns_name: String,
    /// Its names on the cluster's network, its address there, and its VIPs.
    #[serde(default)]
    pub network: Vec<String>,
    /// Number of registered load balancers, regardless of which groups they serve.
    pub balancers: usize,
    /// The groups of the balancers that have described themselves.
    #[serde(default)]
    pub served_groups: Vec<String>,
    /// Number of name servers that work.
    #[serde(default)]
    pub name_servers: usize,
    /// Problems in the app's labels that a load balancer would report.
    pub warnings: Vec<String>,
}

impl Addresses {
    /// Whether requests can reach the app through a balancer.
    pub fn is_balanced(&self) -> bool {
        self.ports.iter().any(PortAddresses::is_balanced)
    }
}

/// The addresses of one port.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortAddresses {
    /// `host:port` of the instances that receive traffic, limited to [`Self::ENDPOINTS`] entries.
    pub endpoints: Vec<String>,
    /// Total number of instances that receive traffic.
    pub endpoint_count: usize,
    /// Whether the port is known not to speak HTTP: it has only UDP, or a label sets its mode to TCP.
    #[serde(default)]
    pub lacks_http: bool,
    /// The port on which load balancers accept connections for this port of the app; `None` if no load balancer would
    /// serve it.
    pub service_port: Option<u16>,
    /// The load balancer groups named in the app's labels, separated by commas.
    pub groups: Option<String>,
    /// URLs of the virtual hosts on a load balancer's default ports.
    pub virtual_hosts: Vec<String>,
    /// URLs of the virtual hosts on the ports of a balancer that serves them.
    #[serde(default)]
    pub served_hosts: Vec<String>,
    /// The names of the domains that lead to it, whether or not they are served. The URLs of those that are come first
    /// in `served_hosts`.
    #[serde(default)]
    pub domains: Vec<String>,
    /// The service port on each balancer that serves it: a URL, or `host:port` if its mode is set to TCP.
    #[serde(default)]
    pub served_ports: Vec<String>,
    /// Whether a balancer of its group cannot serve the service port.
    #[serde(default)]
    pub is_blocked: bool,
    /// Whether nothing but domains leads to it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_undeclared: bool,
    /// Whether it is published on the machine of each instance, so that `endpoints` are its addresses.
    #[serde(default)]
    pub is_on_machine: bool,
    /// Whether a balancer has yet to say that it has opened the published port, or has said that it could not.
    #[serde(default)]
    pub awaits_balancer: bool,
}

impl PortAddresses {
    /// Maximum number of endpoints in a response.
    pub const ENDPOINTS: usize = 6;

    /// Whether requests can reach this port through a balancer.
    pub fn is_balanced(&self) -> bool {
        !self.served_hosts.is_empty() || !self.served_ports.is_empty()
    }
}
