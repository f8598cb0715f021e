//! Several blobs in one stream: a tar archive, perhaps compressed with gzip.
//!
//! Each member is named by the digits of its blob. `DIGITS.OFFSET` has only the bytes from that offset on.

use std::io::{self, BufRead as _, BufReader, BufWriter, Read, Write};
use std::time::Duration;

use flate2::Compression;
use flate2::bufread::MultiGzDecoder;
use flate2::write::GzEncoder;
use host::clock::Clock;
use model::content::Digest;
use model::content::calls::Gap;
use tar::{Archive, Builder, Header};

use crate::hash::PIECE;
use crate::invalid;

/// How much [`Adaptive`] treats alike.
const BLOCK: usize = 2 << 20;
/// On a link that takes a block sooner than this, 40 MB a second, compressing would take longer than it saves.
const FAST: Duration = Duration::from_millis(50);

/// Writes a bundle.
pub struct Writer<W: Write>(Builder<W>);

impl<W: Write> std::fmt::Debug for Writer<W> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Writer").finish_non_exhaustive()
    }
}

impl<W: Write> Writer<W> {
    pub fn new(to: W) -> Self {
        Self(Builder::new(to))
    }

    /// Adds what `gap` lacks of a blob with `size` bytes in all. `rest` begins at the gap's offset.
    ///
    /// # Errors
    /// If `rest` has too few bytes, or the stream breaks.
    pub fn add(&mut self, gap: Gap, size: u64, rest: impl Read) -> io::Result<()> {
        let (mut header, length) = (Header::new_gnu(), size.saturating_sub(gap.offset));
        header.set_size(length);
        let name = match gap.offset {
            0 => gap.digest.hex(),
            offset => format!("{}.{offset}", gap.digest.hex()),
        };
        let mut rest = BufReader::with_capacity(PIECE, rest).take(length);
        self.0.append_data(&mut header, name, &mut rest)?;
        if rest.limit() == 0 { Ok(()) } else { Err(invalid("it has shrunk while it was read")) }
    }

    /// # Errors
    /// If the stream breaks.
    pub fn finish(self) -> io::Result<()> {
        self.0.into_inner()?.flush()
    }
}

/// Compresses what is written to it, but only while the link is slower than the compressor.
pub fn compressing(to: impl Write) -> impl Write {
    BufWriter::with_capacity(BLOCK, Adaptive { to, is_slow: true })
}

/// Each write becomes a member of a gzip stream.
struct Adaptive<W> {
    to: W,
    is_slow: bool,
}

impl<W: Write> Write for Adaptive<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let (block, level) = (&bytes[..bytes.len().min(BLOCK)], u32::from(self.is_slow));
        let began = Clock.now();
        let mut encoder = GzEncoder::new(Vec::with_capacity(BLOCK), Compression::new(level));
        encoder.write_all(block)?;
        let (member, encoded) = (encoder.finish()?, Clock.now());
        member.chunks(PIECE).try_for_each(|it| self.to.write_all(it))?;
        // The link goes on while the compressor works, so it is the slower one only if it still makes us wait.
        let (work, wait) = (encoded.duration_since(began), Clock.now().duration_since(encoded));
        self.is_slow = wait > if self.is_slow { work / 2 } else { FAST };
        Ok(block.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.to.flush()
    }
}

/// Hands each member of a bundle to `take`, with the number of its bytes.
pub(crate) fn read(
    from: &mut dyn Read,
    mut take: impl FnMut(Gap, u64, &mut dyn Read) -> io::Result<()>,
) -> io::Result<()> {
    let mut from = BufReader::with_capacity(PIECE, from);
    let from: Box<dyn Read + '_> = match from.fill_buf()? {
        [0x1f, ..] => Box::new(MultiGzDecoder::new(from)),
        _ => Box::new(from),
    };
    let mut archive = Archive::new(from);
    // Raw, since the reader would keep a long name of any size in memory.
    for member in archive.entries()?.raw(true) {
        let mut member = member?;
        let gap = gap_of(&String::from_utf8_lossy(&member.path_bytes())).ok_or_else(|| {
            invalid("each member of the archive must be named by the 64 digits of its SHA-256")
        })?;
        take(gap, member.size(), &mut member)?;
    }
    io::copy(&mut archive.into_inner().take(1 << 20), &mut io::sink()).map(drop)
}

fn gap_of(name: &str) -> Option<Gap> {
    let (hex, offset) = name.split_once('.').unwrap_or((name, "0"));
    Some(Gap { digest: Digest::from_hex(hex)?, offset: offset.parse().ok()? })
}
