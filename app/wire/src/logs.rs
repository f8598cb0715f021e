//! `/ekiden/v1/logs`: the lines that all instances of an app have written, in order of time.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The path, on Marathon's port.
pub const PATH: &str = "/ekiden/v1/logs";

/// One of a task's two files of output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Stream {
    Stdout,
    Stderr,
}

impl Stream {
    /// Both streams.
    pub const BOTH: [Self; 2] = [Self::Stdout, Self::Stderr];

    /// The name of the stream, and of its file.
    pub fn name(self) -> &'static str {
        match self {
            Self::Stdout => "stdout",
            Self::Stderr => "stderr",
        }
    }
}

impl FromStr for Stream {
    type Err = &'static str;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        Self::BOTH.into_iter().find(|it| it.name() == name).ok_or("stdout or stderr")
    }
}

/// Names a line, or a place between two. Ids order the lines of all tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct LineId {
    /// When the agent saw the line's end, in microseconds since 1970.
    pub micros: u64,
    /// Stands for the sandbox and the stream.
    pub source: u64,
    /// How many bytes the stream has before the line.
    pub offset: u64,
}

impl LineId {
    /// Before all lines.
    pub const MIN: Self = Self::at(0);
    /// After all lines.
    pub const MAX: Self = Self::at(u64::MAX);

    /// The place before all lines of this time. No source is 0.
    pub const fn at(micros: u64) -> Self {
        Self { micros, source: 0, offset: 0 }
    }

    /// The place right after this line.
    #[must_use]
    pub fn next(self) -> Self {
        Self { offset: self.offset.saturating_add(1), ..self }
    }

    /// The time in milliseconds since 1970.
    pub fn millis(self) -> u64 {
        self.micros / 1_000
    }

    /// What stays the same while an unfinished line grows, and so gets a later time.
    pub fn place(self) -> (u64, u64) {
        (self.source, self.offset)
    }
}

impl fmt::Display for LineId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:x}-{}", self.micros, self.source, self.offset)
    }
}

impl FromStr for LineId {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut parts = text.splitn(3, '-');
        let mut number = |radix| {
            let parsed = parts.next().and_then(|part| u64::from_str_radix(part, radix).ok());
            parsed.ok_or("the id of a line")
        };
        Ok(Self { micros: number(10)?, source: number(16)?, offset: number(10)? })
    }
}

impl From<LineId> for String {
    fn from(id: LineId) -> Self {
        id.to_string()
    }
}

impl TryFrom<String> for LineId {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

/// Why a line is not whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Partial {
    /// It is very long, and goes on in the next line of its stream.
    Split,
    /// The task has not written its end yet.
    Unfinished,
}

/// A line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    pub id: LineId,
    /// In RFC 3339, by the agent's clock.
    pub time: String,
    pub task: String,
    pub host: String,
    pub stream: Stream,
    /// Without the line feed. Bytes that are not UTF-8 are replaced, and escape sequences are kept.
    pub text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partial: Option<Partial>,
}

/// An agent whose lines are missing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unanswered {
    pub agent: String,
    pub host: String,
    pub reason: String,
}

/// Consecutive lines, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    pub lines: Vec<Line>,
    /// The `before` of the previous page, if there may be one.
    pub older: Option<LineId>,
    /// The `after` of the next page, if there may be one.
    pub newer: Option<LineId>,
    /// A `since` that finds all lines that are written after this answer, and repeats a few.
    pub resume: String,
    pub unanswered: Vec<Unanswered>,
    /// Whether tasks were left out, because there are too many or the history cannot be read.
    pub tasks_omitted: bool,
}
