//! The register of the machines that have joined with a token, and of those tokens.
//!
//! Every master reads it from its replica, and the Mesos leader changes it. The secrets of tokens and nodes are computed
//! from the cluster secret and a stored key. So neither a backup nor an agent that has the cluster secret can make one.
//!
//! Invariant: only a token for masters brings the cluster secret or the authority's key to a machine.

mod admission;
mod http;
mod masters;
mod records;
mod refusal;
#[cfg(test)]
mod tests;
mod tokens;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use coordination::{Cluster, Election, Namespace, Session};
use host::address::Server;
use host::clock::Clock;
use host::cluster_secret::ClusterSecret;
use model::RecordWrite;
use net::certificate::seal::Seal;
use net::joining;
use net::tls::authority::{AUTHORITY_KEY_FILE, Authority};
use net::tls::{Endpoint, Fingerprint};
use tokio::sync::watch;
use tracing::info;
use wire::machines::{Machine, NodeName, Service, SharedSettings};
use wire::members::MasterList;

pub use self::records::MAX_LIFETIME;
use self::records::{PREFIX, REVOKED, Records};
use self::refusal::Refusal;
use crate::ApiError;
use crate::auth::{Redacted, Revoked};
use crate::writer::Writer;

/// The writes that empty the register, and so end every token and every node's secret.
pub fn forget_all(state: &coordination::StateMachine) -> impl Iterator<Item = RecordWrite> {
    state.platform().under(PREFIX).map(|(path, _)| RecordWrite::delete(path))
}

/// What this master contributes.
#[derive(Debug, Clone)]
pub struct Config {
    /// `None` on a master that only its own machine can reach.
    pub secret: Option<Arc<ClusterSecret>>,
    pub tls: Tls,
    /// Where others reach this master's Mesos.
    pub address: Server,
    pub http_port: u16,
    pub peer_port: u16,
    pub certificate_lifetime: Duration,
    pub settings: SharedSettings,
    /// Reads whether the cluster's network is to be encrypted.
    pub is_encrypted: fn(&Session) -> bool,
    /// The endpoints that are to refuse the certificates of removed nodes.
    pub endpoints: Vec<Arc<Endpoint>>,
}

/// Where a master has its certificate from.
#[derive(Debug, Clone)]
pub enum Tls {
    Off,
    /// From an `--ssl_dir`, which may also have the authority's key.
    Folder(PathBuf),
    Files,
}

/// A node that belongs to the cluster.
#[derive(Debug, Clone)]
pub struct Node {
    pub name: NodeName,
    pub secret: Arc<ClusterSecret>,
    key: Fingerprint,
    request: String,
}

/// Request extension: the key for exchanging certificates with the balancer that calls.
#[derive(Debug, Clone)]
pub struct BalancerSeal(pub Seal);

/// The register; cheap to clone.
#[derive(Clone)]
pub struct Machines(Arc<Shared>);

struct Shared {
    session: Session,
    cluster: Cluster,
    config: Config,
    writer: Writer,
    revoked: watch::Sender<Arc<BTreeSet<Fingerprint>>>,
    masters: watch::Sender<Option<MasterList>>,
}

impl fmt::Debug for Machines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Machines").finish_non_exhaustive()
    }
}

impl Machines {
    pub fn new(node: &coordination::Node, config: Config) -> Self {
        let (session, cluster) = (node.session(), node.cluster());
        let (writer, revoked, masters) = Default::default();
        let machines =
            Self(Arc::new(Shared { session, cluster, config, writer, revoked, masters }));
        machines.publish_revoked();
        machines
    }

    /// Follows the replicated state until the future is dropped.
    pub async fn run(self) {
        let follow_revoked = async {
            let mut changes = self.0.session.subscribe(Namespace::Platform, REVOKED);
            while changes.next().await.is_some() {
                self.publish_revoked();
            }
        };
        tokio::join!(follow_revoked, self.follow_masters(), self.revoke_former_masters());
    }

    /// The machine at `address`.
    pub fn find(&self, address: IpAddr) -> Result<Machine, ApiError> {
        let machine = self.records().machine(address).ok_or(Refusal::NoMachine(address))?;
        Ok(machine.shown())
    }

    pub fn node(&self, name: NodeName) -> Option<Node> {
        let stored = self.records().machine(name.address)?.nodes.remove(&name.service)?;
        let secret = Arc::new(node_secret(&self.key().ok()?, name, &stored.key));
        Some(Node { name, secret, key: stored.key, request: stored.request })
    }

    /// The node whose token this is.
    pub(crate) fn owner_of(&self, token: &Redacted) -> Option<Node> {
        let node = self.node(joining::claimant(&token.0)?)?;
        token.is(&Redacted(joining::node_token(node.name, &node.secret))).then_some(node)
    }

    /// Resolves when `node` has been removed or replaced.
    pub fn removed(&self, node: &Node) -> impl Future<Output = ()> + use<> {
        let (mut revoked, key) = (self.0.revoked.subscribe(), node.key.clone());
        async move { drop(revoked.wait_for(|keys| keys.contains(&key)).await) }
    }

    /// Ends the certificate, the secret and the token of a node. A master goes through [`Self::remove_master`].
    pub async fn revoke(&self, name: NodeName) -> Result<(), ApiError> {
        self.change(async { Ok(self.records().revoke(name, Clock.wall())) }).await?;
        info!("removed the node {name}");
        Ok(())
    }

    /// Takes over the revocations that an agent has kept.
    pub(crate) async fn adopt(&self, revoked: &BTreeMap<Revoked, i64>) -> Result<(), ApiError> {
        self.change(async { Ok(self.records().without(revoked)) }).await
    }

    fn has_master(&self, address: IpAddr) -> bool {
        self.records().machine(address).is_some_and(|it| it.nodes.contains_key(&Service::Master))
    }

    fn records(&self) -> Records {
        Records(self.0.cluster.state())
    }

    async fn change(
        &self,
        plan: impl Future<Output = Result<Vec<RecordWrite>, ApiError>>,
    ) -> Result<(), ApiError> {
        self.0.writer.change(&self.0.session, Election::Mesos, plan).await.map(drop)
    }

    fn cluster_secret(&self) -> Result<&ClusterSecret, Refusal> {
        self.0.config.secret.as_deref().ok_or(Refusal::OnLoopback)
    }

    /// The key behind all tokens and nodes. The cluster's id is no part of it, because a recovery changes that.
    fn key(&self) -> Result<ClusterSecret, Refusal> {
        let stored = self.records().key().ok_or(Refusal::Foreign)?;
        Ok(self.cluster_secret()?.derive(&[PREFIX.as_bytes(), &stored]))
    }

    /// Read each time, so that a running master can be given the key.
    fn authority(&self) -> Result<Option<Authority>, Refusal> {
        match &self.0.config.tls {
            Tls::Off => Ok(None),
            Tls::Files => Err(Refusal::OtherAuthority),
            Tls::Folder(folder) if !folder.join(AUTHORITY_KEY_FILE).exists() => {
                Err(Refusal::NoAuthorityKey(self.0.config.address.host.clone(), folder.clone()))
            }
            Tls::Folder(folder) => Ok(Some(Authority::open(folder, Clock.wall())?)),
        }
    }

    fn publish_revoked(&self) {
        let keys = Arc::new(self.records().revoked());
        for endpoint in &self.0.config.endpoints {
            endpoint.set_revoked(Arc::clone(&keys));
        }
        self.0.revoked.send_replace(keys);
    }
}

fn node_secret(key: &ClusterSecret, name: NodeName, public: &Fingerprint) -> ClusterSecret {
    key.derive(&[format!("node {name} {public}").as_bytes()])
}
