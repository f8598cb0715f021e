//! Deletes the beginning of a file that a task is appending to.
//!
//! The beginning becomes a hole, so the writer notices nothing and every offset stays valid. A note replaces the first
//! bytes that are left, and tells this hole from one of the task's own.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::sync::RwLock;

use rustix::fs::{FallocateFlags, SeekFrom, fallocate, seek};

/// The first line of what is left.
pub const NOTE: &[u8] = b"[ekiden] Earlier output has been deleted to save disk space.\n";
/// Holes end at multiples of this, which is a multiple of any file system's blocks.
const STEP: u64 = 1 << 20;

/// Keeps readers from seeing a hole without its note.
static TRIMMING: RwLock<()> = RwLock::new(());

/// Keeps the last `kept` bytes, and up to a mebibyte more. Returns whether anything was deleted. `file` must not be open
/// for appending.
pub fn trim(file: &File, kept: u64) -> io::Result<bool> {
    let end = file.metadata()?.len().saturating_sub(kept.max(NOTE.len() as u64)) / STEP * STEP;
    if end <= note_offset(file).unwrap_or(0) {
        return Ok(false);
    }
    let _trimming = TRIMMING.write();
    fallocate(file, FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE, 0, end)?;
    file.write_all_at(NOTE, end).map(|()| true)
}

/// Where the note is, if the file has been trimmed. Moves the file's position.
pub fn note_offset(file: &File) -> Option<u64> {
    let _whole = TRIMMING.read();
    let (start, mut found) =
        (seek(file, SeekFrom::Data(0)).ok().filter(|it| *it > 0)?, [0; NOTE.len()]);
    file.read_exact_at(&mut found, start).ok()?;
    (found == NOTE).then_some(start)
}
