//! Tests the data formats with examples.
//!
//! The examples in `golden/` describe a fictitious cluster: a master `master1`, an agent `node1`, a framework
//! `marathon` that uses HTTP, a running task `web` and a completed task `batch`. JSON documents are compared as parsed
//! values, because the order of members does not matter.

mod v0;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// Parses the document as a `T`, and checks that serialising it gives the same document.
fn assert_round_trip<T: DeserializeOwned + Serialize>(document: &str) -> T {
    let read: T = serde_json::from_str(document).expect("the document must match the type");
    let expected: Value = serde_json::from_str(document).expect("the document must be valid JSON");
    let written = serde_json::to_value(&read).expect("the value must be serialisable");
    assert_eq!(written, expected);
    read
}
