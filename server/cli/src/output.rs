//! Standard output for data, and standard error for everything else.
//!
//! Text may have styles. They are dropped on the way into a pipe, and where `NO_COLOR` is set.

use std::io::{self, ErrorKind, IsTerminal as _, Write as _};

use anstyle::{AnsiColor, Style};
use anyhow::{Context as _, Result, ensure};
use host::text::inert;
use serde::Serialize;

pub(crate) const PLAIN: Style = Style::new();
pub(crate) const BOLD: Style = Style::new().bold();
pub(crate) const DIM: Style = Style::new().dimmed();
pub(crate) const RED: Style = AnsiColor::Red.on_default();
pub(crate) const GREEN: Style = AnsiColor::Green.on_default();
pub(crate) const YELLOW: Style = AnsiColor::Yellow.on_default();

/// The reader closed the pipe, as `head` does. This ends the command, but is not a failure.
#[derive(Debug, thiserror::Error)]
#[error("standard output is closed")]
pub(crate) struct PipeClosed;

/// The pipe closed before the outcome was known, which must not pass for a success.
#[derive(Debug, thiserror::Error)]
#[error("standard output was closed too early")]
pub(crate) struct CutOff;

impl CutOff {
    /// For a command whose exit status is its result.
    pub(crate) fn of(error: anyhow::Error) -> anyhow::Error {
        if error.is::<PipeClosed>() { Self.into() } else { error }
    }
}

/// Anybody's text in a style of ours.
pub(crate) fn paint(style: Style, text: &str) -> String {
    format!("{style}{}{style:#}", inert(text))
}

/// Like [`inert`], but keeps the lines apart.
pub(crate) fn inert_lines(text: &str) -> String {
    text.split('\n').map(inert).collect::<Vec<_>>().join("\n")
}

/// What a terminal would show of a task's line, without its colours.
pub(crate) fn visible(line: &str) -> String {
    let last = line.trim_end_matches('\r').rsplit('\r').next().unwrap_or_default();
    let text = anstream::adapter::strip_str(last).to_string();
    text.split('\t').map(inert).collect::<Vec<_>>().join("\t")
}

/// Indented JSON, with a final newline.
pub(crate) fn json(value: &impl Serialize) -> Result<String> {
    Ok(escaped(&serde_json::to_string_pretty(value)?))
}

/// JSON on one line, for streams.
pub(crate) fn json_line(value: &impl Serialize) -> Result<String> {
    Ok(escaped(&serde_json::to_string(value)?))
}

/// JSON allows the control characters from DEL on, but terminals obey some of them.
fn escaped(json: &str) -> String {
    let mut text = String::with_capacity(json.len() + 1);
    for c in json.chars() {
        match c {
            '\x7f'..='\u{9f}' => text += &format!("\\u{:04x}", u32::from(c)),
            _ => text.push(c),
        }
    }
    text + "\n"
}

pub(crate) fn print(text: &str) -> Result<()> {
    // One write for all lines, where a stream that strips would make one for each piece between two styles.
    let is_plain = anstream::AutoStream::choice(&io::stdout()) == anstream::ColorChoice::Never;
    let plain = is_plain.then(|| anstream::adapter::strip_str(text).to_string());
    print_bytes(plain.as_deref().unwrap_or(text).as_bytes())
}

pub(crate) fn print_bytes(bytes: &[u8]) -> Result<()> {
    let mut output = io::stdout().lock();
    written(output.write_all(bytes).and_then(|()| output.flush()))
}

/// Tells a closed pipe from a failure.
pub(crate) fn written(result: io::Result<()>) -> Result<()> {
    match result {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Err(PipeClosed.into()),
        result => result.context("could not write to standard output"),
    }
}

/// Writes lines to standard error, unless that is closed.
pub(crate) fn note(lines: &str) {
    let _ = writeln!(anstream::stderr(), "{}", lines.trim_end());
}

pub(crate) fn warn(text: &str) {
    note(&format!("{} {}", paint(YELLOW, "warning:"), inert(text)));
}

/// Asks for a line. Without a terminal, fails with `otherwise`.
pub(crate) fn ask(question: &str, otherwise: &str) -> Result<String> {
    ensure!(io::stdin().is_terminal(), "{otherwise}");
    write!(io::stderr(), "{question} ")?;
    Ok(io::stdin().lines().next().transpose()?.unwrap_or_default().trim().to_owned())
}

/// Fails unless the answer is yes.
pub(crate) fn confirm(question: &str, otherwise: &str) -> Result<()> {
    let answer = ask(&format!("{question} [y/N]"), otherwise)?.to_lowercase();
    ensure!(matches!(answer.as_str(), "y" | "yes"), "not confirmed, so nothing has changed");
    Ok(())
}

/// Keeps the file that a command is about to replace, and says where.
pub(crate) fn move_aside(path: &std::path::Path) -> io::Result<()> {
    if let Some(kept) = host::durable::move_aside(path)? {
        note(&format!("{} existed, and is {} now.", path.display(), kept.display()));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_text_cannot_steer_a_terminal() {
        assert_eq!(visible("10%\r\x1b[31mdone\x1b]0;title\x07\tok\r"), "done\tok");
        assert_eq!(paint(RED, "\x1b[2J\n"), "\x1b[31m\\u{1b}[2J\\n\x1b[0m");
        assert_eq!(json(&"\u{9b}2J\x7f").unwrap(), "\"\\u009b2J\\u007f\"\n");
    }
}
