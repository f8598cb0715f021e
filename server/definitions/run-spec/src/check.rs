//! An app's `check` field, or "general check": the agent runs a probe and reports the raw result without acting on it.

use std::time::Duration;

use super::CheckPort;

/// The `check` of an app. It has no effect on whether a task is healthy.
///
/// Compat: in the original Marathon, an instance that has a `check` but no health checks is never healthy, so a rolling
/// upgrade does not finish.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Check {
    /// What to probe.
    pub action: CheckAction,
    /// Time between two probes.
    pub interval: Duration,
    /// Time-out of a probe; zero means no time-out.
    pub timeout: Duration,
    /// Time before the first probe.
    pub delay: Duration,
}

/// What a general check probes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CheckAction {
    /// Sends an HTTP request, without TLS, and reports the status.
    Http {
        /// The path to request; `/` when absent.
        path: Option<String>,
        /// The port to connect to.
        port: CheckPort,
    },
    /// Reports whether a connection is accepted.
    Tcp {
        /// The port to connect to.
        port: CheckPort,
    },
    /// Runs a command in the task's environment and reports its exit code.
    Exec(ExecCommand),
}

/// The command that a check runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExecCommand {
    /// Run by `/bin/sh -c`.
    Shell(String),
    /// A program and its arguments; never empty.
    Argv(Vec<String>),
}

impl ExecCommand {
    /// What a Dockerfile would make of a line like `["curl", "-f"]`: words that need no shell.
    pub fn as_json_array(&self) -> Option<Self> {
        let words: Vec<String> = serde_json::from_str(&self.line()).ok()?;
        (!words.is_empty()).then_some(Self::Argv(words))
    }

    /// The command as one line, to be shown.
    pub fn line(&self) -> String {
        match self {
            Self::Shell(line) => line.clone(),
            Self::Argv(words) => words.join(" "),
        }
    }
}

impl CheckAction {
    /// The port to probe; `None` for a command.
    pub fn port(&self) -> Option<CheckPort> {
        match self {
            Self::Http { port, .. } | Self::Tcp { port } => Some(*port),
            Self::Exec(_) => None,
        }
    }

    pub(crate) fn port_mut(&mut self) -> Option<&mut CheckPort> {
        match self {
            Self::Http { port, .. } | Self::Tcp { port } => Some(port),
            Self::Exec(_) => None,
        }
    }
}
