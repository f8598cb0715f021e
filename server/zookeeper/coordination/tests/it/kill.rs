//! Tests that a process loses no acknowledged write when it is killed with SIGKILL while writing.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use bytes::Bytes;
use coordination::Election;
use model::RecordWrite;

use crate::node;

/// The test starts itself again as the child process, with the folder to write to in this variable.
const FOLDER: &str = "EKIDEN_TEST_KILLED_WRITER";
/// Number of acknowledgements to wait for before the kill.
const ACKNOWLEDGED: usize = 300;

/// The child process: writes as fast as it can and prints each index once its write is acknowledged. It never exits on
/// its own.
#[expect(clippy::print_stdout, reason = "the test reads it")]
async fn write_until_killed(folder: &Path) {
    let node = node(folder).await;
    let session = node.session();
    let leadership = session.campaign(Election::Mesos, Bytes::new()).await.unwrap();
    let mut pending = std::collections::VecDeque::new();
    // Number the new records after the ones already stored. If numbers were reused, a record from an earlier round
    // could hide a lost write.
    let stored = session.load("/killed").iter().count();
    for index in stored..usize::MAX {
        let write = vec![RecordWrite::put(format!("/killed/{index:06}"), index.to_string())];
        pending.push_back((index, session.propose(&leadership.fence, write).await));
        if pending.len() == 8
            && let Some((index, write)) = pending.pop_front()
        {
            write.await.unwrap();
            println!("acknowledged {index}");
            std::io::stdout().flush().unwrap();
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_kill_in_the_middle_of_writing_loses_nothing_acknowledged() {
    if let Some(folder) = std::env::var_os(FOLDER) {
        return write_until_killed(folder.as_ref()).await;
    }
    let folder = tempfile::tempdir().unwrap();
    let mut stored = 0;
    for _ in 0..3 {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args([
                "--exact",
                "kill::a_kill_in_the_middle_of_writing_loses_nothing_acknowledged",
                "--nocapture",
            ])
            .env(FOLDER, folder.path())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        // Keep the child's stdout pipe open until the child is killed. Otherwise the child would panic when it next
        // prints a line, and would stop writing to its log before the kill.
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let acknowledged = lines
            .by_ref()
            .map_while(Result::ok)
            .filter_map(|line| line.strip_prefix("acknowledged ")?.parse::<usize>().ok());
        let last = acknowledged.take(ACKNOWLEDGED).last().unwrap();
        child.kill().unwrap();
        child.wait().unwrap();
        let min_records = last + 1;
        assert_eq!(min_records, stored + ACKNOWLEDGED);

        let node = node(folder.path()).await;
        let loaded = node.session().load("/killed");
        let found: Vec<_> = loaded.iter().map(|(path, _)| path.to_owned()).collect();
        assert!(found.len() >= min_records, "found only {} of {min_records} records", found.len());
        for (index, path) in found.iter().enumerate() {
            assert_eq!(*path, format!("/killed/{index:06}"), "there must be no gap");
        }
        stored = found.len();
        node.shutdown().await;
    }
}
