//! Rules out long stretches of output at once, so that a search splits only the rest into lines.

use std::cell::RefCell;
use std::io;
use std::ops::Range;

use memchr::memmem::Finder;

use crate::ReadAt;

/// As much as stays in the processor's nearest caches between its three passes.
const PIECE: usize = 64 << 10;

/// A test that every stretch with a match passes.
#[derive(Debug)]
pub struct Sieve {
    text: Finder<'static>,
    /// One for all streams, of which there may be thousands.
    piece: RefCell<Vec<u8>>,
}

impl Sieve {
    /// For a search that ignores the case of ASCII letters, and sees through control characters and escape sequences.
    pub fn new(text: &str) -> Self {
        Self {
            text: Finder::new(&text.to_ascii_lowercase()).into_owned(),
            piece: RefCell::default(),
        }
    }

    /// Whether these bytes of a stream may have a match.
    pub(crate) fn passes(&self, read: &ReadAt<'_>, range: Range<u64>) -> io::Result<bool> {
        let (mut piece, mut start) = (self.piece.borrow_mut(), range.start);
        // Pieces overlap, so that each match and each control character lies whole in one.
        let overlap = self.text.needle().len();
        loop {
            let end = range.end.min(start + (PIECE + overlap) as u64);
            piece.resize(usize::try_from(end - start).unwrap_or(PIECE), 0);
            read(start, &mut piece)?;
            if fold_case(&mut piece) || has_wide_control(&piece) || self.text.find(&piece).is_some()
            {
                return Ok(true);
            }
            if end == range.end {
                return Ok(false);
            }
            start += PIECE as u64;
        }
    }
}

/// Also returns whether there is a control character that could hide in a match. It has no branch, so that the compiler
/// handles many bytes at once.
fn fold_case(bytes: &mut [u8]) -> bool {
    let mut hidden = 0;
    for byte in bytes {
        let is_shown = (*byte >= b' ') | (*byte == b'\n') | (*byte == b'\r') | (*byte == b'\t');
        hidden |= u8::from(!is_shown | (*byte == 0x7f));
        *byte |= u8::from(byte.wrapping_sub(b'A') < 26) << 5;
    }
    hidden != 0
}

/// U+0080 to U+009F are hidden too.
fn has_wide_control(bytes: &[u8]) -> bool {
    memchr::memchr_iter(0xc2, bytes).any(|at| matches!(bytes.get(at + 1), Some(0x80..=0x9f)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn passes(text: &[u8]) -> bool {
        let read: ReadAt<'_> = Box::new(|at, buffer| {
            buffer.copy_from_slice(&text[usize::try_from(at).unwrap()..][..buffer.len()]);
            Ok(())
        });
        Sieve::new("Done 好").passes(&read, 0..text.len() as u64).unwrap()
    }

    #[test]
    fn only_what_surely_has_no_match_is_ruled_out_wherever_the_pieces_end() {
        let cases = [
            ("DONE 好", true),
            ("do\x1b[1mne 好", true),
            ("do\u{85}ne 好", true),
            ("done\t好 °\r\n", false),
        ];
        for (text, wanted) in cases {
            for before in [0].into_iter().chain(PIECE - 12..PIECE + 12) {
                let stream = [&b".".repeat(before), text.as_bytes(), &[b'.'; 40]].concat();
                assert_eq!(passes(&stream), wanted, "{text:?} after {before}");
            }
        }
    }
}
