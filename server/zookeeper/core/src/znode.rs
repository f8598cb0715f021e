//! A node of the tree, and the stat that clients see.

use std::sync::Arc;

use bytes::Bytes;
use imbl::OrdSet;
use model::Timestamp;
use serde::{Deserialize, Serialize};

use crate::{Acl, SessionId, Zxid};

/// Estimated memory of a node and its index entries in bytes, without path, data and ACL.
const OVERHEAD: usize = 320;

/// When a node is deleted automatically.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Lifetime {
    /// Never.
    #[default]
    Persistent,
    /// The node is deleted when the given session ends.
    Ephemeral(SessionId),
    /// The node is deleted after its last child has been deleted.
    Container,
    /// The node is deleted once it has no children and its data has not been modified for the length of the TTL.
    Ttl {
        /// The time to live in milliseconds.
        millis: u64,
    },
}

/// A node: its data, its counters and the names of its children.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Znode {
    /// The node's data. ZooKeeper distinguishes null from empty data.
    pub data: Option<Bytes>,
    /// The node's access control list.
    pub acl: Acl,
    /// How many times the ACL was set after the node was created.
    pub aversion: i32,
    /// Zxid of the entry that created the node.
    pub czxid: Zxid,
    /// Zxid of the entry that last set the data.
    pub mzxid: Zxid,
    /// Zxid of the entry that last created or deleted a child.
    pub pzxid: Zxid,
    /// When the node was created.
    pub ctime: Timestamp,
    /// When the data was last set.
    pub mtime: Timestamp,
    /// How many times the data was set after the node was created.
    pub version: i32,
    /// How many children were ever created; the next sequential child gets this number.
    pub creates: i32,
    /// When the node is deleted automatically.
    pub lifetime: Lifetime,
    /// Names of the children, sorted.
    pub children: OrdSet<Arc<str>>,
}

/// ZooKeeper's `Stat` of a node: everything but the data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stat {
    /// Zxid of the entry that created the node.
    pub czxid: Zxid,
    /// Zxid of the entry that last set the data.
    pub mzxid: Zxid,
    /// Zxid of the entry that last created or deleted a child.
    pub pzxid: Zxid,
    /// When the node was created.
    pub ctime: Timestamp,
    /// When the data was last set.
    pub mtime: Timestamp,
    /// How many times the data was set after the node was created.
    pub version: i32,
    /// How many times a child was created or deleted.
    pub cversion: i32,
    /// How many times the ACL was set.
    // Serialisation can safely skip this field. Only the stats of the platform's nodes are ever serialised, and those
    // nodes' ACLs never change, so the value is always 0.
    #[serde(skip)]
    pub aversion: i32,
    /// The session that owns the node if it is ephemeral.
    pub ephemeral_owner: Option<SessionId>,
    /// Length of the data in bytes.
    pub data_length: u32,
    /// Number of children.
    pub num_children: u32,
}

impl Znode {
    /// The node's data, treating null as empty.
    pub fn bytes(&self) -> &[u8] {
        self.data.as_deref().unwrap_or_default()
    }

    /// The session that owns the node if it is ephemeral.
    pub fn ephemeral_owner(&self) -> Option<SessionId> {
        if let Lifetime::Ephemeral(session) = self.lifetime { Some(session) } else { None }
    }

    /// The time after which a container or TTL node may be deleted, unless it changes first.
    pub(crate) fn expires_at(&self) -> Option<Timestamp> {
        let at = match self.lifetime {
            Lifetime::Container if self.creates != 0 => 0,
            Lifetime::Ttl { millis } => self.mtime.as_millis().saturating_add_unsigned(millis),
            Lifetime::Container | Lifetime::Persistent | Lifetime::Ephemeral(_) => return None,
        };
        self.children.is_empty().then_some(Timestamp::from_millis(at))
    }

    /// Estimated memory use in bytes. The tree's size limit is based on this estimate, so all replicas must compute the
    /// same value in order to accept the same writes. Changing the formula therefore requires a new log entry format.
    pub(crate) fn weight(&self, path: &str) -> u64 {
        (OVERHEAD + 2 * path.len() + self.bytes().len() + self.acl.weight()) as u64
    }

    /// Returns the stat that clients see.
    pub fn stat(&self) -> Stat {
        let num_children = u32::try_from(self.children.len()).unwrap_or(u32::MAX);
        Stat {
            czxid: self.czxid,
            mzxid: self.mzxid,
            pzxid: self.pzxid,
            ctime: self.ctime,
            mtime: self.mtime,
            version: self.version,
            // `cversion` is the number of child creations plus the number of child deletions. Every child ever created
            // either still exists or was deleted, so there were `creates - num_children` deletions.
            cversion: self.creates.wrapping_mul(2).wrapping_sub_unsigned(num_children),
            aversion: self.aversion,
            ephemeral_owner: self.ephemeral_owner(),
            data_length: u32::try_from(self.bytes().len()).unwrap_or(u32::MAX),
            num_children,
        }
    }
}
