//! The only error type of this tool: a sentence for the user who typed the command.

use std::{fmt, io, path::Path};

/// Result of every step.
pub type Result<T> = std::result::Result<T, Failure>;

/// Why a command stopped: what was expected, what was found and, if possible, how to fix it.
#[derive(Debug)]
pub struct Failure(String);

impl Failure {
    /// Creates a failure with this message.
    pub fn new(message: impl Into<String>) -> Self {
        Self(message.into())
    }

    /// A file operation that failed: `could not <action> <path>: <reason>`.
    pub fn file(action: &str, path: &Path, source: &io::Error) -> Self {
        Self(format!("could not {action} {}: {source}", path.display()))
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl std::error::Error for Failure {}
