//! Detects whether the task needed more memory than its cgroup allows.
//!
//! With cgroup v2, the kernel kills all processes of the group together (`memory.oom.group`). With v1, it kills one
//! process and notifies registered listeners. The executor then kills the remaining processes, as Mesos does when a
//! container exceeds its limit.

use std::fs::{self, File};
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::path::Path;

use executor::{MemoryCgroup, OutOfMemory};
use rustix::event::{EventfdFlags, eventfd};

/// Watches the memory cgroup of the task.
pub(crate) struct Memory {
    cgroup: MemoryCgroup,
    /// Only for cgroup v1: a descriptor that becomes readable when memory has run out.
    alarm: Option<(OwnedFd, File)>,
}

impl Memory {
    pub(crate) fn watch(cgroup: MemoryCgroup) -> Self {
        let alarm = match &cgroup {
            MemoryCgroup::V1(path) => alarm(path),
            MemoryCgroup::V2(_) => None,
        };
        Self { cgroup, alarm }
    }

    /// The descriptor to poll, if there is one.
    pub(crate) fn alarm(&self) -> Option<&OwnedFd> {
        self.alarm.as_ref().map(|(alarm, _)| alarm)
    }

    /// Reports an out-of-memory event if the kernel has sent an OOM notification (`was_notified`) or has OOM-killed a
    /// process.
    ///
    /// A notification counts even if the kernel has killed nothing, because the executor may react to the notification
    /// and kill the task before the kernel's OOM killer does.
    pub(crate) fn shortage(&self, was_notified: bool) -> Option<OutOfMemory> {
        let (path, events, limit, used) = match &self.cgroup {
            MemoryCgroup::V1(path) => {
                (path, "memory.oom_control", "memory.limit_in_bytes", "memory.max_usage_in_bytes")
            }
            MemoryCgroup::V2(path) => (path, "memory.events", "memory.max", "memory.peak"),
        };
        let text = |name: &str| fs::read_to_string(path.join(name)).unwrap_or_default();
        if !was_notified && counter(&text(events), "oom_kill") == 0 {
            return None;
        }
        let limit = text(limit).trim().parse().unwrap_or_default();
        Some(OutOfMemory {
            limit,
            // Kernels before 5.19 do not report peak memory usage. Fall back to the limit, since the peak must have
            // been at or near it.
            used: text(used).trim().parse().unwrap_or(limit),
            statistics: text("memory.stat"),
        })
    }
}

/// Returns the value of the counter `name`, or 0 if the counter is missing. Each line of `text` has the form `NAME
/// NUMBER`.
pub(crate) fn counter(text: &str, name: &str) -> u64 {
    let numbers = text.lines().filter_map(|line| line.split_once(' '));
    let mut matching = numbers.filter(|(found, _)| *found == name);
    matching.find_map(|(_, number)| number.trim().parse().ok()).unwrap_or_default()
}

/// Registers for notifications that memory has run out.
///
/// Source: the kernel's admin-guide/cgroup-v1/memory, section 10 (`cgroup.event_control`).
fn alarm(cgroup: &Path) -> Option<(OwnedFd, File)> {
    let alarm = eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK).ok()?;
    let control = File::open(cgroup.join("memory.oom_control")).ok()?;
    let registration = format!("{} {}", alarm.as_raw_fd(), control.as_raw_fd());
    fs::write(cgroup.join("cgroup.event_control"), registration).ok()?;
    Some((alarm, control))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_oom_event_is_read_from_the_cgroup_v2_files() {
        let folder = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
        let memory = Memory::watch(MemoryCgroup::V2(folder.path().to_owned()));
        write("memory.events", "low 0\nhigh 0\nmax 7\noom 1\noom_kill 0\noom_group_kill 0\n");
        assert_eq!(memory.shortage(false), None);
        assert!(
            memory.shortage(true).is_some(),
            "the kernel has sent a notification, but has not killed anything yet"
        );
        write("memory.events", "low 0\nhigh 0\nmax 7\noom 1\noom_kill 2\noom_group_kill 1\n");
        write("memory.max", "33554432\n");
        write("memory.stat", "anon 5\n");
        let mut shortage =
            OutOfMemory { limit: 32 << 20, used: 32 << 20, statistics: "anon 5\n".to_owned() };
        assert_eq!(memory.shortage(false), Some(shortage.clone()));
        write("memory.peak", "33550000\n");
        shortage.used = 33_550_000;
        assert_eq!(memory.shortage(false), Some(shortage));
    }
}
