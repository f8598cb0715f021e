//! Snapshots on disk. A snapshot holds the whole state at one log position, so that the log before that position can be
//! deleted.
//!
//! A low-priority thread writes an immutable copy of the state to a temporary file, which gets its final name once it
//! is complete and durable. The newest three snapshots are kept, along with all log entries after the oldest of them.
//!
//! Invariants: raft never waits for a snapshot and is not told about failed snapshots. A file gets its final name only
//! when it is complete, so an invalid file must have been damaged later. A damaged newest snapshot is skipped only if
//! the log still has all the entries that follow an older snapshot.

pub(crate) mod format;
mod scheduler;

#[cfg(test)]
mod tests;
mod transfer;

use std::any::Any;
use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;

use crate::execution::Execution;
use crate::log::{LogBounds, LogError, lock, sync_folder};
use crate::raft::Image;

pub(crate) use scheduler::SnapshotScheduler;
pub(crate) use transfer::Part;

/// How many snapshots are kept.
pub(crate) const KEPT: usize = 3;
/// The snapshot file is synced each time this many bytes have been written. That way, a sync of the log never has to
/// wait for a whole snapshot to be flushed to disk.
const SYNC_BYTES: usize = 4 << 20;
/// Nice value of the snapshot thread: the lowest priority.
const NICE: i32 = 19;

/// The snapshots of one node. Clones of this handle share the same snapshots.
#[derive(Debug, Clone)]
pub(crate) struct Snapshots(Arc<Shared>);

struct Shared {
    folder: PathBuf,
    cluster: u64,
    files: Mutex<Files>,
    /// Cancels the writing of a snapshot when the node stops.
    stop: CancellationToken,
    /// The task that decides when a snapshot is due.
    scheduler: Mutex<Option<JoinHandle<()>>>,
    /// Keeps the data folder locked until the node stops. A thread that is writing a snapshot holds a clone of this
    /// guard, so the folder also stays locked until that thread finishes.
    guard: Mutex<Option<Arc<dyn Any + Send + Sync>>>,
    /// Counts the threads that hold a clone of `guard`. Each thread takes a token from this tracker before it clones
    /// `guard`, and drops the token after it drops the clone.
    writers: TaskTracker,
    incoming: Mutex<Option<transfer::Incoming>>,
    execution: Execution,
}

#[derive(Debug, Default)]
struct Files {
    /// The valid snapshots, oldest first.
    kept: Vec<Kept>,
    /// Files to delete after the next snapshot: damaged snapshots that were skipped at startup, and old ones whose
    /// deletion failed.
    surplus: Vec<PathBuf>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Kept {
    index: u64,
    bytes: u64,
    path: PathBuf,
}

impl std::fmt::Debug for Shared {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Snapshots").field("folder", &self.folder).finish_non_exhaustive()
    }
}

impl Snapshots {
    /// Opens the snapshot folder, or creates it. Removes snapshots that an earlier process did not finish.
    ///
    /// `guard` holds the lock on the folder, and is kept until all writes have finished.
    pub(crate) fn open(
        folder: &Path,
        cluster: u64,
        execution: Execution,
        guard: impl Send + Sync + 'static,
    ) -> Result<Self, LogError> {
        let kept = match ensure_folder(folder) {
            // The folder is missing and the disk is too full to create it, so there are no snapshots to read. The
            // folder is created when the first snapshot is written.
            Err(error) if error.is_disk_full() => Vec::new(),
            created => created.and_then(|()| list(folder))?,
        };
        let files = Files { kept, surplus: Vec::new() };
        Ok(Self(Arc::new(Shared {
            folder: folder.to_owned(),
            cluster,
            files: Mutex::new(files),
            stop: CancellationToken::new(),
            scheduler: Mutex::default(),
            guard: Mutex::new(Some(Arc::new(guard))),
            writers: TaskTracker::new(),
            incoming: Mutex::default(),
            execution,
        })))
    }

    /// Loads the newest usable snapshot, and checks that the log continues from it without a gap. `None` means that the
    /// state is rebuilt from the log alone.
    pub(crate) fn restore(&self, log: &LogBounds) -> Result<Option<Image>, LogError> {
        let mut damage = None;
        loop {
            let Some(newest) = self.files().kept.last().cloned() else { break };
            match self.read(&newest) {
                Ok(image) => return self.check_continuity(&newest, image, log, damage).map(Some),
                Err(error @ LogError::Damaged { .. }) => {
                    tracing::error!("cannot use the newest snapshot, trying an older one: {error}");
                    let mut files = self.files();
                    files.kept.pop();
                    files.surplus.push(newest.path);
                    damage.get_or_insert(error);
                }
                Err(error) => return Err(error),
            }
        }
        match (damage, log.purged) {
            (_, None) => Ok(None),
            (Some(damage), Some(_)) => Err(damage),
            (None, Some(purged)) => {
                let what = format!("no snapshot holds the entries up to {}", purged.index());
                Err(LogError::Damaged { path: self.0.folder.clone(), offset: 0, what })
            }
        }
    }

    /// Returns the snapshot's state, provided that the log continues from it without a gap.
    fn check_continuity(
        &self,
        snapshot: &Kept,
        image: Image,
        log: &LogBounds,
        damage: Option<LogError>,
    ) -> Result<Image, LogError> {
        if let Some(purged) = log.purged.filter(|purged| purged.index() > snapshot.index) {
            let what = format!(
                "entries {} to {} are missing between the snapshot and the log",
                snapshot.index + 1,
                purged.index()
            );
            let gap = LogError::Damaged { path: snapshot.path.clone(), offset: 0, what };
            return Err(damage.unwrap_or(gap));
        }
        // The snapshot may be ahead of the log only if the snapshot was received from a leader. A node always stores
        // that leader's vote before it stores the snapshot. So if the vote is missing, the log must have lost entries.
        let has_vote = log.vote.map(|vote| vote.leader_id) >= image.applied.map(|id| id.leader_id);
        if log.last < image.applied && !has_vote {
            let last = log.last.map_or_else(|| "nothing".to_owned(), |id| id.index().to_string());
            let what = format!(
                "the log ends with {last}, but the snapshot includes the entries up to {}",
                snapshot.index
            );
            let (path, offset) = (log.end_path.clone(), log.end_offset);
            return Err(LogError::Damaged { path, offset, what });
        }
        Ok(image)
    }

    fn read(&self, snapshot: &Kept) -> Result<Image, LogError> {
        let path = &snapshot.path;
        let file = File::open(path).map_err(LogError::io("open", path))?;
        let image = format::read(path, self.0.cluster, BufReader::with_capacity(256 << 10, file))?;
        match image.index() {
            Some(index) if index == snapshot.index => Ok(image),
            _ => {
                let what = "its content does not match the log index in its file name".to_owned();
                Err(LogError::Damaged { path: path.clone(), offset: 0, what })
            }
        }
    }

    /// Writes a snapshot on a separate thread and waits for that thread to finish. Only one snapshot is written at a
    /// time.
    pub(crate) async fn save(&self, image: Image) -> Result<(), LogError> {
        if let Execution::Stepped(_) = self.0.execution {
            return self.write(&image);
        }
        let token = self.0.writers.token();
        let (snapshots, guard) = (self.clone(), lock(&self.0.guard).clone());
        let (finished, done) = oneshot::channel();
        let thread = std::thread::Builder::new().name("snapshot".into()).spawn(move || {
            lower_priority();
            let result = snapshots.write(&image);
            // Drop the guard that locks the folder before reporting the result. The folder is then already unlocked
            // when the caller sees the result.
            drop((snapshots, guard, token, image));
            let _ = finished.send(result);
        });
        thread.map_err(LogError::io("start the snapshot thread for", &self.0.folder))?;
        done.await.unwrap_or_else(|_| {
            let ended = io::Error::other("the snapshot thread has ended");
            Err(LogError::io("write", &self.0.folder)(ended))
        })
    }

    fn write(&self, image: &Image) -> Result<(), LogError> {
        let Some(index) = image.index() else { return Ok(()) };
        if self.files().kept.last().is_some_and(|newest| newest.index >= index) {
            return Ok(());
        }
        ensure_folder(&self.0.folder)?;
        let path = self.path_of(index);
        let temporary = path.with_extension("new");
        let written = self.write_file(image, &temporary).and_then(|bytes| {
            fs::rename(&temporary, &path)?;
            Ok(bytes)
        });
        let bytes = written.map_err(LogError::io("write", &path)).inspect_err(|_| {
            // Free the space. The next attempt starts from scratch.
            let _ = fs::remove_file(&temporary);
        })?;
        sync_folder(&self.0.folder).inspect_err(|_| {
            // Syncing the folder failed. The file has its final name but may not be durable, so it must not be used as
            // a snapshot.
            self.files().surplus.push(path.clone());
        })?;
        self.keep(Kept { index, bytes, path });
        Ok(())
    }

    fn path_of(&self, index: u64) -> PathBuf {
        self.0.folder.join(format!("{index:020}.snapshot"))
    }

    fn write_file(&self, image: &Image, path: &Path) -> io::Result<u64> {
        let mut out = Synced { file: File::create(path)?, unsynced: 0 };
        let check_cancelled = || match self.0.stop.is_cancelled() {
            true => Err(io::Error::other("the node is stopping")),
            false => Ok(()),
        };
        format::write(image, self.0.cluster, BufWriter::new(&mut out), check_cancelled)?;
        out.file.sync_all()?;
        Ok(out.file.metadata()?.len())
    }

    /// Registers a snapshot that is durably on disk. If there are now too many snapshots, deletes the oldest ones.
    ///
    /// The new snapshot is valid even if an old snapshot cannot be deleted. A failed deletion is retried after the next
    /// snapshot.
    fn keep(&self, snapshot: Kept) {
        let mut to_delete = Vec::new();
        {
            let mut files = self.files();
            to_delete.extend(files.surplus.drain(..).filter(|path| *path != snapshot.path));
            files.kept.push(snapshot);
            // Snapshots may be added out of order, so sort them. A newer snapshot from the leader may have arrived
            // while this node was still writing an older one.
            files.kept.sort_by_key(|kept| kept.index);
            files.kept.dedup_by_key(|kept| kept.index);
            let surplus = files.kept.len().saturating_sub(KEPT);
            to_delete.extend(files.kept.drain(..surplus).map(|kept| kept.path));
        }
        let mut is_any_deleted = false;
        for path in to_delete {
            match fs::remove_file(&path) {
                Ok(()) => is_any_deleted = true,
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => {
                    tracing::warn!(
                        file.path = %path.display(),
                        "cannot remove the old snapshot `{}`: {error}; will try again after the next snapshot",
                        path.display()
                    );
                    self.files().surplus.push(path);
                }
            }
        }
        if is_any_deleted && let Err(error) = sync_folder(&self.0.folder) {
            let message = error.sentence();
            tracing::warn!("{message}; deleted snapshots may reappear after a power failure");
        }
    }

    /// Index of the last entry in the oldest snapshot. The log can be purged up to there.
    pub(crate) fn oldest(&self) -> Option<u64> {
        self.files().kept.first().map(|kept| kept.index)
    }

    /// Size of the newest snapshot in bytes, or zero if there is none.
    pub(crate) fn newest_bytes(&self) -> u64 {
        self.files().kept.last().map_or(0, |kept| kept.bytes)
    }

    /// Remembers the task that decides when a snapshot is due, so that [`Self::close`] can wait for it.
    pub(crate) fn set_scheduler(&self, scheduler: JoinHandle<()>) {
        *self.0.scheduler.lock().unwrap_or_else(PoisonError::into_inner) = Some(scheduler);
    }

    /// Stops the snapshot scheduler. If a snapshot is being written, cancels the write and removes the partial file.
    ///
    /// This function does not wait for disk operations to finish, so the data folder may stay locked until
    /// [`Self::released`] resolves.
    pub(crate) async fn close(&self) {
        self.0.stop.cancel();
        let scheduler = self.0.scheduler.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(scheduler) = scheduler {
            // The scheduler task exits once `stop` is cancelled. Ignore its result: during shutdown, a panic in that
            // task no longer matters.
            let _ = scheduler.await;
        }
        lock(&self.0.guard).take();
        self.0.writers.close();
    }

    /// Resolves once [`Self::close`] has been called and all snapshot writes and downloads have ended. The data folder
    /// stays locked while any of them is in progress. Callers should apply a time-out, because the disk may be stalled.
    pub(crate) async fn released(&self) {
        self.0.writers.wait().await;
    }

    /// Returns a guard. Dropping the guard cancels any snapshot that is being written.
    fn stop_when_dropped(&self) -> DropGuard {
        self.0.stop.clone().drop_guard()
    }

    /// Resolves once the node stops.
    pub(crate) async fn closed(&self) {
        self.0.stop.cancelled().await;
    }

    fn files(&self) -> std::sync::MutexGuard<'_, Files> {
        self.0.files.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Creates the folder if it does not exist.
fn ensure_folder(folder: &Path) -> Result<(), LogError> {
    if folder.exists() {
        return Ok(());
    }
    fs::create_dir_all(folder).map_err(LogError::io("create", folder))?;
    folder.parent().map_or(Ok(()), sync_folder)
}

/// Lists the snapshots in a folder, oldest first, and removes unfinished ones.
fn list(folder: &Path) -> Result<Vec<Kept>, LogError> {
    let mut kept = Vec::new();
    for entry in fs::read_dir(folder).map_err(LogError::io("list", folder))? {
        let entry = entry.map_err(LogError::io("list", folder))?;
        let path = entry.path();
        let name = entry.file_name();
        let name = name.to_str().unwrap_or_default();
        if name.ends_with(".new") {
            fs::remove_file(&path).map_err(LogError::io("remove", &path))?;
        } else if let Some(index) =
            name.strip_suffix(".snapshot").and_then(|name| name.parse().ok())
        {
            let bytes = entry.metadata().map_err(LogError::io("read", &path))?.len();
            kept.push(Kept { index, bytes, path });
        }
    }
    kept.sort_by_key(|kept| kept.index);
    Ok(kept)
}

/// A file that is synced every [`SYNC_BYTES`] while it is written.
struct Synced {
    file: File,
    unsynced: usize,
}

impl Write for Synced {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.file.write(bytes)?;
        self.unsynced += written;
        if self.unsynced >= SYNC_BYTES {
            self.unsynced = 0;
            self.file.sync_data()?;
        }
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// Gives this thread the lowest priority. Failure is harmless: the thread keeps its normal priority.
fn lower_priority() {
    if let Err(error) = rustix::process::setpriority_process(Some(rustix::thread::gettid()), NICE) {
        tracing::debug!("could not lower the priority of the snapshot thread: {error}");
    }
}
