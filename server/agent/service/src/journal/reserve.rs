//! Disk space that is preallocated past the end of the journal, so that the journal can still grow on a full disk.
//!
//! The blocks are allocated to the file but do not count towards its length. If the file system does not support
//! preallocation, there is no reserve, and writes wait while the disk is full.

use std::fs::File;
use std::path::Path;

use rustix::fs::{FallocateFlags, StatVfs, fallocate, statvfs};
use rustix::io::Errno;

/// Size of the journal's reserve of disk space when it is fully allocated. This is enough for several thousand terminal
/// updates and their acknowledgements.
const FULL_SIZE: u64 = 4 << 20;

/// The reserve is refilled when it is smaller than this.
const REFILL_THRESHOLD: u64 = FULL_SIZE / 2;

/// Minimum free disk space for a new sandbox.
const MIN_FREE_SPACE: u64 = 1 << 20;

/// The disk space that is preallocated for one file.
#[derive(Debug)]
pub(super) struct Reserve {
    /// File offset at which the reserved space ends.
    end: u64,
    /// True if the file system does not support preallocation.
    is_unsupported: bool,
}

impl Reserve {
    /// Preallocates disk space after the end of `file`, if the disk has room. `length` is the file's current length in
    /// bytes.
    pub(super) fn after(file: &File, length: u64) -> Self {
        let mut reserve = Self { end: length, is_unsupported: false };
        reserve.extend(file, length);
        reserve
    }

    /// Preallocates more disk space if little preallocated space remains past the end of the file. Returns false if the
    /// disk does not have enough room.
    pub(super) fn extend(&mut self, file: &File, length: u64) -> bool {
        if self.is_unsupported || self.end >= length + REFILL_THRESHOLD {
            return true;
        }
        match fallocate(file, FallocateFlags::KEEP_SIZE, length, FULL_SIZE) {
            Ok(()) => {
                self.end = length + FULL_SIZE;
                true
            }
            Err(Errno::NOSPC | Errno::DQUOT) => false,
            Err(error) => {
                tracing::warn!(
                    "this file system cannot reserve disk space for the journal: {error}"
                );
                self.is_unsupported = true;
                true
            }
        }
    }
}

/// Whether the disk that holds `path` has space and inodes for a new sandbox; true if that is unknown.
pub(super) fn is_free(path: &Path) -> bool {
    statvfs(path).map_or(true, |space| has_space(&space))
}

/// Whether the file system has enough free blocks and inodes. Blocks that are reserved for root do not count, because
/// tasks that run as other users cannot use them.
fn has_space(space: &StatVfs) -> bool {
    let has_inodes = space.f_files == 0 || space.f_ffree > 16;
    has_inodes && space.f_bavail.saturating_mul(space.f_frsize) >= MIN_FREE_SPACE
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_reserved_for_root_do_not_count_as_free() {
        let space = |f_bavail| StatVfs {
            f_frsize: 4_096,
            f_bfree: 100_000,
            f_bavail,
            f_files: 0,
            ..statvfs("/").unwrap()
        };
        assert!(has_space(&space(50_000)));
        assert!(!has_space(&space(10)));
    }
}
