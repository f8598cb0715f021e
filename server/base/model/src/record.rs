//! Durable writes that the state machines request, and the numbers that identify leaders and requests.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// One durable change in the `platform` namespace: writes a record, or deletes it when `value` is `None`.
///
/// Missing parents are created. All writes of a batch become one log entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordWrite {
    /// Absolute path with `/` between the segments, such as `/master/agents/<agent id>`.
    pub path: String,
    /// The new content, at most 1 MiB; `None` deletes the record (no error when it does not exist).
    pub value: Option<Bytes>,
}

impl RecordWrite {
    /// Writes `value` to the record at `path`.
    pub fn put(path: impl Into<String>, value: impl Into<Bytes>) -> Self {
        Self { path: path.into(), value: Some(value.into()) }
    }

    /// Writes `value` in the encoding of [`crate::stored::to_record`].
    pub fn of(path: &impl ToString, value: &impl Serialize) -> Self {
        Self::put(path.to_string(), crate::stored::to_record(value))
    }

    /// Deletes the record at `path`.
    pub fn delete(path: impl Into<String>) -> Self {
        Self { path: path.into(), value: None }
    }
}

/// Fencing token of a leader: the czxid of its election znode. Every later leader has a higher token.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Epoch(pub u64);

/// Identifies a request within a process, so that the response effect can be matched to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u64);
