//! Finds a container's cgroups and reads their counters, in version 1, version 2 or a mix of both.
//!
//! Source: Linux: Documentation/admin-guide/cgroup-v1/{cpuacct,memory}.rst, Documentation/admin-guide/cgroup-v2.rst.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use proto::mesos::v1::ResourceStatistics;

use super::{TICKS_PER_SECOND, field};
use crate::process::collect_processes;

/// The controllers whose counters are read. The unified hierarchy is listed under the empty name.
const CONTROLLERS: [&str; 5] = ["cpu", "cpuacct", "memory", "pids", ""];

/// Cgroup v1 reports "no memory limit" as a value above this threshold.
const UNLIMITED: u64 = 1 << 62;

/// The mount table. It is read only once, because the cgroup mounts do not change and the table becomes large when
/// there are many containers.
pub(super) static MOUNTS: LazyLock<String> =
    LazyLock::new(|| super::procfs::read(std::process::id(), "mountinfo"));

/// Returns the cgroup folders of the container `id`. `membership` is the content of `/proc/PID/cgroup` for one of the
/// container's processes. A cgroup whose path does not contain `id` is ignored, because such a cgroup is shared with
/// processes outside the container.
pub(super) fn folders(mounts: &str, membership: &str, id: &str) -> Vec<PathBuf> {
    let folder = |line: &str| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        let controller = controllers.split(',').find(|name| CONTROLLERS.contains(name))?;
        // The process may have moved into a child of the container's cgroup, so use the topmost cgroup whose path
        // contains the id.
        let ancestors = Path::new(path).ancestors();
        let own = ancestors.take_while(|path| path.to_string_lossy().contains(id)).last()?;
        mounts.lines().find_map(|mount| mounted(mount, controller, own))
    };
    membership.lines().filter_map(folder).collect()
}

/// The folder of `cgroup`, if it is accessible through the mount in `line` (one line of the mount table).
fn mounted(line: &str, controller: &str, cgroup: &Path) -> Option<PathBuf> {
    let (mount, file_system) = line.split_once(" - ")?;
    let has_controller = match file_system.split_once(' ')? {
        ("cgroup2", _) => controller.is_empty(),
        ("cgroup", options) => options.split([' ', ',']).any(|option| option == controller),
        _ => false,
    };
    let mut fields = mount.split(' ').skip(3);
    let (root, point) = (fields.next()?, fields.next()?);
    let relative = cgroup.strip_prefix(root).ok().filter(|_| has_controller)?;
    Some(Path::new(point).join(relative))
}

/// The cgroups of one container.
struct Files<'a>(&'a [PathBuf]);

impl Files<'_> {
    /// The concatenated contents of the file `name` in all cgroup hierarchies that have such a file.
    fn text(&self, name: &str) -> String {
        self.0.iter().filter_map(|folder| fs::read_to_string(folder.join(name)).ok()).collect()
    }

    fn number(&self, name: &str) -> Option<u64> {
        self.text(name).trim().parse().ok()
    }

    /// Reads a number from a file that is named differently in cgroup v2 and v1.
    fn either(&self, v2: &str, v1: &str) -> Option<u64> {
        self.number(v2).or_else(|| self.number(v1))
    }

    /// The CPU quota, in CPUs.
    fn quota(&self) -> Option<f64> {
        let (quota, period): (u64, u64) = match self.text("cpu.max").trim().split_once(' ') {
            Some((quota, period)) => (quota.parse().ok()?, period.parse().ok()?),
            None => (self.number("cpu.cfs_quota_us")?, self.number("cpu.cfs_period_us")?),
        };
        (period > 0).then_some(quota as f64 / period as f64)
    }

    fn processes(&self) -> Option<u32> {
        let mut all = Vec::new();
        collect_processes(self.0.first()?, &mut all);
        u32::try_from(all.len()).ok().filter(|count| *count > 0)
    }
}

/// Reads all counters of these cgroups.
pub(super) fn read(folders: &[PathBuf]) -> ResourceStatistics {
    let files = Files(folders);
    let cpu = ["cpu.stat", "cpuacct.stat"].map(|name| files.text(name)).concat();
    let seconds = |v2: &str, v1: &str, v1_per_second: f64| {
        let scaled = |key: &str, per_second: f64| Some(field(&cpu, key)? as f64 / per_second);
        scaled(v2, 1e6).or_else(|| scaled(v1, v1_per_second))
    };
    let to_u32 =
        |number: Option<u64>| number.map(|number| u32::try_from(number).unwrap_or(u32::MAX));
    let memory = files.text("memory.stat");
    // In cgroup v1, read the `total_*` fields, because the other fields do not include child cgroups.
    let bytes = |v2: &str, v1: &str| field(&memory, v1).or_else(|| field(&memory, v2));
    let (anonymous, cached) = (bytes("anon", "total_rss"), bytes("file", "total_cache"));
    let limit = files.either("memory.max", "memory.limit_in_bytes");
    ResourceStatistics {
        processes: files.processes(),
        threads: to_u32(files.number("pids.current")),
        cpus_user_time_secs: seconds("user_usec", "user", TICKS_PER_SECOND),
        cpus_system_time_secs: seconds("system_usec", "system", TICKS_PER_SECOND),
        cpus_limit: files.quota(),
        cpus_nr_periods: to_u32(field(&cpu, "nr_periods")),
        cpus_nr_throttled: to_u32(field(&cpu, "nr_throttled")),
        cpus_throttled_time_secs: seconds("throttled_usec", "throttled_time", 1e9),
        mem_total_bytes: files.either("memory.current", "memory.usage_in_bytes"),
        mem_limit_bytes: limit.filter(|limit| *limit < UNLIMITED),
        // Compat: Mesos reports these two numbers under two names each.
        mem_rss_bytes: anonymous,
        mem_anon_bytes: anonymous,
        mem_cache_bytes: cached,
        mem_file_bytes: cached,
        mem_mapped_file_bytes: bytes("file_mapped", "total_mapped_file"),
        mem_unevictable_bytes: bytes("unevictable", "total_unevictable"),
        mem_swap_bytes: field(&memory, "total_swap")
            .or_else(|| files.number("memory.swap.current")),
        ..ResourceStatistics::default()
    }
}

/// The memory of these cgroups, without inactive cached files.
pub(super) fn working_set(folders: &[PathBuf]) -> Option<u64> {
    let files = Files(folders);
    let all = files.either("memory.current", "memory.usage_in_bytes")?;
    let memory = files.text("memory.stat");
    let inactive =
        field(&memory, "total_inactive_file").or_else(|| field(&memory, "inactive_file"));
    Some(all.saturating_sub(inactive?))
}
