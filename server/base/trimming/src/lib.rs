//! Deletes the beginning of a file that a task is appending to.
//!
//! The beginning becomes a hole, so the writer notices nothing and every offset stays valid. A note replaces the first
//! bytes that are left, and tells this hole from one of the task's own.
#![forbid(unsafe_code)]

use std::fs::{File, Metadata, TryLockError};
use std::io;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};

use rustix::fs::{FallocateFlags, SeekFrom, StatVfs, fallocate, seek};
use rustix::thread::{Timespec, nanosleep};

/// The first line of what is left.
pub const NOTE: &[u8] = b"[ekiden] Earlier output has been deleted to save disk space.\n";
/// Holes end at multiples of this, which is a multiple of any file system's blocks.
pub const STEP: u64 = 1 << 20;
/// What every stream keeps, however full the disk is.
pub const MIN_KEPT: u64 = STEP;
/// The task can lock its own file, so nobody waits longer for the lock.
const PATIENCE_MS: u32 = 1_000;

/// The size of a disk and its free bytes, both without what only root may use.
pub fn size_and_free(disk: &StatVfs) -> [u64; 2] {
    let used = disk.f_blocks.saturating_sub(disk.f_bfree);
    [used.saturating_add(disk.f_bavail), disk.f_bavail].map(|it| it.saturating_mul(disk.f_frsize))
}

/// How many bytes of a file are left.
pub fn stored(file: &Metadata) -> u64 {
    file.len().min(file.blocks() * 512)
}

/// How many of its `stored` bytes a stream keeps, unless it keeps all. The disk has `room` for so many. A stream at its
/// `limit` gets room to grow.
pub fn kept(stored: u64, limit: u64, room: u64) -> Option<u64> {
    let own = if stored > limit { limit - limit / 8 } else { stored };
    Some(own.min(room.max(MIN_KEPT))).filter(|it| *it < stored)
}

/// Keeps the last `kept` bytes, and up to [`STEP`] more. Returns whether anything was deleted.
///
/// The agent and a command's executor both trim. A lock keeps them apart, and readers from a hole without its note.
pub fn trim(file: &File, kept: u64) -> io::Result<bool> {
    // A file that is open for appending cannot be written at an offset.
    let path = format!("/proc/self/fd/{}", file.as_raw_fd());
    let file = &File::options().read(true).write(true).open(path)?;
    locked(file, File::try_lock, || {
        let found = file.metadata()?;
        let end = found.len().saturating_sub(kept.max(NOTE.len() as u64)) / STEP * STEP;
        // A file with a second name may be somebody's data.
        if found.nlink() > 1 || end <= find_note(file).unwrap_or(0) {
            return Ok(false);
        }
        fallocate(file, FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE, 0, end)?;
        file.write_all_at(NOTE, end).map(|()| true)
    })
}

/// Where the note is, if the file has been trimmed. Moves the file's position.
pub fn note_offset(file: &File) -> Option<u64> {
    end_of_hole(file)?;
    find_note(file).or_else(|| locked(file, File::try_lock_shared, || find_note(file)))
}

fn end_of_hole(file: &File) -> Option<u64> {
    seek(file, SeekFrom::Data(0)).ok().filter(|it| *it > 0)
}

fn find_note(file: &File) -> Option<u64> {
    let (start, mut found) = (end_of_hole(file)?, [0; NOTE.len()]);
    file.read_exact_at(&mut found, start).ok()?;
    (found == NOTE).then_some(start)
}

fn locked<T>(
    file: &File,
    lock: fn(&File) -> Result<(), TryLockError>,
    work: impl FnOnce() -> T,
) -> T {
    for _ in (0..PATIENCE_MS).take_while(|_| matches!(lock(file), Err(TryLockError::WouldBlock))) {
        let _ = nanosleep(&Timespec { tv_sec: 0, tv_nsec: 1_000_000 });
    }
    let outcome = work();
    let _ = file.unlock();
    outcome
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_keeps_what_its_limit_and_the_disk_allow() {
        assert_eq!([70, 81].map(|it| kept(it, 80, u64::MAX)), [None, Some(70)]);
        assert_eq!(
            [0, 2].map(|it| kept(3 * STEP, u64::MAX, it * STEP)),
            [STEP, 2 * STEP].map(Some)
        );
    }

    #[test]
    fn only_a_hole_with_the_note_counts_as_deleted() {
        let file = tempfile::tempfile().unwrap();
        file.write_all_at(&vec![b'a'; 3 << 20], STEP).unwrap();
        assert_eq!(note_offset(&file), None);
        assert_eq!([STEP, 2 * STEP].map(|it| trim(&file, it).unwrap()), [true, false]);
        assert_eq!(note_offset(&file), Some(3 * STEP));
    }
}
