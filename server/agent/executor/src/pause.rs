//! `ekiden-executor pause NOTE MILLISECONDS`: stops the users of the volumes that the file NOTE lists, one name a line.
//!
//! It prints [`executor::PAUSED`] or [`executor::UNUSED`] once all have stopped. It continues them when its input ends, as
//! it does with the agent, or when the time is up, and then removes the note. It succeeds only in the first case.

use std::fs;
use std::io;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use executor::users::{User, resume, signal_all, users_of};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::process::{Signal, setsid};

use crate::supervise::{now, tell_agent};

/// How long a process may take to stop. The parent of a stopped `vfork` never does, so all get to go on for a moment.
const PATIENCE: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(2);

pub(crate) fn run(note: &Path, limit: Duration) -> ExitCode {
    // An earlier pause of the same volumes may have removed the note as it ended. No users would then pass for a pause.
    let Ok(text) = fs::read_to_string(note) else { return ExitCode::FAILURE };
    // A Ctrl-C that ends the agent must not end this process too.
    let _ = setsid();
    let folders: Vec<_> = text.lines().map(str::to_owned).collect();
    let deadline = now() + limit;
    let is_released = stop_all(&folders, deadline).is_some_and(|has_users| {
        tell_agent(if has_users { executor::PAUSED } else { executor::UNUSED });
        input_ends_before(deadline)
    });
    resume(&folders);
    let _ = fs::remove_file(note);
    if is_released { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Returns whether there are any users, or `None` if they have not stopped in time.
fn stop_all(folders: &[String], deadline: Duration) -> Option<bool> {
    let (mut stopped, mut retry_at) = (Vec::new(), now() + PATIENCE);
    loop {
        // Only a search that follows their stop finds every child that they have forked.
        let were_still = stopped.iter().all(is_still);
        let users = users_of(folders);
        if were_still && users == stopped {
            return Some(!users.is_empty());
        }
        if now() > retry_at {
            resume(folders);
            (stopped, retry_at) = (Vec::new(), now() + PATIENCE);
        } else {
            signal_all(&users, Signal::STOP);
            stopped = users;
        }
        if now() > deadline || input_ends_before(now() + POLL) {
            return None;
        }
    }
}

/// Whether every thread has left its last system call.
fn is_still(&(_, pid): &User) -> bool {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    let mut all = threads
        .filter_map(|it| executor::Status::of(it.file_name().to_str()?.parse().ok()?).ok()?);
    all.all(|it| matches!(it.state, 'T' | 't') || it.has_ended())
}

fn input_ends_before(deadline: Duration) -> bool {
    let input = io::stdin();
    loop {
        let left = Timespec::try_from(deadline.saturating_sub(now())).ok();
        match poll(&mut [PollFd::new(&input, PollFlags::IN)], left.as_ref()) {
            Err(Errno::INTR) => {}
            ready => return ready.is_ok_and(|count| count > 0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_without_its_note_fails() {
        assert_eq!(run(Path::new("/nonexistent"), Duration::from_secs(1)), ExitCode::FAILURE);
    }
}
