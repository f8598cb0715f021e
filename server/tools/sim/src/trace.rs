//! A log of the most recent events, for debugging a replayed seed.

use std::collections::VecDeque;

use model::Instant;

/// Maximum number of lines to keep.
const MAX_LINES: usize = 20_000;

/// A bounded log. Lines are formatted only if they are kept.
#[derive(Debug, Default)]
pub(crate) struct Trace {
    is_on: bool,
    lines: VecDeque<String>,
}

impl Trace {
    pub(crate) fn new(is_on: bool) -> Self {
        Self { is_on, lines: VecDeque::new() }
    }

    /// Adds a line and drops the oldest one if there are too many.
    pub(crate) fn note(&mut self, now: Instant, line: impl FnOnce() -> String) {
        if !self.is_on {
            return;
        }
        if self.lines.len() == MAX_LINES {
            self.lines.pop_front();
        }
        let micros = now.as_nanos() / 1_000;
        let line = format!("{:>6}.{:06} {}", micros / 1_000_000, micros % 1_000_000, line());
        self.lines.push_back(line);
    }

    pub(crate) fn into_lines(self) -> Vec<String> {
        self.lines.into()
    }
}
