//! Finds where a sandbox's file ends in a log that may have dropped its beginning, so that counting bytes does not tell.

use memchr::memmem;

use super::log::MAX_ENTRY_BYTES;

/// How much of the file's end is needed.
pub(super) const TAIL_BYTES: u64 = 4 * MAX_ENTRY_BYTES as u64;
const ANCHOR_BYTES: usize = MAX_ENTRY_BYTES;
/// At most what the engine stores beside the text of an entry, and for a byte that JSON escapes.
const ENTRY_OVERHEAD: usize = 200;
const ESCAPE_OVERHEAD: usize = 5;

/// A search through one stream of the log.
#[derive(Debug, Default)]
pub(super) struct Overlap {
    /// The last bytes of the file that the engine has surely logged. It holds an unfinished line back.
    anchor: Vec<u8>,
    /// How many bytes the file has after those.
    rest: u64,
    /// Where the file ends if the log is whole.
    counted: u64,
    /// The beginning of the log.
    pub(super) head: Vec<u8>,
    window: Vec<u8>,
    seen: u64,
    found: Option<u64>,
    /// At most how much of the engine's disk this stream takes.
    pub(super) stored: u64,
}

impl Overlap {
    /// `tail` is the end of the file, as the log would have it.
    pub(super) fn new(tail: &[u8], counted: u64) -> Self {
        let logged = memchr::memrchr(b'\n', tail)
            .map_or(tail.len().saturating_sub(MAX_ENTRY_BYTES), |it| it + 1);
        let anchor = tail[logged.saturating_sub(ANCHOR_BYTES)..logged].to_vec();
        Self { anchor, rest: (tail.len() - logged) as u64, counted, ..Self::default() }
    }

    pub(super) fn feed(&mut self, log: &[u8]) {
        let overhead = |byte: &u8| match byte {
            b'\n' => ENTRY_OVERHEAD,
            _ if byte.is_ascii_alphanumeric() => 0,
            _ => ESCAPE_OVERHEAD,
        };
        self.stored += (log.len() + log.iter().map(overhead).sum::<usize>()) as u64;
        self.head.extend(log.iter().take(ANCHOR_BYTES - self.head.len()));
        self.window.drain(..self.window.len().saturating_sub(self.anchor.len()));
        self.window.extend_from_slice(log);
        self.seen += log.len() as u64;
        let (base, expected) =
            (self.seen - self.window.len() as u64, self.counted.saturating_sub(self.rest));
        let until_expected =
            expected.checked_sub(base).and_then(|it| self.window.get(..usize::try_from(it).ok()?));
        // Where the output repeats itself, the count decides, and else the last match: that adds nothing twice.
        if until_expected.is_some_and(|it| it.ends_with(&self.anchor)) {
            self.found = Some(expected);
        } else if self.found != Some(expected)
            && let Some(at) = memmem::rfind(&self.window, &self.anchor)
        {
            self.found = Some(base + (at + self.anchor.len()) as u64);
        }
    }

    /// How many bytes at the beginning of the log the file has already.
    pub(super) fn copied(&self) -> u64 {
        let mut endings = memchr::memchr_iter(b'\n', &self.anchor).map(|at| &self.anchor[at + 1..]);
        let in_part = endings.find(|it| !it.is_empty() && self.head.starts_with(it));
        self.found.or(in_part.map(|it| it.len() as u64)).map_or(0, |it| it + self.rest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_file_lacks_is_left_of_the_log() {
        for (tail, counted, log, lacking) in [
            ("c\nd\n", 900, "b\nc\nd\ne\n", "e\n"),
            ("c\nd\nun", 900, "c\nd\nunfinished\n", "finished\n"),
            ("b\nc\nd\n", 900, "d\ne\n", "e\n"),
            ("a\nb\n", 900, "y\nz\n", "y\nz\n"),
            ("x\nx\n", 4, "x\nx\nx\n", "x\n"),
            ("", 0, "a\n", "a\n"),
        ] {
            for piece in [1, 3, 99] {
                let mut overlap = Overlap::new(tail.as_bytes(), counted);
                log.as_bytes().chunks(piece).for_each(|it| overlap.feed(it));
                assert_eq!(
                    &log[usize::try_from(overlap.copied()).unwrap()..],
                    lacking,
                    "{tail:?} by {piece}"
                );
            }
        }
    }
}
