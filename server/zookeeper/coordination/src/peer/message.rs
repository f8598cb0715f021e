//! The messages between masters, encoded with postcard.
//!
//! Masters of different versions must understand each other. Existing enum variants therefore never change, and new
//! variants go at the end of their enum. Votes, log ids and entries are encoded as in the log. Every reply is a
//! `Result<T, Failure>`; the comment on each request says what `T` is.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use openraft::type_config::alias::EntryOf;
use serde::{Deserialize, Serialize};
use zookeeper_core::SessionId;

use crate::data_dir::Identity;
use crate::founding::Newcomer;
use crate::grants::Report;
use crate::membership::{Application, MemberChange};
use crate::raft::{LogId, RaftId, TypeConfig, Vote};
use crate::snapshot::Part;
use crate::submitter::Batch;

/// A request to a peer port.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    /// Asks whether the receiver belongs to a cluster. The reply is a [`Status`].
    Status,
    /// A join request from a master that has no data. It may be sent to any member. The reply is an `Admission`.
    Join(Application),
    /// A message between two members of one cluster. The sender's feature level follows it, where masters of 0.32.0 do
    /// not look.
    Member { from: Identity, to: RaftId, election_timeout: Duration, message: Message },
    /// Like `Join`, for an observer.
    Observe(Application),
    /// Asks for the ids of the clusters from which the receiver's was recovered. The reply is a `BTreeSet<u64>`.
    FormerClusters,
}

/// A message between members.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Message {
    /// Raft's append-entries request. The reply is [`Appended`].
    Append {
        vote: Vote,
        previous: Option<LogId>,
        entries: Vec<EntryOf<TypeConfig>>,
        committed: Option<LogId>,
    },
    /// Requests the receiver's vote. The reply is a [`Ballot`].
    Vote { vote: Vote, last: Option<LogId>, kind: VoteKind },
    /// Carries one part of a snapshot. The reply is the receiver's vote.
    Snapshot { vote: Vote, part: Part },
    /// Transfers the raft leadership to the member `to`. The reply is `()`.
    Transfer { vote: Vote, to: RaftId, last: Option<LogId> },
    /// Asks the leader to renew the sender's lease. The reply is a `Renewal`.
    Renew(Report),
    /// Asks the leader to commit a batch of proposals. The reply is `Committed`.
    Submit(Batch),
    /// Asks the leader for a log index that covers every write acknowledged so far.
    ReadIndex,
    /// Forwards a join request to the leader. The reply is an `Admission`.
    Join(Application),
    /// Asks the leader to change the membership. The reply is `Result<(), String>`.
    Change(MemberChange),
    /// Asks the leader for the list of all `Member`s.
    Members,
    /// An application-defined request. The reply is raw bytes.
    Query(Bytes),
    /// Tells the leader that these client sessions are alive. The reply is the same as for `ReadIndex`.
    Alive(Vec<SessionId>),
    /// Like `Join`, for an observer.
    Observe(Application),
}

/// Why a request was not carried out.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Failure {
    /// The request may succeed later, or on another master.
    Declined(String),
    /// The two masters cannot work together until the operator acts.
    Mismatch(String),
}

/// Whether a master belongs to a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Status {
    Empty(Newcomer),
    Member {
        identity: Identity,
        /// The former members known to this master.
        retired: BTreeSet<RaftId>,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum VoteKind {
    PreVote,
    Election,
    /// The leader with this vote has asked the candidate to take over. Only that leader's followers disregard its lease.
    Transfer(Vote),
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Ballot {
    pub(crate) vote: Vote,
    pub(crate) last: Option<LogId>,
    pub(crate) is_granted: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Appended {
    All,
    UpTo(Option<LogId>),
    Conflict,
    HigherVote(Vote),
}

pub(super) fn encode(value: &impl Serialize) -> Bytes {
    postcard::to_vec(value).expect("messages hold only types that postcard can encode").into()
}
