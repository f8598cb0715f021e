//! RecordIO, the framing of the v1 event streams and of the agent link.
//!
//! A record consists of its length in bytes as a decimal number, a newline, and the payload. There is no separator
//! between records, and record boundaries are independent of HTTP chunks. This module does no I/O: the caller feeds in
//! bytes and takes out complete records.
//!
//! Source: apache/mesos: 3rdparty/stout/include/stout/recordio.hpp.

use bytes::{Buf, Bytes, BytesMut};
use thiserror::Error;

/// Why a stream is not valid RecordIO. Nothing more can be read from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum Malformed {
    /// The length header does not have the required form: decimal digits followed by a newline.
    #[error(
        "a record must start with its length in decimal digits and a newline, but byte {found:#04x} was found"
    )]
    Length {
        /// The first invalid byte.
        found: u8,
    },
    /// The record exceeds the reader's limit.
    #[error("the length of a record exceeds the limit of {limit} bytes")]
    TooLong {
        /// Maximum size of a record in bytes.
        limit: usize,
    },
}

/// Encodes a record: `{}` becomes `2\n{}`.
pub fn encode(record: &[u8]) -> Bytes {
    let mut frame = BytesMut::new();
    encode_into(record, &mut frame);
    frame.freeze()
}

/// Appends an encoded record to a buffer.
pub fn encode_into(record: &[u8], buffer: &mut BytesMut) {
    let length = record.len().to_string();
    buffer.reserve(length.len() + 1 + record.len());
    buffer.extend_from_slice(length.as_bytes());
    buffer.extend_from_slice(b"\n");
    buffer.extend_from_slice(record);
}

/// Splits a byte stream into records.
///
/// After a [`Malformed`] error, the decoder keeps returning that error, because the start of the next record cannot be
/// found.
#[derive(Debug)]
pub struct Decoder {
    buffer: BytesMut,
    /// Length of the current record, if its header has been read.
    expected: Option<usize>,
    limit: usize,
    broken: Option<Malformed>,
}

impl Decoder {
    /// Creates a decoder that rejects records of more than `limit` bytes.
    pub fn new(limit: usize) -> Self {
        Self { buffer: BytesMut::new(), expected: None, limit, broken: None }
    }

    /// Adds the next bytes of the stream.
    pub fn feed(&mut self, bytes: &[u8]) {
        if self.broken.is_none() {
            self.buffer.extend_from_slice(bytes);
        }
    }

    /// Returns the next record; `None` if more bytes are needed.
    ///
    /// # Errors
    ///
    /// Returns [`Malformed`] if the stream is not valid RecordIO or a record exceeds the limit.
    pub fn next_frame(&mut self) -> Result<Option<Bytes>, Malformed> {
        if let Some(malformed) = self.broken {
            return Err(malformed);
        }
        let length = match self.expected {
            Some(length) => length,
            None => match self.parse_header() {
                Ok(Some(length)) => length,
                Ok(None) => return Ok(None),
                Err(malformed) => {
                    self.buffer = BytesMut::new();
                    self.broken = Some(malformed);
                    return Err(malformed);
                }
            },
        };
        if self.buffer.len() < length {
            self.expected = Some(length);
            self.buffer.reserve(length - self.buffer.len());
            return Ok(None);
        }
        self.expected = None;
        Ok(Some(self.buffer.split_to(length).freeze()))
    }

    /// Whether the stream is at a record boundary and can therefore end cleanly.
    pub fn is_between_frames(&self) -> bool {
        self.broken.is_none() && self.expected.is_none() && self.buffer.is_empty()
    }

    /// Parses a record's length header. Returns `None` until the terminating newline has arrived.
    ///
    /// Invalid headers are rejected even before the newline arrives.
    fn parse_header(&mut self) -> Result<Option<usize>, Malformed> {
        let too_long = Malformed::TooLong { limit: self.limit };
        let mut length: usize = 0;
        for (index, &byte) in self.buffer.iter().enumerate() {
            match byte {
                b'0'..=b'9' => {
                    let digit = usize::from(byte - b'0');
                    length = length
                        .checked_mul(10)
                        .and_then(|length| length.checked_add(digit))
                        .filter(|&length| length <= self.limit)
                        .ok_or(too_long)?;
                    // Without this limit, a header of leading zeros could grow forever.
                    if index >= 20 {
                        return Err(Malformed::Length { found: byte });
                    }
                }
                b'\n' if index > 0 => {
                    self.buffer.advance(index + 1);
                    return Ok(Some(length));
                }
                found => return Err(Malformed::Length { found }),
            }
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Feeds the pieces one by one, and takes out every record as soon as it is complete.
    fn frames<'a>(pieces: impl IntoIterator<Item = &'a [u8]>) -> Result<Vec<Bytes>, Malformed> {
        let mut decoder = Decoder::new(1_000);
        let mut frames = Vec::new();
        for piece in pieces {
            decoder.feed(piece);
            while let Some(frame) = decoder.next_frame()? {
                frames.push(frame);
            }
        }
        assert!(decoder.is_between_frames());
        Ok(frames)
    }

    #[test]
    fn a_heartbeat_is_framed_as_in_the_documentation() {
        assert_eq!(encode(br#"{"type":"HEARTBEAT"}"#), "20\n{\"type\":\"HEARTBEAT\"}");
    }

    #[test]
    fn a_record_may_be_empty() {
        assert_eq!(frames([b"0\n0\n1\na".as_slice()]), Ok(vec!["".into(), "".into(), "a".into()]));
    }

    #[test]
    fn a_non_numeric_length_is_rejected() {
        for (header, found) in [("x\n", b'x'), ("-1\n", b'-'), ("\n", b'\n'), ("1 \n", b' ')] {
            let mut decoder = Decoder::new(1_000);
            decoder.feed(header.as_bytes());
            assert_eq!(decoder.next_frame(), Err(Malformed::Length { found }), "header {header:?}");
        }
    }

    #[test]
    fn an_oversized_record_is_rejected_before_it_is_buffered() {
        for header in ["1001", "99999999999999999999999999999999"] {
            let mut decoder = Decoder::new(1_000);
            decoder.feed(header.as_bytes());
            assert_eq!(decoder.next_frame(), Err(Malformed::TooLong { limit: 1_000 }));
        }
    }

    #[test]
    fn a_header_of_endless_zeros_is_rejected() {
        let mut decoder = Decoder::new(1_000);
        decoder.feed(&[b'0'; 64]);
        assert_eq!(decoder.next_frame(), Err(Malformed::Length { found: b'0' }));
    }

    #[test]
    fn the_decoder_keeps_failing_after_an_error() {
        let mut decoder = Decoder::new(1_000);
        decoder.feed(b"?");
        assert_eq!(decoder.next_frame(), Err(Malformed::Length { found: b'?' }));
        decoder.feed(b"1\na");
        assert_eq!(decoder.next_frame(), Err(Malformed::Length { found: b'?' }));
        assert!(!decoder.is_between_frames());
    }

    #[test]
    fn a_stream_truncated_mid_record_is_detected() {
        let mut decoder = Decoder::new(1_000);
        decoder.feed(b"3\nab");
        assert_eq!(decoder.next_frame(), Ok(None));
        assert!(!decoder.is_between_frames());
    }

    proptest! {
        #[test]
        fn any_split_of_the_bytes_gives_the_same_frames(
            records in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..40), 0..8),
            sizes in prop::collection::vec(1_usize..20, 1..20),
        ) {
            let mut stream = BytesMut::new();
            for record in &records {
                encode_into(record, &mut stream);
            }
            let mut pieces = Vec::new();
            let mut rest = stream.as_ref();
            for size in sizes.iter().cycle() {
                if rest.is_empty() {
                    break;
                }
                let (piece, after) = rest.split_at(rest.len().min(*size));
                pieces.push(piece);
                rest = after;
            }
            let expected: Vec<Bytes> = records.into_iter().map(Bytes::from).collect();
            prop_assert_eq!(frames([stream.as_ref()]), Ok(expected.clone()));
            prop_assert_eq!(frames(pieces), Ok(expected));
        }

        #[test]
        fn the_decoder_never_panics_or_exceeds_its_limit(
            bytes in prop::collection::vec(prop_oneof![Just(b'\n'), b'0'..=b'9', any::<u8>()], 0..200),
        ) {
            let mut decoder = Decoder::new(50);
            decoder.feed(&bytes);
            while let Ok(Some(frame)) = decoder.next_frame() {
                prop_assert!(frame.len() <= 50);
            }
        }
    }
}
