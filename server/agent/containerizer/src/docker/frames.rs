//! Splits the engine's output stream into a container's `stdout` and `stderr`.
//!
//! Each frame has a header of eight bytes: the number of the stream, three zeros, and the length. The output of a
//! terminal comes without frames.
//!
//! Source: moby/moby: api/docs/v1.41.yaml (`ContainerAttach`, "Stream format").

use bytes::{Buf, Bytes, BytesMut};

/// Length of a frame's header.
const HEADER_LEN: usize = 8;

/// A chunk of `stdout` or `stderr`, or an error from the engine.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Piece {
    Stdout(Bytes),
    Stderr(Bytes),
    /// An error that stopped the engine from streaming. This is not container output.
    Failure(Bytes),
}

/// Received bytes that do not make a complete frame yet.
#[derive(Debug)]
pub(super) struct Frames {
    received: BytesMut,
    has_terminal: bool,
}

impl Frames {
    pub(super) fn new(has_terminal: bool) -> Self {
        Self { received: BytesMut::new(), has_terminal }
    }

    pub(super) fn feed(&mut self, bytes: &[u8]) {
        self.received.extend_from_slice(bytes);
    }
}

impl Iterator for Frames {
    type Item = Piece;

    /// The next complete frame; `None` until more bytes have arrived.
    fn next(&mut self) -> Option<Piece> {
        if self.has_terminal {
            let all = self.received.split().freeze();
            return (!all.is_empty()).then_some(Piece::Stdout(all));
        }
        let header: [u8; HEADER_LEN] = self.received.get(..HEADER_LEN)?.try_into().ok()?;
        let length = u32::from_be_bytes([header[4], header[5], header[6], header[7]]);
        let length = usize::try_from(length).ok()?;
        if self.received.len() - HEADER_LEN < length {
            return None;
        }
        self.received.advance(HEADER_LEN);
        let bytes = self.received.split_to(length).freeze();
        Some(match header[0] {
            0 | 1 => Piece::Stdout(bytes),
            2 => Piece::Stderr(bytes),
            _ => Piece::Failure(bytes),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_reassembled_from_chunks_of_any_size() {
        let stream = b"\x01\0\0\0\0\0\0\x03one\x02\0\0\0\0\0\0\x02no\x03\0\0\0\0\0\0\x04torn";
        for size in [1, 3, 7, stream.len()] {
            let mut frames = Frames::new(false);
            let mut pieces = Vec::new();
            for part in stream.chunks(size) {
                frames.feed(part);
                pieces.extend(frames.by_ref());
            }
            let (out, err) = (Bytes::from_static(b"one"), Bytes::from_static(b"no"));
            let failure = Piece::Failure(Bytes::from_static(b"torn"));
            assert_eq!(pieces, [Piece::Stdout(out), Piece::Stderr(err), failure], "{size}");
        }
    }

    #[test]
    fn a_terminal_has_no_frames() {
        let mut frames = Frames::new(true);
        frames.feed(b"\x01\x02x");
        assert_eq!(frames.next(), Some(Piece::Stdout(Bytes::from_static(b"\x01\x02x"))));
        assert_eq!(frames.next(), None);
    }
}
