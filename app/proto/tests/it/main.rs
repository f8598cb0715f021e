//! Tests the messages with examples and with arbitrary messages.
//!
//! The examples in `golden/` describe a fictitious cluster: a master `master1`, an agent `node1`, a framework
//! `marathon` that uses HTTP, a running task `web` and a completed task `batch`. JSON documents are compared as parsed
//! values, because the order of members does not matter.

mod arbitrary;
mod executor;
mod json_rules;
mod link;
mod roundtrip;
mod scheduler;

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

/// Splits a golden stream into its records.
fn records(stream: &[u8]) -> Vec<String> {
    let mut decoder = proto::recordio::Decoder::new(10_000);
    decoder.feed(stream);
    let mut records = Vec::new();
    while let Some(record) = decoder.next_frame().expect("the stream must be valid RecordIO") {
        records.push(String::from_utf8(record.to_vec()).expect("the record must be UTF-8"));
    }
    assert!(decoder.is_between_frames());
    records
}
