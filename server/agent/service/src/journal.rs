//! The journal file: the state that must survive a restart of the agent.
//!
//! The `format` module defines the file format and how torn and damaged files are handled. Records are written through
//! the page cache without fsync, because a power loss ends the tasks too; `Record::is_synced` has the
//! exceptions. The journal is compacted when the agent starts and whenever the file has grown long. Compaction writes the
//! shortest equivalent journal to a new file and syncs it.
//!
//! The file reserves disk space after its last record, so that existing tasks can still be journalled on a full
//! disk. New tasks are accepted only while the reserve is intact ([`Journal::has_space`]).

mod format;
mod reserve;

use std::fs::File;
use std::io::ErrorKind;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use agent_core::Record;
use host::durable;
use tokio::task::spawn_blocking;

use self::format::{Content, Unreadable};
use self::reserve::Reserve;

/// The journal is compacted once it exceeds this many bytes and has more than doubled since the last compaction.
const COMPACTION_THRESHOLD: u64 = 16 << 20;

/// Why the journal cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("could not {operation} the journal `{path}`: {source}")]
    Io { operation: &'static str, path: String, source: std::io::Error },
    #[error(
        "the journal `{path}` is damaged at byte {offset}, so the agent cannot tell which containers are its own; \
         restore an intact copy, or empty the work directory, except for `volumes`, to start as a new agent"
    )]
    Damaged { path: String, offset: usize },
    #[error(
        "the journal `{path}` has a record at byte {offset} that this version cannot read ({reason}); \
         a newer version wrote the record, so run that version"
    )]
    Unknown { path: String, offset: usize, reason: String },
}

impl Error {
    /// Whether the only problem is a lack of disk space.
    pub(crate) fn is_disk_full(&self) -> bool {
        matches!(self, Self::Io { source, .. } if is_disk_full(source))
    }
}

/// Whether an operation failed because the disk or the quota is full.
pub(crate) fn is_disk_full(error: &std::io::Error) -> bool {
    matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
}

/// The journal, open for appending.
#[derive(Debug)]
pub(crate) struct Journal {
    path: PathBuf,
    file: Arc<File>,
    length: u64,
    /// Length after the last compaction.
    base: u64,
    reserve: Reserve,
}

impl Journal {
    /// Reads the records of a journal without modifying the file. Returns an empty list if the file does not exist.
    pub(crate) async fn read(path: &Path) -> Result<Vec<Record>, Error> {
        let bytes = match tokio::fs::read(path).await {
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            other => other.map_err(failed("read", path))?,
        };
        let Content { records, valid_length } =
            format::decode(&bytes).map_err(|refusal| refused(path, refusal))?;
        if valid_length < bytes.len() {
            tracing::warn!(
                "the journal `{}` ends with an incomplete record at byte {valid_length} of {}; ignoring that record",
                path.display(),
                bytes.len()
            );
        }
        Ok(records)
    }

    /// Creates a journal with exactly these records, replacing any existing one.
    ///
    /// On a full disk the old journal stays in place, and no partial file is left beside it.
    pub(crate) async fn begin(path: &Path, records: &[Record]) -> Result<Self, Error> {
        let (owned_path, bytes) = (path.to_owned(), format::encode_file(records));
        let length = bytes.len() as u64;
        let file = blocking(path, "write", move || {
            let replaced = durable::replace(&owned_path, &bytes, durable::PRIVATE);
            replaced.map(Arc::new).map_err(failed("write", &owned_path))
        })
        .await?;
        let reserve = Reserve::after(&file, length);
        Ok(Self { path: path.to_owned(), file, length, base: length, reserve })
    }

    /// Opens the existing journal for appending. Used when there is no space to write a new journal.
    ///
    /// Returns `None` if there is no journal in the current format.
    pub(crate) async fn resume(path: &Path) -> Result<Option<Self>, Error> {
        let owned_path = path.to_owned();
        let resumed = blocking(path, "open", move || {
            let bytes = match std::fs::read(&owned_path) {
                Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
                read => read.map_err(failed("read", &owned_path))?,
            };
            if !format::is_current_format(&bytes) {
                return Ok(None);
            }
            let content =
                format::decode(&bytes).map_err(|refusal| refused(&owned_path, refusal))?;
            let file = File::options()
                .write(true)
                .open(&owned_path)
                .map_err(failed("open", &owned_path))?;
            if content.valid_length < bytes.len() {
                // Cut off the torn record. Otherwise, appending a shorter record would leave some of the torn record's
                // bytes at the end of the file.
                file.set_len(content.valid_length as u64)
                    .map_err(failed("truncate", &owned_path))?;
            }
            Ok(Some((Arc::new(file), content.valid_length as u64)))
        });
        Ok(resumed.await?.map(|(file, length)| {
            let reserve = Reserve::after(&file, length);
            Self { path: path.to_owned(), file, length, base: 0, reserve }
        }))
    }

    /// Appends records; once this returns, they survive a process crash.
    ///
    /// After a disk-full error, the caller must retry the same records before appending any others.
    pub(crate) async fn append(&mut self, records: &[Record]) -> Result<(), Error> {
        if records.is_empty() {
            return Ok(());
        }
        let bytes = format::encode(records);
        let added = bytes.len() as u64;
        let is_synced = records.iter().any(Record::is_synced);
        let (file, at, path) = (Arc::clone(&self.file), self.length, self.path.clone());
        blocking(&self.path, "write", move || {
            // Write at the end of the last complete record, not at the end of the file: an attempt that ran out of
            // space may have left partial data, which must be overwritten.
            file.write_all_at(&bytes, at).map_err(failed("write", &path))?;
            if is_synced {
                file.sync_data().map_err(failed("sync", &path))?;
            }
            Ok(())
        })
        .await?;
        self.length += added;
        Ok(())
    }

    /// Whether there is disk space for new tasks and all their later records. If possible, also refills the reserve
    /// (the space that is preallocated past the end of the journal).
    pub(crate) fn has_space(&mut self) -> bool {
        self.reserve.extend(&self.file, self.length) && reserve::is_free(&self.path)
    }

    /// Whether the journal has grown enough to be worth compacting.
    pub(crate) fn is_long(&self) -> bool {
        self.length > COMPACTION_THRESHOLD.max(2 * self.base)
    }

    /// Atomically replaces the whole journal with `records`. If the disk is full, the journal is left unchanged, and
    /// the next compaction is due once the journal has doubled in length.
    pub(crate) async fn rewrite(&mut self, records: &[Record]) -> Result<(), Error> {
        self.base = self.length;
        *self = Self::begin(&self.path, records).await?;
        Ok(())
    }
}

/// Runs file operations on a thread where they may block.
async fn blocking<T: Send + 'static>(
    path: &Path,
    operation: &'static str,
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    let join_failed = |error: tokio::task::JoinError| failed(operation, path)(error.into());
    spawn_blocking(work).await.map_err(join_failed)?
}

fn failed(operation: &'static str, path: &Path) -> impl FnOnce(std::io::Error) -> Error {
    let path = path.display().to_string();
    move |source| Error::Io { operation, path, source }
}

fn refused(path: &Path, refusal: Unreadable) -> Error {
    let path = path.display().to_string();
    match refusal {
        Unreadable::Damaged { offset } => Error::Damaged { path, offset },
        Unreadable::Unknown { offset, reason } => Error::Unknown { path, offset, reason },
    }
}

#[cfg(test)]
mod tests;
