//! The answer of the server to a change that it did not make.

use wire::marathon::{ErrorBody, ErrorDetails, Violation};

use crate::backend::ConsoleError;

/// Why a change was rejected.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FailedChange {
    /// HTTP status; 0 if there was no response.
    pub status: u16,
    /// A message for the user.
    pub message: String,
    /// The server's code for it, if there is one.
    pub code: String,
    /// Validation errors by path.
    pub violations: Vec<Violation>,
    /// Ids of the deployments that block the change. If there are any, the change can be retried with `force`.
    pub locked_by: Vec<String>,
}

impl FailedChange {
    /// Parses an error response.
    pub fn from_body(status: u16, body: &str) -> Self {
        let Ok(error) = wire::lean::from_str::<ErrorBody>(body) else {
            let console_error = wire::lean::from_str::<ConsoleError>(body);
            let message = match console_error {
                Ok(error) => error.to_string(),
                // A master sends its 403 message as plain text, which can be shown as is. A body that starts with `<`
                // is probably a proxy's HTML error page, and is not shown.
                Err(_) if status == 403 && !body.is_empty() && !body.starts_with('<') => {
                    body.trim().to_owned()
                }
                Err(_) => format!("HTTP {status}"),
            };
            return Self { status, message, ..Self::default() };
        };
        Self::of(status, error)
    }

    /// Converts an error of Marathon.
    pub fn of(status: u16, error: ErrorBody) -> Self {
        let (message, violations) = match error.details {
            Some(ErrorDetails::Text(text)) => (format!("{} {text}", error.message), Vec::new()),
            Some(ErrorDetails::Violations(violations)) => (error.message, violations),
            None => (error.message, Vec::new()),
        };
        let locks = error.deployments.unwrap_or_default();
        Self {
            status,
            message,
            code: error.code,
            violations,
            locked_by: locks.into_iter().map(|lock| lock.id).collect(),
        }
    }

    /// The error message including its details, because a message such as "Invalid JSON" is not enough on its own.
    pub fn reason(&self) -> String {
        let details = |violation: &Violation| {
            let sentences = if violation.explanations.is_empty() {
                &violation.errors
            } else {
                &violation.explanations
            };
            sentences.join("; ")
        };
        let details: Vec<String> = self.violations.iter().map(details).collect();
        if details.is_empty() { self.message.clone() } else { details.join("; ") }
    }
}

impl From<FailedChange> for ConsoleError {
    fn from(FailedChange { status, message, .. }: FailedChange) -> Self {
        match status {
            400 => Self::Refused { message },
            403 => Self::Forbidden { message },
            _ => Self::Unavailable { reason: message },
        }
    }
}
