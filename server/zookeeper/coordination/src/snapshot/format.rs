//! The snapshot file format: a header followed by checksummed frames. The last frame is an end marker.
//!
//! ```text
//! header  24 bytes  "EKDNSNAP" | format u32 | cluster u64 | crc u32
//! frame             payload length u32 | length crc u32 | payload crc u32 | payload
//! payload           kind u8 | postcard: 1 position in the log, 2 pieces of the state, 3 end and number of pieces
//! ```
//! All numbers are little-endian. Checksums are seeded with the cluster's id and the frame's number, so a
//! missing, repeated or moved frame is detected. Neither the writer nor the reader holds more than one frame
//! in memory.

use std::io::{self, Read, Write};
use std::path::Path;

use model::stored;
use openraft::type_config::alias::{LogIdOf, StoredMembershipOf};
use serde::{Deserialize, Serialize};
use zookeeper_core::{Restorer, Stored};

use crate::log::{LogError, Seed};
use crate::raft::{Image, TypeConfig};

/// The newest snapshot format that this version can read. This version also writes that format.
const FORMAT: u32 = model::formats::SNAPSHOT_FILE;
const MAGIC: &[u8; 8] = b"EKDNSNAP";
const HEADER: usize = 24;
const FRAME_HEADER: usize = 12;
/// The state is written in frames. Once a frame reaches this many bytes, a new frame is started.
const FRAME: usize = 256 << 10;

const POSITION: u8 = 1;
const PIECES: u8 = 2;
const END: u8 = 3;

/// The position of the state in the log.
#[derive(Serialize, Deserialize)]
struct Position {
    applied: Option<LogIdOf<TypeConfig>>,
    membership: StoredMembershipOf<TypeConfig>,
}

/// Writes numbered frames.
struct Frames<W> {
    out: W,
    cluster: u64,
    number: u64,
}

impl<W: Write> Frames<W> {
    fn put(&mut self, payload: &[u8]) -> io::Result<()> {
        let seed = Seed { cluster: self.cluster, segment: self.number };
        let length = u32::try_from(payload.len()).map_err(io::Error::other)?.to_le_bytes();
        self.out.write_all(&length)?;
        self.out.write_all(&seed.checksum(&[&length]).to_le_bytes())?;
        self.out.write_all(&seed.checksum(&[payload]).to_le_bytes())?;
        self.out.write_all(payload)?;
        self.number += 1;
        Ok(())
    }
}

fn encoded(kind: u8, value: &impl Serialize) -> io::Result<Vec<u8>> {
    let mut frame = vec![kind];
    postcard::to_extend(value, &mut frame).map_err(io::Error::other)?;
    Ok(frame)
}

/// Writes `image` in the snapshot format. `check_cancelled` is called before each full frame and can abort the write by
/// returning an error.
pub(crate) fn write(
    image: &Image,
    cluster: u64,
    mut out: impl Write,
    mut check_cancelled: impl FnMut() -> io::Result<()>,
) -> io::Result<()> {
    let mut header = Vec::with_capacity(HEADER);
    header.extend(MAGIC);
    header.extend(FORMAT.to_le_bytes());
    header.extend(cluster.to_le_bytes());
    header.extend(header_checksum(&header).to_le_bytes());
    out.write_all(&header)?;
    let mut frames = Frames { out, cluster, number: 0 };
    let position = Position { applied: image.applied, membership: image.membership.clone() };
    frames.put(&encoded(POSITION, &position)?)?;
    let mut payload = vec![PIECES];
    let mut count: u64 = 0;
    for piece in image.state.pieces() {
        postcard::to_extend(&piece, &mut payload).map_err(io::Error::other)?;
        count += 1;
        if payload.len() >= FRAME {
            check_cancelled()?;
            frames.put(&payload)?;
            payload.truncate(1);
        }
    }
    if payload.len() > 1 {
        frames.put(&payload)?;
    }
    frames.put(&encoded(END, &count)?)?;
    frames.out.flush()
}

/// The header's checksum. Unlike frame checksums, it is not seeded with the cluster id, because the header itself
/// contains that id.
fn header_checksum(header: &[u8]) -> u32 {
    Seed { cluster: 0, segment: 0 }.checksum(&[header])
}

/// Reads an image that was written by [`write()`], and checks that no data follows it.
pub(crate) fn read(path: &Path, cluster: u64, input: impl Read) -> Result<Image, LogError> {
    let mut reader = Reader { path, cluster, input, offset: 0, number: 0 };
    reader.header()?;
    let position: Position = match reader.frame()?.split_first() {
        Some((&POSITION, body)) => reader.decode(body)?,
        _ => return Err(reader.damaged("the first frame has no log position")),
    };
    let mut restoring = Restorer::default();
    let mut count: u64 = 0;
    loop {
        let payload = reader.frame()?;
        match payload.split_first() {
            Some((&PIECES, mut body)) => {
                while !body.is_empty() {
                    let (piece, rest) = stored::decode_first::<Stored>(body)
                        .map_err(|error| reader.damaged(format!("invalid state data: {error}")))?;
                    restoring.take(piece).map_err(|error| reader.damaged(error))?;
                    count += 1;
                    body = rest;
                }
            }
            Some((&END, body)) if reader.decode::<u64>(body)? == count => break,
            _ => return Err(reader.damaged("unknown frame type, or missing state data")),
        }
    }
    reader.end()?;
    let state = restoring.finish().map_err(|error| reader.damaged(error))?;
    Ok(Image { state, applied: position.applied, membership: position.membership })
}

struct Reader<'a, R> {
    path: &'a Path,
    cluster: u64,
    input: R,
    /// Offset of the frame that is being read.
    offset: u64,
    number: u64,
}

impl<R: Read> Reader<'_, R> {
    fn damaged(&self, what: impl std::fmt::Display) -> LogError {
        LogError::Damaged {
            path: self.path.to_owned(),
            offset: self.offset,
            what: what.to_string(),
        }
    }

    fn fill(&mut self, bytes: &mut [u8]) -> Result<(), LogError> {
        self.input.read_exact(bytes).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => self.damaged("the file ends too early"),
            _ => LogError::io("read", self.path)(error),
        })
    }

    fn header(&mut self) -> Result<(), LogError> {
        let mut header = [0; HEADER];
        self.fill(&mut header)?;
        let [magic @ .., f0, f1, f2, f3, c0, c1, c2, c3, c4, c5, c6, c7, s0, s1, s2, s3] = header;
        let is_valid = magic == *MAGIC
            && u32::from_le_bytes([s0, s1, s2, s3]) == header_checksum(&header[..HEADER - 4]);
        if !is_valid {
            return Err(self.damaged("there is no valid snapshot header here"));
        }
        let found = u32::from_le_bytes([f0, f1, f2, f3]);
        if found > FORMAT {
            let path = self.path.to_owned();
            return Err(LogError::NewerFormat { path, offset: 0, found, known: FORMAT });
        }
        if u64::from_le_bytes([c0, c1, c2, c3, c4, c5, c6, c7]) != self.cluster {
            return Err(self.damaged("it belongs to another cluster"));
        }
        self.offset = HEADER as u64;
        Ok(())
    }

    fn frame(&mut self) -> Result<Vec<u8>, LogError> {
        let seed = Seed { cluster: self.cluster, segment: self.number };
        let mut header = [0; FRAME_HEADER];
        self.fill(&mut header)?;
        let [l0, l1, l2, l3, h0, h1, h2, h3, p0, p1, p2, p3] = header;
        let length = [l0, l1, l2, l3];
        if u32::from_le_bytes([h0, h1, h2, h3]) != seed.checksum(&[&length]) {
            return Err(self.damaged("there is no valid frame here"));
        }
        let mut payload = vec![0; u32::from_le_bytes(length) as usize];
        self.fill(&mut payload)?;
        if u32::from_le_bytes([p0, p1, p2, p3]) != seed.checksum(&[&payload]) {
            return Err(self.damaged("the checksum does not match"));
        }
        self.number += 1;
        self.offset += (FRAME_HEADER + payload.len()) as u64;
        Ok(payload)
    }

    fn end(&mut self) -> Result<(), LogError> {
        let mut more = [0; 1];
        match self.input.read(&mut more).map_err(LogError::io("read", self.path))? {
            0 => Ok(()),
            _ => Err(self.damaged("there are bytes after the last frame")),
        }
    }

    fn decode<'b, T: Deserialize<'b>>(&self, body: &'b [u8]) -> Result<T, LogError> {
        stored::decode(body).map_err(|error| self.damaged(format!("invalid frame: {error}")))
    }
}
