//! The writer thread: combines all waiting requests into one group, writes and syncs it, then acknowledges them.

use std::collections::VecDeque;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::mpsc::{Receiver, Sender, TryRecvError};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use openraft::entry::RaftEntry as _;
use openraft::storage::IOFlushed;
use openraft::type_config::alias::{EntryOf, LogIdOf, VoteOf};
use tokio::sync::oneshot;

use super::acknowledged::{Acknowledged, AcknowledgedFile};
use super::disk::retry_on_full_disk;
use super::format::{self, HEADER, Item, Seed};
use super::growth::Growth;
use super::index::{Location, LogIndex};
use super::preparer::Preparer;
use super::segment::Segment;
use super::vote_file::VoteFile;
use super::{Disk, LogError};
use crate::config::SEGMENT_BYTES;
use crate::execution::Execution;
use crate::proposer::MAX_ENTRY_BYTES;
use crate::raft::TypeConfig;
use crate::storage::{LogSpace, NoSpace};

/// Payload size, in bytes, at which a write group is considered full and is written out.
const GROUP_BYTES: usize = 1 << 20;

/// A segment must hold the largest possible write group, including overhead, because groups are never split. In the
/// worst case, a group just below [`GROUP_BYTES`] accepts one more item. That item can hold nearly [`GROUP_BYTES`] of
/// entries, plus one entry of maximum size.
const _: () = assert!((3 * GROUP_BYTES + MAX_ENTRY_BYTES) as u64 <= SEGMENT_BYTES);

/// A request to the writer, which handles requests in the order in which they were sent.
pub(crate) enum Request {
    /// Writes entries and reports once they are durable.
    Append(Vec<EntryOf<TypeConfig>>, IOFlushed<TypeConfig>),
    /// Records that everything after the entry was truncated.
    Truncate(Option<LogIdOf<TypeConfig>>),
    /// Records that everything up to the entry is in a snapshot.
    Purge(LogIdOf<TypeConfig>),
    /// Records the commit position. The position is written as part of the next write group, rather than in an unsynced
    /// group of its own. A crash could leave such an unsynced group incomplete while the following group is complete,
    /// and recovery would mistake that for corruption.
    Committed(Option<LogIdOf<TypeConfig>>),
    /// Notifies the caller when all earlier requests are durable.
    Flush(oneshot::Sender<()>),
    /// Makes a vote durable.
    Vote(VoteOf<TypeConfig>, oneshot::Sender<()>),
    /// Makes sure that this many spare segments exist or have been requested.
    Spares(u64),
    /// Writes everything that is pending and ends the thread.
    Close(oneshot::Sender<()>),
}

/// A handle for sending requests to the writer. When the handle is dropped, the writer flushes all pending requests and
/// exits.
#[derive(Debug)]
pub(crate) struct WriterHandle(pub(crate) Sender<Request>);

impl WriterHandle {
    /// Makes sure that this many spare segments exist or have been requested.
    pub(crate) fn spares(&self, count: u64) {
        // Sending fails if the log is closed, but a closed log needs no segments.
        let _ = self.0.send(Request::Spares(count));
    }
}

/// An update to the in-memory log index. The update is applied once the current group of log writes is on disk.
enum IndexUpdate {
    Located { first: u64, last: u64 },
    Truncated(Option<LogIdOf<TypeConfig>>),
    Purged(u64),
}

/// State of the writer thread.
pub(crate) struct Writer<D> {
    pub(crate) disk: D,
    pub(crate) cluster: u64,
    pub(crate) segment: Segment,
    pub(crate) segment_bytes: u64,
    pub(crate) position: u64,
    pub(crate) sequence: u64,
    pub(crate) spares: VecDeque<Segment>,
    /// Number of the last segment that exists or has been requested.
    pub(crate) ordered: u64,
    pub(crate) preparer: Preparer,
    pub(crate) vote_file: VoteFile,
    pub(crate) acknowledged: AcknowledgedFile,
    pub(crate) growth: Arc<Growth>,
    pub(crate) space: LogSpace,
    pub(crate) index: Arc<Mutex<LogIndex>>,
    pub(crate) group: Group,
}

/// The group that is being assembled.
#[derive(Default)]
pub(crate) struct Group {
    payload: Vec<u8>,
    index_updates: Vec<IndexUpdate>,
    flushed: Vec<IOFlushed<TypeConfig>>,
    committed: Option<Option<LogIdOf<TypeConfig>>>,
    closed: Option<oneshot::Sender<()>>,
}

/// Signals that the writer must stop, because the disk failed or the log is closed.
struct Stop;

/// Locks a mutex. A panic ends the process anyway, so poisoning is ignored.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<D: Disk> Writer<D> {
    /// Starts the writer in the background. The writer handles requests until the log is closed or all request senders
    /// have been dropped. It then drops `guard`.
    pub(crate) fn spawn(
        mut self,
        requests: Receiver<Request>,
        guard: impl Send + 'static,
    ) -> std::io::Result<()> {
        self.order_spare();
        match self.disk.execution() {
            Execution::Threads => {
                std::thread::Builder::new().name("log-writer".into()).spawn(move || {
                    while self.step(requests.recv().map_err(Into::into), &requests).is_ok() {}
                    self.end(guard);
                })?;
            }
            Execution::Stepped(stepped) => {
                tokio::spawn(async move {
                    while self.step(requests.try_recv(), &requests).is_ok() {
                        (stepped.disk_step)().await;
                    }
                    self.end(guard);
                });
            }
        }
        Ok(())
    }

    /// Handles `next` and all requests that are waiting behind it.
    fn step(
        &mut self,
        mut next: Result<Request, TryRecvError>,
        requests: &Receiver<Request>,
    ) -> Result<(), Stop> {
        loop {
            match next {
                Ok(request) => self.handle(request)?,
                Err(TryRecvError::Empty) => return self.flush(),
                Err(TryRecvError::Disconnected) => return self.finish().and(Err(Stop)),
            }
            next = requests.try_recv();
        }
    }

    /// Shuts the writer down. The data folder is unlocked before a close request is answered, so that the requester can
    /// reopen the log immediately.
    fn end(mut self, guard: impl Sized) {
        self.space.closed();
        let closed = self.group.closed.take();
        drop((self, guard));
        if let Some(closed) = closed {
            let _ = closed.send(());
        }
    }

    fn handle(&mut self, request: Request) -> Result<(), Stop> {
        match request {
            Request::Append(entries, flushed) => {
                self.append(entries)?;
                self.group.flushed.push(flushed);
            }
            Request::Truncate(after) => {
                self.group.index_updates.push(IndexUpdate::Truncated(after));
                self.encode(&Item::Truncate(after))?;
            }
            Request::Purge(upto) => {
                self.group.index_updates.push(IndexUpdate::Purged(upto.index()));
                self.encode(&Item::Purge(upto))?;
            }
            Request::Committed(committed) => self.group.committed = Some(committed),
            Request::Flush(flushed) => {
                self.flush()?;
                let _ = flushed.send(());
            }
            Request::Vote(vote, saved) => {
                self.flush()?;
                let vote_file = &mut self.vote_file;
                let result = retry_on_full_disk(
                    &mut self.disk,
                    |disk| vote_file.save(disk, &vote),
                    |error| report_full(&self.space, error),
                );
                self.or_halt(result)?;
                self.note_acknowledged(self.sequence - 1)?;
                let _ = saved.send(());
            }
            Request::Spares(count) => self.order(self.segment.number.saturating_add(count)),
            Request::Close(closed) => {
                self.finish()?;
                self.group.closed = Some(closed);
                return Err(Stop);
            }
        }
        Ok(())
    }

    /// Adds entries to groups, starting a new group whenever one is full.
    fn append(&mut self, entries: Vec<EntryOf<TypeConfig>>) -> Result<(), Stop> {
        let mut entries = entries.into_iter().peekable();
        while entries.peek().is_some() {
            let mut bytes = 0;
            let mut part = Vec::new();
            while bytes < GROUP_BYTES
                && let Some(entry) = entries.next()
            {
                bytes += super::index::weight(&entry);
                part.push(entry);
            }
            if let (Some(first), Some(last)) = (part.first(), part.last()) {
                self.group
                    .index_updates
                    .push(IndexUpdate::Located { first: first.index(), last: last.index() });
            }
            self.encode(&Item::Entries(part))?;
        }
        Ok(())
    }

    /// Adds an item to the pending write group, and writes the group out if it is full.
    fn encode(&mut self, item: &Item) -> Result<(), Stop> {
        self.add(item)?;
        if self.group.payload.len() >= GROUP_BYTES { self.flush() } else { Ok(()) }
    }

    /// Adds an item to the current group of writes. If that fails, the writer must stop and acknowledge no further
    /// writes.
    fn add(&mut self, item: &Item) -> Result<(), Stop> {
        format::encode_item(item, &mut self.group.payload).map_err(|error| {
            self.disk.halt(&format!("the raft log cannot encode an entry: {error}; stopping"));
            Stop
        })
    }

    /// Writes everything that is pending. This includes a commit position that was being held back to go with the next
    /// group of log writes.
    fn finish(&mut self) -> Result<(), Stop> {
        if let Some(committed) = self.group.committed {
            self.encode(&Item::Committed(committed))?;
            self.group.committed = None;
        }
        self.flush()
    }

    /// Writes and syncs the current group of writes, then acknowledges all requests in the group.
    ///
    /// An append that was split across several groups is acknowledged when the last of those groups is flushed. That
    /// last group may already have been written earlier, because it was full. In that case there is nothing left to
    /// write, and this call only sends the acknowledgement.
    fn flush(&mut self) -> Result<(), Stop> {
        if self.group.payload.is_empty() {
            self.acknowledge_appends();
            return Ok(());
        }
        if let Some(committed) = self.group.committed.take() {
            self.add(&Item::Committed(committed))?;
        }
        let payload = std::mem::take(&mut self.group.payload);
        self.ensure_segment_space(payload.len())?;
        let seed = Seed { cluster: self.cluster, segment: self.segment.number };
        let group = format::frame(seed, self.sequence, &payload);
        let (Segment { path, file, .. }, position) = (&self.segment, self.position);
        let write = |disk: &mut D| {
            disk.write_at(file, &group, position).map_err(LogError::io("write", path))?;
            disk.sync(file).map_err(LogError::sync(path))
        };
        let written =
            retry_on_full_disk(&mut self.disk, write, |error| report_full(&self.space, error));
        self.or_halt(written)?;
        self.disk.on_group_durable();
        self.note_acknowledged(self.sequence)?;
        self.update_index();
        self.sequence += 1;
        self.position += group.len() as u64;
        self.space.set_left(self.segment_bytes - self.position);
        self.growth.add(group.len() as u64);
        self.acknowledge_appends();
        self.order_spare();
        Ok(())
    }

    /// Records that all write groups up to `sequence` are durable. Called before they are acknowledged.
    fn note_acknowledged(&mut self, sequence: u64) -> Result<(), Stop> {
        let (segment_bytes, vote) = (self.segment_bytes, self.vote_file.sequence());
        let result = self.acknowledged.note(Acknowledged { sequence, segment_bytes, vote });
        self.or_halt(result)
    }

    fn acknowledge_appends(&mut self) {
        for flushed in self.group.flushed.drain(..) {
            flushed.io_completed(Ok(()));
        }
    }

    fn update_index(&mut self) {
        let (segment, offset) = (self.segment.number, self.position);
        let mut unused = Vec::new();
        let mut index = lock(&self.index);
        for update in self.group.index_updates.drain(..) {
            match update {
                IndexUpdate::Located { first, last } => {
                    index.located(Location { first, last, segment, offset });
                    index.written_through(last);
                }
                IndexUpdate::Truncated(after) => index.truncate_locations(after),
                IndexUpdate::Purged(upto) => unused.extend(index.purge_locations(upto, segment)),
            }
        }
        drop(index);
        self.preparer.remove(unused);
    }

    /// Switches to the next segment if a group of writes with `payload` bytes does not fit into the current segment.
    fn ensure_segment_space(&mut self, payload: usize) -> Result<(), Stop> {
        let needed = (HEADER + payload + 1).next_multiple_of(format::ALIGNMENT) as u64;
        if self.position + needed <= self.segment_bytes {
            return Ok(());
        }
        let number = self.segment.number + 1;
        let next = self.spares.pop_front().or_else(|| {
            self.order(number);
            self.preparer.take()
        });
        let Some(next) = next.filter(|_| needed <= self.segment_bytes) else {
            self.disk.halt("the raft log has no segment to write to; stopping");
            return Err(Stop);
        };
        lock(&self.index).add_segment(next.number, Arc::clone(&next.file));
        self.segment = next;
        self.position = 0;
        self.space.next_segment();
        Ok(())
    }

    /// Requests the next segment once the current one is half full.
    fn order_spare(&mut self) {
        if self.position * 2 > self.segment_bytes {
            self.order(self.segment.number + 1);
        }
    }

    /// Asks the preparer thread to create the log segments up to segment `number`, unless they have already been
    /// requested.
    fn order(&mut self, number: u64) {
        if number > self.ordered {
            self.ordered = number;
            self.preparer.order(number);
        }
    }

    /// Handles the result of a write: success clears any disk-full state, and failure ends the process.
    fn or_halt(&mut self, result: Result<(), LogError>) -> Result<(), Stop> {
        if result.is_ok() && self.space.set_write_error(None) {
            tracing::info!("the disk has free space again; writes are accepted");
        }
        result.map_err(|error| {
            let message = error.sentence();
            self.disk
                .halt(&format!("the raft log {message}; stopping, because nothing can be stored"));
            Stop
        })
    }
}

/// Reports that the log cannot be written, so that changes are refused until it is writable again.
fn report_full(space: &LogSpace, error: &LogError) {
    if space.set_write_error(Some(NoSpace::DiskFull)) {
        let message = error.sentence();
        tracing::error!(
            "the disk is full: the raft log {message}; changes are refused until space is freed"
        );
    }
}

/// Reads the write groups at `locations` and returns the log entries whose indexes are in `wanted`.
pub(crate) fn read_entries(
    cluster: u64,
    folder: &Path,
    locations: &[(Location, Arc<std::fs::File>)],
    wanted: &std::ops::Range<u64>,
) -> Result<Vec<EntryOf<TypeConfig>>, LogError> {
    let mut entries: Vec<EntryOf<TypeConfig>> = Vec::new();
    let mut read = None;
    for (location, file) in locations {
        let place = (location.segment, location.offset);
        if read != Some(place) {
            read = Some(place);
            let items = read_group(cluster, folder, *location, file)?;
            for entry in items.into_iter().flat_map(entries_of) {
                // An entry that was rewritten after a truncation replaces the earlier one.
                while entries.last().is_some_and(|before| before.index() >= entry.index()) {
                    entries.pop();
                }
                entries.push(entry);
            }
        }
    }
    entries.retain(|entry| wanted.contains(&entry.index()));
    Ok(entries)
}

fn entries_of(item: Item) -> Vec<EntryOf<TypeConfig>> {
    match item {
        Item::Entries(entries) => entries,
        Item::Truncate(_) | Item::Purge(_) | Item::Committed(_) => Vec::new(),
    }
}

fn read_group(
    cluster: u64,
    folder: &Path,
    location: Location,
    file: &std::fs::File,
) -> Result<Vec<Item>, LogError> {
    let path = super::segment::path_of(folder, location.segment);
    let damaged =
        |what: String| LogError::Damaged { path: path.clone(), offset: location.offset, what };
    let seed = Seed { cluster, segment: location.segment };
    let mut bytes = vec![0; HEADER];
    file.read_exact_at(&mut bytes, location.offset).map_err(LogError::io("read", &path))?;
    let header = format::header(seed, &bytes)
        .ok_or_else(|| damaged("there is no valid write group header here".into()))?;
    bytes.resize(header.group_bytes(), 0);
    file.read_exact_at(&mut bytes, location.offset).map_err(LogError::io("read", &path))?;
    let payload = format::payload(seed, header, &bytes)
        .ok_or_else(|| damaged("the checksum does not match".into()))?;
    format::decode_items(payload).map_err(damaged)
}
