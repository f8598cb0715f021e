//! Handles stored records that the leader cannot read. The leader resigns, logs the reason, and backs off before
//! campaigning again.
//!
//! The records stay unreadable unless a master with a newer Ekiden version becomes the leader and changes them. Retries
//! are therefore likely to fail for the same reason, so an operator has to act.

use std::time::Duration;

use host::trouble::Trouble;

/// Pause after the first failure; it doubles with each further failure.
const FIRST_PAUSE: Duration = Duration::from_secs(5);
/// The longest pause.
const MAX_PAUSE: Duration = Duration::from_secs(60);

/// Counts a candidate's consecutive failures to recover its stored state. Only failures since the candidate was last
/// the leader are counted.
#[derive(Debug, Default)]
pub(crate) struct Unreadable {
    count: u32,
    trouble: Trouble,
}

impl Unreadable {
    /// Counts a failure. Returns whether the reason should be logged.
    pub(crate) fn note(&mut self, reason: &str) -> bool {
        self.count = self.count.saturating_add(1);
        self.trouble.failed(reason)
    }

    /// How long to wait before the next campaign.
    pub(crate) fn pause(&self) -> Duration {
        let doublings = self.count.saturating_sub(1).min(10);
        FIRST_PAUSE.saturating_mul(1 << doublings).min(MAX_PAUSE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unreadable_record_is_logged_once_and_retried_with_backoff() {
        let mut unreadable = Unreadable::default();
        let mut seen = Vec::new();
        for _ in 0..6 {
            let is_new = unreadable.note("record `/a` has format 9");
            seen.push((is_new, unreadable.pause().as_secs()));
        }
        let expected = [(true, 5), (false, 10), (false, 20), (false, 40), (false, 60), (false, 60)];
        assert_eq!(seen, expected);
        assert!(unreadable.note("record `/b` has format 9"));
    }
}
