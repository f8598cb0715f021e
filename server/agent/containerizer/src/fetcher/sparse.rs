//! Sparse files in POSIX tar archives: only the data segments are stored, along with a map of their offsets.
//!
//! macOS tar and GNU tar may store ordinary executables this way. Without support for this format, such an entry would
//! be unpacked under the wrong name, with the map at the start of its content.
//!
//! Source: GNU tar manual, "Storing Sparse Files" (PAX formats 0.0, 0.1 and 1.0).

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read, Seek as _, SeekFrom};
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;

/// Size of a tar block. The map of segment offsets, which precedes the data, is padded to whole blocks.
const BLOCK: usize = 512;
/// The maximum number of data segments in one sparse file.
const MAX_PIECES: u64 = 1 << 20;

/// A piece of data: its offset and its length.
type Piece = (u64, u64);

/// The description of a sparse file in the archive.
#[derive(Debug, Default)]
pub(super) struct Sparse {
    /// The file's real name, if the tar entry uses a placeholder name.
    pub(super) name: Option<PathBuf>,
    /// Its size including all holes.
    pub(super) size: u64,
    /// The sparse map: the offset and length of each piece of data. `None` if the archive stores the map at the start
    /// of the tar entry's content instead.
    map: Option<Vec<Piece>>,
}

impl Sparse {
    /// Parses the sparse file metadata from an entry's PAX records; `None` if the file is not sparse.
    pub(super) fn of<'a>(
        records: impl Iterator<Item = (&'a str, &'a [u8])>,
    ) -> io::Result<Option<Self>> {
        let mut sparse = Self::default();
        let (mut size, mut numbers, mut is_in_front) = (None, Vec::new(), false);
        for (key, value) in records {
            let Some(key) = key.strip_prefix("GNU.sparse.") else { continue };
            match key {
                "name" => sparse.name = Some(OsStr::from_bytes(value).into()),
                "size" | "realsize" => size = Some(number(value)?),
                "major" => is_in_front = number(value)? == 1,
                "offset" | "numbytes" => numbers.push(number(value)?),
                "map" => {
                    let all = value.split(|byte| *byte == b',').filter(|text| !text.is_empty());
                    numbers = all.map(number).collect::<io::Result<_>>()?;
                }
                _ => {}
            }
        }
        let Some(size) = size else { return Ok(None) };
        let map = (!is_in_front).then(|| pieces(&numbers)).transpose()?;
        Ok(Some(Self { size, map, ..sparse }))
    }

    /// Writes the entry's content to `file`, which must be empty.
    pub(super) fn write(self, mut content: impl Read, file: &mut File) -> io::Result<()> {
        let map = match self.map {
            Some(map) => map,
            None => map_in_front(&mut content)?,
        };
        file.set_len(self.size)?;
        for (offset, length) in map {
            if offset.checked_add(length).is_none_or(|end| end > self.size) {
                return Err(damaged("a data block lies beyond the end of the file"));
            }
            file.seek(SeekFrom::Start(offset))?;
            if io::copy(&mut content.by_ref().take(length), file)? < length {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        Ok(())
    }
}

/// Reads the map of a sparse file in tar's sparse format 1.0. The map holds the number of pieces, followed by each
/// piece's offset and length. Each number is on its own line, and the map is padded to whole blocks.
fn map_in_front(content: &mut impl Read) -> io::Result<Vec<Piece>> {
    let (mut numbers, mut digits) = (Vec::new(), Vec::new());
    let mut count = None;
    let mut block = [0; BLOCK];
    loop {
        content.read_exact(&mut block)?;
        for byte in block {
            if byte != b'\n' {
                digits.push(byte);
                continue;
            }
            let value = number(&std::mem::take(&mut digits))?;
            match count {
                None if value > MAX_PIECES => return Err(damaged("it has too many data blocks")),
                None => count = Some(value),
                Some(_) => numbers.push(value),
            }
            if count.is_some_and(|count| numbers.len() as u64 == 2 * count) {
                return pieces(&numbers);
            }
        }
        if digits.len() > BLOCK {
            return Err(damaged("its map is not a list of numbers"));
        }
    }
}

fn pieces(numbers: &[u64]) -> io::Result<Vec<Piece>> {
    let (pairs, rest) = numbers.as_chunks::<2>();
    if !rest.is_empty() {
        return Err(damaged("its map has an offset without a length"));
    }
    Ok(pairs.iter().map(|[offset, length]| (*offset, *length)).collect())
}

fn number(text: &[u8]) -> io::Result<u64> {
    let text = std::str::from_utf8(text).ok();
    text.and_then(|text| text.parse().ok())
        .ok_or_else(|| damaged("its map is not a list of numbers"))
}

fn damaged(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("a sparse file is damaged: {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(records: &[(&str, &str)], content: &[u8]) -> io::Result<Vec<u8>> {
        let records = records.iter().map(|(key, value)| (*key, value.as_bytes()));
        let sparse = Sparse::of(records)?.expect("the records describe a sparse file");
        let path = tempfile::NamedTempFile::new()?;
        sparse.write(content, &mut path.reopen()?)?;
        std::fs::read(path.path())
    }

    #[test]
    fn each_format_puts_the_data_where_it_belongs() {
        let expected = b"ab\0\0\0\0cd\0\0";
        let split = [
            ("GNU.sparse.size", "10"),
            ("GNU.sparse.numblocks", "2"),
            ("GNU.sparse.offset", "0"),
            ("GNU.sparse.numbytes", "2"),
            ("GNU.sparse.offset", "6"),
            ("GNU.sparse.numbytes", "2"),
        ];
        assert_eq!(written(&split, b"abcd").unwrap(), expected);
        let joined = [("GNU.sparse.size", "10"), ("GNU.sparse.map", "0,2,6,2")];
        assert_eq!(written(&joined, b"abcd").unwrap(), expected);
        let in_front = [("GNU.sparse.major", "1"), ("GNU.sparse.realsize", "10")];
        let mut content = b"2\n0\n2\n6\n2\n".to_vec();
        content.resize(BLOCK, 0);
        content.extend(b"abcd");
        assert_eq!(written(&in_front, &content).unwrap(), expected);
    }

    #[test]
    fn an_invalid_map_is_refused() {
        let error_for = |map: &str, content: &[u8]| {
            written(&[("GNU.sparse.size", "4"), ("GNU.sparse.map", map)], content).unwrap_err()
        };
        assert!(error_for("2,3", b"abc").to_string().contains("beyond the end"));
        assert!(error_for("0,2,3", b"ab").to_string().contains("without a length"));
        assert!(error_for("x", b"").to_string().contains("not a list of numbers"));
        assert_eq!(error_for("0,4", b"ab").kind(), io::ErrorKind::UnexpectedEof);
        assert!(Sparse::of([("path", &b"a"[..])].into_iter()).unwrap().is_none());
    }
}
