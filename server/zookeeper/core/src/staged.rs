//! The chunks of a change that is too large for one log entry. The chunks are staged (held) here until the change's
//! final write arrives.
//!
//! Staged chunks are replicated, but are invisible to all readers. They are dropped in three cases: when the final
//! write is applied or refused, when the session confirms that it has received the write's outcome, and when the
//! session is closed.

use std::sync::Arc;

use bytes::Bytes;
use imbl::OrdMap;
use model::RecordWrite;
use serde::{Deserialize, Serialize};

/// Maximum number of bytes that one session may stage, which limits the size of one atomic change.
pub const MAX_STAGED_BYTES: u64 = 64 << 20;

/// The staged chunks of one write.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Staged {
    chunks: OrdMap<u32, Arc<[RecordWrite]>>,
    bytes: u64,
}

impl Staged {
    /// Adds a chunk. A repeated chunk is ignored.
    pub(crate) fn add(&mut self, index: u32, records: &[RecordWrite]) {
        if !self.chunks.contains_key(&index) {
            self.chunks.insert(index, records.into());
            self.bytes += bytes_of(records);
        }
    }

    /// Whether the staged chunks are exactly those numbered `0..count`.
    pub(crate) fn is_complete(&self, count: u32) -> bool {
        self.chunks.keys().copied().eq(0..count)
    }

    /// All staged records, in chunk order.
    pub(crate) fn records(&self) -> impl Iterator<Item = &RecordWrite> {
        self.chunks.values().flat_map(|chunk| chunk.iter())
    }

    /// Total size of the paths and values in bytes.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }
}

/// Total size of the paths and values of `records` in bytes.
pub(crate) fn bytes_of(records: &[RecordWrite]) -> u64 {
    let bytes = |write: &RecordWrite| write.path.len() + write.value.as_ref().map_or(0, Bytes::len);
    records.iter().map(|write| u64::try_from(bytes(write)).unwrap_or(u64::MAX)).sum()
}
