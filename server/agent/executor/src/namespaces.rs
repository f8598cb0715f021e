//! The namespaces that a task does not share with the host, apart from its mounts.

use std::fs::{self, File};
use std::io;
use std::os::fd::AsFd as _;

use executor::{Identity, Spec, Status, file};
use rustix::thread::{UnshareFlags, move_into_link_name_space};

/// Enters the namespaces of the task's holder, and makes its own.
pub(crate) fn enter(spec: &Spec) -> Result<(), String> {
    if let Some(holder) = spec.holder {
        enter_those_of(holder, spec.namespaces.iter().map(String::as_str)).map_err(|error| {
            format!("could not enter the namespaces of the task's group (the agent must run as root): {error}")
        })?;
    }
    if spec.shm_mebibytes.is_some() {
        #[expect(
            deprecated,
            reason = "only unsharing the table of open files is unsafe, and this does not touch it"
        )]
        rustix::thread::unshare(UnshareFlags::NEWIPC).map_err(|error| {
            format!("could not make an IPC namespace (the agent must run as root): {error}")
        })?;
    }
    Ok(())
}

/// Enters the namespaces of the running task, for an extra command.
pub(crate) fn join(spec: &Spec) -> Result<(), String> {
    if spec.namespaces.is_empty() && spec.shm_mebibytes.is_none() {
        return Ok(());
    }
    let join = || {
        let task = Identity::from_bytes(&fs::read(file::TASK)?).map_err(io::Error::other)?;
        let names = spec.namespaces.iter().map(String::as_str);
        enter_those_of((task.pid, task.start), names.chain(spec.shm_mebibytes.map(|_| "ipc")))
    };
    join().map_err(|error| format!("could not join the namespaces of the task: {error}"))
}

fn enter_those_of<'a>(
    (pid, start): (u32, u64),
    names: impl Iterator<Item = &'a str>,
) -> io::Result<()> {
    let all = names.map(|name| File::open(format!("/proc/{pid}/ns/{name}")));
    let all = all.collect::<io::Result<Vec<_>>>()?;
    // If the process is still there after they were opened, its pid has not been reused.
    if Status::of(pid)?.is_none_or(|status| status.start != start) {
        return Err(io::Error::other("their process has ended"));
    }
    Ok(all.iter().try_for_each(|it| move_into_link_name_space(it.as_fd(), None))?)
}
