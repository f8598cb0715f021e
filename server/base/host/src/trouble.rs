//! Decides which failures of a retry loop are logged.

use std::collections::BTreeMap;
use std::time::Duration;

use model::Instant;

use crate::clock::Clock;

/// How often a reason that persists is logged again.
const REMINDER: Duration = Duration::from_secs(60);
/// A loop that tries several servers has one reason for each.
const MAX_REASONS: usize = 16;

/// The reasons for which a loop has failed since it last succeeded.
#[derive(Debug, Default)]
pub struct Trouble(BTreeMap<String, Instant>);

impl Trouble {
    /// Records a failure. Returns whether to log it: its reason is new, or was last logged a minute ago.
    pub fn failed(&mut self, reason: impl ToString) -> bool {
        self.failed_at(reason.to_string(), Clock.now())
    }

    /// Records a success. Returns whether it ends a series of failures.
    pub fn ended(&mut self) -> bool {
        !std::mem::take(&mut self.0).is_empty()
    }

    fn failed_at(&mut self, reason: String, now: Instant) -> bool {
        self.0.retain(|_, logged| now < *logged + REMINDER);
        let is_due = self.0.len() < MAX_REASONS && !self.0.contains_key(&reason);
        self.0.extend(is_due.then_some((reason, now)));
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reason_is_logged_when_it_is_new_and_then_once_a_minute() {
        let (mut trouble, start) = (Trouble::default(), Clock.now());
        let attempts =
            [("down", 0), ("down", 1), ("wrong secret", 2), ("down", 3), ("wrong secret", 62)];
        let logged = attempts.map(|(reason, at)| {
            trouble.failed_at(reason.to_owned(), start + Duration::from_secs(at))
        });
        assert_eq!(logged, [true, false, true, false, true]);
        assert_eq!([trouble.ended(), trouble.ended(), trouble.failed("down")], [true, false, true]);
    }
}
