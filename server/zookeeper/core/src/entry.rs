//! Log entries and their outcomes.

use model::{RecordWrite, Timestamp};
use serde::{Deserialize, Serialize};

use crate::{
    Batch, ErrorCode, Fence, Maintenance, NodeId, Operation, OperationResult, RecordError,
    SessionId, Zxid,
};

/// One log entry: a command and the wall-clock time of the node that proposed it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The proposer's wall-clock time. The state machine's time never goes back, even if this value does.
    pub time: Timestamp,
    /// The command to apply.
    pub command: Command,
}

/// The action that a log entry performs. To keep older entries readable, add new variants at the end of this enum, and
/// assign them a new entry format number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Opens a session for a process that has just started on a cluster member, and closes that member's earlier
    /// sessions.
    OpenSession {
        /// Id of the new session; must never have been used before.
        session: SessionId,
        /// The cluster member whose server process opened the session.
        node: NodeId,
    },
    /// Closes a session and deletes its ephemeral nodes.
    CloseSession {
        /// The session to close. Closing a session that is not open has no effect.
        session: SessionId,
    },
    /// Changes the client tree and the platform's records atomically.
    Write(Write),
    /// Unused placeholder that does nothing. It keeps the serialised indexes of the following variants unchanged.
    Reserved,
    /// Stages records for a later [`Command::WriteStaged`]. Readers do not see them until then.
    Stage(Chunk),
    /// Completes a write whose records did not fit into one entry. First applies, in order, the chunks that were staged
    /// under the write's sequence number. Then applies the write's own records. The whole change is atomic.
    WriteStaged {
        /// The write to complete. The records in this write are applied after the staged records.
        write: Write,
        /// Number of staged chunks that belong to the write.
        chunks: u32,
    },
    /// Requests from the ZooKeeper clients of one master.
    Clients(Batch),
    /// Housekeeping that the raft leader proposes for client sessions and nodes, such as expiring them.
    Maintain(Maintenance),
}

impl Command {
    /// Whether applying the command can take much longer than its size suggests.
    pub fn may_be_slow(&self) -> bool {
        match self {
            Self::WriteStaged { .. } | Self::Maintain(_) => true,
            Self::Clients(batch) => batch.may_be_slow(),
            Self::OpenSession { .. }
            | Self::CloseSession { .. }
            | Self::Write(_)
            | Self::Reserved
            | Self::Stage(_) => false,
        }
    }

    /// The feature level that has brought this command.
    ///
    /// A node stops when it encounters an entry in an unknown format. A command may therefore be proposed only once
    /// every member of the cluster supports its format.
    pub const fn format(&self) -> u16 {
        match self {
            Self::OpenSession { .. } | Self::CloseSession { .. } | Self::Write(_) => 1,
            Self::Reserved | Self::Stage(_) | Self::WriteStaged { .. } => 2,
            Self::Clients(_) | Self::Maintain(_) => 3,
        }
    }
}

/// One part of a change that is too large for a single entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chunk {
    /// The session that makes the change.
    pub session: SessionId,
    /// Sequence number, within the session, of the final write of this change.
    pub sequence: u64,
    /// Position among the chunks of the write, starting at 0.
    pub index: u32,
    /// Puts and deletes of platform records, in order.
    pub records: Vec<RecordWrite>,
}

/// A write made by a session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Write {
    /// The session that makes the write.
    pub session: SessionId,
    /// Sequence number of the write within the session. A retry of the write carries the same number, and receives the
    /// stored outcome of the first attempt.
    pub sequence: u64,
    /// The writer has received the outcome of every write whose sequence number is lower than this value. Those stored
    /// outcomes can therefore be dropped.
    pub answered: u64,
    /// If set, the write is applied only if the leader that this fence identifies is still leading.
    pub fence: Option<Fence>,
    /// Operations on the client tree, in order.
    pub operations: Vec<Operation>,
    /// Puts and deletes of platform records, in order.
    pub records: Vec<RecordWrite>,
}

/// The result of applying an entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The entry was applied.
    Applied {
        /// Zxid of the entry.
        zxid: Zxid,
        /// One result per operation.
        results: Vec<OperationResult>,
    },
    /// The entry was refused and changed nothing.
    Refused(Refusal),
}

/// Why an entry was refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    /// The session is not open.
    #[error("session {session} is closed")]
    SessionClosed {
        /// The session.
        session: SessionId,
    },
    /// The election node is gone or no longer belongs to this session.
    #[error("session {session} no longer owns election node `{node}`")]
    Deposed {
        /// Session named by the fence.
        session: SessionId,
        /// Path of the election node named by the fence.
        node: String,
    },
    /// An operation failed.
    #[error("operation {index} of the write failed: {code}")]
    Failed {
        /// Position of the operation in the write, starting at 0.
        index: u32,
        /// Why it failed.
        code: ErrorCode,
    },
    /// A record has a malformed path or is too large.
    #[error(transparent)]
    Record(RecordError),
    /// The write's outcome is no longer stored, because the writer has already received it.
    #[error("write {sequence} was already answered, and its outcome is no longer stored")]
    Forgotten {
        /// Sequence number of the write.
        sequence: u64,
    },
    /// The session would hold more than [`crate::MAX_STAGED_BYTES`] of staged records.
    #[error(
        "session {session} would hold more than {} bytes of staged records",
        crate::MAX_STAGED_BYTES
    )]
    TooMuchStaged {
        /// The session.
        session: SessionId,
    },
    /// A chunk of the write is missing.
    #[error("write {sequence} needs {chunks} staged chunks, but some are missing")]
    Incomplete {
        /// Sequence number of the write.
        sequence: u64,
        /// Number of chunks that the write needs.
        chunks: u32,
    },
}
