//! The operator's interface for inspecting and changing the cluster of masters.

mod roll_call;

use std::fmt;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use tokio::runtime::Handle;
use tokio::sync::watch;
use zookeeper_core::{Election, NodeId, StateMachine, Zxid};

use crate::membership::{MemberChange, Roster};
use crate::peer::{Handler, Message};
use crate::raft::{Published, node_of};
use crate::replica::{Replica, Unavailable};

/// One master, as the raft leader sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The master's number.
    pub node: NodeId,
    /// `HOST:PORT` at which the raft leader looks for the master's peer port.
    pub address: String,
    /// Its role in raft.
    pub role: Role,
    /// The status that the master last reported; `None` unless it and the raft leader reach each other.
    pub progress: Option<Progress>,
}

/// A master's role in raft, which is independent of the elections of Mesos and Marathon.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Role {
    /// Orders all writes.
    Leader,
    /// Replicates all writes, and takes part in voting.
    Follower,
    /// Is copying the data, and does not vote yet.
    Learner,
    /// Has been invited to the cluster, but has not joined yet.
    Invited,
    /// Stores all writes and serves clients, but never votes or leads.
    Observer,
}

/// The state of a running master.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The number of log entries by which the master trails the raft leader.
    pub lag: u64,
    /// Its version of Ekiden.
    pub version: String,
    /// The feature level of its version.
    pub newest_format: u16,
    /// Whether the master has no disk space to extend its raft log.
    pub is_disk_full: bool,
}

/// A master that has been removed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FormerMember {
    /// The number that it had.
    pub node: NodeId,
    /// `HOST:PORT` of its peer port.
    pub address: String,
    /// Whether raft may still need its vote, to commit that very removal.
    pub is_needed: bool,
}

/// Identifies an entry of the log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct EntryId {
    /// The entry's position in the log.
    pub index: u64,
    /// The term in which it was written.
    pub term: u64,
    /// Raft's id of the leader that wrote it.
    pub leader: u64,
}

impl Role {
    /// Whether the master counts for the quorum.
    pub const fn votes(self) -> bool {
        matches!(self, Self::Leader | Self::Follower)
    }
}

impl Member {
    /// Whether the master is running and can store writes.
    pub fn is_healthy(&self) -> bool {
        self.progress.as_ref().is_some_and(|progress| !progress.is_disk_full)
    }
}

/// Whether the healthy voters still form a majority without the master `excluded`.
pub(crate) fn has_healthy_majority(members: &[Member], excluded: NodeId) -> bool {
    let voters = || members.iter().filter(|member| member.role.votes());
    voters().filter(|member| member.node != excluded && member.is_healthy()).count()
        > voters().count() / 2
}

/// Why a request to the cluster failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ClusterError {
    /// The request is invalid, and nothing was changed.
    #[error("{0}")]
    Refused(String),
    /// The cluster did not answer. A change may still take effect.
    #[error("{0}")]
    Unavailable(String),
}

/// A handle for reading and changing a node's cluster. Cheap to clone.
#[derive(Clone)]
pub struct Cluster {
    replica: Weak<Replica>,
    id: u64,
    node: NodeId,
    members: watch::Receiver<Vec<Member>>,
    published: Arc<Published>,
    runtime: Handle,
}

impl fmt::Debug for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cluster").field("node", &self.node).finish_non_exhaustive()
    }
}

impl Cluster {
    pub(crate) fn new(replica: &Arc<Replica>, runtime: Handle) -> Self {
        let (members, published) = (replica.members.subscribe(), Arc::clone(&replica.published));
        Self {
            replica: Arc::downgrade(replica),
            id: replica.identity.cluster,
            node: replica.config.node,
            members,
            published,
            runtime,
        }
    }

    /// The random id that the cluster got when it was founded.
    pub fn id(&self) -> u64 {
        self.id
    }

    /// The number of this master.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// All masters, sorted by number. Empty while the local master has no contact with a raft leader.
    pub fn members(&self) -> watch::Receiver<Vec<Member>> {
        self.members.clone()
    }

    /// Like [`Self::members`], but asks the raft leader, so that the list includes a membership change that was just
    /// made. If the leader is slow to answer, returns this master's own list, which may lack that change.
    pub async fn current_members(&self) -> Vec<Member> {
        let query = self.run(|replica| async move {
            let timeout = replica.config.timing.renewal_interval();
            match replica.remote_leader()? {
                None => replica.confirm().await.map(|_| replica.current_members()),
                Some(leader) => {
                    Ok(replica.peers.call_within(leader, Message::Members, timeout).await?)
                }
            }
        });
        query.await.unwrap_or_else(|_| self.members.borrow().clone())
    }

    /// The masters that have been removed, unless another has their number or address now.
    pub fn former_members(&self) -> Vec<FormerMember> {
        let Some(replica) = self.replica.upgrade() else { return Vec::new() };
        let (roster, retired) = (replica.roster(), replica.retired());
        let former = roster.removed().map(|(id, seat)| FormerMember {
            node: node_of(id),
            address: seat.address.clone(),
            is_needed: !retired.contains(&id),
        });
        former.collect()
    }

    /// Whether a present or a former master has its peer port at `address`.
    pub fn has_heard_of(&self, address: &str) -> bool {
        Roster::read(&self.state()).addresses().values().any(|known| known == address)
    }

    /// The newest state on this master.
    pub fn state(&self) -> Arc<StateMachine> {
        self.published.state()
    }

    /// The master that is currently the leader of `election`.
    pub fn winner(&self, election: Election) -> Option<NodeId> {
        let state = self.published.state();
        Some(state.session(election.leader(&state)?.session?)?.node)
    }

    /// Whether a master has a session, as far as this one knows.
    pub fn has_session(&self, node: NodeId) -> bool {
        self.published.state().sessions().any(|(_, session)| session.node == node)
    }

    /// The last entry that this master has applied.
    pub fn applied(&self) -> EntryId {
        let applied = self.published.position.borrow().applied;
        applied.map_or_else(EntryId::default, |id| EntryId {
            index: id.index(),
            term: id.leader_id.term,
            leader: id.leader_id.node_id,
        })
    }

    /// The current zxid and a hash of the whole state. All masters that are at the same zxid have the same hash. Takes
    /// time proportional to the size of the state.
    pub fn digest(&self) -> (Zxid, [u8; 32]) {
        let state = self.published.state();
        let pieces = state.pieces().map(|piece| postcard::to_vec(&piece).unwrap_or_default());
        (state.zxid(), pieces.fold(Sha256::new(), Sha256::chain_update).finalize().into())
    }

    /// Records a membership change, which the cluster then carries out in the background.
    ///
    /// # Errors
    /// If the change is invalid or would break the quorum, or if there is no raft leader.
    pub async fn change(&self, change: MemberChange) -> Result<(), ClusterError> {
        let changed = self.run(|replica| async move {
            match replica.remote_leader()? {
                None => replica.change_members(&change).await,
                Some(leader) => Ok(replica.peers.call(leader, Message::Change(change)).await?),
            }
        });
        changed.await?.map_err(ClusterError::Refused)
    }

    /// Returns a backup for [`crate::restore`]. It includes every write that was acknowledged before the call.
    ///
    /// # Errors
    /// If there is no raft leader, or if this master is far behind it.
    pub async fn backup(&self) -> Result<Vec<u8>, ClusterError> {
        self.run(|replica| async move {
            replica.catch_up().await?;
            let image = replica.image().await?;
            Ok(replica.config.execution.blocking(move || crate::backup::encode(&image)).await??)
        })
        .await
    }

    /// Sets this master's handler for [`Self::query`]. The handler runs on raft's runtime and must offload heavy work.
    pub fn answer_queries(&self, handler: Handler) {
        if let Some(replica) = self.replica.upgrade() {
            replica.queries.get_or_init(|| handler);
        }
    }

    /// Asks another master, over the peer port, for data that is not in the log.
    ///
    /// # Errors
    /// If that master does not answer.
    pub async fn query(&self, node: NodeId, request: Bytes) -> Result<Bytes, ClusterError> {
        self.run(move |replica| async move {
            let id = replica.roster().joined().find(|id| node_of(*id) == node);
            let id = id.ok_or_else(|| Unavailable::new("that master is not a member"))?;
            Ok(replica.peers.call(id, Message::Query(request)).await?)
        })
        .await
    }

    /// Runs `work` to completion on the node's runtime, even if the caller is cancelled.
    async fn run<T: Send + 'static, F>(
        &self,
        work: impl FnOnce(Arc<Replica>) -> F,
    ) -> Result<T, ClusterError>
    where
        F: Future<Output = Result<T, Unavailable>> + Send + 'static,
    {
        let stopping = || ClusterError::Unavailable("this master is stopping".to_owned());
        let task = self.runtime.spawn(work(self.replica.upgrade().ok_or_else(stopping)?));
        task.await
            .map_err(|_| stopping())?
            .map_err(|reason| ClusterError::Unavailable(reason.to_string()))
    }
}
