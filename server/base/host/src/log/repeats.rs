//! Keeps a client that fails in a loop from filling the log with one warning.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use model::Instant;

/// How often the same line is written within [`PERIOD`].
const MAX_REPEATS: u64 = 5;
const PERIOD: Duration = Duration::from_secs(60);
const MAX_LINES: usize = 1_024;

/// For the hash of each recent line, when its period began and how often it has come since.
#[derive(Debug, Default)]
pub(super) struct Repeats(BTreeMap<u64, (Instant, u64)>);

impl Repeats {
    /// What to write after `line`; `None` if the line is left out.
    pub(super) fn admit(&mut self, line: &str, now: Instant) -> Option<String> {
        let mut hasher = DefaultHasher::new();
        line.hash(&mut hasher);
        if self.0.len() >= MAX_LINES {
            self.0.clear();
        }
        let (since, count) = self.0.entry(hasher.finish()).or_insert((now, 0));
        let mut left_out = 0;
        if now >= *since + PERIOD {
            (left_out, *since, *count) = (count.saturating_sub(MAX_REPEATS), now, 0);
        }
        *count += 1;
        match *count {
            1 if left_out > 0 => Some(format!(" (and {left_out} times since it was last logged)")),
            ..MAX_REPEATS => Some(String::new()),
            MAX_REPEATS => Some(" (repeats are left out for the rest of the minute)".to_owned()),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_line_is_left_out_and_counted() {
        let (mut repeats, now) = (Repeats::default(), crate::clock::Clock.now());
        assert_eq!((0..96).filter_map(|_| repeats.admit("refused", now)).count(), 5);
        assert_eq!(repeats.admit("another", now).as_deref(), Some(""));
        assert!(repeats.admit("refused", now + PERIOD).unwrap().contains("91 times"));
    }
}
