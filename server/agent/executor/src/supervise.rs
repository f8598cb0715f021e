//! The executor itself. It claims the task, starts the task, stops it on request, and records how it ended.
//!
//! Invariants: if several executors are started for the same task folder, only one of them starts the task. Once the
//! `exit` file exists, none of the task's processes remain.
//!
//! The executor stays outside the task's cgroups, so it is never killed when the task exceeds its memory limit. It
//! adopts the task's orphaned processes, so it can find all of the task's processes even without cgroups.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Read, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use executor::{ExitReport, Identity, Spec, TaskExit, file};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{CWD, Mode, OFlags, mkfifoat};
use rustix::io::Errno;
use rustix::process::{Signal, getpid, set_child_subreaper, setsid};
use rustix::stdio::{dup2_stderr, dup2_stdin, dup2_stdout};
use rustix::time::{ClockId, clock_gettime};

use crate::memory::Memory;
use crate::output::{Output, Streams};
use crate::reaper::{Event, Reaper};
use crate::{enter, processes, tree};

/// Initial and maximum delay between rounds of SIGKILL. The delay doubles each round.
const FIRST_PAUSE: Duration = Duration::from_millis(5);
const MAX_PAUSE: Duration = Duration::from_secs(1);

/// Runs the task described in `folder` until it ends.
pub(crate) fn run(folder: &Path) -> ExitCode {
    // Enter the task's folder and use relative paths from here on. If the folder is later deleted and recreated,
    // relative paths still refer to the old folder, so we never write to the new one.
    if let Err(error) = std::env::set_current_dir(folder) {
        return give_up(&format!("could not enter {}: {error}", folder.display()));
    }
    match claim() {
        Ok(true) => {}
        Ok(false) => return give_up(executor::CLAIMED),
        Err(error) => return give_up(&format!("could not claim the task: {error}")),
    }
    match start() {
        Ok(started) => {
            tell_agent(executor::STARTED);
            detach();
            started.watch()
        }
        Err(message) => {
            let exit_report = ExitReport::from(TaskExit::Failed(message.clone()));
            let _ = write_atomically(file::EXIT, &exit_report.to_bytes());
            give_up(&message)
        }
    }
}

/// Writes a message to the agent, which may have exited in the meantime.
pub(crate) fn tell_agent(message: &str) {
    let _ = io::stdout().write_all(message.as_bytes());
    let _ = io::stdout().flush();
}

pub(crate) fn give_up(message: &str) -> ExitCode {
    tell_agent(message);
    ExitCode::FAILURE
}

/// Closes the streams that connect the executor with the agent.
pub(crate) fn detach() {
    if let Ok(dev_null) = OpenOptions::new().read(true).write(true).open("/dev/null") {
        let _ = dup2_stdin(&dev_null);
        let _ = dup2_stdout(&dev_null);
        let _ = dup2_stderr(&dev_null);
    }
}

/// Writes a file under another name and then renames it, so that readers see only complete files.
pub(crate) fn write_atomically(name: &str, content: &[u8]) -> io::Result<()> {
    let new = format!("{name}.new");
    fs::write(&new, content)?;
    fs::rename(&new, name)
}

/// Claims the task for this executor; returns whether it was still unclaimed.
fn claim() -> io::Result<bool> {
    let own = Identity::of(std::process::id())?;
    let new = format!("{}.{}", file::CLAIM, own.pid);
    fs::write(&new, own.to_bytes())?;
    // A hard link appears atomically, and never replaces an existing file.
    let claimed = fs::hard_link(&new, file::CLAIM);
    fs::remove_file(&new)?;
    match claimed {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(error),
    }
}

/// A task whose program is running.
struct Started {
    control: File,
    memory: Option<Memory>,
    /// The cgroup that limits the number of processes.
    pids: Option<PathBuf>,
    reaper: Reaper,
    output: Output,
}

fn start() -> Result<Started, String> {
    let failed = |what: &'static str| move |error: io::Error| format!("could not {what}: {error}");
    let spec = fs::read(file::SPEC).map_err(failed("read the task spec"))?;
    let spec = Spec::from_bytes(&spec)
        .map_err(|error| format!("could not read the task spec: {error}"))?;
    // Start a separate session, so that signals from the agent's terminal or process group do not reach the executor.
    setsid().map_err(|error| format!("could not create a session: {error}"))?;
    set_child_subreaper(Some(getpid()))
        .map_err(|error| format!("could not become the reaper of orphaned processes: {error}"))?;
    let control =
        open_control(Path::new(file::CONTROL)).map_err(failed("create the control fifo"))?;
    let (streams, theirs) = Streams::open(&spec).map_err(failed("prepare the output"))?;
    let (memory, pids) = (spec.memory.clone().map(Memory::watch), spec.pids.clone());
    #[expect(unsafe_code, reason = "the executor forks")]
    // SAFETY: the executor's threads start below.
    let task = unsafe { enter::fork_task(spec, theirs) }?;
    let threads = streams.copy().and_then(|output| Ok((output, Reaper::start(task)?)));
    let (output, reaper) =
        threads.inspect_err(|_| tree::signal(&[Signal::KILL])).map_err(failed("start a thread"))?;
    Ok(Started { control, memory, pids, reaper, output })
}

/// Opens the control fifo for both reading and writing. This process then counts as a writer, so a read never reports
/// end of file, even if no other process has the fifo open.
fn open_control(path: &Path) -> io::Result<File> {
    match mkfifoat(CWD, path, Mode::RUSR | Mode::WUSR) {
        Ok(()) | Err(Errno::EXIST) => {}
        Err(error) => return Err(error.into()),
    }
    let flags = OFlags::NONBLOCK.bits().cast_signed();
    OpenOptions::new().read(true).write(true).custom_flags(flags).open(path)
}

/// Reads all pending stop requests from the fifo, and returns their shortest grace period.
fn requested_grace(control: &mut impl Read) -> Option<u64> {
    let mut requests = Vec::new();
    // The read returns an error once the fifo is empty. Ignore that error, because the data read so far stays in
    // `requests`. Each stop request is written atomically, so the last request in the buffer is never cut short.
    let _ = control.read_to_end(&mut requests);
    executor::shortest_grace(&String::from_utf8_lossy(&requests))
}

/// The current time on a clock that keeps running while the machine is suspended.
pub(crate) fn now() -> Duration {
    let time = clock_gettime(ClockId::Boottime);
    let nanos = u64::try_from(time.tv_nsec).unwrap_or_default();
    Duration::from_secs(u64::try_from(time.tv_sec).unwrap_or_default())
        + Duration::from_nanos(nanos)
}

/// The progress of the task's shutdown.
#[derive(Default)]
struct Progress {
    ended: Option<TaskExit>,
    is_empty: bool,
    is_stopping: bool,
    /// When SIGKILL is sent next.
    kill_at: Option<Duration>,
    pause: Option<Duration>,
    is_out_of_memory: bool,
}

impl Progress {
    fn kill_by(&mut self, moment: Duration) {
        self.kill_at = Some(self.kill_at.map_or(moment, |before| before.min(moment)));
    }

    /// Sends SIGTERM to all of the task's processes, unless the signal has already been sent. Also schedules SIGKILL
    /// for the end of the grace period.
    fn stop(&mut self, grace: Duration) {
        if !self.is_stopping && !grace.is_zero() {
            // A stopped process handles the signal only after it has been continued.
            tree::signal(&[Signal::TERM, Signal::CONT]);
        }
        self.is_stopping = true;
        self.kill_by(now().saturating_add(grace));
    }

    /// Sends SIGKILL if it is due. Also schedules another SIGKILL, to catch processes that are forked in the meantime.
    fn kill_if_due(&mut self) {
        let moment = now();
        if !self.is_empty && self.kill_at.is_some_and(|at| at <= moment) {
            tree::signal(&[Signal::KILL]);
            let pause = self.pause.map_or(FIRST_PAUSE, |pause| (pause * 2).min(MAX_PAUSE));
            self.pause = Some(pause);
            self.kill_at = Some(moment + pause);
        }
    }

    fn timeout(&self) -> Option<Timespec> {
        let left = self.kill_at.filter(|_| !self.is_empty)?.saturating_sub(now());
        // Treat a time-out that is too large for the system as infinite.
        Timespec::try_from(left).ok()
    }
}

impl Started {
    fn watch(mut self) -> ExitCode {
        let mut progress = Progress::default();
        while progress.ended.is_none() || !progress.is_empty {
            self.wait(&mut progress);
            progress.kill_if_due();
        }
        self.output.finish();
        let was_notified = progress.is_out_of_memory;
        let memory = self.memory.as_ref();
        let exit = progress.ended.unwrap_or(TaskExit::Exited(-1));
        let exit_report = ExitReport {
            exit,
            out_of_memory: memory.and_then(|memory| memory.shortage(was_notified)),
            out_of_processes: self.pids.as_deref().and_then(processes::shortage),
        };
        match write_atomically(file::EXIT, &exit_report.to_bytes()) {
            Ok(()) => ExitCode::SUCCESS,
            // The `exit` file could not be written. The agent will find that the file is missing, and will treat the
            // task as failed.
            Err(_) => ExitCode::FAILURE,
        }
    }

    /// Waits for the next event or deadline, and updates `progress`.
    fn wait(&mut self, progress: &mut Progress) {
        let alarm = self.memory.as_ref().and_then(Memory::alarm);
        let mut watched = vec![
            PollFd::new(&self.reaper, PollFlags::IN),
            PollFd::new(&self.control, PollFlags::IN),
        ];
        if let Some(alarm) = alarm.filter(|_| !progress.is_out_of_memory) {
            watched.push(PollFd::from_borrowed_fd(alarm.as_fd(), PollFlags::IN));
        }
        if poll(&mut watched, progress.timeout().as_ref()).is_err() {
            return; // Interrupted; the caller will call again.
        }
        let ready: Vec<bool> = watched.iter().map(|it| !it.revents().is_empty()).collect();
        if ready.get(2) == Some(&true) {
            progress.is_out_of_memory = true;
            progress.kill_by(now());
        }
        if ready[1]
            && let Some(grace) = requested_grace(&mut self.control)
        {
            progress.stop(Duration::from_millis(grace));
        }
        if ready[0] {
            self.handle_reaper_event(progress);
        }
    }

    fn handle_reaper_event(&mut self, progress: &mut Progress) {
        match self.reaper.next_event() {
            Event::Exited(status) => progress.ended = Some(TaskExit::Exited(status)),
            Event::Signaled(signal) => progress.ended = Some(TaskExit::Signaled(signal)),
            Event::NoChildren => {
                progress.ended.get_or_insert(TaskExit::Exited(-1));
                progress.is_empty = true;
                return;
            }
        }
        // Processes that the program leaves behind are killed.
        progress.kill_by(now());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_pending_stop_requests_are_read_without_truncation() {
        let folder = tempfile::tempdir().unwrap();
        let mut control = open_control(&folder.path().join(file::CONTROL)).unwrap();
        for _ in 0..1_000 {
            control.write_all(executor::stop_request(60_000).as_bytes()).unwrap();
        }
        assert_eq!(requested_grace(&mut control), Some(60_000));
        assert_eq!(requested_grace(&mut control), None);
    }
}
