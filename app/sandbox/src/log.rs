//! A part of a growing file, split into lines. Offsets are byte offsets in the file. This module does no I/O.
//!
//! Memory use is bounded whatever the file contains: there are limits on the number of lines, their total size, and the
//! length of each line.

use console_data::{FilePart, SUBSTITUTE};
use kit::ansi::{Level, Span, hits, level_of, open_escape, read};

/// Maximum number of lines to keep.
const MAX_LINES: usize = 2_000;
/// Maximum number of bytes to keep.
pub(super) const MAX_BYTES: u64 = 1 << 20;
/// Maximum line length in bytes. Longer lines are split.
const MAX_LINE: usize = 8_192;
/// A chunk of the file may start in the middle of a UTF-8 character. Such a chunk begins with at most this many
/// continuation bytes.
const MAX_CONTINUATION_BYTES: usize = 3;

/// How a line ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    /// With a line break.
    Whole,
    /// The line was too long and continues on the next one.
    Cut,
    /// The line is still incomplete.
    Open,
}

/// A line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Line {
    /// Offset of its first byte.
    pub(super) offset: u64,
    /// Line number, starting at 1, if the file was read from its start.
    pub(super) number: Option<u64>,
    /// The visible text, which excludes escape sequences and the line break.
    pub(super) text: String,
    pub(super) spans: Vec<Span>,
    end: End,
}

impl Line {
    /// A key that identifies the line and changes whenever the line's content changes.
    pub(super) fn key(&self) -> (u64, usize, Option<u64>) {
        (self.offset, self.text.len(), self.number)
    }

    pub(super) fn level(&self) -> Level {
        level_of(&self.text)
    }
}

/// A part of a file, split into lines.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Log {
    /// Offset of the first line.
    pub(super) start: u64,
    /// Offset after the last byte read.
    pub(super) end: u64,
    pub(super) lines: Vec<Line>,
    /// Whether any binary data was read.
    pub(super) is_binary: bool,
    /// The raw text of the last line while it is incomplete.
    open: String,
}

impl Log {
    /// Splits a part of a file into lines. If the part starts inside a line, that line is left out.
    pub(super) fn of(part: &FilePart) -> Self {
        let mut log = Self::untrimmed(part);
        log.drop_oldest();
        log
    }

    fn untrimmed(part: &FilePart) -> Self {
        let (mut start, mut text) = (part.offset, part.data.as_str());
        if start > 0 {
            let cut = match text.find('\n') {
                Some(line_end) => line_end + 1,
                // The text has no line break, so keep the partial line. Skip only the leftover bytes of a character
                // that was cut at `start`.
                None => text
                    .bytes()
                    .take(MAX_CONTINUATION_BYTES)
                    .take_while(|byte| *byte == SUBSTITUTE as u8)
                    .count(),
            };
            start += cut as u64;
            text = &text[cut..];
        }
        let mut log = Self { start, end: start, ..Self::default() };
        log.add(text);
        log
    }

    /// Splits `part` into lines. Keeps the line that contains offset `target`, even if the start of that line is
    /// missing.
    pub(super) fn around(part: &FilePart, target: u64) -> Self {
        let mut log = Self::lines_including(part, target);
        let at = log.lines.iter().rposition(|line| line.offset <= target).unwrap_or(0);
        log.keep_first(MAX_LINES.max(at + MAX_LINES / 2));
        log.drop_oldest();
        log
    }

    fn lines_including(part: &FilePart, target: u64) -> Self {
        let Ok(begin) = usize::try_from(target.saturating_sub(part.offset)) else {
            return Self::untrimmed(part);
        };
        let has_line_end = part.data.bytes().take(begin).any(|byte| byte == b'\n');
        if part.offset == 0 || has_line_end {
            return Self::untrimmed(part);
        }
        // The requested line starts before `part` does, so `part` holds only a fragment of the line. `Log::of` would
        // drop that fragment, so build the log here instead.
        let is_cut = |byte: &u8| *byte == SUBSTITUTE as u8;
        let cut = part.data.bytes().take(MAX_CONTINUATION_BYTES).take_while(is_cut).count();
        let start = part.offset + cut as u64;
        let mut log = Self { start, end: start, ..Self::default() };
        log.add(&part.data[cut..]);
        log
    }

    /// Adds the next part of the file, and returns the offsets of the lines that contain `needle`. Keeps only the last line,
    /// which the next call may return again.
    pub(super) fn matches_in_next(&mut self, text: &str, needle: &str) -> Vec<u64> {
        self.add(text);
        let matches = self.matches(needle);
        self.lines.drain(..self.lines.len().saturating_sub(1));
        matches
    }

    /// The offsets of the lines that contain `needle`.
    pub(super) fn matches(&self, needle: &str) -> Vec<u64> {
        let matching = self.lines.iter().filter(|line| !hits(&line.text, needle).is_empty());
        matching.map(|line| line.offset).collect()
    }

    /// The line that contains this offset.
    pub(super) fn line_at(&self, byte: u64) -> Option<&Line> {
        let is_here = (self.start..self.end).contains(&byte);
        self.lines.iter().rfind(|line| line.offset <= byte).filter(|_| is_here)
    }

    /// The file offset where the complete lines end. If the last line is incomplete, it does not count.
    pub(super) fn settled_end(&self) -> u64 {
        self.end - self.open.len() as u64
    }

    /// Appends the next part of the file. Ignores `part` unless it starts where the loaded data ends.
    pub(super) fn append(&mut self, part: &FilePart) {
        if part.offset == self.end {
            self.add(&part.data);
            self.drop_oldest();
        }
    }

    /// Prepends `part`, which comes from earlier in the file than the first loaded line. Ignores `part` if it would
    /// leave a gap before that line.
    pub(super) fn prepend(&mut self, part: &FilePart) {
        let Some(distance) = self.start.checked_sub(part.offset).filter(|distance| *distance > 0)
        else {
            return;
        };
        let missing = self.start.saturating_sub(part.end());
        let mut whole = part.clone();
        if missing > MAX_CONTINUATION_BYTES as u64 {
            return;
        }
        whole.data.extend((0..missing).map(|_| SUBSTITUTE));
        let distance =
            whole.data.floor_char_boundary(usize::try_from(distance).unwrap_or(usize::MAX));
        whole.data.truncate(distance);
        let mut before = Self::of(&whole);
        if before.lines.last().is_some_and(|line| line.end == End::Open) {
            // The last of the newly loaded lines has no line break: it continues in the first line that was loaded
            // earlier. Mark it as a long line that was split.
            if let Some(last) = before.lines.last_mut() {
                last.end = End::Cut;
            }
        }
        self.start = before.start;
        self.is_binary |= before.is_binary;
        before.lines.append(&mut self.lines);
        self.lines = before.lines;
        if self.start == 0 {
            self.number_from_one();
        }
        self.drop_newest();
    }

    fn number_from_one(&mut self) {
        let (mut number, mut end) = (0, End::Whole);
        for line in &mut self.lines {
            number += u64::from(end == End::Whole);
            line.number = Some(number);
            end = line.end;
        }
    }

    fn add(&mut self, mut text: &str) {
        self.is_binary |= text.bytes().any(|byte| byte == 0 || byte == SUBSTITUTE as u8);
        while !text.is_empty() {
            let max_len = text.floor_char_boundary(MAX_LINE.saturating_sub(self.open.len()));
            let line_end = text.as_bytes()[..max_len].iter().position(|byte| *byte == b'\n');
            let (piece, end) = match line_end {
                Some(at) => (at + 1, End::Whole),
                None if max_len < text.len() => (self.cut_before_escape(text, max_len), End::Cut),
                None => (max_len, End::Open),
            };
            self.add_piece(&text[..piece], end);
            text = &text[piece..];
        }
    }

    /// Chooses where to split a line that does not fit in the remaining `max_len` bytes. If possible, avoids splitting
    /// inside an escape sequence.
    fn cut_before_escape(&self, text: &str, max_len: usize) -> usize {
        let piece = format!("{}{}", self.open, &text[..max_len]);
        let open = open_escape(&piece);
        match max_len.checked_sub(open) {
            Some(shortened) if shortened > 0 => shortened,
            _ => max_len,
        }
    }

    /// Adds to the incomplete line, or starts a new one.
    fn add_piece(&mut self, piece: &str, end: End) {
        let offset = self.end - self.open.len() as u64;
        let number = match self.lines.last() {
            Some(last) if last.end == End::Whole => last.number.map(|number| number + 1),
            Some(last) => last.number,
            None => (self.start == 0).then_some(1),
        };
        if self.lines.last().is_some_and(|last| last.end == End::Open) {
            self.lines.pop();
        }
        self.open.push_str(piece);
        self.end += piece.len() as u64;
        let (text, spans) = read(&self.open);
        self.lines.push(Line { offset, number, text, spans, end });
        if end != End::Open {
            self.open.clear();
        }
    }

    fn drop_oldest(&mut self) {
        let too_many = self.lines.len().saturating_sub(MAX_LINES);
        let earliest = self.end.saturating_sub(MAX_BYTES);
        let too_old = self.lines.iter().take_while(|line| line.offset < earliest).count();
        self.lines.drain(..too_many.max(too_old));
        self.start = self.lines.first().map_or(self.end, |line| line.offset);
    }

    fn drop_newest(&mut self) {
        let latest = self.start + MAX_BYTES;
        let kept = self.lines.iter().take(MAX_LINES).take_while(|line| line.offset < latest);
        self.keep_first(kept.count());
    }

    fn keep_first(&mut self, lines: usize) {
        if let Some(first) = self.lines.get(lines) {
            self.end = first.offset;
            self.open.clear();
            self.lines.truncate(lines);
        }
    }

    /// Offsets of the previous and the next page, for browsers without JavaScript. `size` is the size of the file.
    pub(super) fn neighbours(&self, window: u64, size: u64) -> (Option<u64>, Option<u64>) {
        let before = (self.start > 0).then(|| self.start.saturating_sub(window));
        let open = self.lines.iter().skip(1).next_back().filter(|line| line.end != End::Whole);
        // Start the next page one byte early, at the preceding line break. Otherwise the page's first line would be
        // mistaken for a partial line and dropped.
        let after = open.map_or(self.end, |line| line.offset).saturating_sub(1);
        (before, (self.end < size).then_some(after))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn part(offset: u64, data: &str) -> FilePart {
        FilePart { offset, data: data.to_owned(), size: 0 }
    }

    fn texts(log: &Log) -> Vec<&str> {
        log.lines.iter().map(|line| line.text.as_str()).collect()
    }

    fn numbers(log: &Log) -> Vec<u64> {
        log.lines.iter().map(|line| line.number.unwrap_or(0)).collect()
    }

    #[test]
    fn lines_are_numbered_when_a_file_is_read_from_its_start() {
        let log = Log::of(&part(0, "one\ntwo\nthr"));
        assert_eq!(texts(&log), ["one", "two", "thr"]);
        assert_eq!(numbers(&log), [1, 2, 3]);
        assert_eq!(log.end, 11);
    }

    #[test]
    fn a_part_from_mid_file_drops_its_leading_partial_line() {
        let log = Log::of(&part(100, "half\nwhole\n"));
        assert_eq!((texts(&log), log.start, log.lines[0].number), (vec!["whole"], 105, None));
    }

    #[test]
    fn offsets_stay_correct_when_a_part_starts_inside_a_character() {
        let text = "字的一半\n日志\n";
        for cut in 1..6 {
            let bytes = &text.as_bytes()[cut..];
            let log = Log::of(&FilePart::of(cut as u64, bytes, text.len() as u64));
            assert_eq!((texts(&log), log.end), (vec!["日志"], text.len() as u64), "cut at {cut}");
        }
        let long = "字".repeat(20);
        let log = Log::of(&FilePart::of(1, &long.as_bytes()[1..], 60));
        assert_eq!((texts(&log), log.start, log.end), (vec!["字".repeat(19).as_str()], 3, 60));
    }

    #[test]
    fn appended_data_extends_an_incomplete_line() {
        let mut log = Log::of(&part(0, "a\nhal"));
        log.append(&part(5, "f\nnext"));
        assert_eq!(texts(&log), ["a", "half", "next"]);
        assert_eq!((log.lines[1].offset, log.lines[1].number), (2, Some(2)));
        assert_eq!((log.lines[2].offset, log.lines[2].number), (7, Some(3)));
    }

    #[test]
    fn offsets_count_bytes_in_multibyte_text() {
        let mut log = Log::of(&part(0, "中文\n"));
        assert_eq!(log.end, 7);
        log.append(&part(7, "日志\n"));
        log.append(&part(3, "not the next part\n"));
        assert_eq!(texts(&log), ["中文", "日志"]);
    }

    #[test]
    fn dropping_old_lines_preserves_line_numbers() {
        let mut log = Log::of(&part(0, ""));
        log.append(&part(0, &"x\n".repeat(MAX_LINES + 10)));
        assert_eq!((log.lines.len(), log.lines[0].number, log.start), (MAX_LINES, Some(11), 20));
    }

    #[test]
    fn memory_stays_bounded_for_one_very_long_line() {
        let mut log = Log::of(&part(0, ""));
        let piece = "字".repeat(10_000);
        for _ in 0..100 {
            log.append(&part(log.end, &piece));
        }
        assert_eq!((log.end, log.end - log.start <= MAX_BYTES), (3_000_000, true));
        assert!(log.lines.iter().all(|line| line.text.len() <= MAX_LINE));
        assert!(log.open.len() <= MAX_LINE, "{}", log.open.len());
        // A long line that was split keeps a single line number.
        assert_eq!(log.lines.last().unwrap().number, Some(1));
        log.append(&part(log.end, "end\nnext"));
        assert!(log.lines[log.lines.len() - 2].text.ends_with("字end"));
        assert_eq!(log.lines.last().unwrap().number, Some(2));
    }

    #[test]
    fn an_escape_sequence_split_across_parts_is_reassembled() {
        let raw = "a\u{1b}[1;48;5;196m日志\u{1b}[0mb\n";
        let whole = Log::of(&part(0, raw));
        assert_eq!(texts(&whole), ["a日志b"]);
        for (cut, _) in raw.char_indices().skip(1) {
            let mut log = Log::of(&part(0, &raw[..cut]));
            assert!(!texts(&log)[0].contains(['[', ';']), "{:?}", texts(&log));
            log.append(&part(cut as u64, &raw[cut..]));
            assert_eq!(log.lines, whole.lines, "cut at {cut}");
        }
    }

    #[test]
    fn a_long_line_is_not_split_inside_an_escape_sequence() {
        let sequence = "\u{1b}[48;2;250;20;60m";
        for before in MAX_LINE - 20..=MAX_LINE {
            let raw = format!("{}{sequence}{}\n", "x".repeat(before), "y".repeat(40));
            let log = Log::of(&part(0, &raw));
            let text = texts(&log).concat();
            assert!(!text.contains(['[', ';']), "{before}: {}", &text[before..]);
            assert_eq!((text.len(), log.end), (before + 40, raw.len() as u64));
        }
    }

    #[test]
    fn older_lines_are_prepended_only_if_adjacent() {
        let text = "one\ntwo\nthree\nfour\nfive\n";
        let from = |at: u64| FilePart::of(at, &text.as_bytes()[usize::try_from(at).unwrap()..], 24);
        let mut log = Log::of(&from(9));
        assert_eq!(texts(&log), ["four", "five"]);
        log.prepend(&part(100, "elsewhere\n"));
        log.prepend(&part(0, "too short"));
        assert_eq!(texts(&log), ["four", "five"]);
        log.prepend(&FilePart::of(2, &text.as_bytes()[2..14], 24));
        assert_eq!((texts(&log), log.start), (vec!["two", "three", "four", "five"], 4));
        log.prepend(&FilePart::of(0, &text.as_bytes()[..4], 24));
        assert_eq!((texts(&log)[0], log.start), ("one", 0));
        assert_eq!(numbers(&log), [1, 2, 3, 4, 5]);
        log.append(&part(24, "six"));
        assert_eq!(numbers(&log)[5], 6);
    }

    #[test]
    fn paging_backwards_drops_the_newest_lines() {
        let lines = "0123456789abcde\n".repeat(65_536);
        let mut log = Log { start: 1 << 20, end: 1 << 20, ..Log::default() };
        log.append(&part(1 << 20, &lines[..1_024]));
        while log.start > 0 {
            let first = log.start.saturating_sub(32_768);
            let bytes = usize::try_from(log.start - first).unwrap();
            log.prepend(&part(first, &lines[..bytes]));
        }
        assert_eq!((log.lines[0].number, log.lines.len()), (Some(1), MAX_LINES));
        assert_eq!(log.end, log.lines.last().unwrap().offset + 16);
        let end = log.end;
        log.append(&part(end, "goes on\n"));
        assert_eq!(log.lines.last().unwrap().text, "goes on");
    }

    #[test]
    fn around_keeps_the_line_that_contains_the_offset() {
        let log = Log::around(&part(100, "half\nwhole\nlast"), 107);
        assert_eq!((texts(&log), log.line_at(107).unwrap().offset), (vec!["whole", "last"], 105));
        assert_eq!(log.line_at(111).unwrap().text, "last");
        assert_eq!((log.line_at(104), log.line_at(115)), (None, None));
        assert_eq!(log.settled_end(), 111);
        // The line started before this part.
        let log = Log::around(&part(100, "so long\nwhole\n"), 103);
        assert_eq!(
            (texts(&log), log.line_at(103).unwrap().offset),
            (vec!["so long", "whole"], 100)
        );
        let long = "字".repeat(20);
        let log = Log::around(&FilePart::of(1, &long.as_bytes()[1..], 60), 30);
        assert_eq!((log.start, log.line_at(30).unwrap().offset), (3, 3));
        assert_eq!(Log::around(&part(0, "x"), 9).line_at(9), None);
    }

    #[test]
    fn around_keeps_the_target_line_when_the_line_limit_is_exceeded() {
        let text = "12345\n".repeat(5_461);
        for target in [7, 16_384, 32_760] {
            let log = Log::around(&FilePart::of(0, text.as_bytes(), 1 << 20), target);
            let line = log.line_at(target).unwrap();
            assert!((line.offset..line.offset + 6).contains(&target), "{target}: {line:?}");
            assert!(log.lines.len() <= MAX_LINES, "{} lines", log.lines.len());
        }
    }

    #[test]
    fn the_next_page_repeats_an_incomplete_last_line() {
        let log = Log::of(&part(0, "one\ntwo\nthr"));
        assert_eq!(log.neighbours(4, 100), (None, Some(7)));
        assert_eq!(Log::of(&part(7, "\nthree\n")).lines[0].text, "three");
        let log = Log::of(&part(50, "x\nwhole\n"));
        assert_eq!(log.neighbours(32, 58), (Some(20), None));
        assert_eq!(log.neighbours(32, 60), (Some(20), Some(57)));
    }

    #[test]
    fn binary_data_is_detected() {
        assert!(!Log::of(&part(0, "日志\n")).is_binary);
        assert!(Log::of(&part(0, "\u{0}")).is_binary);
        assert!(Log::of(&FilePart::of(0, b"\x89PNG", 4)).is_binary);
    }

    #[test]
    fn errors_and_warnings_are_detected_by_keyword() {
        assert_eq!(level_of("2026/11/22 [error] 7#7: open() failed"), Level::Error);
        assert_eq!(level_of("22-Nov-2026 WARNING [main] x"), Level::Warning);
        assert_eq!(level_of("GET /errors/warn HTTP/1.1"), Level::Plain);
    }
}
