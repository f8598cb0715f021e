//! Validation messages: the original Marathon's machine-readable error, plus a human-readable explanation.

use std::fmt::Display;

use wire::marathon::RefusalCode;

/// Longest piece of client input, in characters, that an explanation quotes.
const MAX_QUOTED_CHARS: usize = 80;

/// A validation error, without its path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// Marathon's error message or key, such as `error.min`.
    pub(super) error: String,
    /// A human-readable explanation; `None` if the error is self-explanatory.
    pub(super) explanation: Option<String>,
    /// For clients that word it in their own way, if `error` is no key.
    pub(super) code: Option<String>,
}

impl Message {
    /// Pairs one of Marathon's error messages with a human-readable explanation.
    pub fn explained(error: impl Into<String>, explanation: impl Into<String>) -> Self {
        Self { error: error.into(), explanation: Some(explanation.into()), code: None }
    }

    /// The same with a code.
    #[must_use]
    pub fn coded(self, code: RefusalCode<'_>) -> Self {
        Self { code: Some(code.to_string()), ..self }
    }

    /// The error for a number below `min`.
    pub fn too_small(min: impl Display, actual: impl Display) -> Self {
        Self::explained("error.min", format!("must be at least {min}, got {actual}"))
    }

    pub(super) fn too_large(max: impl Display, actual: impl Display) -> Self {
        Self::explained("error.max", format!("must be at most {max}, got {actual}"))
    }

    pub(super) fn empty() -> Self {
        Self::explained("error.minLength", "must not be empty")
    }

    /// The error for a value that does not match its pattern. `rule` describes the pattern in words.
    pub fn no_match(rule: &str, actual: &str) -> Self {
        Self::explained("error.pattern", format!("must be {rule}, got {}", quoted(actual)))
    }

    pub(super) fn not_one_of(allowed: &[&str], actual: &str) -> Self {
        let allowed = allowed.join(", ");
        let explanation = format!("must be one of {allowed}, got {}", quoted(actual));
        Self::explained("error.unknown.enum.literal", explanation)
    }

    /// The error for a required field that is absent.
    pub fn missing(name: &str) -> Self {
        Self::explained(format!("'{name}' is undefined on object"), format!("`{name}` is missing"))
            .coded(RefusalCode::Missing(name))
    }
}

impl From<&str> for Message {
    fn from(error: &str) -> Self {
        error.to_owned().into()
    }
}

impl From<String> for Message {
    fn from(error: String) -> Self {
        Self { error, explanation: None, code: None }
    }
}

fn quoted(text: &str) -> String {
    if text.chars().nth(MAX_QUOTED_CHARS).is_none() {
        return format!("`{text}`");
    }
    let prefix: String = text.chars().take(MAX_QUOTED_CHARS).collect();
    format!("`{prefix}…`")
}
