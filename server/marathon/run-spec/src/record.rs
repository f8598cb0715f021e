//! An app definition is stored as its canonical JSON.
//!
//! If an older record lacks a field, the field gets its default. The JSON needs no format version of its own, because
//! the enclosing record has one.

use super::{InvalidDefinition, RunSpec, read};
use crate::render;

impl RunSpec {
    /// Serializes the definition for storage.
    pub fn to_record(&self) -> Vec<u8> {
        serde_json::to_vec(&render::definition(self))
            .expect("a definition has only string keys and finite numbers")
    }

    /// Parses a stored definition.
    ///
    /// # Errors
    /// If the bytes do not contain a valid definition.
    pub fn restore(record: &[u8]) -> Result<Self, InvalidDefinition> {
        // Try plain `serde_json` first. [`read`] gives better error messages, but it is ten times slower, which matters
        // because every record is parsed at startup.
        match serde_json::from_slice(record) {
            Ok(posted) => Self::parse_without_limits(posted),
            Err(_) => Self::parse_without_limits(read(record)?),
        }
    }
}
