//! Jute, ZooKeeper's wire encoding. Numbers are big-endian. Strings, buffers and lists are length-prefixed.

pub(crate) mod reply;
pub(crate) mod request;

use std::sync::Arc;

use bytes::Bytes;

/// The opcodes of requests.
#[expect(missing_docs, reason = "the names are those of the protocol")]
pub mod opcode {
    pub const CREATE: i32 = 1;
    pub const DELETE: i32 = 2;
    pub const EXISTS: i32 = 3;
    pub const GET_DATA: i32 = 4;
    pub const SET_DATA: i32 = 5;
    pub const GET_ACL: i32 = 6;
    pub const SET_ACL: i32 = 7;
    pub const GET_CHILDREN: i32 = 8;
    pub const SYNC: i32 = 9;
    pub const PING: i32 = 11;
    pub const GET_CHILDREN2: i32 = 12;
    pub const CHECK: i32 = 13;
    pub const MULTI: i32 = 14;
    pub const CREATE2: i32 = 15;
    pub const RECONFIG: i32 = 16;
    pub const CHECK_WATCHES: i32 = 17;
    pub const REMOVE_WATCHES: i32 = 18;
    pub const CREATE_CONTAINER: i32 = 19;
    pub const CREATE_TTL: i32 = 21;
    pub const MULTI_READ: i32 = 22;
    pub const AUTH: i32 = 100;
    pub const SET_WATCHES: i32 = 101;
    pub const SASL: i32 = 102;
    pub const GET_EPHEMERALS: i32 = 103;
    pub const GET_ALL_CHILDREN_NUMBER: i32 = 104;
    pub const SET_WATCHES2: i32 = 105;
    pub const ADD_WATCH: i32 = 106;
    pub const WHO_AM_I: i32 = 107;
    pub const CREATE_SESSION: i32 = -10;
    pub const CLOSE_SESSION: i32 = -11;
}

/// Reads values from the front of a packet. Every method returns `None` if the packet is too short or malformed.
#[derive(Debug, Clone)]
pub struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.0.split_off(..N)?.try_into().ok()
    }

    /// Reads a boolean.
    pub fn bool(&mut self) -> Option<bool> {
        self.array().map(|[byte]| byte != 0)
    }

    /// Reads a 32-bit number.
    pub fn int(&mut self) -> Option<i32> {
        self.array().map(i32::from_be_bytes)
    }

    /// Reads a 64-bit number as unsigned.
    pub fn long(&mut self) -> Option<u64> {
        self.array().map(u64::from_be_bytes)
    }

    /// Reads a buffer, treating null as empty.
    pub fn buffer(&mut self) -> Option<&'a [u8]> {
        let length = self.length()?;
        self.0.split_off(..length)
    }

    /// Reads a buffer that may be null.
    pub(crate) fn data(&mut self) -> Option<Option<Bytes>> {
        let is_null = self.clone().int()? == -1;
        self.buffer().map(|bytes| (!is_null).then(|| Bytes::copy_from_slice(bytes)))
    }

    /// Reads a string, treating null as empty. Invalid UTF-8 becomes U+FFFD, which no valid path contains.
    pub fn string(&mut self) -> Option<Arc<str>> {
        self.buffer().map(|bytes| String::from_utf8_lossy(bytes).into())
    }

    /// Reads a list, treating null as empty. Allocates only for the items actually present, not the declared length.
    pub fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        (0..self.length()?).map(|_| item(self)).collect()
    }

    fn length(&mut self) -> Option<usize> {
        match self.int()? {
            -1 => Some(0),
            length => length.try_into().ok(),
        }
    }
}

/// Appends values to a packet.
#[derive(Debug)]
pub struct Writer<'a>(pub(crate) &'a mut Vec<u8>);

/// Appends a packet to `output`: its length, followed by whatever `write` writes.
pub fn packet(output: &mut Vec<u8>, write: impl FnOnce(&mut Writer<'_>)) {
    let start = output.len();
    write(Writer(output).int(0));
    let length = i32::try_from(output.len() - start - 4).unwrap_or(i32::MAX);
    output[start..start + 4].copy_from_slice(&length.to_be_bytes());
}

impl Writer<'_> {
    fn raw(&mut self, bytes: &[u8]) -> &mut Self {
        self.0.extend_from_slice(bytes);
        self
    }

    /// Writes a boolean.
    pub fn bool(&mut self, value: bool) -> &mut Self {
        self.raw(&[value.into()])
    }

    /// Writes a 32-bit number.
    pub fn int(&mut self, value: i32) -> &mut Self {
        self.raw(&value.to_be_bytes())
    }

    /// Writes a 64-bit number.
    pub fn long(&mut self, value: u64) -> &mut Self {
        self.raw(&value.to_be_bytes())
    }

    /// Writes a count, such as the length of a list.
    pub fn count(&mut self, value: impl TryInto<i32>) -> &mut Self {
        self.int(value.try_into().unwrap_or(i32::MAX))
    }

    /// Writes a buffer.
    pub fn buffer(&mut self, value: &[u8]) -> &mut Self {
        self.count(value.len()).raw(value)
    }

    /// Writes a buffer that may be null.
    pub(crate) fn data(&mut self, value: Option<&[u8]>) -> &mut Self {
        match value {
            Some(bytes) => self.buffer(bytes),
            None => self.int(-1),
        }
    }

    /// Writes a string.
    pub fn string(&mut self, value: &str) -> &mut Self {
        self.buffer(value.as_bytes())
    }

    /// Writes a list of strings.
    pub fn strings(&mut self, values: impl ExactSizeIterator<Item = impl AsRef<str>>) -> &mut Self {
        let count = values.len();
        values.fold(self.count(count), |writer, value| writer.string(value.as_ref()))
    }
}
