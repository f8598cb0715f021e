//! Progress on standard error: on a terminal one line that changes, and elsewhere a line for each change.

use std::io::{IsTerminal as _, stderr};

use crossterm::cursor::MoveToColumn;
use crossterm::execute;
use crossterm::style::Print;
use crossterm::terminal::{Clear, ClearType, DisableLineWrap, EnableLineWrap};
use host::text::inert;

use crate::output::note;

const SPINNER: [char; 10] = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];

/// Dropping it erases the line.
pub(crate) struct Progress {
    is_live: bool,
    shown: String,
    turns: usize,
}

impl Progress {
    pub(crate) fn new() -> Self {
        let is_dumb = std::env::var_os("TERM").is_some_and(|it| it == "dumb");
        Self { is_live: stderr().is_terminal() && !is_dumb, shown: String::new(), turns: 0 }
    }

    pub(crate) fn show(&mut self, text: String, seconds: u64) {
        self.turns += 1;
        self.draw(&format!(
            "{} {seconds} s  {}",
            SPINNER[self.turns % SPINNER.len()],
            inert(&text)
        ));
        if !self.is_live && text != self.shown {
            note(&format!("... {}", inert(&text)));
        }
        self.shown = text;
    }

    /// For what changes too often to write a line for each change.
    pub(crate) fn show_live(&mut self, text: String, seconds: u64) {
        if self.is_live {
            self.show(text, seconds);
        }
    }

    /// Writes a line that stays.
    pub(crate) fn remark(&self, text: &str) {
        self.draw("");
        note(&format!("... {}", inert(text)));
    }

    fn draw(&self, line: &str) {
        if self.is_live {
            let clear = Clear(ClearType::CurrentLine);
            let _ = execute!(
                stderr(),
                MoveToColumn(0),
                clear,
                DisableLineWrap,
                Print(line),
                EnableLineWrap
            );
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.draw("");
    }
}
