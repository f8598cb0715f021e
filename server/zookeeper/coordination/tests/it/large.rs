//! Changes that do not fit into one log entry.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use bytes::Bytes;
use coordination::{Election, Event, MAX_RECORD_BYTES, Namespace};
use model::RecordWrite;

use crate::{fresh_node, node};

/// The test starts itself again as the child process, with the folder to write to in this variable.
const FOLDER: &str = "EKIDEN_TEST_KILLED_LARGE_WRITER";
/// Number of records per change. Each record is half a megabyte.
const RECORDS: usize = 12;

fn change(round: u8) -> Vec<RecordWrite> {
    let value = Bytes::from(vec![round; MAX_RECORD_BYTES / 2]);
    (0..RECORDS).map(|index| RecordWrite::put(format!("/large/{index}"), value.clone())).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_multi_entry_change_is_applied_atomically_and_in_order() {
    let (_folder, node) = fresh_node().await;
    let session = node.session();
    let leadership = session.campaign(Election::Mesos, Bytes::new()).await.unwrap();
    let mut subscription = session.subscribe(Namespace::Platform, "/");
    subscription.next().await.unwrap();
    let before = vec![RecordWrite::put("/large/0", "before")];
    let after = vec![RecordWrite::put("/large/1", "after")];
    let mut pending = Vec::new();
    for records in [before, change(1), after] {
        pending.push(session.propose(&leadership.fence, records).await);
    }
    let mut zxids = Vec::new();
    for write in pending {
        zxids.push(write.await.unwrap());
    }
    assert!(zxids.is_sorted());
    for (zxid, count) in zxids.into_iter().zip([1, RECORDS, 1]) {
        let Some(Event::Changed { zxid: seen, changes }) = subscription.next().await else {
            panic!("the subscription must not skip a change")
        };
        assert_eq!((seen, changes.len()), (zxid, count));
    }
    let loaded = session.load("/large");
    let values: Vec<_> = loaded.iter().map(|(_, value)| value.len()).collect();
    assert_eq!(values.len(), RECORDS);
    assert_eq!(values[1], "after".len());
}

/// The child process: writes one large change after another and prints which of them are acknowledged.
#[expect(clippy::print_stdout, reason = "the test reads it")]
async fn write_until_killed(folder: &Path) {
    let node = node(folder).await;
    let session = node.session();
    let leadership = session.campaign(Election::Mesos, Bytes::new()).await.unwrap();
    let last = session.load("/large").iter().next().map_or(0, |(_, value)| value[0]);
    for round in last + 1..u8::MAX {
        println!("proposing {round}");
        std::io::stdout().flush().unwrap();
        session.write(&leadership.fence, change(round)).await.unwrap();
        println!("acknowledged {round}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_kill_between_the_entries_of_a_change_leaves_all_of_it_or_nothing() {
    if let Some(folder) = std::env::var_os(FOLDER) {
        return write_until_killed(folder.as_ref()).await;
    }
    let folder = tempfile::tempdir().unwrap();
    for lines in [1, 3, 4, 5] {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args([
                "--exact",
                "large::a_kill_between_the_entries_of_a_change_leaves_all_of_it_or_nothing",
                "--nocapture",
            ])
            .env(FOLDER, folder.path())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        // Keep the pipe open until the child has been killed. Otherwise the child would panic when it prints its next
        // line, and would stop writing records.
        let mut output = BufReader::new(child.stdout.take().unwrap()).lines();
        let printed = output
            .by_ref()
            .map_while(Result::ok)
            .filter(|line| line.starts_with("proposing") || line.starts_with("acknowledged"));
        let printed: Vec<_> = printed.take(lines).collect();
        child.kill().unwrap();
        child.wait().unwrap();
        let number = |line: &String| line.split_once(' ').unwrap().1.parse::<u8>().unwrap();
        let acknowledged = printed.iter().rfind(|line| line.starts_with('a')).map_or(0, number);
        let node = node(folder.path()).await;
        let loaded = node.session().load("/large");
        let found: Vec<_> = loaded.iter().map(|(_, value)| value.clone()).collect();
        let round = found.first().map_or(0, |value| value[0]);
        assert!(round >= acknowledged);
        assert!(found.len() == if round == 0 { 0 } else { RECORDS }, "{} records", found.len());
        assert!(
            found.iter().all(|value| value[0] == round),
            "all records must come from the same change"
        );
        node.shutdown().await;
    }
}
