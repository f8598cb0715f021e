//! Wraps the log's disk operations, so that tests can observe them or make them fail.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::time::Duration;

use super::LogError;
use crate::config::Config;
use crate::execution::Execution;

/// The exit status that the process uses when `--exit_after_durable_write` makes it exit.
pub(crate) const EXIT_AFTER_WRITE: i32 = 86;

/// How often a sync that a test has stalled checks whether it may continue.
const STALL_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How long to wait before retrying a write that found the disk full.
const DISK_FULL_RETRY: Duration = Duration::from_secs(1);

/// The log's interface to the disk. It preallocates, writes and syncs files, and exits the process if a write or sync
/// fails. Clones share the same disk.
pub(crate) trait Disk: Clone + Send + 'static {
    /// Whether disk operations run on their own threads or on a simulation's runtime.
    fn execution(&self) -> Execution {
        Execution::Threads
    }

    /// Fills a new file with zeros. Fails if the disk is full.
    fn fill(&mut self, file: &mut File, bytes: u64) -> io::Result<()>;

    /// Syncs a new file, including its size.
    fn sync_new(&mut self, file: &File) -> io::Result<()> {
        file.sync_all()
    }

    /// Overwrites part of an existing file.
    fn write_at(&mut self, file: &File, bytes: &[u8], offset: u64) -> io::Result<()> {
        file.write_all_at(bytes, offset)
    }

    /// Waits before retrying a write that found the disk full.
    fn wait_for_space(&mut self) {
        #[expect(
            clippy::disallowed_methods,
            reason = "this thread of the log has nothing else to do"
        )]
        std::thread::sleep(DISK_FULL_RETRY);
    }

    /// Syncs the data of a file, so that it survives a power failure.
    fn sync(&mut self, file: &File) -> io::Result<()>;

    /// Called after each write group is synced and before it is acknowledged.
    fn on_group_durable(&mut self) {}

    /// Ends the process with an error message. After a failed write or `fdatasync` nobody knows what is on
    /// the disk, so nothing more may be acknowledged.
    fn halt(&mut self, message: &str);
}

/// Retries a write until the disk has space for it. Calls `on_full` after each attempt that fails on a full disk.
///
/// Even a write that only overwrites existing data can fail this way, because copy-on-write file systems (btrfs, ZFS)
/// need new space for it. Each retry repeats the whole write, because we cannot know how much of it reached the disk
/// after a failed sync.
pub(super) fn retry_on_full_disk<D: Disk>(
    disk: &mut D,
    mut write: impl FnMut(&mut D) -> Result<(), LogError>,
    mut on_full: impl FnMut(&LogError),
) -> Result<(), LogError> {
    loop {
        match write(disk) {
            Err(error) if error.is_disk_full() => on_full(&error),
            result => return result,
        }
        disk.wait_for_space();
    }
}

/// The machine's file system.
#[derive(Debug, Clone, Default)]
pub(crate) struct FileDisk {
    /// If set, the process exits once this many groups of log writes are durable. Tests use this to check what a crash
    /// leaves behind.
    exits_after: Option<u64>,
    /// While this file exists, every sync blocks. Tests use this to simulate a slow disk.
    stall_file: Option<PathBuf>,
    execution: Execution,
}

impl FileDisk {
    /// Creates a node's disk, with any fault injection that `config` enables.
    pub(crate) fn new(config: &Config) -> Self {
        Self {
            exits_after: config.exit_after_durable_write,
            stall_file: config.stall_durable_writes_for.clone(),
            execution: config.execution.clone(),
        }
    }

    #[cfg(test)]
    pub(crate) fn exiting_after(writes: u64) -> Self {
        Self { exits_after: Some(writes), ..Self::default() }
    }

    fn stall_if_requested(&self) {
        while self.stall_file.as_ref().is_some_and(|file| file.exists()) {
            #[expect(
                clippy::disallowed_methods,
                reason = "stalling this thread of the log is the fault to inject"
            )]
            std::thread::sleep(STALL_POLL_INTERVAL);
        }
    }
}

impl Disk for FileDisk {
    fn execution(&self) -> Execution {
        self.execution.clone()
    }

    fn fill(&mut self, file: &mut File, bytes: u64) -> io::Result<()> {
        let zeros = vec![0; 1 << 20];
        let mut left = bytes;
        while left > 0 {
            let chunk = usize::try_from(left).unwrap_or(usize::MAX).min(zeros.len());
            file.write_all(&zeros[..chunk])?;
            left -= chunk as u64;
        }
        Ok(())
    }

    fn sync_new(&mut self, file: &File) -> io::Result<()> {
        self.stall_if_requested();
        file.sync_all()
    }

    fn sync(&mut self, file: &File) -> io::Result<()> {
        self.stall_if_requested();
        file.sync_data()
    }

    fn on_group_durable(&mut self) {
        if let Some(left) = &mut self.exits_after {
            *left = left.saturating_sub(1);
            if *left == 0 {
                std::process::exit(EXIT_AFTER_WRITE);
            }
        }
    }

    fn halt(&mut self, message: &str) {
        tracing::error!("{message}");
        std::process::exit(1);
    }
}
