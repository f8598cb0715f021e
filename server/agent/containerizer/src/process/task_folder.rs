//! The state folder of one command task: reads the command's state from the files, and stops or kills its processes.
//!
//! An executor must claim a command before starting it, and only one claim can succeed. To prevent a command from ever
//! starting, the agent writes a placeholder claim first, so that any executor's claim fails.

use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use agent_core::container::{FoundState, ProcessExit};
use executor::{
    ExitReport, Identity, Malformed, OutOfProcesses, Spec, Status, TaskExit, boot_id, file,
};
use rustix::fs::OFlags;
use rustix::process::{Pid, Signal, kill_process};
use tracing::warn;

use super::cgroups::Cgroups;

/// The folder of a command, which may or may not exist.
#[derive(Debug, Clone)]
pub(super) struct TaskFolder {
    path: PathBuf,
    name: String,
}

/// The state of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum State {
    /// The folder does not exist.
    Unknown,
    /// No executor has claimed the command yet.
    Created,
    /// The executor is running.
    Running(Identity),
    /// The command has ended, and its executor has recorded how.
    Ended(ProcessExit),
    /// The executor ended without recording how the command exited. Alternatively, the agent claimed the command with a
    /// placeholder, so that no executor can start the command.
    Abandoned,
}

impl State {
    pub(super) fn found(&self) -> Option<FoundState> {
        match self {
            State::Unknown => None,
            State::Created => Some(FoundState::Created),
            State::Running(_) => Some(FoundState::Running),
            State::Ended(_) | State::Abandoned => Some(FoundState::Exited),
        }
    }
}

impl TaskFolder {
    pub(super) fn new(folder: &Path, name: &str) -> Self {
        Self { path: folder.join(name), name: name.to_owned() }
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Creates the task's folder. Only the agent's user can read it, because the task's environment variables are
    /// stored there and may contain secrets.
    pub(super) fn make(&self, spec: &Spec) -> io::Result<()> {
        match fs::DirBuilder::new().mode(0o700).create(&self.path) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error),
            Ok(()) | Err(_) => {}
        }
        self.write_atomically(file::SPEC, &spec.to_bytes())
    }

    fn write_atomically(&self, name: &str, content: &[u8]) -> io::Result<()> {
        let new = self.path.join(format!("{name}.new"));
        fs::write(&new, content)?;
        fs::rename(&new, self.path.join(name))
    }

    /// Reads the state of the command from its files.
    pub(super) fn state(&self) -> io::Result<State> {
        if let Some(exit) = self.exit()? {
            return Ok(State::Ended(exit));
        }
        match self.read(file::CLAIM)? {
            Some(claim) => {
                let Some(executor) = self.ok_or_warn(file::CLAIM, Identity::from_bytes(&claim))
                else {
                    return Ok(State::Abandoned);
                };
                if executor.is_alive() {
                    return Ok(State::Running(executor));
                }
                // Check again for a recorded exit. Since the first check, the executor may have recorded the task's
                // exit and then terminated.
                Ok(self.exit()?.map_or(State::Abandoned, State::Ended))
            }
            None if self.path.exists() => Ok(State::Created),
            None => Ok(State::Unknown),
        }
    }

    /// The process whose network the command has entered; `None` in the host's network.
    pub(super) fn network_holder(&self) -> io::Result<Option<u32>> {
        let spec = self.read(file::SPEC)?.and_then(|bytes| Spec::from_bytes(&bytes).ok());
        let spec = spec.filter(|it| it.namespaces.iter().any(|name| name == "net"));
        Ok(spec.and_then(|it| it.holder).map(|(pid, _)| pid))
    }

    fn exit(&self) -> io::Result<Option<ProcessExit>> {
        let Some(bytes) = self.read(file::EXIT)? else { return Ok(None) };
        let Some(exit_report) = self.ok_or_warn(file::EXIT, ExitReport::from_bytes(&bytes)) else {
            return Ok(Some(ProcessExit::Unknown));
        };
        let ExitReport { exit, out_of_memory, out_of_processes } = exit_report;
        let exit = match (out_of_memory, exit) {
            (Some(memory), TaskExit::Exited(_) | TaskExit::Signaled(_)) => {
                ProcessExit::OutOfMemory {
                    limit: memory.limit,
                    used: memory.used,
                    statistics: memory.statistics,
                }
            }
            (_, TaskExit::Failed(message)) => ProcessExit::Failed(message),
            (None, TaskExit::Exited(status)) => ProcessExit::Exited(status),
            (None, TaskExit::Signaled(signal)) => ProcessExit::Signaled(signal),
        };
        Ok(Some(match (out_of_processes, exit) {
            (Some(shortage), end @ (ProcessExit::Exited(_) | ProcessExit::Signaled(_))) => {
                let OutOfProcesses { limit, refused } = shortage;
                ProcessExit::OutOfProcesses { end: Box::new(end), limit, refused }
            }
            (_, exit) => exit,
        }))
    }

    /// Returns a file's parsed content, or logs the parse error and returns `None`.
    ///
    /// A power failure can leave a file empty. Ignoring such a file loses only this command's exit status, whereas
    /// returning an error would prevent the agent from managing any of its command tasks.
    fn ok_or_warn<T>(&self, name: &str, read: Result<T, Malformed>) -> Option<T> {
        let log_error =
            |error| warn!("could not parse `{}`: {error}", self.path.join(name).display());
        read.map_err(log_error).ok()
    }

    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        match fs::read(self.path.join(name)) {
            Ok(bytes) => Ok(Some(bytes)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Claims the task with a placeholder, so that no executor can claim the task and start its command. Does nothing
    /// if the task is already claimed.
    pub(super) fn fence(&self) -> io::Result<()> {
        let placeholder = Identity { pid: 0, start: 0, boot: boot_id() };
        let new = self.path.join(format!("{}.fence", file::CLAIM));
        let fenced = fs::write(&new, placeholder.to_bytes())
            .and_then(|()| fs::hard_link(&new, self.path.join(file::CLAIM)));
        match fenced {
            Err(error)
                if !matches!(error.kind(), ErrorKind::AlreadyExists | ErrorKind::NotFound) =>
            {
                Err(error)
            }
            Ok(()) | Err(_) => Ok(()),
        }
    }

    /// Tells the executor to end the command; returns false if the executor is not listening.
    pub(super) fn request_stop(&self, grace_ms: u64) -> io::Result<bool> {
        let flags = OFlags::NONBLOCK.bits().cast_signed();
        let control =
            OpenOptions::new().write(true).custom_flags(flags).open(self.path.join(file::CONTROL));
        // The executor is not listening if the control pipe does not exist, or if nobody has opened it for reading.
        // This happens when the executor has just started or just ended.
        let is_not_listening = |error: &io::Error| {
            error.kind() == ErrorKind::NotFound
                || error.raw_os_error() == Some(rustix::io::Errno::NXIO.raw_os_error())
        };
        match control {
            Ok(mut control) => {
                control.write_all(executor::stop_request(grace_ms).as_bytes())?;
                Ok(true)
            }
            Err(error) if is_not_listening(&error) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Sends SIGKILL to a command's remaining processes after its executor has ended. Returns the number of such
    /// processes.
    pub(super) fn kill_leftovers(&self, cgroups: &Cgroups) -> usize {
        let mut remaining = cgroups.processes(&self.name);
        remaining.extend(self.processes_of_session());
        remaining.sort_unstable();
        remaining.dedup();
        let own = std::process::id();
        let killed = remaining.into_iter().filter(|pid| {
            let ended = Status::of(*pid).ok().flatten().is_none_or(|status| status.has_ended());
            let target = i32::try_from(*pid).ok().and_then(Pid::from_raw);
            match target.filter(|_| !ended && *pid != own) {
                Some(target) => kill_process(target, Signal::KILL).is_ok(),
                None => false,
            }
        });
        killed.count()
    }

    /// Finds the processes that belong to the task's command. A process belongs to the command if it is in the
    /// command's original session, or if its `MESOS_SANDBOX` variable names the command's sandbox.
    fn processes_of_session(&self) -> Vec<u32> {
        let first = self.read(file::TASK).ok().flatten();
        let first = first.and_then(|bytes| Identity::from_bytes(&bytes).ok());
        let Some(first) = first.filter(|first| first.boot == boot_id()) else {
            return Vec::new();
        };
        let spec = self.read(file::SPEC).ok().flatten();
        let spec = spec.and_then(|bytes| Spec::from_bytes(&bytes).ok());
        let marker = spec.map(|spec| format!("MESOS_SANDBOX={}", spec.sandbox.display()));
        // The command's session id is the command's pid. The kernel does not reuse a pid that is still in use as a
        // session id. So if that pid now belongs to another process, the command's session has ended, and any session
        // with that id is unrelated.
        let is_pid_reused = Status::of(first.pid)
            .is_ok_and(|status| status.is_some_and(|status| status.start != first.start));
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
        let belongs = |pid: &u32| {
            let Ok(Some(status)) = Status::of(*pid) else { return false };
            // A process that started before the command cannot belong to the command, whatever session it is in.
            status.start >= first.start
                && (status.session == first.pid && !is_pid_reused
                    || marker.as_ref().is_some_and(|marker| has_variable(*pid, marker)))
        };
        pids.filter(belongs).collect()
    }

    /// Removes the folder. The specification is removed first, so that an executor that starts late finds no command to
    /// run.
    pub(super) fn remove(&self) -> io::Result<()> {
        let _ = fs::remove_file(self.path.join(file::SPEC));
        match fs::remove_dir_all(&self.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }
}

fn has_variable(pid: u32, variable: &str) -> bool {
    let environment = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
    environment.split(|byte| *byte == 0).any(|found| found == variable.as_bytes())
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_session_is_not_the_commands_once_its_pid_has_been_reused() {
        let parent = tempfile::tempdir().unwrap();
        let folder = TaskFolder::new(parent.path(), "process-S0.c1");
        folder.make(&Spec::default()).unwrap();
        let mut leader = Command::new("setsid").args(["sleep", "1000"]).spawn().unwrap();
        let status = || Status::of(leader.id()).unwrap().unwrap();
        // Until the child has executed `setsid`, it shares this process's session.
        while status().session != leader.id() {
            std::thread::yield_now();
        }
        let own = Identity::of(leader.id()).unwrap();
        let before = Identity { start: own.start - 1, ..own.clone() };
        let mut found = Vec::new();
        for first in [own, before] {
            folder.write_atomically(file::TASK, &first.to_bytes()).unwrap();
            found.push(folder.processes_of_session());
        }
        leader.kill().unwrap();
        leader.wait().unwrap();
        assert_eq!(found, [vec![leader.id()], vec![]]);
    }
}
