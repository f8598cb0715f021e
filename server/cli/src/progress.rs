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
}

impl Progress {
    pub(crate) fn new() -> Self {
        let is_dumb = std::env::var_os("TERM").is_some_and(|it| it == "dumb");
        Self { is_live: stderr().is_terminal() && !is_dumb, shown: String::new(), turns: 0 }
    }

    /// Shows `text` until `work` is done.
    pub(crate) fn during<T>(
        work: impl Future<Output = T>,
        text: impl Fn() -> String,
    ) -> impl Future<Output = T> {
        let (mut work, mut progress, began, mut reports) =
            (Box::pin(work), Self::new(), Instant::now(), 0);
        async move {
            loop {
                if let Ok(outcome) = timeout(REDRAW, &mut work).await {
                    return outcome;
                }
                let seconds = began.elapsed().as_secs();
                if std::mem::replace(&mut reports, seconds / REPORT_SECONDS) < reports {
                    progress.show(text(), seconds);
                } else {
                    progress.show_live(text(), seconds);
                }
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
