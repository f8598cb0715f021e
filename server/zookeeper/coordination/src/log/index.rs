//! The log's in-memory index: its bounds, its newest entries, and the disk locations of older entries.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::ops::Range;
use std::sync::Arc;

use openraft::LogState;
use openraft::entry::RaftEntry as _;
use openraft::type_config::alias::{EntryOf, LogIdOf, VoteOf};

use crate::raft::TypeConfig;

/// Approximate limit, in bytes, on the total size of the entries in memory. Entries that are not on disk yet are always
/// kept.
///
/// The limit is small in tests, so that tests also read entries from disk.
const MEMORY_BYTES: usize = if cfg!(test) { 16 << 10 } else { 4 << 20 };

/// Where a range of entries is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Location {
    pub(crate) first: u64,
    pub(crate) last: u64,
    pub(crate) segment: u64,
    pub(crate) offset: u64,
}

/// The log's in-memory state. The log store updates it as soon as raft requests a change; the writer thread updates it
/// again once the change is on disk.
#[derive(Debug, Default)]
pub(crate) struct LogIndex {
    pub(crate) vote: Option<VoteOf<TypeConfig>>,
    pub(crate) committed: Option<LogIdOf<TypeConfig>>,
    /// Whether the commit position still has to be sent to the writer thread. The position is sent along with the next
    /// write, so that the thread is not woken for the position alone.
    pub(crate) is_commit_unsent: bool,
    purged: Option<LogIdOf<TypeConfig>>,
    last: Option<LogIdOf<TypeConfig>>,
    /// The newest entries, without a gap, up to `last`.
    newest: VecDeque<EntryOf<TypeConfig>>,
    newest_bytes: usize,
    /// Entries up to this index are on disk, so they may be evicted from memory.
    written: Option<u64>,
    locations: VecDeque<Location>,
    segments: BTreeMap<u64, Arc<File>>,
}

/// The result of looking up a range of entries.
pub(crate) struct Found {
    /// The write groups that must be read from disk. They hold the requested entries that have been evicted from
    /// memory.
    pub(crate) on_disk: Vec<(Location, Arc<File>)>,
    /// The requested indexes whose entries are only on disk.
    pub(crate) disk_range: Range<u64>,
    /// The requested entries that are in memory. They follow those on disk.
    pub(crate) in_memory: Vec<EntryOf<TypeConfig>>,
}

impl LogIndex {
    pub(crate) fn state(&self) -> LogState<TypeConfig> {
        LogState { last_purged_log_id: self.purged, last_log_id: self.last }
    }

    /// Index of the oldest entry that is not on disk yet.
    pub(crate) fn first_unwritten(&self) -> Option<u64> {
        let written = self.newest.partition_point(|entry| Some(entry.index()) <= self.written);
        self.newest.get(written).map(|entry| entry.index())
    }

    /// Appends entries, which can be read immediately.
    pub(crate) fn append(&mut self, entries: &[EntryOf<TypeConfig>]) {
        for entry in entries {
            self.last = Some(entry.log_id());
            self.newest_bytes += weight(entry);
            self.newest.push_back(entry.clone());
        }
    }

    /// Drops the entries after `after`, or all if it is `None`.
    pub(crate) fn truncate(&mut self, after: Option<LogIdOf<TypeConfig>>) {
        let keep_below = after.map_or(0, |id| id.index() + 1);
        while self.newest.back().is_some_and(|entry| entry.index() >= keep_below) {
            self.newest_bytes -= self.newest.pop_back().as_ref().map_or(0, weight);
        }
        self.last = self.last.min(after).max(self.purged);
    }

    /// Drops the entries up to `upto` from memory. The segment files that hold these entries are kept until the purge
    /// has been recorded on disk.
    pub(crate) fn purge(&mut self, upto: LogIdOf<TypeConfig>) {
        self.purged = self.purged.max(Some(upto));
        self.last = self.last.filter(|last| last.index() > upto.index()).or(self.purged);
        while self.newest.front().is_some_and(|entry| entry.index() <= upto.index()) {
            self.newest_bytes -= self.newest.pop_front().as_ref().map_or(0, weight);
        }
    }

    /// Records that the purge of the entries up to index `upto` is on disk. Removes from the index each segment before
    /// segment `current` that has no entries left, and returns the numbers of those segments.
    pub(crate) fn purge_locations(&mut self, upto: u64, current: u64) -> Vec<u64> {
        while self.locations.front().is_some_and(|location| location.last <= upto) {
            self.locations.pop_front();
        }
        let needed = self.locations.front().map_or(current, |location| location.segment);
        let kept = self.segments.split_off(&needed.min(current));
        let unused = std::mem::replace(&mut self.segments, kept);
        unused.into_keys().collect()
    }

    /// Location of the first entries on disk.
    pub(crate) fn first_located(&self) -> Option<Location> {
        self.locations.front().copied()
    }

    /// Size of the log in bytes, from location `from` to offset `end` in the last segment.
    pub(crate) fn bytes_from(&self, from: Location, end: u64) -> u64 {
        let Some((last, file)) = self.segments.last_key_value() else { return 0 };
        let segment_bytes = file.metadata().map_or(0, |metadata| metadata.len());
        let segments = self.locations.back().map_or(*last, |back| back.segment) - from.segment;
        (segments * segment_bytes + end).saturating_sub(from.offset)
    }

    /// Location on disk of the first entry after `index`.
    pub(crate) fn located_after(&self, index: u64) -> Option<Location> {
        let position = self.locations.partition_point(|location| location.last <= index);
        self.locations.get(position).copied()
    }

    pub(crate) fn add_segment(&mut self, number: u64, file: Arc<File>) {
        self.segments.insert(number, file);
    }

    /// Records where entries were written.
    pub(crate) fn located(&mut self, location: Location) {
        self.locations.push_back(location);
    }

    /// Removes truncated log entries from the recorded disk locations. Calls must be made in the same order as the
    /// corresponding writes to disk.
    pub(crate) fn truncate_locations(&mut self, after: Option<LogIdOf<TypeConfig>>) {
        let keep_below = after.map_or(0, |id| id.index() + 1);
        while self.locations.back().is_some_and(|location| location.first >= keep_below) {
            self.locations.pop_back();
        }
        if let Some(location) = self.locations.back_mut() {
            location.last = location.last.min(keep_below.saturating_sub(1));
        }
        self.written = self.written.map(|written| written.min(keep_below.saturating_sub(1)));
    }

    /// Records that the entries up to `index` are on disk. If the entries in memory exceed their size limit, evicts the
    /// oldest ones. An entry is evicted only once it is on disk.
    pub(crate) fn written_through(&mut self, index: u64) {
        self.written = self.written.max(Some(index));
        while self.newest_bytes > MEMORY_BYTES
            && self.newest.front().is_some_and(|entry| Some(entry.index()) <= self.written)
        {
            self.newest_bytes -= self.newest.pop_front().as_ref().map_or(0, weight);
        }
    }

    /// Looks up the entries in `wanted` that exist in the log.
    pub(crate) fn find(&self, wanted: Range<u64>) -> Found {
        let begin = wanted.start.max(self.purged.map_or(0, |id| id.index() + 1));
        let end = wanted.end.min(self.last.map_or(0, |id| id.index() + 1));
        let memory_begin = self.newest.front().map_or(end, |entry| entry.index());
        let disk_range = begin..end.min(memory_begin);
        let on_disk = self.locations_of(&disk_range);
        let skip = usize::try_from(begin.saturating_sub(memory_begin)).unwrap_or(usize::MAX);
        let in_memory = self
            .newest
            .iter()
            .skip(skip)
            .take_while(|entry| entry.index() < end)
            .cloned()
            .collect();
        Found { on_disk, disk_range, in_memory }
    }

    /// Returns the index at which a read of `wanted` must end to stay within about `bytes`. The read always includes at
    /// least one entry.
    pub(crate) fn end_within(&self, wanted: Range<u64>, bytes: usize) -> u64 {
        let memory_begin = self.newest.front().map_or(wanted.end, |entry| entry.index());
        let end = if let Some(skip) = wanted.start.checked_sub(memory_begin) {
            let mut total = 0;
            let entries = self.newest.iter().skip(usize::try_from(skip).unwrap_or(usize::MAX));
            let fitting = entries.take_while(|entry| {
                total += weight(entry);
                total <= bytes && entry.index() < wanted.end
            });
            wanted.start + fitting.count() as u64
        } else {
            let from = self.locations.partition_point(|location| location.last < wanted.start);
            let Some(first) = self.locations.get(from) else { return wanted.end };
            let is_near = |location: &&Location| {
                location.segment == first.segment
                    && location.offset < first.offset + bytes as u64
                    && location.first < wanted.end
            };
            self.locations.range(from..).take_while(is_near).last().unwrap_or(first).last + 1
        };
        end.max(wanted.start + 1).min(wanted.end)
    }

    fn locations_of(&self, range: &Range<u64>) -> Vec<(Location, Arc<File>)> {
        if range.is_empty() {
            return Vec::new();
        }
        let from = self.locations.partition_point(|location| location.last < range.start);
        self.locations
            .iter()
            .skip(from)
            .take_while(|location| location.first < range.end)
            .filter_map(|location| {
                Some((*location, Arc::clone(self.segments.get(&location.segment)?)))
            })
            .collect()
    }
}

pub(crate) fn weight(entry: &EntryOf<TypeConfig>) -> usize {
    let body = match &entry.payload {
        openraft::EntryPayload::Normal(proposal) => proposal.body.len(),
        openraft::EntryPayload::Blank | openraft::EntryPayload::Membership(_) => 0,
    };
    body + size_of::<EntryOf<TypeConfig>>()
}
