//! All processes of the task: the executor's descendants, including orphans reparented to it.

use std::collections::BTreeSet;
use std::fs;

use executor::{Status, send_signals};
use rustix::process::Signal;

/// Sends the signals, in this order, to every process of the task.
pub(crate) fn signal(signals: &[Signal]) {
    for (pid, start) in descendants(std::process::id()) {
        send_signals(pid, start, signals);
    }
}

/// The live descendants of `root`, each with its start time. Parents come before their children.
fn descendants(root: u32) -> Vec<(u32, u64)> {
    let lists_children = fs::exists(format!("/proc/{root}/task/{root}/children")).unwrap_or(false);
    let all = if lists_children { Vec::new() } else { parents() };
    let mut found = Vec::new();
    let mut seen = BTreeSet::from([root]);
    let mut next = vec![root];
    while let Some(parent) = next.pop() {
        let children =
            if lists_children { children(parent) } else { children_from_table(&all, parent) };
        for child in children.into_iter().filter(|child| seen.insert(*child)) {
            if let Ok(Some(status)) = Status::of(child) {
                if !status.has_ended() {
                    found.push((child, status.start));
                }
                next.push(child);
            }
        }
    }
    found
}

/// The children of all threads of a process; none if the process is gone.
fn children(parent: u32) -> Vec<u32> {
    let threads = fs::read_dir(format!("/proc/{parent}/task")).into_iter().flatten().flatten();
    let lists =
        threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok());
    lists.flat_map(|list| numbers(&list)).collect()
}

fn numbers(list: &str) -> Vec<u32> {
    list.split_ascii_whitespace().filter_map(|number| number.parse().ok()).collect()
}

/// The pid and parent pid of every process, for kernels that do not list a process's children in `/proc`.
fn parents() -> Vec<(u32, u32)> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    pids.filter_map(|pid| Some((pid, Status::of(pid).ok().flatten()?.parent))).collect()
}

fn children_from_table(all: &[(u32, u32)], parent: u32) -> Vec<u32> {
    all.iter().filter(|(_, its_parent)| *its_parent == parent).map(|(pid, _)| *pid).collect()
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn descendants_are_found_with_and_without_the_children_file() {
        let mut shell = Command::new("/bin/sh")
            .args(["-c", "sleep 60 & echo up; wait"])
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut line = String::new();
        let output = std::io::BufReader::new(shell.stdout.take().unwrap());
        std::io::BufRead::read_line(&mut { output }, &mut line).unwrap();
        let pids_below: Vec<u32> =
            descendants(shell.id()).into_iter().map(|(pid, _)| pid).collect();
        assert_eq!(pids_below.len(), 1, "the sleep");
        assert_eq!(children_from_table(&parents(), shell.id()), pids_below);
        for (pid, start) in descendants(shell.id()) {
            send_signals(pid, start + 1, &[Signal::KILL]);
            assert_eq!(
                descendants(shell.id()).len(),
                1,
                "the signal was meant for a process with another start time"
            );
            send_signals(pid, start, &[Signal::KILL]);
        }
        shell.wait().unwrap();
    }
}
