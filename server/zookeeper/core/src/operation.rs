//! The operations that Ekiden itself performs on the znode tree that ZooKeeper clients use. Several operations can be
//! grouped into a multi, which is applied atomically.

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::Stat;

/// The kind of node to create.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum CreateMode {
    /// Exists until it is deleted.
    Persistent,
    /// Persistent, with the parent's counter appended to its name as ten digits.
    PersistentSequential,
    /// Deleted when the session that created it is closed.
    Ephemeral,
    /// Ephemeral, with the parent's counter appended to its name as ten digits.
    EphemeralSequential,
}

impl CreateMode {
    /// Whether the node is deleted together with its session.
    pub const fn is_ephemeral(self) -> bool {
        matches!(self, Self::Ephemeral | Self::EphemeralSequential)
    }

    /// Whether the parent's counter is appended to the name.
    pub const fn is_sequential(self) -> bool {
        matches!(self, Self::PersistentSequential | Self::EphemeralSequential)
    }
}

/// One operation on the client tree. A version of `None` matches every version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    /// Creates a node under an existing parent.
    Create {
        /// The path, or its prefix if the mode is sequential.
        path: Arc<str>,
        /// The node's data.
        data: Bytes,
        /// The kind of node to create.
        mode: CreateMode,
    },
    /// Deletes a node. The node must have no children.
    Delete {
        /// The node.
        path: Arc<str>,
        /// The version it must have.
        version: Option<i32>,
    },
    /// Replaces a node's data.
    SetData {
        /// The node.
        path: Arc<str>,
        /// The new data.
        data: Bytes,
        /// The version it must have.
        version: Option<i32>,
    },
    /// Requires that a node exists at the given version.
    Check {
        /// The node.
        path: Arc<str>,
        /// The version it must have.
        version: Option<i32>,
    },
}

/// The result of one operation of a successful multi.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum OperationResult {
    /// The node was created at this path.
    Created {
        /// The path, including the sequence number if there is one.
        path: Arc<str>,
        /// The node's stat.
        stat: Stat,
    },
    /// The node was deleted.
    Deleted,
    /// The data or the ACL was replaced.
    Set {
        /// The node's stat.
        stat: Stat,
    },
    /// The node exists at the required version.
    Checked,
}
