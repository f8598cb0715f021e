//! No acknowledged write is lost, and writes are applied in order and without gaps.

use crate::Violation;

/// Checks for lost writes. `stored` holds the latest counter values that a new leader loaded, in ascending order.
pub(crate) fn check(stored: &[u64], acknowledged: u64) -> Result<(), Violation> {
    let is_complete = stored.windows(2).all(|pair| pair[0] + 1 == pair[1])
        && *stored.last().unwrap_or(&0) >= acknowledged;
    Violation::unless(is_complete, "writes", || {
        format!("{acknowledged} was acknowledged, but a new leader loads {stored:?}")
    })
}
