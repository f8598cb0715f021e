//! Tests crash recovery with a child process that writes to the log. At a chosen durable write, either the child exits
//! or its disk fails.

use std::process::{Command, Output};

use super::*;
use crate::log::disk::EXIT_AFTER_WRITE;

/// Each test starts itself again as the child process. These variables tell it which folder to use, and after how many
/// groups to exit.
const FOLDER: &str = "EKIDEN_TEST_CRASHED_LOG";
const GROUPS: &str = "EKIDEN_TEST_CRASHED_LOG_GROUPS";

/// A disk on which only the next `syncs_left` syncs succeed. The first failed sync ends the process, as in production.
#[derive(Debug, Clone)]
struct FailingDisk {
    inner: FileDisk,
    syncs_left: u64,
}

impl Disk for FailingDisk {
    fn fill(&mut self, file: &mut File, bytes: u64) -> io::Result<()> {
        self.inner.fill(file, bytes)
    }

    fn sync(&mut self, file: &File) -> io::Result<()> {
        let left = self.syncs_left.checked_sub(1);
        self.syncs_left = left.ok_or_else(|| io::Error::other("the disk is on fire"))?;
        self.inner.sync(file)
    }

    fn halt(&mut self, message: &str) {
        eprintln!("{message}");
        self.inner.halt(message);
    }
}

async fn write_forever(disk: impl Disk, folder: &Path) {
    let mut log = LogStore::open(disk, folder, CLUSTER, SEGMENT, ()).unwrap();
    for index in 1..u64::MAX {
        append(&mut log, vec![entry(index, 100)]).await;
        println!("acknowledged {index}");
    }
}

fn child(name: &str, folder: &Path, groups: u64) -> Output {
    Command::new(std::env::current_exe().unwrap())
        .args(["--exact", &format!("log::tests::crash::{name}"), "--nocapture"])
        .env(FOLDER, folder)
        .env(GROUPS, groups.to_string())
        .output()
        .unwrap()
}

fn acknowledged(output: &Output) -> u64 {
    let text = String::from_utf8(output.stdout.clone()).unwrap();
    let mut lines = text.lines().filter_map(|line| line.strip_prefix("acknowledged "));
    lines.next_back().map_or(0, |index| index.parse().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn exit_after_a_durable_write_leaves_it_stored_but_unacknowledged() {
    if let Some(folder) = std::env::var_os(FOLDER) {
        let groups = std::env::var(GROUPS).unwrap().parse().unwrap();
        return write_forever(FileDisk::exiting_after(groups), folder.as_ref()).await;
    }
    for groups in [1, 2, 7] {
        let folder = tempfile::tempdir().unwrap();
        let output = child(
            "exit_after_a_durable_write_leaves_it_stored_but_unacknowledged",
            folder.path(),
            groups,
        );
        assert_eq!(output.status.code(), Some(EXIT_AFTER_WRITE), "{output:?}");
        assert_eq!(acknowledged(&output), groups - 1);
        // The child process never voted, and a log that has entries but no vote is rejected.
        let error = open(folder.path()).unwrap_err().to_string();
        assert!(error.contains("there is no vote"), "{error}");
        let (mut file, _) =
            super::super::vote_file::VoteFile::open(folder.path(), CLUSTER, true, 0).unwrap();
        let vote = VoteOf::<TypeConfig>::new_committed(1, 1);
        file.save(&mut FileDisk::default(), &vote).unwrap();
        let log = open(folder.path()).unwrap();
        assert_eq!(
            indexes(&log).await,
            (1..=groups).collect::<Vec<_>>(),
            "all groups must be durable"
        );
        log.close().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_sync_ends_the_process_with_one_error_line() {
    if let Some(folder) = std::env::var_os(FOLDER) {
        let disk = FailingDisk { inner: FileDisk::default(), syncs_left: 5 };
        return write_forever(disk, folder.as_ref()).await;
    }
    let folder = tempfile::tempdir().unwrap();
    let output = child("a_failed_sync_ends_the_process_with_one_error_line", folder.path(), 0);
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert_eq!(acknowledged(&output), 5);
    let errors = String::from_utf8(output.stderr).unwrap();
    let [message] = errors.lines().collect::<Vec<_>>()[..] else { panic!("{errors}") };
    assert!(
        message.contains("cannot sync") && message.contains("the disk is on fire"),
        "{message}"
    );
}
