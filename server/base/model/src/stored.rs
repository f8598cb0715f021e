//! Decodes records in postcard's format, with errors that an operator can read.

use std::convert::Infallible;

use postcard::{DecodeError, DeserializerError, UnexpectedEnd};
use serde::Deserialize;

/// Why bytes are not the value that they should hold.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Undecodable {
    /// Bytes are missing.
    #[error("the data ends in the middle of a value")]
    Truncated,
    /// With the decoder's own words.
    #[error("the data holds an invalid value: {0}")]
    Invalid(String),
}

impl From<DeserializerError<UnexpectedEnd, Infallible>> for Undecodable {
    fn from(error: DeserializerError<UnexpectedEnd, Infallible>) -> Self {
        if matches!(error, DeserializerError::Decode(DecodeError::Pop(_))) {
            Self::Truncated
        } else {
            Self::Invalid(error.to_string())
        }
    }
}

/// Decodes the value at the start of `bytes`.
///
/// # Errors
/// If they are cut off, or hold something else.
pub fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, Undecodable> {
    Ok(postcard::from_bytes(bytes)?)
}

/// Like [`decode`], and also returns the bytes after the value.
///
/// # Errors
/// As for [`decode`].
pub fn decode_first<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<(T, &'a [u8]), Undecodable> {
    Ok(postcard::take_from_bytes(bytes)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PathId;

    #[test]
    fn an_error_says_what_is_wrong_with_the_bytes() {
        assert_eq!(decode::<PathId>(b"\x04/a"), Err(Undecodable::Truncated));
        let invalid = decode::<PathId>(b"\x02/A").unwrap_err().to_string();
        assert!(invalid.contains("`/A` is not a path id"), "{invalid}");
    }
}
