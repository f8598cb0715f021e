//! The sessions held by the masters themselves. A session owns ephemeral nodes and remembers which of its writes were
//! applied. It also provides fencing: once a leader's session has closed, that leader's writes are refused.

use std::fmt;
use std::sync::Arc;

use imbl::OrdMap;
use model::Epoch;
use serde::{Deserialize, Serialize};

use crate::Outcome;
use crate::staged::Staged;

/// Id of a session, never reused after the session is closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SessionId(pub u64);

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}", self.0)
    }
}

/// Id of a master node in the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct NodeId(pub u64);

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Guards a leader's write. The write is applied only if `session` is still open and still owns the election node
/// `node`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fence {
    /// The leader's session.
    pub session: SessionId,
    /// Path of the leader's election node in the client tree.
    pub node: Arc<str>,
    /// The czxid of that node.
    pub epoch: Epoch,
}

/// The open session of a master process.
///
/// This struct is serialised as a whole into snapshots.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    /// The cluster member whose server process holds the session.
    pub node: NodeId,
    /// Always 0. Kept so that the serialised format stays compatible.
    reserved: u8,
    /// Write outcomes that the writer may not have received yet, keyed by sequence number.
    pub(crate) outcomes: OrdMap<u64, Outcome>,
    /// The writer has received the outcome of every write with a lower sequence number.
    pub(crate) answered: u64,
    /// The chunks received so far for each incomplete write, keyed by the write's sequence number.
    pub(crate) staged: OrdMap<u64, Staged>,
}

impl Session {
    pub(crate) fn new(node: NodeId) -> Self {
        Self { node, reserved: 0, outcomes: OrdMap::new(), answered: 0, staged: OrdMap::new() }
    }

    /// Total size of the records staged in the session, in bytes.
    pub fn staged_bytes(&self) -> u64 {
        self.staged.values().map(Staged::bytes).sum()
    }

    /// Drops the stored write outcomes and staged chunks whose sequence number is below `answered`. The writer already
    /// has the answers to those writes. So it will not ask for their outcomes again, and it will never send the final
    /// writes that would complete those chunks.
    pub(crate) fn forget_below(&mut self, answered: u64) {
        while self.outcomes.get_min().is_some_and(|(sequence, _)| *sequence < answered) {
            self.outcomes = self.outcomes.without_min().1;
        }
        while self.staged.get_min().is_some_and(|(sequence, _)| *sequence < answered) {
            self.staged = self.staged.without_min().1;
        }
        self.answered = self.answered.max(answered);
    }
}
