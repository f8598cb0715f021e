//! Why data is not there.

use serde::{Deserialize, Serialize};

/// The reason why a page's data could not be loaded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(remote = "Self", rename_all = "snake_case")]
pub enum ConsoleError {
    /// The requested object does not exist.
    #[error("{what} does not exist")]
    NotFound {
        /// User-facing name of the object, such as "agent `S1`".
        what: String,
    },
    /// There is no leader, or the agent cannot be reached. This may be temporary.
    #[error("{reason}")]
    Unavailable {
        /// A message for the user.
        reason: String,
    },
    /// The data did not arrive before the page's deadline.
    #[error("the data did not arrive in time")]
    Late,
    /// The request is invalid or not allowed.
    #[error("{message}")]
    Refused {
        /// A message for the user.
        message: String,
    },
    /// The caller lacks permission.
    #[error("{message}")]
    Forbidden {
        /// A message for the user.
        message: String,
    },
    /// The browser could not reach the server.
    #[error("no connection: {reason}")]
    Offline {
        /// The browser's error message.
        reason: String,
    },
}
wire::tagged!(ConsoleError, "kind");

impl ConsoleError {
    /// Whether a retry may succeed.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Unavailable { .. } | Self::Late | Self::Offline { .. } => true,
            Self::NotFound { .. } | Self::Refused { .. } | Self::Forbidden { .. } => false,
        }
    }

    /// The HTTP status of an answer with this error.
    pub fn status(&self) -> u16 {
        match self {
            Self::NotFound { .. } => 404,
            Self::Refused { .. } => 400,
            Self::Forbidden { .. } => 403,
            Self::Unavailable { .. } | Self::Offline { .. } => 503,
            Self::Late => 504,
        }
    }
}
