//! The two encodings of what is stored, with errors that an operator can read.
//!
//! The records of the cores are MessagePack, with fields and variants by name. A reader skips a field that it does not
//! know, and a missing one is `None` or its `#[serde(default)]`, so a record can gain such a field without a migration.
//!
//! The log, its snapshots and the messages between masters are postcard, which is smaller and goes by position.

use std::convert::Infallible;

use postcard::{DecodeError, DeserializerError, UnexpectedEnd};
use rmp_serde::decode::Error as RecordError;
use serde::{Deserialize, Serialize};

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

/// A record that says all by being there.
#[derive(Debug, Serialize, Deserialize)]
pub struct Mark {}

/// Encodes a record of a core.
///
/// # Panics
/// If `value` has no named fields, and so could never gain one.
pub fn to_record(value: &impl Serialize) -> Vec<u8> {
    let bytes = rmp_serde::to_vec_named(value).expect("a record can always be written to memory");
    assert!(is_record(&bytes), "a record must be a struct");
    bytes
}

/// Whether `bytes` begin as those of [`to_record`] do: with a map.
pub fn is_record(bytes: &[u8]) -> bool {
    matches!(bytes.first(), Some(0x80..=0x8f | 0xde | 0xdf))
}

/// The reverse of [`to_record`].
///
/// # Errors
/// If the bytes are cut off, or hold something else.
pub fn from_record<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, Undecodable> {
    rmp_serde::from_slice(bytes).map_err(|error| {
        if matches!(error, RecordError::InvalidMarkerRead(_) | RecordError::InvalidDataRead(_)) {
            Undecodable::Truncated
        } else {
            Undecodable::Invalid(error.to_string())
        }
    })
}

/// Decodes the postcard value at the start of `bytes`.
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

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Earlier {
        app: PathId,
        inner: Vec<Earlier>,
    }

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Later {
        note: Option<String>,
        app: PathId,
        #[serde(default)]
        ports: Vec<u16>,
        inner: Vec<Later>,
    }

    #[test]
    fn a_record_decodes_with_an_unknown_and_without_an_optional_field_at_any_depth() {
        let app = || PathId::parse("/a").unwrap();
        let earlier = Earlier { app: app(), inner: vec![Earlier { app: app(), inner: vec![] }] };
        let later = |note: Option<&str>, ports: &[u16]| {
            let with = |inner| Later {
                note: note.map(str::to_owned),
                app: app(),
                ports: ports.to_vec(),
                inner,
            };
            with(vec![with(vec![])])
        };
        assert_eq!(from_record(&to_record(&earlier)), Ok(later(None, &[])));
        assert_eq!(from_record(&to_record(&later(Some("new"), &[80]))), Ok(earlier));
    }

    #[test]
    fn an_error_says_what_is_wrong_with_a_record() {
        assert_eq!(from_record::<Earlier>(b"\x82\xa3app\xa2/"), Err(Undecodable::Truncated));
        let missing = from_record::<Earlier>(&to_record(&Mark {})).unwrap_err().to_string();
        assert!(missing.contains("missing field `app`"), "{missing}");
    }

    #[test]
    fn an_error_says_what_is_wrong_with_the_bytes() {
        assert_eq!(decode::<PathId>(b"\x04/a"), Err(Undecodable::Truncated));
        let invalid = decode::<PathId>(b"\x02/A").unwrap_err().to_string();
        assert!(invalid.contains("`/A` is not a path id"), "{invalid}");
    }
}
