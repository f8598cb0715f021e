//! The JSON that load balancers exchange with Marathon: the routing table, and the balancers' reports that list fully
//! drained tasks.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddrV4};

use serde::{Deserialize, Serialize};

use crate::domains::Https;

/// `GET` returns [`Routes`]. With `?after=REVISION` it waits until the revision changes, and returns 204 on timeout.
pub const ROUTES_PATH: &str = "/ekiden/v1/routes";
/// A balancer sends its [`Report`] with a `PUT` to this path followed by `/NAME`. It deletes the report when it shuts
/// down.
pub const BALANCERS_PATH: &str = "/ekiden/v1/balancers";

/// The routing table for all apps.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Routes {
    /// Changes with every update. Revisions can only be compared for equality.
    pub revision: u64,
    /// Changes when the masters are restored or recovered.
    #[serde(default)]
    pub generation: u64,
    /// The apps that have ports, sorted by id.
    pub apps: Vec<App>,
    /// Ids of the tasks that will be killed once the balancers have drained them.
    pub draining: Vec<String>,
    /// While the cluster's network is encrypted, the machines on which a balancer must use [`Target::inside`] or
    /// [`Target::alias`]. A balancer on any other machine must reach no target.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub encrypting: Vec<IpAddr>,
    /// Otherwise, while some port is [undeclared](Port::undeclared), the machines that are on that network.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attached: Vec<IpAddr>,
    /// The added domains with a password or with allowed networks, also those whose app or port is missing. No other domain may
    /// get their requests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub protected: Vec<String>,
}

/// An app that has ports.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct App {
    /// Its absolute id.
    pub id: String,
    /// Its labels that start with `HAPROXY_`.
    pub labels: BTreeMap<String, String>,
    /// Its ports, in the order of the definition, and then the undeclared ones.
    pub ports: Vec<Port>,
    /// Present during a canary or blue/green upgrade.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<Upgrade>,
    /// Whether it sleeps, or scales itself by its requests in flight, so that balancers count them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_counted: bool,
    /// Whether it sleeps when it is idle, so that balancers hold its requests while it has no target.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sleeps: bool,
    /// Its domains, apart from those in its labels.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub domains: Vec<Domain>,
    /// Those with a password or with allowed networks. A balancer that knows nothing of these does not serve them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restricted_domains: Vec<Domain>,
}

impl App {
    /// The domains in both lists.
    pub fn all_domains(&self) -> impl Iterator<Item = &Domain> {
        self.domains.iter().chain(&self.restricted_domains)
    }
}

/// A domain that leads to a port of an app.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Domain {
    /// A [`Name`](crate::domains::Name). It is text here, so that one of a later version does not spoil all routes.
    pub name: String,
    /// Which of the app's ports it is.
    pub port_index: usize,
    /// Where its certificate comes from.
    pub https: Https,
    /// Whether HTTP is redirected once there is a certificate.
    pub redirect: bool,
    /// Its [`RouteSettings`](crate::domains::RouteSettings), unread for the same reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings: Option<serde_json::Value>,
}

/// An upgrade during which balancers count the requests to the old and the new tasks apart.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upgrade {
    /// When the new definition was made. It tells one upgrade from the next.
    pub version: String,
    /// Ids of the tasks that run the new definition.
    pub new_tasks: Vec<String>,
}

/// A port of an app.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Port {
    /// The port on which balancers expose this app port.
    pub service_port: u16,
    /// False for a UDP-only port.
    pub is_tcp: bool,
    /// Protocol of the first health check on this port, such as `MESOS_HTTP`.
    pub health_check: Option<String>,
    /// Whether the app has the member `service`, so that its slow answers and quiet connections are awaited.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_service: bool,
    /// The further number under which it is published.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim: Option<Claim>,
    /// The container's port, if only domains lead to it. It has no service port, and its targets are addresses on the
    /// cluster's network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undeclared: Option<u16>,
    /// The tasks that traffic is currently routed to.
    pub targets: Vec<Target>,
}

/// A published port.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    /// 0 if any will do.
    pub port: u16,
    /// The only address of the machine on which it is open.
    pub address: Option<IpAddr>,
    /// Whether the machine of each task opens it, or else the service port. Balancers then leave both to it.
    pub is_on_machine: bool,
    /// Whether another app has it, so that this one has only its service port.
    pub is_taken: bool,
}

/// A backend: the host and port of a task that receives traffic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Target {
    /// The task's id.
    pub task: String,
    /// A host name or an IP address.
    pub host: String,
    /// The port on that host.
    pub port: u16,
    /// This target's share of the traffic relative to the other targets, from 1 to 256.
    pub weight: u16,
    /// The same port on the cluster's network, while that is encrypted and the task is on it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inside: Option<SocketAddrV4>,
    /// What stands for `host` on that network, while it is encrypted and the task is not on it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alias: Option<Alias>,
}

/// The address at which other machines reach a machine's ports through the cluster's network.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alias {
    pub machine: IpAddr,
    pub address: Ipv4Addr,
}

/// A balancer's heartbeat.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Report {
    /// Ids of the draining tasks to which this balancer no longer has any connection.
    #[serde(default)]
    pub drained: Vec<String>,
    /// Ids of the apps that [sleep](App::sleeps), and for which it holds a request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waiting: Vec<String>,
}
