//! Progress on standard error: on a terminal one line that changes, and elsewhere a line for each change.

use std::io::{IsTerminal as _, stderr};
use std::time::Duration;

use crossterm::cursor::MoveToColumn;
use crossterm::execute;
use crossterm::style::Print;
use crossterm::terminal::{Clear, ClearType, DisableLineWrap, EnableLineWrap};
use host::text::inert;
use tokio::time::{Instant, timeout};

use crate::output::note;

const SPINNER: [char; 10] = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];

const REDRAW: Duration = Duration::from_millis(200);
/// How often a log gets a line.
const REPORT_SECONDS: u64 = 10;

/// Dropping it erases the line.
pub(crate) struct Progress {
    is_live: bool,
    shown: String,
    turns: usize,
    /// The number of the period in which a log has last got a line.
    reports: u64,
}

impl Progress {
    pub(crate) fn new() -> Self {
        let is_dumb = std::env::var_os("TERM").is_some_and(|it| it == "dumb");
        Self {
            is_live: stderr().is_terminal() && !is_dumb,
            shown: String::new(),
            turns: 0,
            reports: 0,
        }
    }

    /// Shows `text` until `work` is done.
    pub(crate) fn during<T>(
        work: impl Future<Output = T>,
        text: impl Fn() -> String,
    ) -> impl Future<Output = T> {
        let (mut work, mut progress, began) = (Box::pin(work), Self::new(), Instant::now());
        async move {
            loop {
                if let Ok(outcome) = timeout(REDRAW, &mut work).await {
                    return outcome;
                }
                progress.show_seldom(text(), began.elapsed().as_secs());
            }
        }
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

    /// Like [`Self::show`], but a log gets a line only now and then.
    pub(crate) fn show_seldom(&mut self, text: String, seconds: u64) {
        if std::mem::replace(&mut self.reports, seconds / REPORT_SECONDS) < self.reports {
            self.show(text, seconds);
        } else {
            self.show_live(text, seconds);
        }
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
