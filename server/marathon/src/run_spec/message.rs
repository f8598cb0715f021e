//! Validation messages: the original Marathon's machine-readable error, plus a human-readable explanation.

use std::fmt::Display;

/// Longest piece of client input, in characters, that an explanation quotes.
const QUOTED: usize = 80;

/// A validation error, without its path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// Marathon's error message or key, such as `error.min`.
    pub(super) error: String,
    /// A human-readable explanation; `None` if the error is self-explanatory.
    pub(super) explanation: Option<String>,
}

impl Message {
    /// Pairs one of Marathon's error messages with a human-readable explanation.
    pub fn explained(error: impl Into<String>, explanation: impl Into<String>) -> Self {
        Self { error: error.into(), explanation: Some(explanation.into()) }
    }

    pub(super) fn too_small(least: impl Display, found: impl Display) -> Self {
        Self::explained("error.min", format!("must be at least {least}, got {found}"))
    }

    pub(super) fn too_large(most: impl Display, found: impl Display) -> Self {
        Self::explained("error.max", format!("must be at most {most}, got {found}"))
    }

    pub(super) fn empty() -> Self {
        Self::explained("error.minLength", "must not be empty")
    }

    /// The error for a value that does not match its pattern. `rule` describes the pattern in words.
    pub(super) fn no_match(rule: &str, found: &str) -> Self {
        Self::explained("error.pattern", format!("must be {rule}, got {}", quoted(found)))
    }

    pub(super) fn unknown_word(known: &[&str], found: &str) -> Self {
        let known = known.join(", ");
        let explanation = format!("must be one of {known}, got {}", quoted(found));
        Self::explained("error.unknown.enum.literal", explanation)
    }

    pub(super) fn missing(name: &str) -> Self {
        Self::explained(format!("'{name}' is undefined on object"), format!("`{name}` is missing"))
    }
}

impl From<&str> for Message {
    fn from(error: &str) -> Self {
        error.to_owned().into()
    }
}

impl From<String> for Message {
    fn from(error: String) -> Self {
        Self { error, explanation: None }
    }
}

fn quoted(text: &str) -> String {
    if text.chars().nth(QUOTED).is_none() {
        return format!("`{text}`");
    }
    let beginning: String = text.chars().take(QUOTED).collect();
    format!("`{beginning}…`")
}
