//! What an agent answers, and how the answers of several become one.

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};
use wire::logs::{LineId, Partial};

/// The most lines that one answer can be asked for.
pub const MAX_LINES: usize = 5_000;
/// An answer ends with the line at which its text reaches this size.
pub(crate) const MAX_BYTES: usize = 512 << 10;

/// The order in which lines are read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// Oldest first.
    Forward,
    /// Newest first.
    Backward,
}

impl Direction {
    pub(crate) fn compare(self, one: LineId, other: LineId) -> Ordering {
        match self {
            Self::Forward => one.cmp(&other),
            Self::Backward => other.cmp(&one),
        }
    }
}

/// A line as an agent knows it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    /// Its time, its stream and its place there.
    pub id: LineId,
    /// Its text, without the line feed.
    pub text: String,
    /// Why it is not whole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partial: Option<Partial>,
}

/// All lines that were asked for, as far as the reading got.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// In the order of reading.
    pub lines: Vec<Line>,
    /// The last line that was looked at, if more follow.
    pub stopped_at: Option<LineId>,
    /// All lines are before this id, and those still to come will be after it.
    pub settled: LineId,
}

impl Answer {
    /// The answer for no streams.
    pub const EMPTY: Self = Self { lines: Vec::new(), stopped_at: None, settled: LineId::MAX };

    /// Adds the answer for other streams. The result ends where the first of the two stopped, since lines would be missing
    /// after that.
    pub fn join(&mut self, other: Self, direction: Direction, limit: usize) {
        self.settled = self.settled.min(other.settled);
        let stops = self.stopped_at.into_iter().chain(other.stopped_at);
        self.stopped_at = stops.min_by(|one, other| direction.compare(*one, *other));
        self.lines.extend(other.lines);
        if let Some(stop) = self.stopped_at {
            self.lines.retain(|line| direction.compare(line.id, stop).is_le());
        }
        self.lines.sort_by(|one, other| direction.compare(one.id, other.id));
        let mut bytes = 0;
        let fitting = self.lines.iter().take(limit).take_while(|line| {
            let has_room = bytes < MAX_BYTES;
            bytes += line.text.len();
            has_room
        });
        let count = fitting.count();
        if count < self.lines.len() {
            self.lines.truncate(count);
            self.stopped_at = self.lines.last().map(|line| line.id);
        }
    }
}
