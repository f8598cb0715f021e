//! Implements openraft's log storage interface.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::path::{Path, PathBuf};
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex};

use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::type_config::alias::{EntryOf, LogIdOf, VoteOf};
use openraft::{LogState, OptionalSend, RaftLogReader};
use rustix::fs::{IFlags, ioctl_getflags, ioctl_setflags};
use tokio::sync::oneshot;

use super::acknowledged::{Acknowledged, AcknowledgedFile};
use super::growth::Growth;
use super::index::{Found, LogIndex};
use super::preparer::Preparer;
use super::recovery::{Recovered, recover};
use super::segment::{create, list, sync_folder};
use super::vote_file::VoteFile;
use super::writer::{Group, Request, Writer, WriterHandle, lock, read_entries};
use super::{Disk, LogError};
use crate::execution::Execution;
use crate::raft::TypeConfig;
use crate::storage::{LogSpace, NoSpace, Storage};

/// Approximate number of bytes of entries to read at once. The entries from one read are sent to a follower as one
/// message.
const READ_BYTES: usize = 1 << 20;

/// The log of one node. Clones share it.
#[derive(Debug, Clone)]
pub(crate) struct LogStore {
    reader: LogReader,
    requests: Arc<WriterHandle>,
    growth: Arc<Growth>,
    space: LogSpace,
    end: (PathBuf, u64),
}

/// The purpose of a write. It determines how much space the write may use when the log is nearly full.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Purpose {
    /// A change of the platform's state.
    #[default]
    Change,
    /// A candidate joins or leaves an election. Such a write may use the log's reserved space, because the write takes
    /// only a few hundred bytes, and because even reads would fail if no leader could be elected.
    Election,
}

/// Where the log began and ended when it was opened.
#[derive(Debug, Clone)]
pub(crate) struct LogBounds {
    /// Everything up to this entry was purged.
    pub(crate) purged: Option<LogIdOf<TypeConfig>>,
    /// The last entry.
    pub(crate) last: Option<LogIdOf<TypeConfig>>,
    /// The stored vote.
    pub(crate) vote: Option<VoteOf<TypeConfig>>,
    /// The file in which the log ends.
    pub(crate) end_path: PathBuf,
    /// Byte offset of the end in that file.
    pub(crate) end_offset: u64,
}

/// Reads entries and the vote, even while they are being written.
#[derive(Debug, Clone)]
pub(crate) struct LogReader {
    index: Arc<Mutex<LogIndex>>,
    cluster: u64,
    folder: Arc<Path>,
    execution: Execution,
}

impl LogStore {
    /// Opens the log in `folder`, or creates one there. Blocks on disk I/O.
    ///
    /// `guard` holds the lock on the folder. The log keeps `guard` until all its writes have finished.
    pub(crate) fn open(
        mut disk: impl Disk,
        folder: &Path,
        cluster: u64,
        segment_bytes: u64,
        guard: impl Send + 'static,
    ) -> Result<Self, LogError> {
        if !folder.exists() {
            std::fs::create_dir_all(folder).map_err(LogError::io("create", folder))?;
            if let Some(parent) = folder.parent() {
                sync_folder(parent)?;
            }
        }
        disable_copy_on_write(folder);
        let opened = read(&mut disk, folder, cluster, segment_bytes)?;
        Self::start(disk, folder, cluster, opened, guard)
    }

    /// Starts the log's background threads after recovery.
    fn start(
        disk: impl Disk,
        folder: &Path,
        cluster: u64,
        opened: Opened,
        guard: impl Send + 'static,
    ) -> Result<Self, LogError> {
        let Opened { recovered, acknowledged, vote_file, vote } = opened;
        let Recovered { mut index, current, position, sequence, spares, unused } = recovered;
        index.vote = vote;
        let segment_bytes =
            current.file.metadata().map_err(LogError::io("read", &current.path))?.len();
        let vote = vote_file.sequence();
        acknowledged.note(Acknowledged { sequence: sequence - 1, segment_bytes, vote })?;
        let index = Arc::new(Mutex::new(index));
        let growth = Arc::<Growth>::default();
        let space = LogSpace::new(segment_bytes, segment_bytes - position, spares.len() as u64);
        let ordered = current.number + spares.len() as u64;
        let end = (current.path.clone(), position);
        let execution = disk.execution();
        let threads = || -> io::Result<WriterHandle> {
            let (folder, next) = (folder.to_owned(), ordered + 1);
            let mut preparer =
                Preparer::start(disk.clone(), folder, segment_bytes, next, space.clone())?;
            preparer.remove(unused);
            let (requests, incoming) = channel();
            let writer = Writer {
                disk,
                cluster,
                segment: current,
                segment_bytes,
                position,
                sequence,
                spares,
                ordered,
                preparer,
                vote_file,
                acknowledged,
                growth: Arc::clone(&growth),
                space: space.clone(),
                index: Arc::clone(&index),
                group: Group::default(),
            };
            writer.spawn(incoming, guard)?;
            Ok(WriterHandle(requests))
        };
        let requests = threads().map_err(LogError::io("start the log threads for", folder))?.into();
        let reader = LogReader { index, cluster, folder: PathBuf::from(folder).into(), execution };
        Ok(Self { reader, requests, growth, space, end })
    }

    /// Where the log began and ended when it was opened.
    pub(crate) fn bounds(&self) -> LogBounds {
        self.reader.bounds(self.end.clone())
    }

    /// Index of the oldest entry that is not on disk yet.
    pub(crate) fn first_unwritten(&self) -> Option<u64> {
        lock(&self.reader.index).first_unwritten()
    }

    /// Increases the log's growth counter by the size of the entries that are already stored after index `entry`.
    pub(crate) fn grown_since(&self, entry: Option<u64>) {
        let index = lock(&self.reader.index);
        let from = match entry {
            Some(entry) => index.located_after(entry),
            None => index.first_located(),
        };
        if let Some(from) = from {
            self.growth.add(index.bytes_from(from, self.end.1));
        }
    }

    /// Bytes written to the log since the snapshot that the process started from.
    pub(crate) fn growth(&self) -> u64 {
        self.growth.bytes()
    }

    /// Waits until the log's total growth, as returned by `growth`, reaches `bytes`. Only one task may wait at a time.
    pub(crate) async fn grown_to(&self, bytes: u64) {
        self.growth.reaches(bytes).await;
    }

    /// Returns a handle that tells whether the log has room for more writes.
    pub(crate) fn storage(&self) -> Storage {
        Storage::of_log(self.space.clone(), Arc::downgrade(&self.requests))
    }

    /// The space left in the log.
    pub(crate) fn space(&self) -> &LogSpace {
        &self.space
    }

    /// Waits until the log has room for a write of `bytes` bytes. Fails as soon as it is clear that there will be no
    /// room.
    ///
    /// Some space at the end of each segment is kept as an emergency reserve. An ordinary change is refused if it would
    /// need the reserve and no new segment can be created. Writes for leader elections may use up to half of the
    /// reserve, and they never wait.
    pub(crate) async fn make_space(&self, bytes: u64, purpose: Purpose) -> Result<(), NoSpace> {
        match purpose {
            Purpose::Change => self.space.make_space(bytes, &self.requests).await,
            Purpose::Election => self.space.is_exhausted().map_or(Ok(()), Err),
        }
    }

    /// Like [`Self::make_space`], but for entries replicated from the leader. These entries may include election
    /// writes, so they may use half of the space that is reserved at the end of the segment. The other half is kept
    /// free so that the writer thread does not block on a full disk. A blocked writer would prevent this node from
    /// storing a vote.
    pub(crate) async fn admit_replicated(&self, bytes: usize) -> Result<(), NoSpace> {
        match self.make_space(bytes as u64, Purpose::Change).await {
            Ok(()) => Ok(()),
            Err(_) => self.make_space(bytes as u64, Purpose::Election).await,
        }
    }

    /// Aligns the log with the snapshot that ends at `last`. The two may be out of step if the process exited right
    /// after receiving that snapshot from the leader.
    pub(crate) async fn continue_from(&mut self, last: LogIdOf<TypeConfig>) -> io::Result<()> {
        if self.reader.continues(last).await? {
            return Ok(());
        }
        self.truncate_after(self.bounds().purged).await?;
        self.purge(last).await
    }

    /// Writes everything that is pending and closes the log.
    pub(crate) async fn close(&self) {
        let (closed, done) = oneshot::channel();
        if self.send_request(Request::Close(closed)).is_ok() {
            let _ = done.await;
        }
    }

    fn send_request(&self, request: Request) -> Result<(), io::Error> {
        let mut index = lock(&self.reader.index);
        let committed = std::mem::take(&mut index.is_commit_unsent)
            .then_some(Request::Committed(index.committed));
        drop(index);
        committed
            .into_iter()
            .chain([request])
            .try_for_each(|request| self.requests.0.send(request))
            .map_err(|_| io::Error::other("the raft log is closed"))
    }
}

impl LogReader {
    /// Opens an existing log only to read it, so that no space is needed. Blocks on disk I/O.
    pub(crate) fn open(
        mut disk: impl Disk,
        folder: &Path,
        cluster: u64,
        segment_bytes: u64,
    ) -> Result<(Self, LogBounds), LogError> {
        let Opened { recovered, vote, .. } = read(&mut disk, folder, cluster, segment_bytes)?;
        let Recovered { mut index, current, position, .. } = recovered;
        index.vote = vote;
        let index = Arc::new(Mutex::new(index));
        let reader = Self { index, cluster, folder: folder.into(), execution: disk.execution() };
        let bounds = reader.bounds((current.path, position));
        Ok((reader, bounds))
    }

    fn bounds(&self, (end_path, end_offset): (PathBuf, u64)) -> LogBounds {
        let index = lock(&self.index);
        let LogState { last_purged_log_id: purged, last_log_id: last } = index.state();
        LogBounds { vote: index.vote, purged, last, end_path, end_offset }
    }

    /// Whether the entries after the index of `last` follow from a snapshot that ends there.
    pub(crate) async fn continues(&mut self, last: LogIdOf<TypeConfig>) -> io::Result<bool> {
        let purged = lock(&self.index).state().last_purged_log_id;
        let found = self.try_get_log_entries(last.index()..=last.index()).await?;
        Ok(purged == Some(last) || found.first().is_some_and(|entry| entry.log_id == last))
    }
}

/// Turns off copy-on-write for new files in the folder. With copy-on-write (btrfs), every overwrite needs new disk
/// space, so filling a segment with zeros would not reserve space for its later contents.
fn disable_copy_on_write(folder: &Path) {
    let set = || -> rustix::io::Result<()> {
        let folder = std::fs::File::open(folder).map_err(|_| rustix::io::Errno::NOENT)?;
        let flags = ioctl_getflags(&folder)?;
        if flags.contains(IFlags::NOCOW) {
            return Ok(());
        }
        ioctl_setflags(&folder, flags | IFlags::NOCOW)
    };
    // Failure is expected: most file systems do not use copy-on-write, and they reject the `NOCOW` flag.
    if let Err(error) = set() {
        tracing::debug!("cannot turn off copy-on-write in `{}`: {error}", folder.display());
    }
}

/// The contents of a log's files.
pub(super) struct Opened {
    pub(super) recovered: Recovered,
    acknowledged: AcknowledgedFile,
    vote_file: VoteFile,
    pub(super) vote: Option<VoteOf<TypeConfig>>,
}

/// Reads the log in `folder`, or creates one there.
pub(super) fn read(
    disk: &mut impl Disk,
    folder: &Path,
    cluster: u64,
    segment_bytes: u64,
) -> Result<Opened, LogError> {
    let (acknowledged, watermark) = AcknowledgedFile::open(folder, cluster)?;
    let recovered = match recover(disk, cluster, list(folder)?, watermark)? {
        Some(recovered) => recovered,
        None if watermark.is_some_and(|watermark| watermark.sequence > 0) => {
            let what =
                "all segment files are missing, although writes were acknowledged".to_owned();
            return Err(LogError::Damaged { path: folder.to_owned(), offset: 0, what });
        }
        None => create_empty(disk, folder, segment_bytes)?,
    };
    // The vote file may lack a vote only if the log is empty or contains just the entry that initialises the cluster.
    // That entry is written before the first vote. Every other entry is written after a vote has been stored.
    let implies_a_vote = |id: LogIdOf<TypeConfig>| id.leader_id.term > 0;
    let may_lack_vote = !recovered.index.state().last_log_id.is_some_and(implies_a_vote);
    let (vote_file, vote) = VoteFile::open(
        folder,
        cluster,
        may_lack_vote,
        watermark.map_or(0, |watermark| watermark.vote),
    )?;
    Ok(Opened { recovered, acknowledged, vote_file, vote })
}

fn create_empty(
    disk: &mut impl Disk,
    folder: &Path,
    segment_bytes: u64,
) -> Result<Recovered, LogError> {
    let current = create(disk, folder, 1, segment_bytes)?;
    let mut index = LogIndex::default();
    index.add_segment(1, Arc::clone(&current.file));
    let (spares, unused) = ([].into(), Vec::new());
    Ok(Recovered { index, current, position: 0, sequence: 1, spares, unused })
}

impl RaftLogReader<TypeConfig> for LogReader {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<EntryOf<TypeConfig>>, io::Error> {
        let begin = match range.start_bound() {
            Bound::Included(index) => *index,
            Bound::Excluded(index) => index.saturating_add(1),
            Bound::Unbounded => 0,
        };
        let end = match range.end_bound() {
            Bound::Included(index) => index.saturating_add(1),
            Bound::Excluded(index) => *index,
            Bound::Unbounded => u64::MAX,
        };
        let Found { on_disk, disk_range, in_memory } = lock(&self.index).find(begin..end);
        if disk_range.is_empty() {
            return Ok(in_memory);
        }
        let (cluster, folder) = (self.cluster, Arc::clone(&self.folder));
        let read =
            self.execution.blocking(move || read_entries(cluster, &folder, &on_disk, &disk_range));
        let mut entries = read.await?.map_err(io::Error::other)?;
        entries.extend(in_memory);
        Ok(entries)
    }

    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<EntryOf<TypeConfig>>, io::Error> {
        let end = lock(&self.index).end_within(start..end, READ_BYTES);
        self.try_get_log_entries(start..end).await
    }

    async fn read_vote(&mut self) -> Result<Option<VoteOf<TypeConfig>>, io::Error> {
        Ok(lock(&self.index).vote)
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = LogReader;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        Ok(lock(&self.reader.index).state())
    }

    async fn get_log_reader(&mut self) -> LogReader {
        self.reader.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<TypeConfig>) -> Result<(), io::Error> {
        let (saved, done) = oneshot::channel();
        self.send_request(Request::Vote(*vote, saved))?;
        done.await.map_err(|_| io::Error::other("the raft log is closed"))?;
        lock(&self.reader.index).vote = Some(*vote);
        Ok(())
    }

    async fn save_committed(
        &mut self,
        committed: Option<LogIdOf<TypeConfig>>,
    ) -> Result<(), io::Error> {
        let mut index = lock(&self.reader.index);
        (index.committed, index.is_commit_unsent) = (committed, true);
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogIdOf<TypeConfig>>, io::Error> {
        Ok(lock(&self.reader.index).committed)
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: IOFlushed<TypeConfig>,
    ) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = EntryOf<TypeConfig>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<_> = entries.into_iter().collect();
        lock(&self.reader.index).append(&entries);
        self.send_request(Request::Append(entries, callback))
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<TypeConfig>>) -> Result<(), io::Error> {
        lock(&self.reader.index).truncate(last);
        self.send_request(Request::Truncate(last))?;
        // Wait until the writer thread has handled the truncation. New entries reuse the indexes of the truncated
        // entries, so the writer could otherwise confuse the two.
        let (flushed, done) = oneshot::channel();
        self.send_request(Request::Flush(flushed))?;
        done.await.map_err(|_| io::Error::other("the raft log is closed"))
    }

    async fn purge(&mut self, upto: LogIdOf<TypeConfig>) -> Result<(), io::Error> {
        lock(&self.reader.index).purge(upto);
        self.send_request(Request::Purge(upto))
    }
}
