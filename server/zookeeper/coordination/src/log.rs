//! The raft log: segment files on disk, the newest entries in memory, and a file for the vote.
//!
//! A single writer thread makes all changes to the log on disk, in the order in which they were requested.
//! All requests that are waiting when the thread is free form one *group*: one write, one `fdatasync`, then
//! the acknowledgements.
//!
//! Invariants: an append is acknowledged only after the `fdatasync` that covers it, and after all earlier requests.
//! Unreadable data causes an error that names the file and offset. Recovery may discard only the last group, and only
//! if that group is incomplete and nothing valid follows it.
//!
//! Segments whose entries are all purged are deleted once the purge itself is on disk.

mod acknowledged;
mod disk;
mod format;
mod growth;
mod index;
mod preparer;
mod recovery;
mod segment;
mod store;
mod vote_file;
mod writer;

#[cfg(test)]
mod tests;

use std::io;
use std::path::PathBuf;

pub(crate) use disk::{Disk, FileDisk};
pub(crate) use format::Seed;
pub(crate) use index::weight;
pub(crate) use segment::sync_folder;
pub(crate) use store::{LogBounds, LogReader, LogStore, Purpose};
#[cfg(test)]
pub(crate) use writer::Request;
pub(crate) use writer::{WriterHandle, lock};

/// Why an operation on the log or on a snapshot failed.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// A file operation failed.
    #[error("cannot {action} `{path}`")]
    Io {
        /// The operation that failed.
        action: &'static str,
        /// The file or folder.
        path: PathBuf,
        /// The error from the operating system.
        source: io::Error,
    },
    /// A sync failed, so written data may not be on the disk.
    #[error("cannot sync `{path}`")]
    Sync {
        /// The file or folder.
        path: PathBuf,
        /// The error from the operating system.
        source: io::Error,
    },
    /// Data that was acknowledged is missing or has changed.
    #[error("`{path}` is damaged at byte {offset}: {what}")]
    Damaged {
        /// The file.
        path: PathBuf,
        /// Byte offset in the file.
        offset: u64,
        /// A description of the damage.
        what: String,
    },
    /// A newer version wrote the file.
    #[error(
        "`{path}` has format {found} at byte {offset}, but this version supports formats up to {known}: \
         start the newer version that wrote it"
    )]
    NewerFormat {
        /// The file.
        path: PathBuf,
        /// Byte offset in the file.
        offset: u64,
        /// The format version found in the file.
        found: u32,
        /// The newest format that this version supports.
        known: u32,
    },
}

impl LogError {
    pub(crate) fn io(
        action: &'static str,
        path: impl Into<PathBuf>,
    ) -> impl FnOnce(io::Error) -> Self {
        let path = path.into();
        move |source| Self::Io { action, path, source }
    }

    pub(crate) fn sync(path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Self {
        let path = path.into();
        move |source| Self::Sync { path, source }
    }

    /// Whether the disk or a quota was full.
    pub(crate) fn is_disk_full(&self) -> bool {
        match self {
            Self::Io { source, .. } | Self::Sync { source, .. } => {
                matches!(source.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
            }
            Self::Damaged { .. } | Self::NewerFormat { .. } => false,
        }
    }

    /// The error together with its cause, as a single line.
    pub(crate) fn sentence(&self) -> String {
        match self {
            Self::Io { source, .. } | Self::Sync { source, .. } => format!("{self}: {source}"),
            Self::Damaged { .. } | Self::NewerFormat { .. } => self.to_string(),
        }
    }
}
