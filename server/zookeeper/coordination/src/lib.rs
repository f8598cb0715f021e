//! Coordination: the replicated state of the platform, sessions, elections and fenced writes.
//!
//! [`Node`] runs raft for this process. [`Session`] is the handle through which the Mesos master and Marathon
//! take part in elections, load their records and write them. Once a write is acknowledged, its entry is in
//! the log, synced to disk, applied, and visible to every later [`Session::load`] of this process.
//!
//! Every node can write: writes are forwarded to the raft leader and resent after a leader change. The leader of an
//! election may act only while the raft leader keeps renewing its node's lease ([`Lease`]). [`Cluster`] lists and
//! changes the members. [`Clients`] serves ZooKeeper clients. All raft types stay inside this crate.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod backup;
mod candidacy;
mod clients;
mod cluster;
mod config;
mod data_dir;
mod execution;
mod features;
mod founding;
mod grants;
mod health;
mod latch;
mod lease_renewer;
mod lineage;
mod log;
mod membership;
mod multi;
mod node;
mod peer;
mod proposer;
mod raft;
mod random;
mod replica;
mod session;
mod session_lease;
mod snapshot;
mod stopped;
mod storage;
mod submitter;
mod subscription;
mod ticks;

pub use backup::{RestoreError, backups_agree, restore};
pub use clients::Clients;
pub use cluster::{Cluster, ClusterError, EntryId, FormerMember, Member, Progress, Role};
pub use config::{Config, Masters, SEGMENT_BYTES, SNAPSHOT_LOG_BYTES};
pub use data_dir::{DataDirError, stored_node};
pub use execution::{Execution, Stepped};
pub use features::CLUSTER_RECORD;
pub use log::LogError;
pub use membership::MemberChange;
pub use multi::Multi;
pub use node::{Node, StartError};
pub use peer::{ByteStream, Encryption, Handler, Network, PeerConnection, Tcp};
pub use proposer::{MAX_CHANGE_BYTES, MAX_ENTRY_BYTES, PendingWrite, WriteError};
pub use session::{Leadership, Loaded, Session, SessionError};
pub use session_lease::Lease;
pub use stopped::StoppedMaster;
pub use storage::{NoSpace, Storage};
pub use subscription::{Event, QUEUE as EVENT_QUEUE, Subscription};
pub use zookeeper_core::lease::Timing;
pub use zookeeper_core::{
    Change, ChangeKind, CreateMode, Election, ErrorCode, Fence, Leader, MAX_RECORD_BYTES,
    Namespace, NodeId, OperationResult, RecordError, Refusal, SessionId, Stat, StateMachine, Znode,
    Zxid,
};
