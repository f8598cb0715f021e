//! When a stream grew: a file of marks, whose lengths never fall and whose times rise.

use std::io;

use crate::ReadAt;

/// A stream had this length at this time. A mark that repeats the length of the one before says that the task has ended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Mark {
    /// In bytes, with those that have been rotated away.
    pub length: u64,
    /// In microseconds since 1970.
    pub micros: u64,
}

impl Mark {
    /// The size of a stored mark.
    pub const BYTES: u64 = 16;

    /// The stored form: the length, then the time, both little-endian.
    pub fn to_bytes(self) -> [u8; 16] {
        (u128::from(self.micros) << 64 | u128::from(self.length)).to_le_bytes()
    }
}

/// The marks of one stream, read as they are needed.
pub struct Marks<'a> {
    read: ReadAt<'a>,
    count: u64,
}

impl std::fmt::Debug for Marks<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Marks").field("count", &self.count).finish_non_exhaustive()
    }
}

impl<'a> Marks<'a> {
    /// Opens a file of `size` bytes. It ignores what a full disk or a power loss leaves at the end: half a mark, or zeros.
    pub fn open(read: ReadAt<'a>, size: u64) -> io::Result<Self> {
        let mut marks = Self { read, count: size / Mark::BYTES };
        while marks.count > 0 && marks.last()?.micros <= marks.last_of(marks.count - 1)?.micros {
            marks.count -= 1;
        }
        Ok(marks)
    }

    /// How many there are.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// The newest mark, or zeros.
    pub fn last(&self) -> io::Result<Mark> {
        self.last_of(self.count)
    }

    /// Whether they say that the task has ended.
    pub(crate) fn is_closed(&self) -> io::Result<bool> {
        Ok(self.count > 1 && self.last_of(self.count - 1)?.length == self.last()?.length)
    }

    /// The last of the first `count` marks, or zeros.
    pub(crate) fn last_of(&self, count: u64) -> io::Result<Mark> {
        let mut halves = [[0; 8]; 2];
        if let Some(index) = count.checked_sub(1) {
            (self.read)(index * Mark::BYTES, halves.as_flattened_mut())?;
        }
        let [length, micros] = halves.map(u64::from_le_bytes);
        Ok(Mark { length, micros })
    }

    /// How many marks at the start are early, by binary search.
    pub fn count_while(&self, is_early: impl Fn(Mark) -> bool) -> io::Result<u64> {
        let (mut low, mut high) = (0, self.count);
        while low < high {
            let middle = low.midpoint(high);
            if is_early(self.last_of(middle + 1)?) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        Ok(low)
    }
}
