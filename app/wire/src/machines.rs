//! How machines join a cluster and leave it, on port 5050. A *node* is one service on one machine.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::members::MasterList;

/// `GET` returns [`Machines`]. `DELETE /ADDRESS` returns 204, or 202 with [`Pending`].
pub const PATH: &str = "/ekiden/v1/machines";
/// `GET` returns [`Tokens`], `POST` takes a [`NewToken`] and returns a [`CreatedToken`], and `DELETE /ID` revokes.
pub const TOKENS_PATH: &str = "/ekiden/v1/join-tokens";
/// The console's form for a new token.
pub const FORM_PATH: &str = "/ui/do/add-machine";
/// `POST` takes an [`Envelope`] with the set of wanted [`Service`]s, and returns one with the [`Terms`].
pub const TERMS_PATH: &str = "/ekiden/v1/join/terms";
/// `POST` takes an [`Envelope`] with an [`Application`], and returns one with the [`Admission`].
pub const JOIN_PATH: &str = "/ekiden/v1/join";
/// For a node, with its own token: `GET` returns 204 if the cluster uses it, and else 202 with [`Pending`]. `POST` returns
/// a new certificate as PEM, and `DELETE` removes it like a machine.
pub const NODE_PATH: &str = "/ekiden/v1/node";
/// The header in which an agent gives its [`NodeName`] when it opens its link.
pub const NODE_HEADER: &str = "ekiden-node";

/// What a machine can run, in the order of starting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Service {
    /// `ekiden master`.
    Master,
    /// `ekiden agent`.
    Agent,
    /// `ekiden lb`.
    Lb,
    /// `ekiden dns`.
    Dns,
}

impl Service {
    /// Every service.
    pub const ALL: [Self; 4] = [Self::Master, Self::Agent, Self::Lb, Self::Dns];

    /// Its subcommand.
    pub fn name(self) -> &'static str {
        match self {
            Self::Master => "master",
            Self::Agent => "agent",
            Self::Lb => "lb",
            Self::Dns => "dns",
        }
    }
}

impl fmt::Display for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Names a node: `agent@10.0.0.11`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NodeName {
    /// What it is.
    pub service: Service,
    /// Its machine.
    pub address: IpAddr,
}

impl NodeName {
    /// Reads what `Display` writes.
    pub fn parse(text: &str) -> Option<Self> {
        let (service, address) = text.split_once('@')?;
        let service = Service::ALL.into_iter().find(|it| it.name() == service)?;
        Some(Self { service, address: address.parse().ok()? })
    }
}

impl fmt::Display for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.service, self.address)
    }
}

/// The machines that have joined with a token, and the one on which `ekiden init` ran.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machines {
    /// Sorted by address.
    pub machines: Vec<Machine>,
}

/// One machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machine {
    /// Where the cluster reaches it.
    pub address: IpAddr,
    /// What it calls itself.
    pub name: String,
    /// What it runs.
    pub services: BTreeSet<Service>,
    /// When it joined, in RFC 3339.
    pub joined_at: String,
}

/// A start or a removal is under way. Repeat the request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pending {
    /// What it waits for.
    pub message: String,
}

/// What a token admits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Scope {
    /// Every service but the master.
    #[default]
    Agent,
    /// Every service.
    Master,
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Self::Master { "master" } else { "agent" })
    }
}

/// The tokens that are valid.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tokens {
    /// Sorted by expiry.
    pub tokens: Vec<Token>,
}

/// A token, without its secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    /// The first part of its text.
    pub id: String,
    /// What it admits.
    pub scope: Scope,
    /// In RFC 3339.
    pub expires_at: String,
    /// The user who asked for it.
    pub created_by: Option<String>,
}

/// Asks for a token.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct NewToken {
    /// What it admits.
    pub scope: Scope,
    /// A day by default.
    pub valid_for_seconds: Option<u64>,
}

/// The only answer that has a token's secret.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CreatedToken {
    /// What the list shows of it.
    #[serde(flatten)]
    pub token: Token,
    /// The line to run on the new machine.
    pub command: Secret<String>,
}

/// A value that `Debug` does not show.
#[derive(Clone, Serialize, Deserialize)]
pub struct Secret<T>(pub T);

impl<T> fmt::Debug for Secret<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

/// A message that is encrypted with a token's secret.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Envelope {
    /// The token's id.
    pub token: String,
    /// In base64.
    pub sealed: String,
}

/// What a newcomer checks before it applies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// Tells this cluster from others, also after a recovery.
    pub cluster: String,
    /// The leader's clock, in milliseconds since 1970.
    pub now_ms: i64,
    /// The masters that are up.
    pub masters: MasterList,
    /// Whether the cluster's network is encrypted, or on its way.
    #[serde(default)]
    pub is_encrypted: bool,
    /// What all machines must have in common.
    pub settings: SharedSettings,
}

/// The leader's flags that concern a newcomer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedSettings {
    /// The flags that a new master takes over, by name.
    pub copied: BTreeMap<String, String>,
    /// The flags that a new master needs too, and that only a person can give it.
    pub required: BTreeSet<String>,
    /// Whether other machines can reach the port for ZooKeeper clients.
    pub is_zookeeper_open: bool,
}

/// Asks for nodes on one machine. They replace the nodes of the same services that it had.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Application {
    /// Where the cluster reaches the machine.
    pub address: IpAddr,
    /// What it calls itself.
    pub name: String,
    /// Further names and addresses for a master's certificate.
    pub hosts: Vec<String>,
    /// The ports that the cluster must reach. The newcomer listens on them while it waits for the answer.
    pub ports: Vec<u16>,
    /// Each node's request for a certificate, as PEM.
    pub nodes: BTreeMap<Service, String>,
}

/// All that a machine gets from the cluster.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Admission {
    /// All masters, including a new one.
    pub masters: MasterList,
    /// The certificates to trust, as PEM; `None` in a cluster without TLS.
    pub authority: Option<String>,
    /// For each node of the application.
    pub nodes: BTreeMap<Service, NodeKeys>,
    /// Only for a master.
    pub master: Option<MasterKeys>,
}

/// What proves that a node belongs to the cluster. It is good for that node alone.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NodeKeys {
    /// Takes the place of the cluster secret.
    pub secret: Secret<[u8; 32]>,
    /// As PEM; `None` in a cluster without TLS.
    pub certificate: Option<String>,
}

/// What only masters have.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct MasterKeys {
    /// The new master's number.
    pub number: u8,
    /// Opens the peer port, and decrypts the stored secrets.
    pub cluster_secret: Secret<[u8; 32]>,
    /// The authority's key, as PEM.
    pub authority_key: Option<Secret<String>>,
}
