//! The handle through which the Mesos master and Marathon take part in elections and read and write their records.

use std::sync::Arc;

use bytes::Bytes;
use model::{Epoch, RecordWrite};
use rand::RngExt as _;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use zookeeper_core::{
    CreateMode, Election, ErrorCode, Fence, Leader, Namespace, Operation, OperationResult, Refusal,
    SessionId, StateMachine, Znode, Zxid,
};

use crate::candidacy::Candidacy;
use crate::features;
use crate::lineage::Lineage;
use crate::log::Purpose;
use crate::membership::Roster;
use crate::proposer::{Changes, PendingWrite, Proposer, WriteError};
use crate::raft::Published;
use crate::session_lease::{Lease, SessionLease};
use crate::storage::Storage;
use crate::subscription::Subscription;

/// Why a campaign ended without leadership.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SessionError {
    /// The candidate's election node could not be created.
    #[error("cannot create the election node")]
    Campaign(#[source] WriteError),
    /// A newer process has started with the same master identity, so this process no longer takes part in elections.
    #[error("a newer process has taken over as this master")]
    Superseded,
    /// The coordination node was shut down, or raft stopped.
    #[error("the coordination node has stopped")]
    Stopped,
}

/// This process's session on the coordination node. All clones share the same session. The session ends with
/// [`crate::Node::shutdown`].
///
/// If the session is closed while the process is running, a new session replaces it. The process then loses any
/// leadership that it held under the closed session. Its election campaigns continue under the new session.
#[derive(Debug, Clone)]
pub struct Session {
    pub(crate) session_lease: Arc<SessionLease>,
    pub(crate) proposer: Proposer,
    pub(crate) published: Arc<Published>,
    pub(crate) storage: Storage,
    /// The feature level of this version.
    pub(crate) level: u16,
    /// Raft's runtime.
    pub(crate) runtime: Handle,
}

impl Session {
    /// Campaigns for the leadership of an election. Returns once this process is the leader and holds its lease.
    ///
    /// `content` is the data of the election node: the `MasterInfo` as JSON, or Marathon's host and port. Dropping the
    /// future, or the [`Leadership`], withdraws the candidacy. An observer is never elected. During a rolling upgrade,
    /// the campaign begins only once the cluster is at the feature level of this version.
    ///
    /// # Errors
    /// If this process can no longer take part in elections, or if the election node cannot be created.
    pub async fn campaign(
        &self,
        election: Election,
        content: Bytes,
    ) -> Result<Leadership, SessionError> {
        self.level_reached().await;
        loop {
            self.open_session().await?;
            if self.is_observer() {
                self.session_lease.ended().cancelled().await;
                return Err(SessionError::Stopped);
            }
            // Create the election znode in a separate task. Otherwise, if this future were dropped halfway, the znode
            // would be left behind and could win the election. The separate task always runs to completion. If nobody
            // is waiting for its result any more, the resulting `Candidacy` is dropped, and dropping a `Candidacy`
            // deletes the znode.
            let (session, content) = (self.clone(), content.clone());
            let created = self
                .runtime
                .spawn(async move { session.create_candidacy(election, content).await });
            let candidacy = created.await.map_err(|_| SessionError::Stopped)??;
            if let Some(candidacy) = candidacy
                && let Some(leadership) = self.until_elected(election, candidacy).await?
            {
                return Ok(leadership);
            }
        }
    }

    /// Waits until the cluster is at this version's feature level, or the node has stopped.
    async fn level_reached(&self) {
        let mut position = self.published.position.subscribe();
        let reached =
            position.wait_for(|_| features::is_reached(&self.published.state(), self.level));
        self.session_lease.ended().run_until_cancelled(reached).await;
    }

    fn is_observer(&self) -> bool {
        let state = self.published.state();
        state.session(self.id()).is_some_and(|session| Roster::read(&state).observes(session.node))
    }

    /// Waits until this process has an open session.
    pub(crate) async fn open_session(&self) -> Result<(), SessionError> {
        let mut identity = self.session_lease.identity();
        loop {
            let current = *identity.borrow_and_update();
            if self.session_lease.ended().is_cancelled() {
                return Err(SessionError::Stopped);
            }
            if current.is_superseded {
                return Err(SessionError::Superseded);
            }
            if self.published.state().session(current.session).is_some() {
                return Ok(());
            }
            tokio::select! {
                _ = identity.changed() => {}
                () = self.session_lease.ended().cancelled() => return Err(SessionError::Stopped),
            }
        }
    }

    /// Waits until the candidate becomes the leader. Returns `None` if the candidate's session ends first, because the
    /// candidate's election node is deleted with the session.
    async fn until_elected(
        &self,
        election: Election,
        candidacy: Candidacy,
    ) -> Result<Option<Leadership>, SessionError> {
        let mut leader = self.published.election_status(election).leader.subscribe();
        let mut identity = self.session_lease.identity();
        let ended = self.session_lease.ended();
        loop {
            let is_own = |leader: &&Leader| leader.node == candidacy.node;
            let own = leader.borrow_and_update().as_ref().filter(is_own).map(|leader| {
                let session = leader.session.unwrap_or(candidacy.session);
                (
                    leader.epoch,
                    Fence { session, node: Arc::clone(&leader.node), epoch: leader.epoch },
                )
            });
            if let Some((epoch, fence)) = own {
                let lease = Lease::new(
                    Arc::clone(&self.session_lease),
                    fence.clone(),
                    candidacy.withdrawn.clone(),
                );
                tokio::select! {
                    () = lease.held() => {
                        let ended = ended.clone();
                        return Ok(Some(Leadership { epoch, fence, leader, lease, ended, candidacy }));
                    }
                    _ = leader.changed() => continue,
                    () = ended.cancelled() => return Err(SessionError::Stopped),
                }
            }
            if self.published.state().client().get(&candidacy.node).is_none() {
                return Ok(None);
            }
            tokio::select! {
                _ = leader.changed() => {}
                _ = identity.changed() => {}
                () = ended.cancelled() => return Err(SessionError::Stopped),
            }
        }
    }

    /// Creates the candidate's election node and any missing parent znodes. Returns `None` if the session is closed.
    async fn create_candidacy(
        &self,
        election: Election,
        content: Bytes,
    ) -> Result<Option<Candidacy>, SessionError> {
        let candidate: Arc<str> = election.candidate(crate::random::generator().random()).into();
        loop {
            let state = self.published.state();
            let missing =
                election.folders().iter().filter(|path| state.client().get(path).is_none());
            let create = |path: Arc<str>, data, mode| Operation::Create { path, data, mode };
            let mut operations: Vec<_> = missing
                .map(|path| create((*path).into(), Bytes::new(), CreateMode::Persistent))
                .collect();
            let mode = CreateMode::EphemeralSequential;
            operations.push(create(Arc::clone(&candidate), content.clone(), mode));
            let purpose = Purpose::Election;
            let changes = Changes { operations, purpose, ..Changes::default() };
            match self.proposer.write(changes).await {
                Ok(mut done) => {
                    let Some(OperationResult::Created { path, stat }) = done.results.pop() else {
                        return Err(SessionError::Stopped);
                    };
                    return Ok(Some(Candidacy::new(
                        path,
                        stat.ephemeral_owner.unwrap_or(self.id()),
                        self.proposer.clone(),
                        self.storage.clone(),
                        self.runtime.clone(),
                    )));
                }
                // Another candidate created the parent znodes in the meantime, or a parent was deleted.
                Err(WriteError::Refused(Refusal::Failed {
                    code: ErrorCode::NodeExists | ErrorCode::NoNode,
                    ..
                })) => {}
                Err(WriteError::Refused(Refusal::SessionClosed { .. })) => return Ok(None),
                Err(WriteError::Stopped) => return Err(SessionError::Stopped),
                Err(error) => return Err(SessionError::Campaign(error)),
            }
        }
    }

    /// Returns the records at and below `prefix`, all as of the same zxid. The call itself costs O(1); the work is done
    /// when the result is iterated.
    pub fn load(&self, prefix: &str) -> Loaded {
        Loaded::new(self.published.state(), prefix)
    }

    /// Subscribes to the changes at and below `prefix`. The first event is a resync, which holds the full current
    /// state.
    ///
    /// A subscriber that falls behind by more than [`crate::EVENT_QUEUE`] changes gets another resync, so a slow
    /// subscriber never delays writers.
    pub fn subscribe(&self, namespace: Namespace, prefix: &str) -> Subscription {
        let ended = self.session_lease.ended().clone();
        Subscription::new(Arc::clone(&self.published), ended, namespace, prefix)
    }

    /// Writes records as one atomic change, which applies only while `fence` holds.
    ///
    /// The total size of the change must not exceed [`crate::MAX_CHANGE_BYTES`]. If the change does not fit into one
    /// log entry, it is split into several entries, and becomes visible when the last of them is applied.
    ///
    /// Returns once the change is durable and applied, so a later [`Self::load`] sees the records.
    ///
    /// # Errors
    /// If the write is refused because `fence` no longer holds, the caller is no longer the leader. An error means that
    /// nothing was changed, with two exceptions. After [`WriteError::Stopped`], the write may still be applied later.
    /// After [`Refusal::SessionClosed`], an earlier attempt may have been applied just before the session ended.
    pub async fn write(&self, fence: &Fence, writes: Vec<RecordWrite>) -> Result<Zxid, WriteError> {
        self.propose(fence, writes).await.await
    }

    /// Like [`Self::write`], but returns as soon as the write is queued. It waits only if the queue is full. Writes
    /// apply in the order in which they were proposed.
    pub async fn propose(&self, fence: &Fence, writes: Vec<RecordWrite>) -> PendingWrite {
        let fence = Some(fence.clone());
        self.proposer.propose(Changes { fence, records: writes, ..Changes::default() }).await
    }

    /// Like [`Self::propose`], but waits until the log has space for the write, however long that takes. This is for
    /// writes that must not be refused, such as recording that a task has ended.
    pub async fn propose_when_admitted(
        &self,
        fence: &Fence,
        writes: Vec<RecordWrite>,
    ) -> PendingWrite {
        let changes = Changes { fence: Some(fence.clone()), records: writes, ..Changes::default() };
        self.storage.wait_for_space(usize::try_from(changes.bytes()).unwrap_or(usize::MAX)).await;
        self.proposer.propose(changes).await
    }

    /// The cluster's generation, which rises with every recovery and restore, and is 0 before the first.
    pub fn generation(&self) -> u64 {
        Lineage::read(&self.published.state()).generation
    }

    /// Why this master cannot do its work, once that has lasted longer than an election does.
    pub fn problem(&self) -> Option<String> {
        self.published.problem.borrow().clone()
    }

    /// The data of the leader's election node; `None` while there is no leader.
    pub fn leader(&self, election: Election) -> watch::Receiver<Option<Bytes>> {
        self.published.election_status(election).content.subscribe()
    }

    /// Watches the leader's election node and its epoch. The value is `None` while there is no leader.
    pub fn election(&self, election: Election) -> watch::Receiver<Option<Leader>> {
        self.published.election_status(election).leader.subscribe()
    }

    /// The id of the session, as shown in a znode's `ephemeralOwner`. The id changes when a closed session is replaced
    /// with a new one.
    pub fn id(&self) -> SessionId {
        self.session_lease.session()
    }
}

/// Represents this process's leadership after it has won an election. The leadership lasts until [`Leadership::lost`]
/// returns or this value is dropped.
///
/// The leader may be suspended at times; see [`Leadership::lease`].
#[derive(Debug)]
pub struct Leadership {
    /// Higher than the epoch of every earlier leader.
    pub epoch: Epoch,
    /// The fence that every write of this leader must carry.
    pub fence: Fence,
    leader: watch::Receiver<Option<Leader>>,
    lease: Lease,
    ended: CancellationToken,
    candidacy: Candidacy,
}

impl Leadership {
    /// Returns the lease, which tells whether this leader may act right now.
    pub fn lease(&self) -> Lease {
        self.lease.clone()
    }

    /// Resolves once this process is no longer the leader: its election node is gone, or the coordination node has
    /// stopped. An expired lease does not end the leadership, since the lease may be renewed later.
    pub async fn lost(&self) {
        let mut leader = self.leader.clone();
        let node = &self.candidacy.node;
        let is_other =
            |leader: &Option<Leader>| leader.as_ref().is_none_or(|leader| leader.node != *node);
        tokio::select! {
            _ = leader.wait_for(is_other) => {}
            () = self.ended.cancelled() => {}
        }
    }

    /// Gives up the leadership. Returns as soon as another candidate can take over.
    ///
    /// On a full disk, this waits until space is freed. Dropping the future does not cancel the resignation.
    pub async fn resign(mut self) {
        if let Some(withdrawal) = self.candidacy.withdraw() {
            let _ = withdrawal.await;
        }
    }
}

/// A snapshot of the znodes and platform records under a prefix, at one zxid. Later writes do not change it.
#[derive(Debug, Clone)]
pub struct Loaded {
    state: Arc<StateMachine>,
    prefix: String,
}

impl Loaded {
    pub(crate) fn new(state: Arc<StateMachine>, prefix: &str) -> Self {
        Self { state, prefix: prefix.to_owned() }
    }

    /// Paths and nodes of the client tree, sorted by path.
    pub fn nodes(&self) -> impl Iterator<Item = (&str, &Znode)> {
        self.state.client().under(&self.prefix)
    }

    /// Paths and values of the platform's records, sorted by path.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Bytes)> {
        self.state.platform().under(&self.prefix).map(|(path, record)| (path, &record.value))
    }

    /// Zxid of the last change that this view includes.
    pub fn zxid(&self) -> Zxid {
        self.state.zxid()
    }
}
