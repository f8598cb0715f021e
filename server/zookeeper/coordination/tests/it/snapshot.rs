//! Tests that a node's disk usage stays bounded because the log is purged after snapshots, and that no data is lost
//! across restarts.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use coordination::{Config, Election, Node, NodeId, Session, StartError};
use model::{RecordWrite, Timestamp};

const SEGMENT: u64 = 64 << 10;
/// Longest wait for a snapshot.
const TIMEOUT: Duration = Duration::from_secs(20);
/// Pause between two checks. Spinning would starve the snapshot thread, which has the lowest priority.
const POLL: Duration = Duration::from_millis(5);

fn config(folder: &Path) -> Config {
    let config = Config::new(NodeId(1), folder, || Timestamp::from_millis(1));
    Config { segment_bytes: SEGMENT, snapshot_log_bytes: SEGMENT, ..config }
}

/// Total size of all files below a folder.
fn bytes_of(folder: &Path) -> u64 {
    let entries = std::fs::read_dir(folder).unwrap();
    entries
        .map(|entry| {
            let entry = entry.unwrap();
            // A file may be deleted or renamed while the folder is read.
            match entry.metadata() {
                Ok(metadata) if metadata.is_dir() => bytes_of(&entry.path()),
                Ok(metadata) => metadata.len(),
                Err(_) => 0,
            }
        })
        .sum()
}

/// Starts a node as soon as the previous node's threads have unlocked the data folder.
async fn start_when_free(folder: &Path) -> Node {
    loop {
        match Node::start(config(folder)).await {
            Ok(node) => return node,
            Err(StartError::DataDir(_)) => tokio::time::sleep(POLL).await,
            Err(error) => panic!("{error}"),
        }
    }
}

fn snapshots(folder: &Path) -> usize {
    let files = std::fs::read_dir(folder.join("snapshots")).unwrap();
    files.filter(|file| file.as_ref().unwrap().path().extension().unwrap() == "snapshot").count()
}

fn records(session: &Session) -> BTreeMap<String, Bytes> {
    let loaded = session.load("/records");
    loaded.iter().map(|(path, value)| (path.to_owned(), value.clone())).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn twenty_segments_of_writes_stay_within_the_bound_and_survive_restarts() {
    let folder = tempfile::tempdir().unwrap();
    let mut expected = BTreeMap::new();
    // The state takes about 40 KiB, and so does each snapshot. Allow 44 KiB per snapshot, to leave a margin, and 16 KiB
    // for the other files.
    let bound = 3 * SEGMENT + 4 * (44 << 10) + 3 * SEGMENT + (16 << 10);
    let mut written = 0;
    for round in 0..4_u64 {
        let node = start_when_free(folder.path()).await;
        let session = node.session();
        assert_eq!(records(&session), expected, "round {round}");
        let leadership = session.campaign(Election::Mesos, Bytes::new()).await.unwrap();
        while written < (round + 1) * 5 * SEGMENT {
            let path = format!("/records/{}", written % 20);
            let value = Bytes::from(format!("{written:-<2000}"));
            let write = vec![RecordWrite::put(path.clone(), value.clone())];
            session.write(&leadership.fence, write).await.unwrap();
            expected.insert(path, value);
            written += 2_000;
            // The folder may exceed its limit while a snapshot is being written, because new log entries keep arriving.
            // So wait for the folder to shrink.
            let within = async {
                while bytes_of(folder.path()) >= bound {
                    tokio::time::sleep(POLL).await;
                }
            };
            tokio::time::timeout(TIMEOUT, within)
                .await
                .expect("the folder must stay below its limit");
        }
        if round % 2 == 0 {
            node.shutdown().await;
        } else {
            // Simulate a crash: drop everything without a clean shutdown.
            drop((leadership, session, node));
        }
    }
    // The node keeps only three snapshots, but it may not have deleted the surplus snapshot yet. Wait until it has.
    let three = async {
        while snapshots(folder.path()) != 3 {
            tokio::time::sleep(POLL).await;
        }
    };
    tokio::time::timeout(TIMEOUT, three).await.expect("exactly three snapshots must be kept");
    assert!(written >= 20 * SEGMENT);
}
