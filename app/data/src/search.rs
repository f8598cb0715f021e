//! Searches a file of any size for a string, using bounded memory.
//!
//! The search matches the text as it is displayed: escape sequences and control characters are skipped, ASCII letters
//! are compared case-insensitively, and everything else is compared byte by byte. A match never extends beyond the end
//! of a line. One exception: text that was overwritten after a carriage return is not displayed, but is still found.

use std::collections::VecDeque;
use std::ops::Range;

use super::escapes::{Escapes, MAX_ESCAPE, Role};
use super::files::{Found, SUBSTITUTE};

/// Maximum length of the search text in bytes.
pub const MAX_TEXT: usize = 512;
/// Number of bytes to search at a time.
pub const CHUNK_BYTES: u64 = 1 << 20;
/// Extra bytes to read before each chunk, to recognise an escape sequence that starts in the previous chunk.
const LOOKBEHIND: u64 = MAX_ESCAPE as u64;
/// Extra bytes to read after each chunk, to find a match that runs past the end of the chunk. This is far more than the
/// longest search text, because a match may have escape sequences inside it.
const LOOKAHEAD: u64 = 32 << 10;

/// The reason why a search string is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidSearchText {
    /// The text is empty.
    #[error("the search text is empty")]
    Empty,
    /// The text is too long.
    #[error("the search text has more than {MAX_TEXT} bytes")]
    Long,
    /// The text contains control characters. The search ignores control characters in the file, so this text could
    /// never match.
    #[error("the search text has control characters, which never match")]
    Control,
}

/// A validated search string.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Needle {
    /// The bytes of the text, with ASCII letters in lower case.
    bytes: Vec<u8>,
    /// Failure table of the Knuth-Morris-Pratt algorithm, see [`borders`].
    borders: Vec<usize>,
}

impl Needle {
    /// Validates and prepares a search text.
    pub fn of(text: &str) -> Result<Self, InvalidSearchText> {
        if text.is_empty() {
            return Err(InvalidSearchText::Empty);
        }
        if text.len() > MAX_TEXT {
            return Err(InvalidSearchText::Long);
        }
        if text.chars().any(|c| c.is_control() && c != '\t') {
            return Err(InvalidSearchText::Control);
        }
        let bytes = text.to_ascii_lowercase().into_bytes();
        let borders = borders(&bytes);
        Ok(Self { bytes, borders })
    }

    /// The text, with ASCII letters in lower case.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes).into_owned()
    }

    /// Whether a line has a match.
    pub fn is_in(&self, line: &[u8]) -> bool {
        self.find(line, &(0..line.len()), false).is_some()
    }

    /// Searches `window` for matches that start within `starts`. Returns the first match, or the last if `is_backward`
    /// is set.
    fn find(&self, window: &[u8], starts: &Range<usize>, is_backward: bool) -> Option<usize> {
        let mut found = None;
        let mut escapes = Escapes::default();
        // Positions of the bytes of the current partial match.
        let mut partial: VecDeque<usize> = VecDeque::with_capacity(self.bytes.len());
        let (mut at, first) = (0, self.bytes[0]);
        while at < window.len() {
            if partial.is_empty() {
                if at >= starts.end {
                    break;
                }
                if !escapes.is_within() {
                    at += bytes_to_skip(&window[at..], first);
                }
            } else if partial[0] >= starts.end {
                break;
            }
            let Some(byte) = window.get(at) else { break };
            match shown(&mut escapes, *byte, window.get(at + 1)) {
                Shown::Text(byte) => {
                    self.advance(&mut partial, byte, at);
                    if partial.len() == self.bytes.len() {
                        let start = partial[0];
                        if starts.contains(&start) {
                            found = Some(start);
                            if !is_backward {
                                return found;
                            }
                        }
                        self.fall_back(&mut partial);
                    }
                }
                Shown::Nothing => {}
                Shown::Pair => at += 1,
                Shown::Break => partial.clear(),
            }
            at += 1;
        }
        found
    }

    /// Extends the current partial match by `byte`. If `byte` does not continue the match, the match is first shortened
    /// to the longest suffix that `byte` does continue. If there is no such suffix, the match becomes empty.
    fn advance(&self, partial: &mut VecDeque<usize>, byte: u8, at: usize) {
        while self.bytes[partial.len()] != byte {
            if partial.is_empty() {
                return;
            }
            self.fall_back(partial);
        }
        partial.push_back(at);
    }

    fn fall_back(&self, partial: &mut VecDeque<usize>) {
        let kept = self.borders[partial.len() - 1];
        partial.drain(..partial.len() - kept);
    }
}

/// For each prefix of the text, the length of its longest proper prefix that is also a suffix (Knuth-Morris-Pratt).
fn borders(bytes: &[u8]) -> Vec<usize> {
    let mut borders = vec![0; bytes.len()];
    let mut length: usize = 0;
    for at in 1..bytes.len() {
        while length > 0 && bytes[at] != bytes[length] {
            length = borders[length - 1];
        }
        length += usize::from(bytes[at] == bytes[length]);
        borders[at] = length;
    }
    borders
}

/// Number of bytes to skip to reach the first byte that could start a match or an escape sequence.
fn bytes_to_skip(window: &[u8], first: u8) -> usize {
    let upper = first.to_ascii_uppercase();
    let is_candidate = |byte: &u8| *byte == first || *byte == upper || *byte == 0x1b;
    window.iter().position(is_candidate).unwrap_or(window.len())
}

/// How a byte is displayed.
enum Shown {
    /// Displayed as text. Holds the byte, lowercased if it is an ASCII letter.
    Text(u8),
    /// This byte is not displayed. The bytes before and after it are displayed next to each other.
    Nothing,
    /// Neither this byte nor the next one is displayed.
    Pair,
    /// A line end or a placeholder for an invalid byte. Matches cannot span it.
    Break,
}

fn shown(escapes: &mut Escapes, byte: u8, next: Option<&u8>) -> Shown {
    if escapes.step(byte) != Role::Text {
        return Shown::Nothing;
    }
    match byte {
        // A carriage return also counts as a line end, because the text after it overwrites the line.
        b'\n' | b'\r' => Shown::Break,
        b'\t' | 0x20..=0x7e => Shown::Text(byte.to_ascii_lowercase()),
        byte if byte == SUBSTITUTE as u8 => Shown::Break,
        0..=0x7f => Shown::Nothing,
        // The C1 control characters U+0080 to U+009F, which take two bytes.
        0xc2 if next.is_some_and(|next| (0x80..=0x9f).contains(next)) => Shown::Pair,
        byte => Shown::Text(byte),
    }
}

/// A search from an offset to one end of a file.
#[derive(Debug, Clone)]
pub struct Search {
    pub needle: Needle,
    /// The search finds matches that start at or after this offset. If `is_backward` is set, it finds matches that
    /// start before this offset.
    pub offset: u64,
    /// Whether to search towards the start of the file.
    pub is_backward: bool,
}

impl Search {
    /// Searches a file of `size` bytes piece by piece.
    ///
    /// `read` fills a buffer from an offset and returns the number of bytes read. At the end of the file, it may fill
    /// only part of the buffer. After each piece, `should_continue` is called with the total number of bytes searched
    /// so far. If `should_continue` returns false, the search stops for the current request.
    pub fn run<E>(
        &self,
        size: u64,
        mut read: impl FnMut(u64, &mut [u8]) -> Result<usize, E>,
        should_continue: impl FnMut(u64) -> bool,
    ) -> Result<Found, E> {
        self.in_pieces(CHUNK_BYTES, size, &mut read, should_continue)
    }

    fn in_pieces<E>(
        &self,
        length: u64,
        size: u64,
        read: &mut impl FnMut(u64, &mut [u8]) -> Result<usize, E>,
        mut should_continue: impl FnMut(u64) -> bool,
    ) -> Result<Found, E> {
        let nothing = Found { size, ..Found::default() };
        let (mut at, mut searched) = (self.offset.min(size), 0);
        let mut buffer = Vec::new();
        loop {
            let piece = if self.is_backward {
                at.saturating_sub(length)..at
            } else {
                at..at.saturating_add(length).min(size)
            };
            if piece.is_empty() {
                return Ok(nothing);
            }
            let begin = piece.start.saturating_sub(LOOKBEHIND);
            let end = piece.end.saturating_add(LOOKAHEAD).min(size);
            buffer.resize(index(begin, end), 0);
            let bytes_read = read(begin, &mut buffer)?;
            let starts = index(begin, piece.start)..index(begin, piece.end);
            let window = &buffer[..bytes_read.min(buffer.len())];
            if let Some(start) = self.needle.find(window, &starts, self.is_backward) {
                return Ok(Found { found: Some(begin + start as u64), ..nothing });
            }
            if !self.is_backward && bytes_read < starts.end {
                // The file has been truncated since its size was read, so report its new size.
                return Ok(Found { size: begin + bytes_read as u64, ..nothing });
            }
            searched += piece.end - piece.start;
            at = if self.is_backward { piece.start } else { piece.end };
            let is_done = if self.is_backward { at == 0 } else { at >= size };
            if !is_done && !should_continue(searched) {
                return Ok(Found { next: Some(at), ..nothing });
            }
        }
    }
}

/// Converts the file offset `at` to an index into a buffer read from offset `begin`. The index always fits a `usize`.
fn index(begin: u64, at: u64) -> usize {
    usize::try_from(at.saturating_sub(begin)).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests;
