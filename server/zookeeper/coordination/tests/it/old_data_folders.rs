//! Tests with data folders that were written by earlier versions. Every later version must be able to start from these
//! folders and find all acknowledged data.
//!
//! `fixtures/first` has a log in the first format. `fixtures/second` was written by `examples/data_folder.rs` and has a
//! log, a vote, an `acknowledged` file and snapshots; its log begins after the oldest snapshot. The fixture files are
//! stored without their trailing zeros, and the tests add the zeros back. When a format changes, add a fixture and keep
//! the old fixtures.

use std::collections::BTreeMap;
use std::path::Path;

use bytes::Bytes;
use coordination::{Config, CreateMode, Election, Node, NodeId, Session, StartError};
use model::{RecordWrite, Timestamp};

/// Size of the fixtures' segments in bytes.
const SEGMENT: usize = 4 << 10;

fn config(folder: &Path) -> Config {
    let config = Config::new(NodeId(1), folder, || Timestamp::from_millis(1));
    Config { segment_bytes: 64 << 10, snapshot_log_bytes: 64 << 10, ..config }
}

/// The size in bytes to which a fixture file must be padded with zeros, or 0 if it needs no padding.
fn full_size(name: &str) -> usize {
    match name {
        "vote" => 8 << 10,
        "acknowledged" => 1 << 10,
        segment if segment.ends_with(".segment") => SEGMENT,
        _ => 0,
    }
}

/// Copies a fixture into a new temporary folder. Fixture files are stored without their trailing zeros, so this pads
/// each file back to its full size.
fn unpacked(fixture: &str) -> tempfile::TempDir {
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures").join(fixture);
    let folder = tempfile::tempdir().unwrap();
    for subfolder in ["", "log", "snapshots"] {
        std::fs::create_dir_all(folder.path().join(subfolder)).unwrap();
        for file in std::fs::read_dir(fixture.join(subfolder)).into_iter().flatten() {
            let file = file.unwrap();
            if file.file_type().unwrap().is_file() {
                let mut bytes = std::fs::read(file.path()).unwrap();
                let size = full_size(file.file_name().to_str().unwrap());
                bytes.resize(size.max(bytes.len()), 0);
                std::fs::write(folder.path().join(subfolder).join(file.file_name()), bytes)
                    .unwrap();
            }
        }
    }
    folder
}

fn records(session: &Session, prefix: &str) -> BTreeMap<String, Bytes> {
    let loaded = session.load(prefix);
    loaded.iter().map(|(path, value)| (path.to_owned(), value.clone())).collect()
}

/// The records that a fixture should contain. Each fixture was written in two rounds, and every fifth write deleted the
/// previous record.
fn expected(prefix: &str, writes: u32, first_deleted: u32) -> BTreeMap<String, Bytes> {
    let all = (0..2).flat_map(|round| (0..writes).map(move |index| (round, index)));
    all.filter(|(_, index)| index % 5 != first_deleted)
        .map(|(round, index)| {
            let value = Bytes::from(format!("value {round} {index}"));
            (format!("{prefix}/{round}/{index:02}"), value)
        })
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_of_the_first_format_starts_with_all_acknowledged_data() {
    let folder = unpacked("first");
    for _ in 0..2 {
        let node = Node::start(config(folder.path())).await.unwrap();
        let session = node.session();
        assert_eq!(records(&session, "/old"), expected("/old", 20, 3));
        let leadership = session.campaign(Election::Mesos, Bytes::new()).await.unwrap();
        session.write(&leadership.fence, vec![RecordWrite::put("/new", "x")]).await.unwrap();
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_with_snapshots_starts_with_all_acknowledged_data() {
    let folder = unpacked("second");
    for round in 0..2 {
        let node = Node::start(config(folder.path())).await.unwrap();
        let session = node.session();
        assert_eq!(records(&session, "/written"), expected("/written", 100, 3));
        let data = |path: &str| session.node(path).and_then(|node| node.data);
        assert_eq!(data("/kept"), Some(Bytes::from_static(b"set 1")));
        assert_eq!(data("/kept/n-0000000000"), Some(Bytes::from_static(b"first")));
        assert_eq!(data("/kept/n-0000000001"), Some(Bytes::from_static(b"second")));
        // Ephemeral nodes were deleted with their sessions, and their sequence numbers are not reused.
        assert_eq!(data("/kept/gone-0000000003"), None);
        let (path, _) =
            session.create("/kept/n-", "", CreateMode::EphemeralSequential).await.unwrap();
        assert_eq!(*path, format!("/kept/n-{:010}", 4 + round));
        assert_eq!(*session.leader(Election::Mesos).borrow(), None);
        let leadership = session.campaign(Election::Mesos, Bytes::new()).await.unwrap();
        session.write(&leadership.fence, vec![RecordWrite::put("/new", "x")]).await.unwrap();
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purged_log_without_its_snapshots_is_refused() {
    let folder = unpacked("second");
    std::fs::remove_dir_all(folder.path().join("snapshots")).unwrap();
    let error = Node::start(config(folder.path())).await.unwrap_err();
    let StartError::Log(reason) = &error else { panic!("{error}") };
    assert!(reason.to_string().contains("no snapshot holds the entries up to"), "{reason}");
}
