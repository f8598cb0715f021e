//! Requests between masters.
//!
//! A [`Network`] carries requests and replies as bytes, and may lose, delay or reorder them. `message.rs` says what the
//! bytes mean, [`Peers`] sends requests, and [`Service`] answers them.

mod message;
mod service;
mod tcp;

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{BoxFuture, join_all};
use host::trouble::Trouble;
use model::stored;
use serde::de::DeserializeOwned;
use tracing::{info, warn};
use zookeeper_core::NodeId;
use zookeeper_core::lease::Timing;

pub(crate) use message::{Appended, Ballot, Message, Request, Status, VoteKind};
pub(crate) use service::Service;
pub use tcp::{ByteStream, Encryption, PeerConnection, Tcp};

use crate::config::Masters;
use crate::data_dir::Identity;
use crate::log::{LogError, lock};
use crate::membership::Roster;
use crate::raft::{Published, RaftId, node_of};

/// Answers one request.
pub type Handler = Arc<dyn Fn(Bytes) -> BoxFuture<'static, Bytes> + Send + Sync>;

/// Carries requests between masters. Its methods are called on the node's runtime.
pub trait Network: Send + Sync + 'static {
    /// Sends a request and returns the reply. Fails if the call makes no progress for `timeout`. Implementations must
    /// not let a large request delay a small one.
    fn call(
        &self,
        address: &str,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, io::Result<Bytes>>;

    /// Starts answering requests. The handler runs to completion even if the caller disconnects.
    ///
    /// # Errors
    /// If requests cannot be received.
    fn serve(&self, handler: Handler) -> io::Result<()>;
}

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CallError {
    /// There was no reply. The request may have been carried out.
    #[error(transparent)]
    Network(#[from] io::Error),
    /// The other master cannot handle the request at the moment.
    #[error("{0}")]
    Declined(String),
}

impl From<LogError> for CallError {
    fn from(error: LogError) -> Self {
        Self::Declined(error.sentence())
    }
}

/// Sends one request to an address.
pub(crate) async fn request<T: DeserializeOwned>(
    network: &dyn Network,
    address: &str,
    request: &Request,
    timeout: Duration,
) -> Result<T, CallError> {
    exchange(network, address, message::encode(request), timeout).await
}

async fn exchange<T: DeserializeOwned>(
    network: &dyn Network,
    address: &str,
    request: Bytes,
    timeout: Duration,
) -> Result<T, CallError> {
    let reply = network.call(address, request, timeout).await?;
    match stored::decode(&reply).map_err(io::Error::other)? {
        Ok(value) => Ok(value),
        Err(message::Failure::Declined(reason)) => Err(CallError::Declined(reason)),
        Err(message::Failure::Mismatch(reason)) => Err(io::Error::other(reason).into()),
    }
}

/// Asks all `masters` at once for their status.
pub(crate) async fn survey(
    network: &dyn Network,
    masters: &Masters,
    timing: Timing,
) -> BTreeMap<NodeId, Result<Status, CallError>> {
    let requests = masters
        .values()
        .map(|address| request(network, address, &Request::Status, timing.election_timeout * 2));
    masters.keys().copied().zip(join_all(requests).await).collect()
}

/// Sends messages to the other members of this node's cluster.
pub(crate) struct Peers {
    pub(crate) timing: Timing,
    network: Option<Arc<dyn Network>>,
    identity: Identity,
    /// The feature level of this version.
    level: u16,
    published: Arc<Published>,
    /// For each member, the address from which it has answered. This node prefers these addresses to the ones in its
    /// roster (the list of masters), which may be out of date.
    found: Mutex<BTreeMap<RaftId, Found>>,
    /// For each unresponsive member, the reasons that have been logged.
    failing: Mutex<BTreeMap<RaftId, Trouble>>,
}

/// Where a member has answered.
struct Found {
    address: String,
    /// Its address in the roster at that time. An operator who changes the roster knows better.
    stored: Option<String>,
}

impl Peers {
    pub(crate) fn new(
        network: Option<Arc<dyn Network>>,
        identity: Identity,
        timing: Timing,
        level: u16,
        published: Arc<Published>,
    ) -> Self {
        Self {
            timing,
            network,
            identity,
            level,
            published,
            found: Mutex::default(),
            failing: Mutex::default(),
        }
    }

    /// Records the address at which a member answered.
    pub(crate) fn found(&self, member: RaftId, address: String) {
        let stored = self.stored_address(member);
        lock(&self.found).insert(member, Found { address, stored });
    }

    /// The address at which a member has answered, unless it has been moved to `stored` since.
    pub(crate) fn found_instead_of(
        &self,
        member: RaftId,
        stored: Option<&String>,
    ) -> Option<String> {
        let all = lock(&self.found);
        let found = all.get(&member)?;
        (found.stored.is_none() || found.stored.as_ref() == stored).then(|| found.address.clone())
    }

    /// Whether the last message to a member got no reply.
    pub(crate) fn is_unreachable(&self, member: RaftId) -> bool {
        lock(&self.failing).contains_key(&member)
    }

    /// Sends a message and returns the reply.
    pub(crate) async fn call<T: DeserializeOwned>(
        &self,
        to: RaftId,
        message: Message,
    ) -> Result<T, CallError> {
        self.call_within(to, message, self.timing.stall_timeout()).await
    }

    /// Like [`Self::call`], with a custom time-out.
    pub(crate) async fn call_within<T: DeserializeOwned>(
        &self,
        to: RaftId,
        message: Message,
        timeout: Duration,
    ) -> Result<T, CallError> {
        let (Some(network), Some(address)) = (&self.network, self.address_of(to)) else {
            return Err(CallError::Declined(format!(
                "the address of master {} is not known yet",
                node_of(to)
            )));
        };
        let election_timeout = self.timing.election_timeout;
        let envelope = Request::Member { from: self.identity, to, election_timeout, message };
        let request = message::encode(&(envelope, self.level));
        let reply = exchange(&**network, &address, request, timeout).await;
        self.log_change(to, &address, reply.as_ref().err());
        reply
    }

    fn address_of(&self, member: RaftId) -> Option<String> {
        let stored = self.stored_address(member);
        self.found_instead_of(member, stored.as_ref()).or(stored)
    }

    fn stored_address(&self, member: RaftId) -> Option<String> {
        Roster::read(&self.published.state()).addresses().remove(&node_of(member))
    }

    fn log_change(&self, member: RaftId, address: &str, error: Option<&CallError>) {
        let node = node_of(member);
        let mut failing = lock(&self.failing);
        if let Some(CallError::Network(error)) = error {
            if failing.entry(member).or_default().failed(format!("{address}: {error}")) {
                warn!(node.id = %node, "cannot reach master {node} at {address}: {error}");
            }
        } else if failing.remove(&member).is_some() {
            info!(node.id = %node, "master {node} at {address} is reachable again");
        }
    }
}
