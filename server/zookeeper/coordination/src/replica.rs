//! A cluster member whose raft instance is running. This file holds the state that the member's tasks share, and basic
//! raft queries.
//!
//! The other methods of `Replica` are grouped by topic in `grants.rs`, `submitter.rs`, `membership.rs` and
//! `peer/service.rs`.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use model::{Instant, RecordWrite};
use openraft::LinearizerOption;
use openraft::async_runtime::WatchReceiver as _;
use openraft::impls::ProgressResponder;
use tokio::sync::{Notify, watch};
use tokio::time::timeout;
use zookeeper_core::sessions::Expiry;
use zookeeper_core::{Command, Entry, NodeId, Outcome, Write};

use crate::cluster::Member;
use crate::config::Config;
use crate::data_dir::Identity;
use crate::grants::Grants;
use crate::lease_renewer::new_session;
use crate::log::LogStore;
use crate::peer::{Handler, Message, Peers};
use crate::raft::{Image, LeaderId, LogId, Proposal, Published, Raft, RaftId, StateStore};
use crate::snapshot::Snapshots;
use crate::submitter::Accepted;

/// State shared by the tasks of a running member.
pub(crate) struct Replica {
    pub(crate) config: Config,
    pub(crate) identity: Identity,
    pub(crate) raft: Raft,
    pub(crate) log: LogStore,
    pub(crate) snapshots: Snapshots,
    pub(crate) published: Arc<Published>,
    pub(crate) peers: Arc<Peers>,
    pub(crate) grants: Mutex<Grants>,
    /// The timers of client sessions. They matter only on the raft leader.
    pub(crate) expiry: Mutex<Expiry>,
    pub(crate) accepted: Mutex<Accepted>,
    /// The members as last reported by the raft leader; empty while this node has no contact with a leader.
    pub(crate) members: watch::Sender<Vec<Member>>,
    /// This lock is taken before the roster is read, and held until the updated roster is committed. Roster changes are
    /// rare, so a lock is sufficient.
    pub(crate) roster_lock: tokio::sync::Mutex<()>,
    /// Notified when the roster has changed, or the feature level may be able to rise.
    pub(crate) reconcile_now: Notify,
    /// Notified when a confirmed leader has answered this node's request for a renewal.
    pub(crate) renewed: Notify,
    pub(crate) queries: OnceLock<Handler>,
    /// Why this node has stopped itself.
    pub(crate) expelled: OnceLock<String>,
}

/// The messages to which a quorum answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Round {
    /// Heartbeats that are sent at once.
    Own,
    /// Whatever the leader sends next, at the latest for the renewal of its own lease.
    Shared,
}

/// A temporary failure. Any error can be converted to this type, because callers only ever retry or display the reason.
#[derive(Debug)]
pub(crate) struct Unavailable(String);

impl Unavailable {
    pub(crate) fn new(reason: &str) -> Self {
        Self(reason.to_owned())
    }

    pub(crate) fn no_leader() -> Self {
        Self::new(
            "the masters have no leader; more than half of them must run and reach each other",
        )
    }
}

impl<E: std::error::Error> From<E> for Unavailable {
    fn from(error: E) -> Self {
        Self(error.to_string())
    }
}

impl fmt::Display for Unavailable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Replica {
    pub(crate) fn now(&self) -> Instant {
        (self.config.boot_clock)()
    }

    /// The raft leader, as far as this node knows.
    pub(crate) fn leader(&self) -> Option<LeaderId> {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let leader = metrics.vote.leader_id;
        (metrics.vote.committed && metrics.current_leader == Some(leader.node_id)).then_some(leader)
    }

    /// The raft leader if it is another node, and `None` if it is this one.
    pub(crate) fn remote_leader(&self) -> Result<Option<RaftId>, Unavailable> {
        let leader = self.leader().ok_or_else(Unavailable::no_leader)?.node_id;
        Ok((leader != self.identity.id).then_some(leader))
    }

    pub(crate) fn is_leader(&self) -> bool {
        matches!(self.remote_leader(), Ok(None))
    }

    /// Resolves once [`Self::leader`] differs from `known`.
    pub(crate) async fn leader_changed(&self, known: Option<LeaderId>) {
        let mut metrics = self.raft.server_metrics();
        while self.leader() == known {
            if metrics.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Resolves once raft has stopped.
    pub(crate) async fn stopped(&self) {
        let mut metrics = self.raft.server_metrics();
        while metrics.changed().await.is_ok() {}
    }

    /// The voters of the last committed membership. During joint consensus, this includes only the voters that are in
    /// both configurations.
    pub(crate) fn voters(&self) -> BTreeSet<RaftId> {
        let stored =
            Arc::clone(&self.raft.server_metrics().borrow_watched().committed_membership_config);
        let parts = stored.membership().get_joint_config();
        stored.voter_ids().filter(|id| parts.iter().all(|part| part.contains(id))).collect()
    }

    /// Asks a quorum to confirm this node's leadership. Then waits until this node has applied all the entries that
    /// were committed by that point. The returned log id belongs to the confirmed leadership, and is at or after the
    /// last of those entries.
    pub(crate) async fn confirm(&self) -> Result<LogId, Unavailable> {
        self.confirm_in(Round::Own).await
    }

    /// Like [`Self::confirm`]. In either kind of round, only answers to messages that are sent after this call count.
    pub(crate) async fn confirm_in(&self, round: Round) -> Result<LogId, Unavailable> {
        let option = LinearizerOption::new(Some(Duration::ZERO), round == Round::Own);
        let confirmed = self.raft.ensure_linearizable(option);
        match timeout(self.config.timing.quorum_lease(), confirmed).await {
            Ok(Ok(read)) => Ok(*read.log_id()),
            Ok(Err(_)) | Err(_) => Err(Unavailable::no_leader()),
        }
    }

    /// Waits until this node has applied every write that was acknowledged anywhere before the call.
    pub(crate) async fn catch_up(&self) -> Result<(), Unavailable> {
        let index = match self.remote_leader()? {
            None => self.confirm().await?.index(),
            Some(leader) => self.peers.call(leader, Message::ReadIndex).await?,
        };
        timeout(self.config.timing.stall_timeout(), self.published.applied(index))
            .await
            .map_err(|_| Unavailable::new("this master is behind the others; ask another one"))
    }

    /// The state and its position in the log.
    pub(crate) async fn image(&self) -> Result<Image, Unavailable> {
        let image = self.raft.with_state_machine(|state: &mut StateStore| {
            Box::pin(std::future::ready(state.image()))
        });
        Ok(image.await?)
    }

    pub(crate) fn proposal(&self, command: Command) -> Proposal {
        Proposal::new(&Entry { time: (self.config.wall_clock)(), command })
            .expect("commands hold only types that postcard can encode")
    }

    /// Commits commands that this node issued while it was raft leader, in the term identified by `leader`. Unlike a
    /// session's writes, these commands are not passed on to a new leader, because they may be out of date by then.
    pub(crate) async fn commit_as(
        &self,
        leader: LeaderId,
        commands: Vec<Command>,
    ) -> Result<(), Unavailable> {
        let mut pending = Vec::new();
        for command in commands {
            let (responder, applied) = ProgressResponder::complete_only();
            self.raft
                .write(self.proposal(command))
                .with_leader(leader)
                .responder(responder)
                .await?;
            pending.push(applied);
        }
        for applied in pending {
            let response = applied.await?.map_err(|_| Unavailable::no_leader())?;
            if let Some(Outcome::Refused(refusal)) = response.data.0 {
                return Err(refusal.into());
            }
        }
        Ok(())
    }

    /// Writes a record about the cluster itself.
    pub(crate) async fn write_as(
        &self,
        leader: LeaderId,
        record: RecordWrite,
    ) -> Result<(), Unavailable> {
        self.log.admit_replicated(record.value.as_ref().map_or(0, bytes::Bytes::len)).await?;
        self.commit_as(leader, cluster_write(record)).await
    }
}

/// Builds the commands that write a record on behalf of the cluster itself. Every write needs a session, so the
/// commands open a session for node number 0. No master uses that number.
pub(crate) fn cluster_write(record: RecordWrite) -> Vec<Command> {
    let session = new_session();
    let (operations, records) = (Vec::new(), vec![record]);
    vec![
        Command::OpenSession { session, node: NodeId(0) },
        Command::Write(Write {
            session,
            sequence: 0,
            answered: 0,
            fence: None,
            operations,
            records,
        }),
        Command::CloseSession { session },
    ]
}
