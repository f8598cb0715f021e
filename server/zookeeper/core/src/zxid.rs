//! Transaction ids: the raft term in the high 32 bits, and a counter within the term in the low 32 bits.
//!
//! Zxids increase strictly along the log and are the same on every node, because each one is derived from the terms of
//! the entries applied so far.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Transaction id of an applied entry. Later entries have higher ids.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Zxid(u64);

impl Zxid {
    /// The raw number, as clients and `Epoch` use it.
    pub const fn as_u64(self) -> u64 {
        self.0
    }

    /// The raft term in which the id was assigned.
    pub const fn term(self) -> u64 {
        self.0 >> 32
    }

    /// The position of this id's entry among the applied entries of its raft term, counting from 1.
    pub const fn counter(self) -> u64 {
        self.0 & u32::MAX as u64
    }

    /// Returns the zxid of the next entry. `term` is the raft term in which that entry was proposed.
    ///
    /// A zxid consists of a term and a counter. If `term` is higher than this zxid's term, the result has the new term
    /// and the counter restarts at 1. Otherwise the zxid is incremented. If the counter overflows, it carries into the
    /// term bits. The zxid then keeps being incremented until the raft term exceeds the value in those bits.
    #[must_use]
    pub const fn next(self, term: u64) -> Self {
        if term > self.term() { Self(term << 32 | 1) } else { Self(self.0 + 1) }
    }
}

impl fmt::Display for Zxid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_term_starts_its_counter_at_one() {
        let first = Zxid::default().next(3);
        assert_eq!((first.term(), first.counter()), (3, 1));
        assert_eq!(first.next(3).counter(), 2);
        assert_eq!(first.next(7).to_string(), "0x700000001");
    }

    #[test]
    fn zxids_keep_increasing_when_the_counter_overflows() {
        let last = Zxid(5 << 32 | u64::from(u32::MAX));
        assert!(last.next(5) > last);
        assert!(last.next(5).next(6) > last.next(5));
    }
}
