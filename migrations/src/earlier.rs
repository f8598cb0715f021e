//! What the records up to format 24 had in common.

use model::stored;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub(crate) type Outcome<T> = Result<T, Box<dyn std::error::Error>>;

/// Milliseconds since 1970.
pub(crate) type Time = i64;

/// Declares types that are read by position and written by name.
macro_rules! earlier {
    ($($item:item)*) => {
        $(#[derive(serde::Serialize, serde::Deserialize)] $item)*
    };
}

#[derive(Deserialize)]
enum Versioned<T> {
    V1(T),
}

/// Reads a record of its first version, and returns it with the bytes that later releases have put behind it.
pub(crate) fn with_rest<'a, T: Deserialize<'a>>(value: &'a [u8]) -> Outcome<(T, &'a [u8])> {
    let (Versioned::V1(record), rest) = stored::decode_first(value)?;
    Ok((record, rest))
}

pub(crate) fn read<'a, T: Deserialize<'a>>(value: &'a [u8]) -> Outcome<T> {
    Ok(with_rest(value)?.0)
}

/// Converts a record that has the same fields today.
pub(crate) fn same<'a, T: Deserialize<'a> + Serialize>(value: &'a [u8]) -> Outcome<Vec<u8>> {
    Ok(stored::to_record(&read::<T>(value)?))
}

/// Converts a record that was the text of a JSON object.
pub(crate) fn json(value: &[u8]) -> Outcome<Vec<u8>> {
    let object: serde_json::Map<String, Value> = serde_json::from_str(read(value)?)?;
    Ok(stored::to_record(&object))
}
