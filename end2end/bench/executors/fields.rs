//! Reads and writes single protobuf fields. Without optimisation, that is many times faster than whole messages.
//!
//! The order of fields does not matter, so a message can be its constant fields, encoded once, followed by the others.

use anyhow::{Context as _, Result};

/// The number of `value` in every kind of id.
pub(super) const ID_VALUE: u8 = 1;

/// The numbers of the fields of `TaskStatus`.
pub(super) mod status {
    pub(crate) const TASK_ID: u8 = 1;
    pub(crate) const STATE: u8 = 2;
    pub(crate) const AGENT_ID: u8 = 5;
    pub(crate) const SOURCE: u8 = 9;
    pub(crate) const UUID: u8 = 11;
}

const VARINT: u8 = 0;
const FIXED_64: u8 = 1;
const DELIMITED: u8 = 2;

/// Appends a message, a string or bytes. `number` is below 16.
pub(super) fn put(message: &mut Vec<u8>, number: u8, content: &[u8]) {
    message.push(number << 3 | DELIMITED);
    prost::encoding::encode_varint(content.len() as u64, message);
    message.extend_from_slice(content);
}

/// A message with one field. `number` is below 16.
pub(super) fn wrap(number: u8, content: &[u8]) -> Vec<u8> {
    let mut message = Vec::with_capacity(content.len() + 8);
    put(&mut message, number, content);
    message
}

/// A message with one value of an enum. `number` is below 16, and `value` below 128.
pub(super) fn choice(number: u8, value: i32) -> Vec<u8> {
    vec![number << 3 | VARINT, value.to_le_bytes()[0]]
}

/// The content of a field, if the message has it. That of a number is its encoding.
pub(super) fn get(mut message: &[u8], number: u8) -> Option<&[u8]> {
    loop {
        let key = varint(&mut message)?;
        let length = match key.to_le_bytes()[0] & 7 {
            VARINT => {
                let mut rest = message;
                varint(&mut rest)?;
                message.len() - rest.len()
            }
            FIXED_64 => 8,
            DELIMITED => varint(&mut message)?,
            _ => 4,
        };
        let (content, rest) = message.split_at_checked(length)?;
        if key >> 3 == usize::from(number) {
            return Some(content);
        }
        message = rest;
    }
}

/// Like [`get`], for a field that must be there.
pub(super) fn require(message: &[u8], number: u8) -> Result<&[u8]> {
    get(message, number).with_context(|| format!("no field {number} in {}", message.escape_ascii()))
}

/// The number that an encoded `TaskID` holds.
pub(super) fn task_number(id: &[u8]) -> Result<u32> {
    Ok(str::from_utf8(require(id, ID_VALUE)?)?.parse()?)
}

fn varint(bytes: &mut &[u8]) -> Option<usize> {
    let (mut value, mut shift) = (0, 0);
    while let [byte, rest @ ..] = *bytes {
        *bytes = rest;
        value |= usize::from(byte & 0x7f) << shift;
        if *byte < 0x80 {
            return Some(value);
        }
        shift += 7;
    }
    None
}
