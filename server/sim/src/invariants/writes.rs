//! No acknowledged write is lost, and writes are applied in order and without gaps.

use crate::Violation;

/// `stored` holds the counter's newest values as loaded by a new leader, sorted.
pub(crate) fn check(stored: &[u64], acknowledged: u64) -> Result<(), Violation> {
    let is_whole = stored.windows(2).all(|pair| pair[0] + 1 == pair[1])
        && *stored.last().unwrap_or(&0) >= acknowledged;
    Violation::unless(is_whole, "writes", || {
        format!("{acknowledged} was acknowledged, but a new leader loads {stored:?}")
    })
}
