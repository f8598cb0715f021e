//! Errors of container engines.
//!
//! Frameworks receive these messages as the task's status message, so each message names the operation and quotes the
//! engine.

use std::time::Duration;

/// Why a call to an engine failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Nothing listens on the engine's socket, or the connection broke.
    #[error("no Docker engine answers at {endpoint} ({operation}): {reason}")]
    Unreachable {
        /// The engine's socket.
        endpoint: String,
        /// The operation that failed.
        operation: String,
        /// The operating system's error.
        reason: String,
    },
    /// The engine accepted the call but did not answer in time.
    #[error("the Docker engine at {endpoint} did not answer within {} s ({operation})", after.as_secs())]
    TimedOut {
        /// The engine's socket.
        endpoint: String,
        /// The operation that failed.
        operation: String,
        /// How long the call waited.
        after: Duration,
    },
    /// The image could not be pulled.
    #[error("failed to pull image `{image}`: {message}")]
    Pull {
        /// The image reference, as the framework wrote it.
        image: String,
        /// The engine's error message.
        message: String,
    },
    /// The engine has no such container.
    #[error("there is no container `{name}`")]
    UnknownContainer {
        /// The container's name.
        name: String,
    },
    /// The engine refused the call.
    #[error("the Docker engine refused to {operation}: {message}")]
    Refused {
        /// The operation that was refused.
        operation: String,
        /// HTTP status of the response.
        status: u16,
        /// The engine's error message.
        message: String,
    },
    /// The engine's response could not be parsed.
    #[error("unexpected response from the Docker engine ({operation}): {message}")]
    Malformed {
        /// The operation that failed.
        operation: String,
        /// What is wrong with the response.
        message: String,
    },
    /// A command could not be started.
    #[error("{message}")]
    Launch {
        /// The reason, as reported by the executor.
        message: String,
    },
    /// An extra command, such as a check, could not be run alongside a task, for example because its program was not
    /// found.
    #[error("{message}")]
    Exec {
        /// The reason, as reported by the executor.
        message: String,
    },
    /// A command was killed but did not end.
    #[error("the processes of `{name}` are still running {} s after they were killed", after.as_secs())]
    Unkillable {
        /// The command's name.
        name: String,
        /// How long we waited.
        after: Duration,
    },
    /// A file or program that belongs to a command could not be used.
    #[error("could not {operation} `{path}`: {source}")]
    Io {
        /// The operation that failed.
        operation: &'static str,
        /// The file or program.
        path: String,
        /// The operating system's error.
        source: std::io::Error,
    },
    /// The system refused something that a session needs.
    #[error("could not {operation}: {source}")]
    Session {
        /// What was tried.
        operation: &'static str,
        /// What the system said.
        source: std::io::Error,
    },
    /// This agent does not support the operation.
    #[error("this agent does not run {what}; see its --containerizers flag")]
    Unsupported {
        /// The unsupported kind of task.
        what: &'static str,
    },
    /// Output could not be written to the sandbox.
    #[error("could not write the output of `{name}` to `{path}`")]
    Sandbox {
        /// The container's name.
        name: String,
        /// The file.
        path: String,
        /// The operating system's error.
        #[source]
        source: std::io::Error,
    },
}

impl Error {
    /// Whether the same call may succeed later without a change to the task.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Error::Unreachable { .. }
            | Error::TimedOut { .. }
            | Error::Malformed { .. }
            | Error::Unkillable { .. }
            | Error::Io { .. }
            | Error::Session { .. } => true,
            Error::Refused { status, .. } => *status >= 500,
            Error::Pull { .. }
            | Error::UnknownContainer { .. }
            | Error::Launch { .. }
            | Error::Exec { .. }
            | Error::Unsupported { .. }
            | Error::Sandbox { .. } => false,
        }
    }

    /// Whether the error is a response from the engine. If it is not, the engine may still carry out the request.
    #[must_use]
    pub fn is_engine_response(&self) -> bool {
        !matches!(
            self,
            Error::Unreachable { .. } | Error::TimedOut { .. } | Error::Malformed { .. }
        )
    }

    /// Whether a container could not be created because its image is missing.
    ///
    /// Source: moby/moby: daemon/images/image.go (`ErrImageDoesNotExist`).
    #[must_use]
    pub fn is_missing_image(&self) -> bool {
        matches!(self, Error::Refused { status: 404, message, .. }
            if message.to_ascii_lowercase().contains("no such image"))
    }

    pub(crate) fn io(
        operation: &'static str,
        path: &std::path::Path,
    ) -> impl FnOnce(std::io::Error) -> Self {
        let path = path.display().to_string();
        move |source| Error::Io { operation, path, source }
    }
}
