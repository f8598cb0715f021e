//! Runs an extra command alongside a task. The command and all its descendants are killed when the task ends, or when
//! the agent stops waiting for the result.
//!
//! This process runs outside the task's cgroups. It adopts the command's orphaned processes, just as the task's own
//! executor does for the task.

use std::io::{self, Read as _, Write as _};
use std::os::fd::OwnedFd;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use std::{fs, fs::File};

use executor::{ExitReport, Identity, TaskExit, file};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{
    Pid, PidfdFlags, Signal, getpid, kill_process, pidfd_open, set_child_subreaper, setsid,
};

use crate::reaper::{Event, Reaper};
use crate::{enter, tree};

/// Delay between rounds of SIGKILL. If there is no pidfd to poll, this is also the interval between checks that the
/// task's executor is alive.
const PAUSE: Timespec = Timespec { tv_sec: 0, tv_nsec: 20_000_000 };

/// Runs the extra command once, and writes how it ended to standard output.
pub(crate) fn run(folder: &Path) -> ExitCode {
    let exit = run_command(folder).unwrap_or_else(TaskExit::Failed);
    let exit_report = ExitReport::from(exit);
    // The write fails if the agent has stopped waiting and closed the pipe.
    match io::stdout().write_all(&exit_report.to_bytes()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(_) => ExitCode::FAILURE,
    }
}

fn run_command(folder: &Path) -> Result<TaskExit, String> {
    let failed = |what: &'static str| move |error: io::Error| format!("could not {what}: {error}");
    std::env::set_current_dir(folder).map_err(failed("enter the folder of the task"))?;
    let agent = enter::agent_socket().map_err(failed("duplicate standard input"))?;
    let claim =
        fs::read(file::CLAIM).map_err(failed("read the identity of the task's executor"))?;
    let executor = Identity::from_bytes(&claim).map_err(|error| error.to_string())?;
    setsid().map_err(|error| format!("could not create a session: {error}"))?;
    set_child_subreaper(Some(getpid()))
        .map_err(|error| format!("could not become the reaper of orphaned processes: {error}"))?;

    let (report, reporter) = io::pipe().map_err(failed("create a pipe"))?;
    // That process inherits the socket, and reads the command from it.
    let command = Command::new("/proc/self/exe")
        .args(["enter-beside", "."])
        .stdout(Stdio::from(OwnedFd::from(reporter)))
        .stderr(Stdio::null())
        .env_clear()
        .spawn()
        .map_err(failed("start a process"))?;
    let first = enter::wait_for_program(&command, report)?;
    let reaper = Reaper::start(first).map_err(failed("start a thread"))?;
    // If the agent is gone, `watch` finds out.
    let _ =
        io::stdout().write_all(executor::STARTED.as_bytes()).and_then(|()| io::stdout().flush());
    Ok(watch(reaper, first, &agent, &executor))
}

/// Waits for the command to end, and makes sure that none of its processes is left.
fn watch(mut reaper: Reaper, first: Pid, agent: &File, executor: &Identity) -> TaskExit {
    let executor_pid = i32::try_from(executor.pid).ok().and_then(Pid::from_raw);
    let handle = executor_pid.and_then(|pid| pidfd_open(pid, PidfdFlags::empty()).ok());
    let mut ended = None;
    // Another process may have reused the executor's pid before the pidfd was opened. If the executor is still alive
    // now, that cannot have happened, so the pidfd refers to the executor.
    let mut must_kill = !executor.is_alive();
    loop {
        if must_kill {
            tree::signal(&[Signal::KILL]);
        }
        let mut watched = vec![PollFd::new(&reaper, PollFlags::IN)];
        if !must_kill {
            watched.push(PollFd::new(agent, PollFlags::IN));
            watched.extend(handle.as_ref().map(|handle| PollFd::new(handle, PollFlags::IN)));
        }
        let limit = (must_kill || handle.is_none()).then_some(&PAUSE);
        if poll(&mut watched, limit).is_err() {
            continue; // Interrupted.
        }
        let ready: Vec<bool> = watched.iter().map(|it| !it.revents().is_empty()).collect();
        if ready.get(1) == Some(&true) {
            match next_signal(agent) {
                // The command may just have ended.
                Some(signal) => kill_process(first, signal).unwrap_or_default(),
                None => must_kill = true,
            }
        }
        must_kill |= ready.get(2) == Some(&true);
        must_kill |= handle.is_none() && !executor.is_alive();
        if ready[0] {
            match reaper.next_event() {
                Event::Exited(status) => ended = Some(TaskExit::Exited(status)),
                Event::Signaled(signal) => ended = Some(TaskExit::Signaled(signal)),
                Event::NoChildren => return ended.unwrap_or(TaskExit::Exited(-1)),
            }
            // Processes that the command leaves behind are killed.
            must_kill = true;
        }
    }
}

/// The signal that the agent asks for; `None` if the agent has closed the socket.
fn next_signal(mut agent: &File) -> Option<Signal> {
    let mut number = [0];
    agent.read_exact(&mut number).ok()?;
    Signal::from_named_raw(number[0].into())
}
