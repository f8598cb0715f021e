//! The stored form of a definition: its canonical JSON.
//!
//! New fields get their defaults when an older record is read. The record that contains the JSON is versioned.

use super::{Refusal, RunSpec, read};
use crate::render;

impl RunSpec {
    /// Serializes the definition for storage.
    pub fn to_record(&self) -> Vec<u8> {
        serde_json::to_vec(&render::definition(self))
            .expect("a definition has text keys and finite numbers only")
    }

    /// Parses a stored definition.
    ///
    /// # Errors
    /// If the bytes do not contain a valid definition.
    pub fn restore(record: &[u8]) -> Result<Self, Refusal> {
        // [`read`] gives better messages but is ten times slower, and every record is read at startup.
        match serde_json::from_slice(record) {
            Ok(posted) => Self::parse_known(posted),
            Err(_) => Self::parse_known(read(record)?),
        }
    }
}
