//! The format of ZooKeeper client requests in the replicated log, and the reports that result from applying those
//! requests.

use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::acl::Identity;
use crate::mutation::Mutation;
use crate::{Change, ErrorCode, NodeId, OperationResult, SessionId, Tree, Zxid};

/// Estimated memory cost, in bytes, of keeping a snapshot of the tree during one write. The snapshot shares the
/// internal nodes of the tree's persistent map, so the write has to copy some of those nodes.
const SNAPSHOT_BYTES: usize = 4 << 10;

/// A random number that identifies a client connection uniquely across the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ConnectionId(pub u64);

/// The secret with which a client resumes its session.
#[derive(Clone, Copy, Eq, Serialize, Deserialize)]
pub struct Password(pub [u8; 16]);

impl PartialEq for Password {
    /// Compares all bytes at once, so that the time taken does not reveal a matching prefix.
    fn eq(&self, other: &Self) -> bool {
        u128::from_be_bytes(self.0) ^ u128::from_be_bytes(other.0) == 0
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Password(..)")
    }
}

/// The open session of a ZooKeeper client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientSession {
    /// The master that the client last connected to.
    pub node: NodeId,
    /// The address that the client connected from.
    pub address: SocketAddr,
    /// How long the client may stay silent before the session expires.
    pub timeout: Duration,
    pub(crate) password: Password,
    /// The zxid at which the session was last opened or resumed. In a request to open or resume a session, this field
    /// has a different meaning: it is the newest zxid that the receiving server knew of.
    pub(crate) attached: Zxid,
    /// The only connection whose writes are accepted.
    pub(crate) connection: Option<ConnectionId>,
}

/// Requests that one master has collected from its connections.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    pub(crate) node: NodeId,
    /// A sequence number that increases with each batch from this master. It is used to detect a batch that is resent
    /// after a leader change.
    pub(crate) number: u64,
    /// The size limit of the tree. It is stored in the log entry so that all replicas apply the same limit, even if
    /// their flags differ.
    pub(crate) max_bytes: u64,
    pub(crate) groups: Vec<Group>,
}

/// Consecutive requests of one connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Group {
    pub(crate) connection: ConnectionId,
    pub(crate) session: SessionId,
    pub(crate) identity: Identity,
    pub(crate) requests: Vec<Logged>,
}

/// A request that goes through the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Logged {
    pub(crate) action: Action,
    /// Whether the client sent a read just before this request. That read must not see the effect of this request.
    pub(crate) follows_read: bool,
}

/// What a request does. Append new variants at the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Action {
    Open(Box<ClientSession>),
    Resume(Box<ClientSession>),
    Close,
    /// An atomic write. `sync` is a write without mutations.
    Write(Vec<Mutation>),
}

impl Action {
    /// An upper bound on the request's size in a log entry, in bytes.
    pub(crate) fn weight(&self) -> usize {
        match self {
            Self::Open(_) | Self::Resume(_) | Self::Close => 128,
            Self::Write(mutations) => 48 + mutations.iter().map(Mutation::weight).sum::<usize>(),
        }
    }
}

impl Batch {
    /// Whether the batch is large, or closes a session (which may own many ephemeral nodes).
    pub(crate) fn may_be_slow(&self) -> bool {
        let mut actions = self.groups.iter().flat_map(|group| &group.requests).map(|it| &it.action);
        self.weight() > 128 << 10 || actions.any(|action| *action == Action::Close)
    }

    /// An upper bound on the batch's size in the log, in bytes.
    pub fn weight(&self) -> usize {
        let requests =
            |group: &Group| group.requests.iter().map(|it| it.action.weight()).sum::<usize>();
        self.groups.iter().map(|group| group.identity.weight() + requests(group)).sum()
    }
}

/// Maintenance commands that the raft leader proposes. Append new variants at the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Maintenance {
    /// Closes sessions whose clients were silent for too long.
    Expire(Vec<SessionId>),
    /// Deletes up to this many expired container and TTL nodes.
    Reap(usize),
    /// Replaces the `server.N` lines of `/zookeeper/config`.
    ListServers(String),
}

/// The effects of applying one log entry.
#[derive(Debug, Clone, Default)]
pub struct Report {
    pub(crate) changes: Vec<Change>,
    pub(crate) receipts: Vec<Receipt>,
    /// Size in bytes of the batch in the log entry. This counts towards the report's memory use, because the report
    /// keeps the batch's paths and data in memory even after the nodes are deleted from the tree.
    pub(crate) batch_bytes: usize,
}

impl Report {
    /// The changes to nodes and records, in order.
    pub fn changes(&self) -> &[Change] {
        &self.changes
    }

    /// Estimated memory use in bytes.
    pub fn weight(&self) -> usize {
        let snapshots = self.receipts.iter().filter(|receipt| receipt.before.is_some()).count();
        256 * (self.changes.len() + self.receipts.len())
            + SNAPSHOT_BYTES * snapshots
            + self.batch_bytes
    }
}

/// The result of one request, or the expiry of a session.
#[derive(Debug, Clone)]
pub(crate) struct Receipt {
    pub(crate) zxid: Zxid,
    pub(crate) session: SessionId,
    /// The connection that sent the request; `None` for a session expiry.
    pub(crate) connection: Option<ConnectionId>,
    /// The state just before this request. It is kept only if an earlier read is still waiting and must be answered
    /// from that state.
    pub(crate) before: Option<Box<(Tree, Zxid)>>,
    /// How many of the report's changes this request made.
    pub(crate) changes: usize,
    pub(crate) verdict: Verdict,
}

/// How a request ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The session was opened or resumed.
    Attached,
    Closed,
    Written(Vec<OperationResult>),
    Failed {
        index: u32,
        code: ErrorCode,
    },
    /// The connection cannot be used any more.
    Rejected(ErrorCode),
}
