//! `/ekiden/v1/terminal`: a WebSocket that carries a terminal in an instance.
//!
//! Binary messages are the program's input and output. Text messages are the JSON values of this module.

use serde::{Deserialize, Serialize};

/// The path, on Marathon's port.
pub const PATH: &str = "/ekiden/v1/terminal";
/// The most bytes in a message from the client.
pub const MAX_MESSAGE: usize = 64 << 10;
/// After so many minutes without input or output, the master ends a terminal.
pub const IDLE_MINUTES: u64 = 15;

/// The size of a terminal in characters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Size {
    pub rows: u16,
    pub columns: u16,
}

impl Default for Size {
    fn default() -> Self {
        Self { rows: 24, columns: 80 }
    }
}

/// What a client says.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// The first message. It is no part of the address, because proxies log that, and a command may hold a password.
    Open(Open),
    Resize(Size),
}

/// What to run, and where.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Open {
    /// The id of the task's agent.
    pub agent: String,
    /// The task's id.
    pub task: String,
    /// A program and its arguments, quoted as for a shell; empty for the best shell that the task has.
    #[serde(default)]
    pub command: String,
    #[serde(default)]
    pub size: Size,
    #[serde(default, skip_serializing_if = "Purpose::is_program")]
    pub purpose: Purpose,
}

/// What a connection is for. Only a program takes a `command`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Purpose {
    /// It starts a further program in the task.
    #[default]
    Program,
    /// It starts the [one-off container](crate::sessions) of this task, and has its streams.
    OneOff,
    /// Its input is a tar archive, which is unpacked in this folder. An empty message ends it.
    Unpack(String),
}

impl Purpose {
    fn is_program(&self) -> bool {
        *self == Self::Program
    }
}

/// What the master says.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Event {
    /// The program runs.
    Opened {},
    /// The last message. Refusals come this way too, since browsers hide the answer to a handshake that fails.
    Ended(End),
}

/// How a terminal ended, or why it never began.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct End {
    pub reason: Reason,
    /// The program's exit status, or 128 plus the signal that ended it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<i32>,
    /// The particulars, in English.
    pub message: String,
}

impl End {
    /// An end without an exit status.
    pub fn new(reason: Reason, message: impl Into<String>) -> Self {
        Self { reason, status: None, message: message.into() }
    }
}

/// The kinds of [`End`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// The program has ended.
    Exited,
    /// See [`IDLE_MINUTES`].
    Idle,
    /// The caller may not open this terminal.
    Forbidden,
    /// The caller's credentials are no longer valid.
    Revoked,
    /// The task does not run on that agent.
    NotRunning,
    /// A message is malformed, or the command cannot be started.
    Invalid,
    /// The agent does not answer.
    AgentLost,
    /// The connection between client and master has ended or is about to.
    Disconnected,
    /// This Marathon runs apart from the masters.
    Standalone,
    /// Anything else, such as a limit or a missing leader.
    #[serde(other)]
    Failed,
}
