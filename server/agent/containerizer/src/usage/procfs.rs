//! Reads usage from `/proc`: network traffic and, if cgroup counters are missing, sums over a container's processes.
//!
//! Source: proc(5).

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use agent_core::container::Kind;
use proto::mesos::v1::ResourceStatistics;

use super::{TICKS_PER_SECOND, field};

/// Reads a file in `/proc/PID`; empty if the process is gone.
pub(super) fn read(pid: u32, name: &str) -> String {
    let bytes = fs::read(format!("/proc/{pid}/{name}")).unwrap_or_default();
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Whether `statistics` lacks any value that [`Processes::fill_in`] provides.
pub(super) fn is_needed(statistics: &ResourceStatistics) -> bool {
    statistics.cpus_user_time_secs.is_none()
        || statistics.mem_rss_bytes.is_none()
        || statistics.threads.is_none()
}

/// The counters of one process.
struct Counters {
    parent: u32,
    threads: u32,
    /// The process's own CPU ticks, in user mode and in kernel mode.
    own: [u64; 2],
    /// CPU ticks of the process's reaped children, included so that totals do not drop when a child exits.
    reaped: [u64; 2],
}

impl Counters {
    fn parse(stat: &str) -> Option<Self> {
        let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_ascii_whitespace().collect();
        let ticks = |index: usize| fields.get(index)?.parse::<u64>().ok();
        Some(Self {
            parent: fields.get(1)?.parse().ok()?,
            threads: fields.get(17)?.parse().ok()?,
            own: [ticks(11)?, ticks(12)?],
            reaped: [ticks(13)?, ticks(14)?],
        })
    }
}

/// All processes of the machine, read once for all containers.
#[derive(Default)]
pub(super) struct Processes {
    counters: BTreeMap<u32, Counters>,
    children: BTreeMap<u32, Vec<u32>>,
}

impl Processes {
    pub(super) fn read() -> Self {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        let mut all = Self::default();
        for pid in entries.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok()) {
            all.add(pid, &read(pid, "stat"));
        }
        all
    }

    /// Adds a process, given its `stat` file.
    pub(super) fn add(&mut self, pid: u32, stat: &str) {
        if let Some(counters) = Counters::parse(stat) {
            self.children.entry(counters.parent).or_default().push(pid);
            self.counters.insert(pid, counters);
        }
    }

    /// Fills in missing numbers with the sums over `root` and its descendants.
    pub(super) fn fill_in(&self, root: u32, kind: Kind, statistics: &mut ResourceStatistics) {
        let (mut user, mut system, mut processes, mut threads, mut kibibytes) = (0, 0, 0, 0, 0);
        let (mut next, mut seen) = (vec![root], BTreeSet::new());
        while let Some(pid) = next.pop() {
            // Skip pids that were already visited: if a pid was reused while the processes were being listed, the
            // parent-child links can form a cycle.
            let Some(counters) = self.counters.get(&pid).filter(|_| seen.insert(pid)) else {
                continue;
            };
            next.extend(self.children.get(&pid).into_iter().flatten().copied());
            user += counters.reaped[0];
            system += counters.reaped[1];
            // Do not count the executor's own usage towards the command.
            if pid == root && kind == Kind::Process {
                continue;
            }
            user += counters.own[0];
            system += counters.own[1];
            processes += 1;
            threads += counters.threads;
            if statistics.mem_rss_bytes.is_none() {
                kibibytes += field(&read(pid, "status"), "VmRSS:").unwrap_or(0);
            }
        }
        statistics.cpus_user_time_secs.get_or_insert(user as f64 / TICKS_PER_SECOND);
        statistics.cpus_system_time_secs.get_or_insert(system as f64 / TICKS_PER_SECOND);
        statistics.processes.get_or_insert(processes);
        statistics.threads.get_or_insert(threads);
        statistics.mem_rss_bytes.get_or_insert(kibibytes * 1_024);
    }
}

/// Sums the traffic counters of all network interfaces except loopback, and stores the sums in `statistics`. `table` is
/// the content of the `net/dev` file in procfs.
pub(super) fn add_traffic(table: &str, statistics: &mut ResourceStatistics) {
    let sum = |column| sum_of(table, column, |name| name != "lo");
    statistics.net_rx_bytes = sum(0);
    statistics.net_rx_packets = sum(1);
    statistics.net_rx_errors = sum(2);
    statistics.net_rx_dropped = sum(3);
    statistics.net_tx_bytes = sum(8);
    statistics.net_tx_packets = sum(9);
    statistics.net_tx_errors = sum(10);
    statistics.net_tx_dropped = sum(11);
}

/// The bytes received and sent by a machine's network cards. Bridges, bonds and tunnels would count them again. A
/// machine that is itself a container has no cards, and its interfaces are known by their names.
pub(super) fn outside_traffic(table: &str, is_card: impl Fn(&str) -> bool) -> Option<[u64; 2]> {
    let sum = |column| {
        sum_of(table, column, &is_card)
            .or_else(|| sum_of(table, column, |name| name.starts_with("eth")))
    };
    Some([sum(0)?, sum(8)?])
}

fn sum_of(table: &str, column: usize, counts: impl Fn(&str) -> bool) -> Option<u64> {
    let rows = table.lines().filter_map(|line| line.split_once(':'));
    rows.filter(|(name, _)| counts(name.trim()))
        .filter_map(|(_, row)| row.split_ascii_whitespace().nth(column)?.parse::<u64>().ok())
        .reduce(u64::saturating_add)
}
