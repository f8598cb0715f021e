//! Computes digests.

use std::io::{self, BufReader, Read, Write};

use model::content::Digest;
use ring::digest::{Context, SHA256};

/// How much is read at a time.
pub(crate) const PIECE: usize = 256 << 10;

/// The digest of some bytes.
pub fn of(bytes: &[u8]) -> Digest {
    let mut hasher = Hasher::new();
    hasher.add(bytes);
    hasher.digest()
}

/// The digest and the size of all that `from` has.
///
/// # Errors
/// If it cannot be read.
pub fn of_stream(from: impl Read) -> io::Result<(Digest, u64)> {
    let mut hasher = Hasher::new();
    let size = io::copy(&mut BufReader::with_capacity(PIECE, from), &mut hasher)?;
    Ok((hasher.digest(), size))
}

pub(crate) struct Hasher(Context);

impl Hasher {
    pub(crate) fn new() -> Self {
        Self(Context::new(&SHA256))
    }

    pub(crate) fn add(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    pub(crate) fn digest(self) -> Digest {
        Digest(self.0.finish().as_ref().try_into().expect("a SHA-256 has 32 bytes"))
    }
}

impl Write for Hasher {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.add(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
