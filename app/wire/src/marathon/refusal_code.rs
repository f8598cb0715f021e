//! The codes of those refusals for which the original Marathon has only a sentence.

use std::fmt;

/// What is wrong, for a client that words it in its own way. In JSON it is a name, then perhaps a colon and a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RefusalCode<'a> {
    /// An id has characters that ids cannot have.
    InvalidId,
    /// The required member with this name is missing.
    Missing(&'a str),
    /// There is neither a command nor an image, or both `cmd` and `args`.
    NoCommand,
    /// Persistent volumes cannot be changed in this way.
    VolumesChanged,
    /// There is no secret with this path.
    SecretUnknown(&'a str),
    /// There is an app with this id already.
    AppExists(&'a str),
}

impl<'a> RefusalCode<'a> {
    /// `None` for an empty text, and for a code of a later version.
    pub fn parse(text: &'a str) -> Option<Self> {
        let (name, value) = text.split_once(':').unwrap_or((text, ""));
        Some(match name {
            "invalid_id" => Self::InvalidId,
            "missing" => Self::Missing(value),
            "no_command" => Self::NoCommand,
            "volumes_changed" => Self::VolumesChanged,
            "secret_unknown" => Self::SecretUnknown(value),
            "app_exists" => Self::AppExists(value),
            _ => return None,
        })
    }
}

impl fmt::Display for RefusalCode<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::InvalidId => f.write_str("invalid_id"),
            Self::Missing(name) => write!(f, "missing:{name}"),
            Self::NoCommand => f.write_str("no_command"),
            Self::VolumesChanged => f.write_str("volumes_changed"),
            Self::SecretUnknown(path) => write!(f, "secret_unknown:{path}"),
            Self::AppExists(id) => write!(f, "app_exists:{id}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::RefusalCode::{self, *};

    #[test]
    fn each_code_is_read_as_it_was_written() {
        let with_values = [Missing("id"), SecretUnknown("/a:b"), AppExists("/a")];
        for code in [InvalidId, NoCommand, VolumesChanged].into_iter().chain(with_values) {
            assert_eq!(RefusalCode::parse(&code.to_string()), Some(code));
        }
    }
}
