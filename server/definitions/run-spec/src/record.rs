//! A definition is stored as its canonical JSON.
//!
//! A field that the record lacks gets its default.

use super::{InvalidDefinition, RunSpec, read};
use crate::render;

impl RunSpec {
    /// Serializes the definition for storage.
    pub fn to_record(&self) -> Vec<u8> {
        render::pod_definition(self)
            .map_or_else(
                || serde_json::to_vec(&render::whole_definition(self)),
                |it| serde_json::to_vec(&it),
            )
            .expect("a definition has only string keys and finite numbers")
    }

    /// Parses a stored definition.
    ///
    /// # Errors
    /// If the bytes do not contain a valid definition.
    pub fn restore(record: &[u8]) -> Result<Self, InvalidDefinition> {
        // Inside a string the quotes would be escaped, and no label or variable of an app has a list as its value.
        if str::from_utf8(record).is_ok_and(|text| text.contains(r#""containers":["#)) {
            return Self::assemble_pod(read(record)?);
        }
        // Try plain `serde_json` first. [`read`] gives better error messages, but it is ten times slower, which matters
        // because every record is parsed at startup.
        match serde_json::from_slice(record) {
            Ok(posted) => Self::parse_without_limits(posted),
            Err(_) => Self::parse_without_limits(read(record)?),
        }
    }
}
