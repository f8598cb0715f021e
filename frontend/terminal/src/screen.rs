//! What the terminal shows. `avt` interprets the output; this adds UTF-8, the answers to a program's questions, and
//! which rows have to be drawn again.
//!
//! Invariant: a row that has not changed is not drawn again, so a selection lasts while the program writes.

use std::collections::VecDeque;
use std::mem::take;

use avt::ansi::Function;
use avt::{Cursor, Observation, Observer, Operation, Row, ScreenKind};
use wire::terminal::Size;

use crate::keys::Modes;
use crate::rows;

/// The rows that are kept above the screen.
const HISTORY: usize = 5_000;
/// Output that waits behind so much newer output is skipped. It would not stay in the history.
const MAX_BACKLOG: usize = 1 << 20;
/// So much output at one go is more than anybody reads.
const FLOOD: usize = 32 << 10;
const STEP: usize = 1 << 10;
/// Abandons an unfinished escape sequence.
const CANCEL: &str = "\x18";

pub(crate) struct Screen {
    emulator: avt::Terminal,
    size: Size,
    backlog: VecDeque<u8>,
    /// The bytes received since [`Self::take_flood`].
    fresh: usize,
    /// Output on its way to the emulator. Between steps, that is the start of a character.
    undecoded: Vec<u8>,
    /// The last four bytes, which may be a sequence that `avt` ignores.
    recent: u32,
    drawn: Drawn,
}

/// What to change in the list of rows, in the order of the fields.
#[derive(Debug)]
pub(crate) struct Frame {
    /// So many rows leave at the top.
    pub(crate) dropped: usize,
    pub(crate) length: usize,
    /// Positions, with their new HTML.
    pub(crate) changed: Vec<(usize, String)>,
    /// Its row counts from the top of the history.
    pub(crate) cursor: Cursor,
}

/// The rows as of the last frame.
#[derive(Default)]
struct Drawn {
    rows: VecDeque<String>,
    /// So many of them are history, which only a resize or a reset can change.
    settled: usize,
    dropped: usize,
}

impl Screen {
    pub(crate) fn new(size: Size) -> Self {
        let (backlog, undecoded, recent, drawn) = Default::default();
        Self { emulator: emulator(size), size, backlog, fresh: 0, undecoded, recent, drawn }
    }

    /// Whether a program such as `less` has taken the whole screen.
    pub(crate) fn is_alternate(&self) -> bool {
        self.emulator.active_screen_kind() == ScreenKind::Alternate
    }

    pub(crate) fn modes(&self) -> Modes {
        Modes {
            application_cursor: self.emulator.cursor_key_app_mode(),
            bracketed_paste: self.emulator.bracketed_paste_mode(),
        }
    }

    /// Returns whether the size is new.
    pub(crate) fn resize(&mut self, size: Size) -> bool {
        self.emulator.resize_with(size.columns.into(), size.rows.into(), &mut self.drawn);
        std::mem::replace(&mut self.size, size) != size
    }

    /// Undoes the modes of the last program, and keeps its text. Returns the size for the next one.
    pub(crate) fn restart(&mut self) -> Size {
        while self.is_behind() {
            self.advance();
        }
        self.undecoded.clear();
        self.feed(CANCEL);
        if self.is_alternate() {
            self.feed("\x1b[?1049l");
        }
        self.feed("\x1b[!p\x1b[?1;2004l\x1b[?7h");
        let rows = self.emulator.screen().visible_rows().zip(1..);
        if let Some((_, last)) = rows.filter(|(row, _)| row.chars().any(|it| it != ' ')).last() {
            self.feed(&format!("\x1b[{last}H\n\n"));
        }
        self.size
    }

    pub(crate) fn receive(&mut self, output: &[u8]) {
        self.fresh = self.fresh.saturating_add(output.len());
        self.backlog.extend(output);
        if self.backlog.len() > MAX_BACKLOG {
            self.skip(self.backlog.len() - MAX_BACKLOG);
        }
    }

    /// Shortens the backlog by at least `excess` bytes. The cuts are at line ends, if those are near, since two halves
    /// would make a line that was never written.
    fn skip(&mut self, excess: usize) {
        let next_line = |from: usize| {
            let end = self.backlog.range(from..).take(STEP).position(|byte| *byte == b'\n');
            end.map_or(from, |end| from + end + 1)
        };
        let start = next_line(0);
        let end = next_line(start + excess + CANCEL.len());
        self.backlog.drain(start..end);
        self.backlog.insert(start, CANCEL.as_bytes()[0]);
    }

    /// Whether a flood has come since the last call.
    pub(crate) fn take_flood(&mut self) -> bool {
        take(&mut self.fresh) > FLOOD
    }

    pub(crate) fn is_behind(&self) -> bool {
        !self.backlog.is_empty()
    }

    /// Interprets a little of what was received, and returns the answers that the program waits for.
    pub(crate) fn advance(&mut self) -> String {
        let mut answers = String::new();
        for _ in 0..STEP {
            let Some(byte) = self.backlog.pop_front() else { break };
            self.undecoded.push(byte);
            self.recent = self.recent << 8 | u32::from(byte);
            match &self.recent.to_be_bytes() {
                b"\x1b[6n" => {
                    self.decode();
                    let Cursor { col, row, .. } = self.cursor();
                    answers += &format!("\x1b[{};{}R", row + 1, col + 1);
                }
                b"\x1b[3J" => self.forget_history(),
                b"\x1b[5n" => answers += "\x1b[0n",
                b"\x1b[0c" | [_, 0x1b, b'[', b'c'] => answers += "\x1b[?1;2c",
                _ => {}
            }
        }
        self.decode();
        answers
    }

    /// What has changed since the last frame.
    pub(crate) fn frame(&mut self) -> Frame {
        let cursor = self.cursor();
        let Self { emulator, drawn, .. } = self;
        let length = emulator.primary_screen().all_rows().count();
        let history = length - emulator.size().1;
        let all = emulator
            .primary_screen()
            .all_rows()
            .take(history)
            .chain(emulator.screen().visible_rows());
        drawn.rows.resize(length, String::new());
        let mut changed = Vec::new();
        for (index, row) in all.enumerate().skip(drawn.settled) {
            let html = rows::html(row);
            if drawn.rows[index] != html {
                drawn.rows[index].clone_from(&html);
                changed.push((index, html));
            }
        }
        drawn.settled = history;
        let cursor = Cursor { row: history + cursor.row, ..cursor };
        Frame { dropped: take(&mut drawn.dropped), length, changed, cursor }
    }

    /// After a character in the last column, `avt` has the cursor beyond it.
    fn cursor(&self) -> Cursor {
        let cursor = self.emulator.cursor();
        Cursor { col: cursor.col.min(self.emulator.size().0 - 1), ..cursor }
    }

    fn forget_history(&mut self) {
        self.decode();
        let visible = std::mem::replace(&mut self.emulator, emulator(self.size)).dump();
        self.feed(&visible);
        self.drawn.settled = 0;
    }

    fn decode(&mut self) {
        let mut bytes = take(&mut self.undecoded);
        let unfinished = bytes.utf8_chunks().last().map_or(0, |last| last.invalid().len());
        self.undecoded = bytes.split_off(bytes.len() - unfinished);
        self.feed(&String::from_utf8_lossy(&bytes));
    }

    fn feed(&mut self, text: &str) {
        self.emulator.feed_with(text, &mut self.drawn);
    }
}

fn emulator(size: Size) -> avt::Terminal {
    let [columns, rows] = [size.columns, size.rows].map(|it| it.max(1).into());
    avt::Terminal::with_scrollback(columns, rows, Some(HISTORY)).expect("neither side is 0")
}

impl Observer for Drawn {
    type Output = ();

    fn after(&mut self, _: &mut Observation<'_>, operation: &Operation<'_>) {
        if let Operation::Function(Function::Ris) = operation {
            self.settled = 0;
        }
    }

    fn resized(&mut self, _: usize, _: usize) {
        self.settled = 0;
    }

    fn evicted(&mut self, _: &mut Observation<'_>, _: &Row) {
        self.dropped += usize::from(self.rows.pop_front().is_some());
        self.settled = self.settled.saturating_sub(1);
    }

    fn end(&mut self, _: &mut Observation<'_>) {}
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    const SIZE: Size = Size { rows: 4, columns: 10 };

    fn write(screen: &mut Screen, output: impl AsRef<[u8]>) -> String {
        screen.receive(output.as_ref());
        std::iter::from_fn(|| screen.is_behind().then(|| screen.advance())).collect()
    }

    fn text(screen: &Screen) -> String {
        screen.emulator.screen().text().join("\n").trim_end().to_owned()
    }

    #[test]
    fn characters_and_questions_may_be_cut_anywhere() {
        let output = ["你好\x1b[6n".as_bytes(), b"\xff!\x1b[c\x1b[999;999H\x1b[6n"].concat();
        for length in 1..=output.len() {
            let mut screen = Screen::new(SIZE);
            let answers: String = output.chunks(length).map(|it| write(&mut screen, it)).collect();
            assert_eq!(answers, "\x1b[1;5R\x1b[?1;2c\x1b[4;10R");
            assert_eq!(text(&screen), "你好\u{fffd}!");
        }
    }

    #[test]
    fn a_flood_leaves_its_newest_rows_and_the_next_line_costs_two() {
        let mut screen = Screen::new(SIZE);
        (0..200_000).for_each(|number| screen.receive(format!("{number}\r\n").as_bytes()));
        assert!((MAX_BACKLOG - STEP..=MAX_BACKLOG).contains(&screen.backlog.len()));
        write(&mut screen, "");
        assert!(text(&screen).lines().eq((194_997..200_000).map(|it| it.to_string())));
        screen.frame();
        write(&mut screen, "next\r\n");
        let Frame { dropped, changed, .. } = screen.frame();
        assert_eq!((dropped, changed), (1, vec![(5_002, "next\n".into()), (5_003, "\n".into())]));
    }

    #[test]
    fn a_flood_that_outruns_the_screen_shows_only_lines_that_were_written() {
        let mut screen = Screen::new(SIZE);
        screen.receive("line\r\n".repeat(MAX_BACKLOG / 6).as_bytes());
        for count in 500..510 {
            screen.advance();
            screen.receive("line\r\n".repeat(count).as_bytes());
        }
        assert_eq!(text(&screen).lines().rev().skip(1).find(|it| *it != "line"), None);
    }

    #[test]
    fn a_flood_without_line_ends_is_skipped_too() {
        let mut screen = Screen::new(SIZE);
        screen.receive(&vec![b'x'; 2 * MAX_BACKLOG]);
        assert_eq!(screen.backlog.len(), MAX_BACKLOG);
    }

    #[test]
    fn the_next_program_gets_the_text_but_not_the_modes_of_one_that_was_cut_off() {
        let mut screen = Screen::new(SIZE);
        screen.receive(b"$ vi\r\x1b[?1049;1;2004h\x1b[?25l\x1b(0~\x1b]0;title");
        screen.restart();
        write(&mut screen, "$ ls");
        assert_eq!((text(&screen).as_str(), screen.modes()), ("$ vi\n\n$ ls", Modes::default()));
        assert!(screen.frame().cursor.visible);
    }

    #[test]
    fn clear_removes_the_history_too() {
        let mut screen = Screen::new(SIZE);
        write(&mut screen, "secret\r\n".repeat(9) + "\x1b[?2004h\x1b[H\x1b[2J\x1b[3J$");
        assert_eq!((text(&screen).as_str(), screen.modes().bracketed_paste), ("$", true));
    }

    const OUTPUT: &str = r"([a-z界]{1,12}|\r\n|\n\n\n|\x1bc|\x1bM|\x1b\[([0-3][JKLMST]|\?1049[hl]|[12];3r|H|31m)){0,8}";

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn the_frames_add_up_to_the_screen(steps in prop::collection::vec((OUTPUT, prop::option::weighted(0.2, (2..7u16, 2..14u16))), 1..20)) {
            let (mut screen, mut page) = (Screen::new(SIZE), Vec::new());
            screen.emulator = avt::Terminal::with_scrollback(10, 4, Some(5)).unwrap();
            for (output, size) in steps {
                write(&mut screen, output);
                if let Some((rows, columns)) = size {
                    screen.resize(Size { rows, columns });
                }
                let frame = screen.frame();
                page.drain(..frame.dropped);
                page.resize(frame.length, String::new());
                frame.changed.into_iter().for_each(|(index, html)| page[index] = html);
                screen.drawn = Drawn::default();
                prop_assert_eq!(&page, &screen.frame().changed.into_iter().map(|it| it.1).collect::<Vec<_>>());
            }
        }
    }
}
