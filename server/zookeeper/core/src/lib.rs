//! The replicated state machine. It holds ZooKeeper's znodes and sessions, plus the records of the Mesos master and
//! Marathon. This crate refers to those two services as "the platform", to distinguish them from ZooKeeper clients.
//!
//! Every master node applies the same entries in the same order, so all nodes hold the same state. Time, ids and
//! session numbers come from the entry, never from the replica. The state lives in persistent maps, so a clone is an
//! O(1) snapshot. A failed multi is undone by restoring the snapshot that was taken before it.
//!
//! There are two namespaces. `client` is the tree that ZooKeeper clients see. Elections take place there, in nodes that
//! clients can read but not change ([`belongs_to_platform`]). `platform` holds the records of the Mesos master and of
//! Marathon. Only code in this process can reach those records.
//!
//! [`sessions::Server`] implements ZooKeeper's client protocol on top of that state.
//!
//! This crate knows nothing about raft, disks, sockets or clocks.
#![forbid(unsafe_code)]
#![deny(missing_docs)]
#![warn(clippy::wildcard_enum_match_arm)]

mod acl;
mod batch;
mod change;
mod election;
mod entry;
mod error;
pub mod jute;
pub mod lease;
mod machine;
mod mutation;
mod operation;
mod ownership;
mod path;
mod records;
mod session;
pub mod sessions;
mod staged;
mod tree;
mod watches;
mod znode;
mod zxid;

pub use acl::{Acl, AclEntry, Permissions};
pub use batch::{Batch, ClientSession, ConnectionId, Maintenance, Password, Report};
pub use change::{Change, ChangeKind, Namespace};
pub use election::{Election, Leader};
pub use entry::{Chunk, Command, Entry, Outcome, Refusal, Write};
pub use error::ErrorCode;
pub use machine::{Piece, RestoreError, Restorer, StateMachine, Stored, StoredNode};
pub use operation::{CreateMode, Operation, OperationResult};
pub use ownership::{LATCH_IS_FREE, belongs_to_platform};
pub use path::{name, parent, validate};
pub use records::{MAX_RECORD_BYTES, Record, RecordError, Records};
pub use session::{Fence, NodeId, Session, SessionId};
pub use staged::{MAX_STAGED_BYTES, Staged};
pub use tree::{CONFIG_NODE, Tree};
pub use znode::{Lifetime, Stat, Znode};
pub use zxid::Zxid;
