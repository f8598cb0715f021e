//! Finds the processes, folders and cgroups of a cluster's command tasks (tasks without a container).
//!
//! The search does not rely on what the agents report. It uses the sandbox path in each process's environment, and the
//! agents' work folders.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::Duration,
};

use anyhow::{Result, ensure};

use crate::waiting::until;

/// How long processes may take to exit once they have been killed.
const EXIT_TIMEOUT: Duration = Duration::from_secs(30);

fn entries(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}

/// Work folders of the agents of the cluster in `data`.
fn agents(data: &Path) -> Vec<PathBuf> {
    let is_agent = |path: &PathBuf| {
        path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("agent"))
    };
    entries(data).into_iter().filter(is_agent).collect()
}

/// Ids of all processes whose `/proc/PID/FILE` has an entry that starts with `prefix`. `file` is `cmdline` or
/// `environ`.
fn processes(file: &str, prefix: &str) -> Vec<u32> {
    let pids = entries(Path::new("/proc")).into_iter();
    let pids = pids.filter_map(|path| path.file_name()?.to_str()?.parse::<u32>().ok());
    let has = |pid: &u32| {
        let bytes = fs::read(format!("/proc/{pid}/{file}")).unwrap_or_default();
        bytes.split(|byte| *byte == 0).any(|part| part.starts_with(prefix.as_bytes()))
    };
    let mut found: Vec<u32> = pids.filter(has).collect();
    found.sort_unstable();
    found
}

/// Process ids of all command tasks in the cluster whose data folder is `data`.
pub fn running(data: &Path) -> Vec<u32> {
    processes("environ", &format!("MESOS_SANDBOX={}", data.display()))
}

/// Process ids of all command executors in the cluster whose data folder is `data`.
pub fn executors(data: &Path) -> Vec<u32> {
    let folder = data.display().to_string();
    let cluster_pids = processes("cmdline", &folder);
    let is_executor = |pid: &u32| {
        let cmdline = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        String::from_utf8_lossy(&cmdline).contains("/ekiden-executor-")
    };
    cluster_pids.into_iter().filter(is_executor).collect()
}

/// The cgroups in which the agents run commands.
fn cgroups(data: &Path) -> Vec<PathBuf> {
    let mounts = fs::read_to_string("/proc/self/mounts").unwrap_or_default();
    let mounts = mounts.lines().filter(|line| line.starts_with("cgroup"));
    let mounts: Vec<&str> = mounts.filter_map(|line| line.split(' ').nth(1)).collect();
    let identities = agents(data).into_iter();
    let identities =
        identities.filter_map(|agent| fs::read_to_string(agent.join("meta/identity")).ok());
    let parents = identities.flat_map(|identity| {
        let name = format!("ekiden/commands-{identity}");
        mounts.iter().map(move |mount| Path::new(mount).join(&name)).collect::<Vec<_>>()
    });
    parents.filter(|parent| parent.exists()).collect()
}

/// Mounts whose source or target contains `name`, in the mount namespace of any process.
pub fn mounts_of(name: &str) -> Vec<String> {
    let tables = entries(Path::new("/proc")).into_iter().map(|process| process.join("mountinfo"));
    let mut found = Vec::new();
    for table in tables {
        let text = fs::read_to_string(&table).unwrap_or_default();
        let lines = text.lines().filter(|line| line.contains(name));
        found.extend(lines.map(|line| format!("{}: {line}", table.display())));
    }
    found
}

/// Lists everything that command tasks have left behind: processes, executors, folders, cgroups and mounts.
pub fn left(data: &Path) -> Vec<String> {
    let mut left: Vec<String> = Vec::new();
    left.extend(running(data).iter().map(|pid| format!("process {pid}")));
    left.extend(executors(data).iter().map(|pid| format!("executor {pid}")));
    left.extend(cgroups(data).iter().map(|cgroup| format!("cgroup {}", cgroup.display())));
    for agent in agents(data) {
        let tasks = entries(&agent.join("meta/commands/tasks"));
        left.extend(tasks.iter().map(|task| format!("folder {}", task.display())));
    }
    let mounts = fs::read_to_string("/proc/self/mounts").unwrap_or_default();
    let folder = data.display().to_string();
    left.extend(mounts.lines().filter(|line| line.contains(&folder)).map(str::to_owned));
    left
}

/// Waits until all command tasks have been cleaned up completely.
pub async fn wait_for_cleanup(data: &Path) -> Result<()> {
    until("nothing remains of the commands", EXIT_TIMEOUT, async || {
        let left = left(data);
        ensure!(left.is_empty(), "{left:?}");
        Ok(())
    })
    .await
}

/// Kills every command task without informing the agents. Use it only on a cluster whose data folder is about to be
/// removed.
pub fn end_all(data: &Path) {
    loop {
        let mut pids = executors(data);
        pids.extend(running(data));
        if pids.is_empty() {
            break;
        }
        let args = pids.iter().map(u32::to_string);
        let mut kill = Command::new("kill");
        let killed = kill.arg("-KILL").args(args).stderr(Stdio::null()).status();
        if killed.is_err() {
            break;
        }
    }
    for parent in cgroups(data) {
        for cgroup in entries(&parent).into_iter().chain([parent]) {
            // Ignore errors. The removal fails for plain files, and for cgroups that are still in use. [`left`] reports
            // any cgroups that remain.
            let _ = fs::remove_dir(cgroup);
        }
    }
}
