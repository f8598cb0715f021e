//! Connects a session to this process's own streams, and to its terminal.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal as _, stdin, stdout};
use std::pin::pin;

use anyhow::{Context as _, Result, bail, ensure};
use bytes::Bytes;
use crossterm::terminal;
use futures_util::{Stream, TryStreamExt as _, stream};
use serde_json::{Value, json};
use tokio::io::AsyncReadExt as _;
use tokio::signal::unix::{SignalKind, signal};

use super::{Input, Session};
use crate::apps::Interrupted;
use crate::cluster::variable;
use crate::flags::ProgramFlags;
use crate::output::{CutOff, print_bytes};

/// Which of our streams a program gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::apps) struct Console {
    has_input: bool,
    pub(in crate::apps) has_terminal: bool,
}

impl Console {
    /// `takes_pipes` says whether input that is no terminal is passed on without a flag.
    pub(in crate::apps) fn of(flags: &ProgramFlags, takes_pipes: bool) -> Result<Self> {
        let own = Self::choose(flags, takes_pipes, stdin().is_terminal() && stdout().is_terminal());
        ensure!(
            !own.is_raw() || stdin().is_terminal(),
            "-it needs a terminal, but standard input is none; leave out -t"
        );
        Ok(own)
    }

    fn choose(flags: &ProgramFlags, takes_pipes: bool, is_on_terminal: bool) -> Self {
        let is_left_open = takes_pipes || (flags.interactive.is_none() && !flags.tty);
        let is_personal = is_on_terminal && is_left_open && !flags.no_tty;
        let has_input = is_personal || flags.no_tty || (takes_pipes && !flags.tty);
        Self {
            has_input: flags.interactive.unwrap_or(has_input),
            has_terminal: flags.tty || is_personal,
        }
    }

    /// Whether every key goes to the session, Ctrl-C too.
    pub(in crate::apps) fn is_raw(self) -> bool {
        self.has_input && self.has_terminal
    }

    /// Those of the flags, and the kind of terminal.
    pub(in crate::apps) fn variables(self, flags: &ProgramFlags) -> BTreeMap<String, String> {
        let mut all = flags.variables();
        // Few images know the name of the user's own terminal.
        if self.has_terminal && variable("TERM").is_some_and(|it| it.contains("256color")) {
            all.entry("TERM".to_owned()).or_insert_with(|| "xterm-256color".to_owned());
        }
        all
    }

    /// Completes the member `container` of a launch.
    pub(in crate::apps) fn describe(self, mut container: Value) -> Value {
        if self.has_terminal {
            container["tty_info"] = tty_info();
        }
        container
    }

    /// Returns the exit status.
    pub(in crate::apps) async fn connect(
        self,
        session: &Session<'_>,
        output: impl Stream<Item = io::Result<Bytes>>,
    ) -> Result<u8> {
        let raw_mode = self.is_raw().then(RawMode::enter).transpose()?;
        let show = async {
            let mut output = pin!(output);
            while let Some(bytes) = output.try_next().await? {
                print_bytes(&bytes).map_err(CutOff::of)?;
            }
            Ok(())
        };
        tokio::select! {
            biased;
            // Dying of the signal would leave the terminal raw.
            Ok(signal) = host::shutdown::requested(false), if self.is_raw() => bail!(Interrupted(format!("{signal} has ended the session."))),
            done = Box::pin(session.converse(self.input()?, show)) => done?,
        }
        drop(raw_mode);
        session.status().await
    }

    fn input(self) -> Result<impl Stream<Item = Result<Input>>> {
        let state = (tokio::io::stdin(), vec![0; 64 << 10], signal(SignalKind::window_change())?);
        Ok(stream::try_unfold(state, move |(mut stdin, mut buffer, mut resized)| async move {
            let next = tokio::select! {
                count = stdin.read(&mut buffer), if self.has_input => match count.context("cannot read standard input")? {
                    0 => None,
                    count => Some(Input::Data(Bytes::copy_from_slice(&buffer[..count]))),
                },
                _ = resized.recv(), if self.has_terminal => Some(Input::Resize(tty_info())),
                else => None,
            };
            Ok(next.map(|it| (it, (stdin, buffer, resized))))
        }))
    }
}

struct RawMode;

impl RawMode {
    fn enter() -> Result<Self> {
        terminal::enable_raw_mode().context("cannot take over the terminal").map(|()| Self)
    }
}

impl Drop for RawMode {
    fn drop(&mut self) {
        let _ = terminal::disable_raw_mode();
    }
}

fn tty_info() -> Value {
    let (columns, rows) = terminal::size().unwrap_or((80, 24));
    json!({"window_size": {"rows": rows, "columns": columns}})
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, Command, FromArgMatches as _};

    use super::*;

    #[test]
    fn a_person_gets_a_terminal_and_a_script_gets_pipes() {
        // For exec in a script, exec on a terminal, run in a script, and run on a terminal.
        for (line, expected) in [
            ("", ["", "it", "i", "it"]),
            ("-T", ["i", "i", "i", "i"]),
            ("-i", ["i", "i", "i", "it"]),
            ("-t", ["t", "t", "t", "it"]),
            ("-it", ["it", "it", "it", "it"]),
            ("--interactive=false", ["", "", "", "t"]),
        ] {
            let command = ProgramFlags::augment_args(Command::new("a").no_binary_name(true));
            let flags =
                ProgramFlags::from_arg_matches(&command.get_matches_from(line.split_whitespace()));
            let flags = flags.unwrap();
            let found = [(false, false), (false, true), (true, false), (true, true)].map(
                |(run, person)| {
                    let Console { has_input, has_terminal } = Console::choose(&flags, run, person);
                    "i".repeat(has_input.into()) + &"t".repeat(has_terminal.into())
                },
            );
            assert_eq!(found, expected, "{line}");
        }
    }
}
