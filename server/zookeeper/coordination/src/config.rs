//! Configuration of a coordination node.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use host::trouble::Trouble;
use model::{Instant, Timestamp, formats};
use rustix::time::{ClockId, clock_gettime};
use tokio::sync::watch;
use zookeeper_core::NodeId;
use zookeeper_core::lease::Timing;

use crate::execution::Execution;
use crate::peer::Network;

/// Masters by number, each with the `HOST:PORT` of its peer port.
pub type Masters = BTreeMap<NodeId, String>;

/// Size of one segment of the raft log in bytes.
pub const SEGMENT_BYTES: u64 = 64 << 20;
/// Minimum number of bytes by which the log grows between two snapshots.
pub const SNAPSHOT_LOG_BYTES: u64 = 64 << 20;

/// The settings that a node starts with.
#[derive(Clone)]
pub struct Config {
    /// The node's number in its cluster, starting at 1 (ZooKeeper's `myid`).
    pub node: NodeId,
    /// Folder for all data of the node; created if it does not exist.
    pub data_dir: PathBuf,
    /// The transport to the other masters. If `None`, the node runs standalone.
    pub network: Option<Arc<dyn Network>>,
    /// `HOST:PORT` at which the other nodes reach this one.
    pub address: String,
    /// The founding masters. Once the cluster exists, this list is used only for discovery. If the list has fewer than
    /// two entries, this node founds a cluster alone.
    pub masters: Masters,
    /// Whether this node may take part in founding a cluster. If not, it waits until it can join one.
    pub may_found_cluster: bool,
    /// Whether a new or restored cluster has all of `masters` as its members, and waits for a majority of them.
    pub invites_listed_masters: bool,
    /// Whether to join as an observer, which copies the data but never votes or leads. `masters` lists only voters.
    pub is_observer: bool,
    /// How often expired container and TTL nodes are deleted.
    pub reap_interval: Duration,
    /// Receives messages that tell the operator what startup is waiting for.
    pub waiting_for: watch::Sender<Option<String>>,
    /// Timing settings for raft and leases.
    pub timing: Timing,
    /// The feature level that this node claims for its version. Only tests lower it, to imitate an older version.
    pub newest_format: u16,
    /// Whether the node runs on its own threads or on a simulation's runtime.
    pub execution: Execution,
    /// Reads the wall clock, which is used only for timestamps shown to people and clients.
    pub wall_clock: Arc<dyn Fn() -> Timestamp + Send + Sync>,
    /// Reads the boot-time clock, which keeps running while the machine sleeps. Leases depend on this clock
    /// alone.
    pub boot_clock: Arc<dyn Fn() -> Instant + Send + Sync>,
    /// Segment size of a new log, in bytes; [`SEGMENT_BYTES`] by default. The process exits if a write does not fit
    /// into a segment, so only tests whose writes are small may lower this value.
    pub segment_bytes: u64,
    /// Growth of the log, in bytes, after which a snapshot is written; [`SNAPSHOT_LOG_BYTES`] by default. If the last
    /// snapshot is larger than this value, the snapshot's size is the threshold instead.
    ///
    /// The size of the data folder stays below the sum of:
    /// - three times this value
    /// - four snapshots (three kept, one being written)
    /// - three segments (first, last and spare)
    ///
    /// This bound excludes log entries written during a snapshot. It also excludes the extra spare segments needed for
    /// a write of many megabytes.
    pub snapshot_log_bytes: u64,
    /// Makes the process exit with status 86 as soon as this many log batches are durable, before it acknowledges the
    /// last of them. Used only by tests that check what a crash leaves behind.
    pub exit_after_durable_write: Option<u64>,
    /// Blocks all syncs while this file exists. Only for tests of a slow disk.
    pub stall_durable_writes_for: Option<PathBuf>,
}

impl Config {
    /// A node in `data_dir` with default settings.
    pub fn new(
        node: NodeId,
        data_dir: impl Into<PathBuf>,
        wall_clock: impl Fn() -> Timestamp + Send + Sync + 'static,
    ) -> Self {
        Self {
            node,
            data_dir: data_dir.into(),
            network: None,
            address: String::new(),
            masters: Masters::new(),
            may_found_cluster: true,
            invites_listed_masters: true,
            is_observer: false,
            reap_interval: Duration::from_secs(60),
            waiting_for: watch::Sender::default(),
            timing: Timing::default(),
            newest_format: formats::LEVEL,
            execution: Execution::Threads,
            wall_clock: Arc::new(wall_clock),
            boot_clock: Arc::new(boot_time),
            segment_bytes: SEGMENT_BYTES,
            snapshot_log_bytes: SNAPSHOT_LOG_BYTES,
            exit_after_durable_write: None,
            stall_durable_writes_for: None,
        }
    }

    /// Tells the operator what startup is waiting for.
    pub(crate) fn report_waiting(&self, message: &str, trouble: &mut Trouble) {
        if trouble.failed(message) {
            tracing::warn!("{message}");
        }
        if self.waiting_for.borrow().as_deref() != Some(message) {
            self.waiting_for.send_replace(Some(message.to_owned()));
        }
    }
}

/// Reads the machine's boot-time clock.
fn boot_time() -> Instant {
    let time = clock_gettime(ClockId::Boottime);
    let secs = u64::try_from(time.tv_sec).unwrap_or(0);
    let nanos = u64::try_from(time.tv_nsec).unwrap_or(0);
    Instant::from_nanos(secs.saturating_mul(1_000_000_000).saturating_add(nanos))
}

impl fmt::Debug for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Config")
            .field("node", &self.node)
            .field("data_dir", &self.data_dir)
            .field("segment_bytes", &self.segment_bytes)
            .finish_non_exhaustive()
    }
}
