//! The serialised form of the state: a sequence of pieces, restored in the order in which they were written.
//!
//! Each piece is small compared with the whole state, so neither the writer nor the reader ever holds two copies of the
//! state in memory. Data that can be derived from other pieces (the children of a node, the ephemeral nodes of a
//! session) is not stored. This module does not handle checksums, files or log positions.
//!
//! Invariants:
//! - Every piece ever written stays readable. To change a layout, keep the existing enum variants and append a new
//!   variant to the enum.
//! - A restored state responds to every log entry exactly as the original state would.

use std::sync::Arc;

use bytes::Bytes;
use model::Timestamp;
use serde::{Deserialize, Serialize};

use super::StateMachine;
use crate::{Acl, ClientSession, Lifetime, NodeId, Record, Session, SessionId, Znode, Zxid};

/// A piece, tagged with the version of its format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stored {
    /// The first format.
    V1(Piece),
}

/// One piece of the state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Piece {
    /// Zxid and time of the last applied entry. Always the first piece.
    Clock {
        /// Zxid of the entry.
        zxid: Zxid,
        /// Time of the entry.
        time: Timestamp,
    },
    /// An open session.
    Session {
        /// Its id.
        id: SessionId,
        /// The complete session.
        session: Session,
    },
    /// A node of the client tree, always stored after its parent.
    Node {
        /// Its path.
        path: Arc<str>,
        /// Its data and counters.
        node: StoredNode,
    },
    /// A platform record.
    Record {
        /// Its path.
        path: Arc<str>,
        /// Its value.
        value: Bytes,
        /// Zxid of the entry that created it.
        czxid: Zxid,
        /// Zxid of the entry that last wrote it.
        mzxid: Zxid,
    },
    /// A node with properties that only ZooKeeper clients can set.
    ExtendedNode {
        /// Its path.
        path: Arc<str>,
        /// Its data and counters.
        node: StoredNode,
        /// Whether the data is null instead of empty.
        is_null: bool,
        /// Its ACL.
        acl: Acl,
        /// The version of the ACL.
        aversion: i32,
        /// When it is deleted automatically.
        lifetime: Lifetime,
    },
    /// The open session of a ZooKeeper client.
    ClientSession(SessionId, ClientSession),
    /// The sequence number of a master's last batch of client requests.
    LastBatch(NodeId, u64),
}

/// The fields of a [`Znode`] that every version stores.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredNode {
    data: Bytes,
    czxid: Zxid,
    mzxid: Zxid,
    pzxid: Zxid,
    ctime: Timestamp,
    mtime: Timestamp,
    version: i32,
    creates: i32,
    ephemeral_owner: Option<SessionId>,
}

impl Piece {
    /// Encodes a node as `Node`, which is shorter, unless it has properties that only ZooKeeper clients can set. Masters of
    /// neighbouring releases exchange snapshots, and must make the same bytes of the same state.
    fn of_node(path: &str, node: &Znode) -> Self {
        // Destructure exhaustively, so that a new field causes a compile error until it is handled here.
        let Znode {
            ref data,
            ref acl,
            aversion,
            czxid,
            mzxid,
            pzxid,
            ctime,
            mtime,
            version,
            creates,
            lifetime,
            children: _,
        } = *node;
        let (path, is_null, ephemeral_owner) =
            (path.into(), data.is_none(), node.ephemeral_owner());
        let data = data.clone().unwrap_or_default();
        let node = StoredNode {
            data,
            czxid,
            mzxid,
            pzxid,
            ctime,
            mtime,
            version,
            creates,
            ephemeral_owner,
        };
        let is_plain = matches!(lifetime, Lifetime::Persistent | Lifetime::Ephemeral(_));
        if is_plain && !is_null && aversion == 0 && *acl == Acl::default() {
            Self::Node { path, node }
        } else {
            Self::ExtendedNode { path, node, is_null, acl: acl.clone(), aversion, lifetime }
        }
    }
}

impl From<StoredNode> for Znode {
    fn from(stored: StoredNode) -> Self {
        let StoredNode {
            data,
            czxid,
            mzxid,
            pzxid,
            ctime,
            mtime,
            version,
            creates,
            ephemeral_owner,
        } = stored;
        Self {
            data: Some(data),
            czxid,
            mzxid,
            pzxid,
            ctime,
            mtime,
            version,
            creates,
            lifetime: ephemeral_owner.map_or(Lifetime::Persistent, Lifetime::Ephemeral),
            ..Self::default()
        }
    }
}

impl StateMachine {
    /// The pieces of this state, in the order that [`Restorer`] expects.
    pub fn pieces(&self) -> impl Iterator<Item = Stored> {
        // Destructure exhaustively, so that a new field causes a compile error until it is handled here.
        let Self { client, platform, sessions, client_sessions, batches, zxid, time, report: _ } =
            self;
        let clock = Piece::Clock { zxid: *zxid, time: *time };
        let sessions = sessions
            .iter()
            .map(|(id, session)| Piece::Session { id: *id, session: session.clone() });
        let nodes = client.iter().map(|(path, node)| Piece::of_node(path, node));
        let clients =
            client_sessions.iter().map(|(id, session)| Piece::ClientSession(*id, session.clone()));
        let batches = batches.iter().map(|(node, number)| Piece::LastBatch(*node, *number));
        let records = platform.iter().map(|(path, record)| {
            let Record { value, czxid, mzxid } = record;
            Piece::Record { path: path.into(), value: value.clone(), czxid: *czxid, mzxid: *mzxid }
        });
        std::iter::once(clock)
            .chain(sessions)
            .chain(clients)
            .chain(batches)
            .chain(nodes)
            .chain(records)
            .map(Stored::V1)
    }
}

/// Why a state cannot be restored from its pieces.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    /// The `Clock` piece is missing, is not the first piece, or occurs twice.
    #[error("the stored state must contain exactly one clock entry, and it must come first")]
    Clock,
    /// A node's parent is missing, or is stored after the node.
    #[error("stored node `{path}` does not come after its parent")]
    Orphan {
        /// The node.
        path: Arc<str>,
    },
}

/// Rebuilds a state from its pieces.
#[derive(Debug, Default)]
pub struct Restorer {
    machine: StateMachine,
    has_clock: bool,
}

impl Restorer {
    /// Adds the next piece.
    ///
    /// # Errors
    /// If the pieces are not in the order of [`StateMachine::pieces`].
    pub fn take(&mut self, piece: Stored) -> Result<(), RestoreError> {
        let Stored::V1(piece) = piece;
        if matches!(piece, Piece::Clock { .. }) == self.has_clock {
            return Err(RestoreError::Clock);
        }
        match piece {
            Piece::Clock { zxid, time } => {
                self.has_clock = true;
                (self.machine.zxid, self.machine.time) = (zxid, time);
            }
            Piece::Session { id, session } => {
                self.machine.sessions.insert(id, session);
            }
            Piece::Node { path, node } => self.restore(path, node.into())?,
            Piece::ExtendedNode { path, node, is_null, acl, aversion, lifetime } => {
                let node = Znode::from(node);
                let data = node.data.filter(|_| !is_null);
                self.restore(path, Znode { data, acl, aversion, lifetime, ..node })?;
            }
            Piece::ClientSession(id, session) => {
                self.machine.client_sessions.insert(id, session);
            }
            Piece::LastBatch(node, number) => {
                self.machine.batches.insert(node, number);
            }
            Piece::Record { path, value, czxid, mzxid } => {
                self.machine.platform.restore(path, Record { value, czxid, mzxid });
            }
        }
        Ok(())
    }

    fn restore(&mut self, path: Arc<str>, node: Znode) -> Result<(), RestoreError> {
        match self.machine.client.restore(Arc::clone(&path), node) {
            true => Ok(()),
            false => Err(RestoreError::Orphan { path }),
        }
    }

    /// Returns the restored state. Call this after adding the last piece.
    ///
    /// # Errors
    /// If no piece was added.
    pub fn finish(self) -> Result<StateMachine, RestoreError> {
        if self.has_clock { Ok(self.machine) } else { Err(RestoreError::Clock) }
    }
}
