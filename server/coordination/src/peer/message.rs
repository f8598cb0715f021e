//! The messages between masters, encoded with postcard.
//!
//! Masters of different versions work together, so existing variants never change, and new ones go at the end. Votes,
//! log ids and entries travel as the log stores them. Every reply is a `Result<T, Failure>`; each request names its `T`.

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
    /// Replies with a [`Status`].
    Status,
    /// An empty master asks any member to let it in. Replies with an `Admission`.
    Join(Application),
    /// A message between two members of one cluster.
    Member { from: Identity, to: RaftId, election_timeout: Duration, message: Message },
    /// Like `Join`, for an observer.
    Observe(Application),
}

/// A message between members.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Message {
    /// Replies with [`Appended`].
    Append {
        vote: Vote,
        previous: Option<LogId>,
        entries: Vec<EntryOf<TypeConfig>>,
        committed: Option<LogId>,
    },
    /// Replies with a [`Ballot`].
    Vote { vote: Vote, last: Option<LogId>, kind: VoteKind },
    /// Replies with the receiver's vote.
    Snapshot { vote: Vote, part: Part },
    /// The leader hands over. Replies with `()`.
    Transfer { vote: Vote, to: RaftId, last: Option<LogId> },
    /// To the leader. Replies with a `Renewal`.
    Renew(Report),
    /// To the leader. Replies with `Committed`.
    Submit(Batch),
    /// To the leader. Replies with an index that includes every write acknowledged so far.
    ReadIndex,
    /// To the leader. Replies with an `Admission`.
    Join(Application),
    /// To the leader. Replies with `Result<(), String>`.
    Change(MemberChange),
    /// To the leader. Replies with all `Member`s.
    Members,
    /// A request of the program that uses this crate. Replies with bytes.
    Query(Bytes),
    /// To the leader: these client sessions are alive. Replies like `ReadIndex`.
    Alive(Vec<SessionId>),
    /// Like `Join`, for an observer.
    Observe(Application),
}

/// Why a request was not carried out.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Failure {
    /// It may work later, or on another master.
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
    /// The leader has asked the candidate to take over.
    Transfer,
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
    postcard::to_stdvec(value).expect("messages hold only types that postcard can encode").into()
}
