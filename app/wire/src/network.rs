//! The state of the cluster's network.

use std::net::{IpAddr, Ipv4Addr};

use serde::Serialize;

/// Where Marathon serves it.
pub const PATH: &str = "/ekiden/v1/network";
/// Why an agent cannot join the network. Waiting does not help.
pub const NEEDS_ROOT: &str = "only root can set it up; run the agent as root";

/// The whole answer.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Network {
    /// The range that is in force for containers.
    pub container_range: String,
    /// The same for apps.
    pub app_range: String,
    /// What does not work, each with its cure.
    pub problems: Vec<String>,
    /// The agents that have a subnet.
    pub agents: Vec<Agent>,
    /// The apps and pods that are on the network or have VIPs.
    pub apps: Vec<App>,
}

/// An agent on the network.
#[derive(Debug, Serialize)]
pub struct Agent {
    /// Its id.
    pub id: String,
    /// Its end of the tunnel.
    pub address: IpAddr,
    /// The addresses of its containers.
    pub subnet: String,
    /// `working`, `impaired`, `broken` or `silent`.
    pub state: &'static str,
}

/// An app or a pod.
#[derive(Debug, Serialize)]
pub struct App {
    /// Its id.
    pub id: String,
    /// Its full name, if it is on the network.
    pub name: Option<String>,
    /// What that resolves to.
    pub address: Option<Ipv4Addr>,
    /// Each as `host:port`.
    pub vips: Vec<String>,
    /// Those that have been launched.
    pub instances: Vec<Instance>,
}

/// An instance.
#[derive(Debug, Serialize)]
pub struct Instance {
    /// Its id.
    pub id: String,
    /// The id of its agent.
    pub agent: String,
    /// Its full name, if it is on the network.
    pub name: Option<String>,
    /// What that resolves to, once the instance has started.
    pub address: Option<Ipv4Addr>,
    /// Whether it gets new connections.
    pub ready: bool,
}
