//! Error codes for refused requests, numbered as in ZooKeeper.

use serde::{Deserialize, Serialize};

/// The ZooKeeper error codes that this server uses. The variants are persisted, so append new ones at the end.
///
/// Source: apache/zookeeper: zookeeper-server/src/main/java/org/apache/zookeeper/KeeperException.java
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum ErrorCode {
    /// Another operation of the same multi failed.
    #[error("another operation in the same multi request failed")]
    RuntimeInconsistency,
    /// The path or an argument is malformed, or the operation is not allowed on this node.
    #[error("the path or an argument is malformed")]
    BadArguments,
    /// The node does not exist or, for a create, its parent does not exist.
    #[error("the node does not exist")]
    NoNode,
    /// The given version is not the node's current version.
    #[error("the node has a different version")]
    BadVersion,
    /// The parent is ephemeral.
    #[error("an ephemeral node cannot have children")]
    NoChildrenForEphemerals,
    /// There is already a node at that path.
    #[error("the node already exists")]
    NodeExists,
    /// The node has children.
    #[error("the node has children")]
    NotEmpty,
    /// The node's ACL forbids the operation, or the node belongs to the platform.
    #[error("the operation is not allowed on this node")]
    NoAuth,
    /// The ACL is empty, too long or malformed.
    #[error("the ACL is invalid")]
    InvalidAcl,
    /// The session has ended, or the password is wrong.
    #[error("the session has expired")]
    SessionExpired,
    /// The session now belongs to another connection.
    #[error("the session has moved to another connection")]
    SessionMoved,
    /// The authentication scheme is not supported.
    #[error("authentication has failed")]
    AuthFailed,
    /// The connection has no such watch.
    #[error("the watch does not exist")]
    NoWatcher,
    /// The request cannot be decoded.
    #[error("the request is malformed")]
    Marshalling,
    /// The opcode is unknown.
    #[error("the operation is not implemented")]
    Unimplemented,
    /// Clients cannot change the ensemble's membership.
    #[error("reconfiguration is disabled")]
    ReconfigDisabled,
    /// A server limit was reached. The server closes the connection instead of sending this code, because the code
    /// makes old clients abort.
    #[error("a limit was reached")]
    QuotaExceeded,
}

impl ErrorCode {
    /// The code's number on the wire.
    pub const fn number(self) -> i32 {
        match self {
            Self::RuntimeInconsistency => -2,
            Self::Marshalling => -5,
            Self::Unimplemented => -6,
            Self::BadArguments => -8,
            Self::NoNode => -101,
            Self::NoAuth => -102,
            Self::BadVersion => -103,
            Self::NoChildrenForEphemerals => -108,
            Self::NodeExists => -110,
            Self::NotEmpty => -111,
            Self::SessionExpired => -112,
            Self::InvalidAcl => -114,
            Self::AuthFailed => -115,
            Self::SessionMoved => -118,
            Self::NoWatcher => -121,
            Self::ReconfigDisabled => -123,
            Self::QuotaExceeded => -125,
        }
    }
}
