//! `ekiden-executor`: supervises one shell task until the task ends, even if the agent exits or restarts.
//!
//! For each task, the agent starts `ekiden-executor run FOLDER`. The executor forks, and the child sets up its own
//! process and execs the task's program. For an extra command that runs alongside the task, `ask FOLDER` starts a second
//! copy of the program, `enter-beside FOLDER`, which does the same.

mod account;
mod alongside;
mod enter;
mod guard;
mod memory;
mod namespaces;
mod output;
mod pause;
mod processes;
mod reaper;
mod supervise;
mod tree;
mod volumes;

use std::ffi::OsString;
use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::time::Duration;

use rustix::event::{Timespec, poll};
use rustix::process::{Signal, WaitOptions, set_parent_process_death_signal, wait};

fn main() -> ExitCode {
    let arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
    match arguments.as_slice() {
        [subcommand] if subcommand == "hold" => hold(),
        [subcommand, folder] if subcommand == "empty" => empty(Path::new(folder)),
        [subcommand, folder] if subcommand == "run" => supervise::run(Path::new(folder)),
        [subcommand, folder] if subcommand == "ask" => alongside::run(Path::new(folder)),
        [subcommand, _folder] if subcommand == "enter-beside" => enter::run_alongside(),
        [subcommand, folder] if subcommand == "guard" => guard::run(Path::new(folder)),
        [subcommand, note, millis] if subcommand == "pause" => {
            let millis = millis.to_str().and_then(|it| it.parse().ok()).unwrap_or(0);
            pause::run(Path::new(note), Duration::from_millis(millis))
        }
        [subcommand, program, rest @ ..] if subcommand == "depend" => depend(program, rest),
        _ => {
            // Unknown arguments mean that somebody started the executor by hand, so print the usage. Errors while
            // printing are ignored, because the exit status reports the failure anyway.
            let text =
                "usage: ekiden-executor run FOLDER (started by the agent, once per shell task)\n";
            let _ = std::io::stderr().write_all(text.as_bytes());
            ExitCode::from(2)
        }
    }
}

/// Keeps the namespaces of a task group alive until it is killed. It is the first process of its container, so it also
/// reaps the orphans of tasks that share its PID namespace.
fn hold() -> ExitCode {
    loop {
        if wait(WaitOptions::empty()).is_err() {
            let _ = poll(&mut [], Some(&Timespec { tv_sec: 5, tv_nsec: 0 }));
        }
    }
}

/// Deletes what is in a folder. The folder itself is a mount point, and so stays.
fn empty(folder: &Path) -> ExitCode {
    match std::fs::remove_dir_all(folder) {
        Err(error) if error.kind() != std::io::ErrorKind::ResourceBusy => ExitCode::FAILURE,
        Ok(()) | Err(_) => ExitCode::SUCCESS,
    }
}

/// Becomes `program`, which is killed when the agent ends. The agent could arrange that itself only with unsafe code.
fn depend(program: &OsString, arguments: &[OsString]) -> ExitCode {
    let _ = set_parent_process_death_signal(Some(Signal::KILL));
    let error = Command::new(program).args(arguments).exec();
    let _ = writeln!(std::io::stderr(), "could not run {}: {error}", program.display());
    ExitCode::FAILURE
}
