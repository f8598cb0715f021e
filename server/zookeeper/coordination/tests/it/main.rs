//! Tests the coordination node through its public interface, each test in a folder of its own.

#![expect(clippy::unwrap_used, reason = "clippy does not recognise test helpers as tests")]

mod election;
mod kill;
mod large;
mod lease;
mod old_data_folders;
mod pause;
mod restart;
mod session;
mod snapshot;

use coordination::{Config, Node, NodeId};
use model::Timestamp;

/// Segment size in tests. It is small so that creating a data folder is fast.
pub(crate) const SEGMENT_BYTES: u64 = 8 << 20;

/// Starts node 1 in `folder`.
pub(crate) async fn node(folder: &std::path::Path) -> Node {
    Node::start(config(folder)).await.unwrap()
}

/// Starts a node in a new folder.
pub(crate) async fn fresh_node() -> (tempfile::TempDir, Node) {
    let folder = tempfile::tempdir().unwrap();
    let node = node(folder.path()).await;
    (folder, node)
}

pub(crate) fn config(folder: &std::path::Path) -> Config {
    let wall_clock = || Timestamp::from_millis(1_440_620_619_463);
    Config { segment_bytes: SEGMENT_BYTES, ..Config::new(NodeId(1), folder, wall_clock) }
}
