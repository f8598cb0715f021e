//! Rules out long stretches of output at once, so that a search splits only the rest into lines.

use std::cell::RefCell;
use std::io;
use std::ops::Range;

use memchr::memmem::Finder;

use crate::ReadAt;

/// As much as stays in the processor's nearest caches between its three passes.
const PIECE: usize = 64 << 10;
const LOWER_CASE: u8 = 0x20;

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
            text: Finder::new(&Vec::from_iter(text.bytes().map(|it| it | LOWER_CASE))).into_owned(),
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
            if has_wide_control(&piece) || fold_case(&mut piece) || self.text.find(&piece).is_some()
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

/// Sets the bit of lower case in every byte, which also makes some other characters alike. Returns whether there was a control
/// character that could hide in a match.
///
/// It takes eight bytes at a time by itself, because the program is optimised for size, and no loop is vectorised then.
fn fold_case(bytes: &mut [u8]) -> bool {
    let (words, rest) = bytes.as_chunks_mut();
    let mut last = [b' '; 8];
    last[..rest.len()].copy_from_slice(rest);
    rest.iter_mut().for_each(|it| *it |= LOWER_CASE);
    let mut hidden = controls(u64::from_ne_bytes(last));
    for word in words {
        let bytes = u64::from_ne_bytes(*word);
        hidden |= controls(bytes);
        *word = (bytes | each(LOWER_CASE)).to_ne_bytes();
    }
    hidden & each(0x80) != 0
}

/// Sets the top bit of each byte that is a control character, but for tabs and the ends of lines. No sum carries into the next byte.
#[inline]
const fn controls(word: u64) -> u64 {
    let low = word & each(0x7f);
    let (is_below_space, is_delete) = (!(low + each(0x60)), low + each(1));
    let is_no_line_feed = (low ^ each(b'\n')) + each(0x7f);
    // These two differ in a single bit.
    let is_no_tab_or_return = ((low | each(b'\t' ^ b'\r')) ^ each(b'\r')) + each(0x7f);
    !word & (is_below_space & is_no_line_feed & is_no_tab_or_return | is_delete)
}

#[inline]
const fn each(byte: u8) -> u64 {
    u64::from_ne_bytes([byte; 8])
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

    #[test]
    fn exactly_the_hidden_control_characters_are_found_in_any_place_and_company() {
        for (byte, other) in
            (0..=u8::MAX).flat_map(|it| [b'\n', b'~', 0xff].map(|other| (it, other)))
        {
            let is_hidden = byte.is_ascii_control() && !b"\t\n\r".contains(&byte);
            for at in 0..11 {
                let mut bytes = [other; 11];
                bytes[at] = byte;
                assert_eq!(fold_case(&mut bytes), is_hidden, "{byte:#x} at {at}");
                assert_eq!(bytes[at], byte | LOWER_CASE);
            }
        }
    }
}
