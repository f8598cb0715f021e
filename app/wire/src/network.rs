//! The state of the cluster's network.

use std::net::{IpAddr, Ipv4Addr};

use serde::{Deserialize, Serialize};

/// Where Marathon serves it.
pub const PATH: &str = "/ekiden/v1/network";
/// Has an [`Isolation`].
pub const ISOLATION_PATH: &str = "/ekiden/v1/network/isolation";
/// Has an [`Encryption`], and takes a [`WantedEncryption`].
pub const ENCRYPTION_PATH: &str = "/ekiden/v1/network/encryption";
/// With an app's id after it, has [`Refusals`].
pub const REFUSALS_PATH: &str = "/ekiden/v1/network/refusals";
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
    /// Whether projects and top-level groups are closed to each other.
    pub isolated: bool,
    /// Whether what crosses between machines is encrypted.
    pub encryption: Encryption,
    /// What does not work, each with its cure.
    pub problems: Vec<String>,
    /// The agents that have a subnet.
    pub agents: Vec<Agent>,
    /// The apps and pods that are on the network or have VIPs.
    pub apps: Vec<App>,
}

/// Whether projects and top-level groups are closed to each other.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Isolation {
    /// Whether they are.
    pub isolated: bool,
    /// The groups whose own apps reach each other all the same.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub open_groups: Vec<String>,
}

/// What an operator asks for.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WantedEncryption {
    /// Whether the network is to be encrypted.
    pub encrypted: bool,
}

/// Where the network stands between VXLAN and WireGuard.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Encryption {
    /// What an operator has asked for.
    pub encrypted: bool,
    /// How far the agents have been led.
    pub stage: Stage,
    /// The agents for which the next step waits, each with the reason.
    pub waiting_for: Vec<String>,
}

/// A step between VXLAN and WireGuard.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Stage {
    /// There is only VXLAN.
    #[default]
    Plain,
    /// Agents accept both, and send by VXLAN.
    Preparing,
    /// They accept both, and send by WireGuard.
    Moving,
    /// There is only WireGuard.
    Encrypted,
}

impl Encryption {
    /// Whether the network is as it was asked for.
    pub fn is_settled(&self) -> bool {
        self.stage == if self.encrypted { Stage::Encrypted } else { Stage::Plain }
    }
}

/// The connections from and to one app that the network has refused lately.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Refusals {
    /// One for each client and target.
    pub refusals: Vec<Refusal>,
}

/// The refused connections of one app to another.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Refusal {
    /// The client; `None` if the reader may not see it.
    pub from: Option<String>,
    /// The target, likewise.
    pub to: Option<String>,
    /// Whether the target is no app, but outside the cluster's network.
    pub outward: bool,
    /// How many there were.
    pub count: u64,
    /// When the last one was reported.
    pub last_ms: u64,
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
    /// Those that it is in.
    pub zones: Vec<String>,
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
    /// The names that its successor will have too.
    pub names: Vec<String>,
    /// What those resolve to, once the instance has started.
    pub address: Option<Ipv4Addr>,
    /// Whether it gets new connections.
    pub ready: bool,
}
