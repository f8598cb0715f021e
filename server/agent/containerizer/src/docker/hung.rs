//! Kills `docker exec` commands whose caller has stopped waiting for the result.
//!
//! The Docker API cannot kill an exec command, and the image may lack a `kill` program. So we ask the engine for the
//! command's host pid, then kill that process, its session and its descendants. This requires the agent to run as root.
//!
//! *Invariant:* only processes in the container's own cgroup are killed, even if pids have been reused. Within the
//! container, the wrong process could still be killed if the command's pid is reused between the engine's response and
//! the signal. That is unlikely, because pids are reused only after tens of thousands of new processes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use executor::Status;
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, Signal, kill_process, pidfd_open, pidfd_send_signal};
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout};

use super::{Backoff, Docker};
use crate::Error;

/// How long to keep trying to kill an exec command. The engine may be busy, or may not have started the command yet.
const KILL_TIMEOUT: Duration = Duration::from_secs(30);

/// How long to wait for an abandoned exec command to start, so that it can be killed. After this time, we assume that
/// the engine never received the start request.
const START_TIMEOUT: Duration = Duration::from_secs(10);

/// How long the engine may take to answer one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// A guard that kills its command when the guard is dropped, unless the command is known to have ended.
pub(super) struct ExecGuard {
    docker: Docker,
    container: String,
    id: String,
    has_ended: bool,
    is_noted: bool,
}

impl ExecGuard {
    /// Creates a guard for the command with the Docker exec id `id`.
    pub(super) fn new(docker: &Docker, container: &str, id: &str) -> Self {
        let (container, id) = (container.to_owned(), id.to_owned());
        Self { docker: docker.clone(), container, id, has_ended: false, is_noted: false }
    }

    /// Notes the command in a file, so that the next process can kill it if this one crashes.
    pub(super) async fn noted(mut self) -> Self {
        self.is_noted = true;
        self.docker.write_note(&self.id).await;
        self
    }

    /// Disarms the guard, since the command has ended.
    pub(super) fn disarm(mut self) {
        self.has_ended = true;
    }
}

impl Drop for ExecGuard {
    fn drop(&mut self) {
        if self.has_ended {
            if self.is_noted {
                self.docker.remove_note(&self.id);
            }
            return;
        }
        let Ok(runtime) = Handle::try_current() else { return };
        let (docker, container, id) =
            (self.docker.clone(), self.container.clone(), self.id.clone());
        drop(runtime.spawn(async move {
            match timeout(KILL_TIMEOUT, docker.kill_exec(&id)).await {
                Ok(()) => docker.remove_note(&id),
                Err(_) => tracing::warn!(container.name = %container, "could not kill a hung exec command in container `{container}`"),
            }
        }));
    }
}

impl Docker {
    pub(super) async fn write_note(&self, id: &str) {
        let Some(folder) = &self.config.session_notes else { return };
        let write = async {
            tokio::fs::create_dir_all(folder).await?;
            tokio::fs::write(folder.join(id), "").await
        };
        // Go on without it: a full disk is a good reason to open a session.
        if let Err(error) = write.await {
            tracing::warn!(
                "could not note a session in `{}`, so it would outlive a crash of the agent: {error}",
                folder.display()
            );
        }
    }

    pub(super) fn remove_note(&self, id: &str) {
        if let Some(folder) = &self.config.session_notes {
            // A note that stays costs the next process one question to the engine.
            let _ = std::fs::remove_file(folder.join(id));
        }
    }

    /// Kills an exec command repeatedly, until the engine reports that the command has ended.
    pub(super) async fn kill_exec(&self, id: &str) {
        let operation = "inspect a hung exec command";
        let mut backoff = Backoff::up_to(Duration::from_secs(1));
        let abandoned_at = Instant::now();
        loop {
            let attempt_start = Instant::now();
            let limit = self.config.call_timeout.min(REQUEST_TIMEOUT);
            match self.call(operation, limit, async |client| client.inspect_exec(id).await).await {
                Ok(found) => {
                    let has_ended = found.exit_code.is_some() && found.running != Some(true);
                    let pid = found.pid.and_then(|pid| u32::try_from(pid).ok());
                    match (pid, found.container_id) {
                        (Some(pid @ 2..), Some(container)) if has_ended => {
                            let _ = spawn_blocking(move || kill_orphans(pid, &container)).await;
                            return;
                        }
                        (Some(pid @ 2..), Some(container)) => {
                            let _ = spawn_blocking(move || kill(pid, &container)).await;
                        }
                        // The command has not started yet, but could start at any moment.
                        _ if !has_ended && abandoned_at.elapsed() < START_TIMEOUT => {}
                        _ => return,
                    }
                }
                // The container was removed, so the command is gone too.
                Err(Error::Refused { status: 404, .. }) => return,
                Err(error) => tracing::debug!("could not inspect a hung exec command: {error}"),
            }
            backoff.next(attempt_start.elapsed()).await;
        }
    }
}

/// Kills a process in a container, and everything that this process has started. Returns whether that process itself was
/// reached. This is a blocking call.
pub(super) fn kill(root: u32, container: &str) -> bool {
    let tree = process_tree(root, &processes());
    let killed: Vec<_> =
        tree.into_iter().filter(|pid| send(*pid, container, Signal::KILL)).collect();
    killed.contains(&root)
}

/// Kills what is left of the session of a process that has ended. This is a blocking call.
pub(super) fn kill_orphans(root: u32, container: &str) {
    // A pid is not reused while a session has it. So if it is in use, nothing is left.
    if matches!(Status::of(root), Ok(None)) {
        kill(root, container);
    }
}

/// Sends a signal to a process if it belongs to the container, and returns whether it did.
pub(super) fn send(pid: u32, container: &str, signal: Signal) -> bool {
    let Some(target) = i32::try_from(pid).ok().and_then(Pid::from_raw) else { return false };
    match pidfd_open(target, PidfdFlags::empty()) {
        // A pidfd keeps referring to the same process even if the pid is reused, so the signal goes to the process we
        // checked.
        Ok(process) => {
            is_in_container(pid, container) && pidfd_send_signal(&process, signal).is_ok()
        }
        // Fallback for systems without pidfds. The race window between the check and the signal is short.
        Err(Errno::NOSYS | Errno::PERM) => {
            is_in_container(pid, container) && kill_process(target, signal).is_ok()
        }
        Err(_) => false,
    }
}

/// All processes on this machine, each mapped to its parent and its session.
fn processes() -> BTreeMap<u32, (u32, u32)> {
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let known = pids.filter_map(|pid| {
        let status = Status::of(pid).ok().flatten()?;
        Some((pid, (status.parent, status.session)))
    });
    known.collect()
}

/// The process `root`, the processes of its session, and the descendants of all of them.
fn process_tree(root: u32, processes: &BTreeMap<u32, (u32, u32)>) -> BTreeSet<u32> {
    let is_seed = |pid: u32, session: u32| pid == root || session == root;
    let seeds = processes.iter().filter(|(pid, (_, session))| is_seed(**pid, *session));
    let mut found: BTreeSet<u32> = seeds.map(|(pid, _)| *pid).collect();
    loop {
        let before = found.len();
        for (pid, (parent, _)) in processes {
            if found.contains(parent) {
                found.insert(*pid);
            }
        }
        if found.len() == before {
            return found;
        }
    }
}

/// Whether a process belongs to the container with this id. Every cgroup path format includes the container id.
fn is_in_container(pid: u32, container: &str) -> bool {
    let cgroups = std::fs::read_to_string(format!("/proc/{pid}/cgroup")).unwrap_or_default();
    mentions_container(&cgroups, container)
}

/// Whether `cgroups`, the text of a process's cgroup file, contains the container's id.
///
/// Source: Linux: Documentation/admin-guide/cgroup-v2.rst (`/proc/$PID/cgroup`); moby/moby: daemon/oci_linux.go
/// (`WithCgroups`).
fn mentions_container(cgroups: &str, container: &str) -> bool {
    let is_id = container.len() >= 32 && container.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_id && cgroups.lines().any(|line| line.contains(container))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_process_tree_is_the_session_and_all_descendants() {
        let processes = BTreeMap::from([
            (1, (0, 1)),
            (50, (1, 50)),
            // The command, its child, and a grandchild that has its own session.
            (70, (50, 70)),
            (71, (70, 70)),
            (60, (71, 60)),
            // An orphan that is still in the command's session.
            (72, (1, 70)),
            (80, (50, 80)),
        ]);
        assert_eq!(process_tree(70, &processes), BTreeSet::from([60, 70, 71, 72]));
        assert_eq!(process_tree(99, &processes), BTreeSet::new());
    }

    #[test]
    fn processes_outside_the_container_are_not_killed() {
        let id = "0123456789abcdef".repeat(4);
        let other = "f".repeat(64);
        for cgroups in [
            format!("5:cpu:/docker/{id}\n1:name=systemd:/docker/{id}\n"),
            format!("0::/system.slice/docker-{id}.scope\n"),
            format!("0::/../ekiden-a/{id}/own\n"),
        ] {
            assert!(
                mentions_container(&cgroups, &id) && !mentions_container(&cgroups, &other),
                "{cgroups}"
            );
        }
        assert!(
            !mentions_container("0::/\n", "") && !mentions_container("0::/user.slice\n", "user")
        );
        assert!(!kill(std::process::id(), &id) && !kill(std::process::id(), ""));
    }
}
