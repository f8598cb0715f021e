//! Puts the lines of many tasks in order of time, without copying or changing their files.
//!
//! An agent notes when each stream has grown ([`Mark`]), which gives every line a time and so an id. It [scans](scan()) its
//! streams between two ids. Marathon's leader [joins](Answer::join) the answers of the agents into a page, or keeps asking
//! them with a [`Follower`].
//!
//! The id of a whole line never changes, and no line appears before an id that its agent has reported as settled.
#![forbid(unsafe_code)]
#![deny(missing_docs)]
#![warn(clippy::wildcard_enum_match_arm)]

mod answer;
mod block;
mod follower;
mod marks;
mod scan;
mod sieve;
#[cfg(test)]
mod tests;

use std::io;

use wire::logs::Stream;

pub use self::answer::{Answer, Direction, Line, MAX_LINES};
pub use self::follower::Follower;
pub use self::marks::{Mark, Marks};
pub use self::scan::{Filter, Output, scan};
pub use self::sieve::Sieve;

/// The most sandboxes that one request to an agent may name.
pub const MAX_SANDBOXES: usize = 50;

/// Fills a buffer from an offset of a file. `UnexpectedEof` means that the file has been emptied meanwhile.
pub type ReadAt<'a> = Box<dyn Fn(u64, &mut [u8]) -> io::Result<()> + 'a>;

/// The number that stands for a stream of an executor in the ids of its lines. It is never 0.
pub fn source_of(executor: &str, stream: Stream) -> u64 {
    // FNV-1a. Links to lines contain the result, so it must be the same in every version.
    let step = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    (executor.bytes().fold(0xcbf2_9ce4_8422_2325, step) << 2) + 1 + stream as u64
}
