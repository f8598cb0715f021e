//! Cgroups (v1 or v2) for command tasks. The cgroups enforce limits and track which processes belong to a command.
//!
//! Every agent has its own parent cgroup below the cgroup `ekiden`. The parent cgroup is created when the agent's first
//! command starts, and removed when the last command is removed. If systemd has delegated a subtree to the agent's unit
//! (`Delegate=yes`), `ekiden` is inside that subtree ([`delegated`]). If no cgroup is writable, which is common when
//! the agent itself runs in a container, commands run without limits. The agent then logs a warning at startup.

mod delegated;
mod protection;
mod weights;

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use agent_core::container::{Limits, ProcessSpec};
use executor::MemoryCgroup;
use tracing::warn;

use crate::Error;

/// The period of CPU quotas, in microseconds.
const PERIOD: u64 = 100_000;

/// Controllers that are used where available.
const CONTROLLERS: [&str; 3] = ["cpu", "memory", "pids"];

/// How many times we try to create a command's cgroups. When the agent's last command is removed, the parent cgroup is
/// removed too. Creating a new command's cgroups can fail if the parent is being removed at that moment.
const ATTEMPTS: u32 = 5;

/// The hierarchies in which the agent's commands have cgroups.
#[derive(Debug, Clone)]
pub(crate) struct Cgroups {
    hierarchies: Vec<Hierarchy>,
    /// Path of the parent cgroup in each hierarchy.
    parent: PathBuf,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Hierarchy {
    /// A version 1 hierarchy that has one of the controllers we use.
    One { mount: PathBuf, controller: &'static str },
    /// The unified cgroup v2 hierarchy, or the part of it that is delegated to the agent.
    Two { mount: PathBuf },
}

/// The cgroups of one command.
#[derive(Debug, Default)]
pub(crate) struct TaskCgroups {
    pub(crate) folders: Vec<PathBuf>,
    pub(crate) memory: Option<MemoryCgroup>,
    /// The pids cgroup, if the command has a process limit.
    pub(crate) pids: Option<PathBuf>,
}

impl Hierarchy {
    fn mount(&self) -> &Path {
        match self {
            Self::One { mount, .. } | Self::Two { mount } => mount,
        }
    }

    fn name(&self) -> &'static str {
        match self {
            Self::One { controller, .. } => controller,
            Self::Two { .. } => "unified",
        }
    }
}

impl Cgroups {
    /// Finds the hierarchies in which cgroups can be created below `ekiden/<name>`.
    pub(crate) fn find(name: &str) -> Self {
        let mounts = fs::read_to_string("/proc/self/mounts").unwrap_or_default();
        Self::from_mounts(&mounts, name)
    }

    fn from_mounts(mounts: &str, name: &str) -> Self {
        let parent = Path::new("ekiden").join(name);
        let mut found = Self { hierarchies: Vec::new(), parent };
        let mut reasons = Vec::new();
        for hierarchy in hierarchies(mounts).into_iter().map(delegated::subtree) {
            match found.make_parent(&hierarchy) {
                Ok(()) => {
                    protection::recount(&hierarchy.mount().join(&found.parent));
                    found.hierarchies.push(hierarchy);
                }
                Err(error) => reasons.push(format!("{}: {error}", hierarchy.name())),
            }
        }
        let missing: Vec<_> =
            CONTROLLERS.into_iter().filter(|controller| !found.controls(controller)).collect();
        found.remove_parents();
        if !missing.is_empty() {
            let missing = missing.join(", ");
            warn!(
                "command tasks will run without {missing} limits: no writable cgroup is available ({})",
                if reasons.is_empty() { "none is mounted".to_owned() } else { reasons.join("; ") }
            );
        }
        found
    }

    fn controls(&self, wanted: &str) -> bool {
        self.hierarchies.iter().any(|hierarchy| match hierarchy {
            Hierarchy::One { controller, .. } => *controller == wanted,
            Hierarchy::Two { mount } => {
                let subtree_control = mount.join(&self.parent).join("cgroup.subtree_control");
                let text = fs::read_to_string(subtree_control).unwrap_or_default();
                text.split_ascii_whitespace().any(|it| it == wanted)
            }
        })
    }

    /// Creates the cgroups of a command and sets its limits.
    pub(crate) fn make(&self, spec: &ProcessSpec) -> Result<TaskCgroups, Error> {
        let mut attempts = 0;
        loop {
            attempts += 1;
            match self.try_to_make(spec) {
                Err(Error::Io { source, .. })
                    if source.kind() == ErrorKind::NotFound && attempts < ATTEMPTS => {}
                created => return created,
            }
        }
    }

    fn try_to_make(&self, spec: &ProcessSpec) -> Result<TaskCgroups, Error> {
        let mut created = TaskCgroups::default();
        let ProcessSpec { cpu_shares, cpu_quota, memory_bytes, memory_reservation_bytes, .. } =
            *spec;
        let limits = Limits { cpu_shares, cpu_quota, memory_bytes, memory_reservation_bytes };
        for hierarchy in &self.hierarchies {
            let folder = self.folder(hierarchy, &spec.name);
            self.make_parent(hierarchy)
                .and_then(|()| make_folder(&folder))
                .map_err(Error::io("create the cgroup", &folder))?;
            match hierarchy {
                Hierarchy::One { controller: "cpu", .. } => limit_cpu_v1(&folder, limits)?,
                Hierarchy::One { controller: "memory", .. } => {
                    limit_memory_v1(&folder, limits)?;
                    created.memory = Some(MemoryCgroup::V1(folder.clone()));
                }
                Hierarchy::One { .. } => created.pids = limit_processes(&folder, spec)?,
                Hierarchy::Two { .. } => {
                    protection::follow(&folder, || limit_v2(&folder, limits))?;
                    confine_v2(&folder, spec, &mut created)?;
                }
            }
            created.folders.push(folder);
        }
        Ok(created)
    }

    /// Changes the limits of a command, but never lowers its hard memory limit. Skips cgroups that do not exist.
    pub(crate) fn resize(&self, name: &str, limits: Limits) -> Result<(), Error> {
        for hierarchy in &self.hierarchies {
            let folder = self.folder(hierarchy, name);
            let resized = match hierarchy {
                Hierarchy::One { controller: "cpu", .. } => limit_cpu_v1(&folder, limits),
                Hierarchy::One { controller: "memory", .. } => {
                    keep_memory(&folder.join("memory.limit_in_bytes"), limits)
                        .and_then(|limits| limit_memory_v1(&folder, limits))
                }
                Hierarchy::One { .. } => Ok(()),
                Hierarchy::Two { .. } => keep_memory(&folder.join("memory.max"), limits)
                    .and_then(|limits| protection::follow(&folder, || limit_v2(&folder, limits))),
            };
            // Look only now, since the command may be removed at any moment.
            if folder.exists() {
                resized?;
            }
        }
        Ok(())
    }

    /// The folders of a command's cgroups.
    pub(crate) fn of(&self, name: &str) -> Vec<PathBuf> {
        self.hierarchies.iter().map(|hierarchy| self.folder(hierarchy, name)).collect()
    }

    /// The processes that belong to a command.
    pub(crate) fn processes(&self, name: &str) -> Vec<u32> {
        let mut all = Vec::new();
        for hierarchy in &self.hierarchies {
            collect(&self.folder(hierarchy, name), &mut all);
        }
        all.sort_unstable();
        all.dedup();
        all
    }

    /// Removes a command's cgroups, which must be empty. If no other command is left, also removes the agent's parent
    /// cgroups.
    pub(crate) fn remove(&self, name: &str) -> Result<(), Error> {
        for hierarchy in &self.hierarchies {
            let folder = self.folder(hierarchy, name);
            protection::follow(&folder, || remove_tree(&folder))
                .map_err(Error::io("remove the cgroup", &folder))?;
        }
        self.remove_parents();

        Ok(())
    }

    /// Removes the agent's parent cgroups if they are empty.
    fn remove_parents(&self) {
        for hierarchy in &self.hierarchies {
            let _ = fs::remove_dir(hierarchy.mount().join(&self.parent));
        }
    }

    fn folder(&self, hierarchy: &Hierarchy, name: &str) -> PathBuf {
        hierarchy.mount().join(&self.parent).join(name)
    }

    fn make_parent(&self, hierarchy: &Hierarchy) -> io::Result<()> {
        let mut folder = hierarchy.mount().to_owned();
        if folder.join(&self.parent).exists() {
            return Ok(());
        }
        for component in &self.parent {
            if let Hierarchy::Two { .. } = hierarchy {
                enable_controllers(&folder);
            }
            folder.push(component);
            make_folder(&folder)?;
        }
        if let Hierarchy::Two { .. } = hierarchy {
            enable_controllers(&folder);
        }
        Ok(())
    }
}

/// The mounted hierarchies that have a controller we use.
fn hierarchies(mounts: &str) -> Vec<Hierarchy> {
    let mut found: Vec<Hierarchy> = Vec::new();
    for line in mounts.lines() {
        let fields: Vec<&str> = line.split(' ').collect();
        let [_, mount, kind, options, ..] = fields.as_slice() else { continue };
        match *kind {
            "cgroup2" if controllers_of(Path::new(mount)).iter().any(|it| it == "memory") => {
                found.push(Hierarchy::Two { mount: PathBuf::from(mount) });
            }
            "cgroup" => {
                for controller in CONTROLLERS {
                    let is_known = found.iter().any(|known| known.name() == controller);
                    if !is_known && options.split(',').any(|option| option == controller) {
                        found.push(Hierarchy::One { mount: PathBuf::from(mount), controller });
                    }
                }
            }
            _ => {}
        }
    }
    found
}

fn controllers_of(mount: &Path) -> Vec<String> {
    let text = fs::read_to_string(mount.join("cgroup.controllers")).unwrap_or_default();
    text.split_ascii_whitespace().map(str::to_owned).collect()
}

/// Enables the controllers for child cgroups. Errors are ignored here, because a missing controller is detected when it
/// is used.
fn enable_controllers(folder: &Path) {
    for controller in CONTROLLERS {
        let _ = fs::write(folder.join("cgroup.subtree_control"), format!("+{controller}"));
    }
}

fn make_folder(folder: &Path) -> io::Result<()> {
    match fs::create_dir(folder) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        created => created,
    }
}

fn write(folder: &Path, name: &str, value: impl ToString) -> Result<(), Error> {
    let file = folder.join(name);
    fs::write(&file, value.to_string()).map_err(Error::io("write", &file))
}

/// Adjusts `limits` so that the hard memory limit in `file` does not go down. The soft limit does instead.
fn keep_memory(file: &Path, limits: Limits) -> Result<Limits, Error> {
    let current: Option<u64> = match fs::read_to_string(file) {
        // The text is `max` if there is no limit.
        Ok(text) => text.trim().parse().ok(),
        // The cgroup does not have the memory controller.
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        Err(error) => return Err(Error::io("read", file)(error)),
    };
    Ok(Limits {
        memory_bytes: current.zip(limits.memory_bytes).map(|(current, asked)| current.max(asked)),
        memory_reservation_bytes: limits.memory_reservation_bytes.or(limits.memory_bytes),
        ..limits
    })
}

/// Removes a CPU quota. A kernel that was built without quotas does not have the file.
fn lift_quota(folder: &Path, name: &str, unlimited: &str) -> Result<(), Error> {
    if folder.join(name).exists() { write(folder, name, unlimited) } else { Ok(()) }
}

fn limit_cpu_v1(folder: &Path, limits: Limits) -> Result<(), Error> {
    write(folder, "cpu.shares", limits.cpu_shares)?;
    match limits.cpu_quota {
        None => lift_quota(folder, "cpu.cfs_quota_us", "-1"),
        Some(quota) => {
            write(folder, "cpu.cfs_period_us", PERIOD)?;
            write(folder, "cpu.cfs_quota_us", quota)
        }
    }
}

fn limit_memory_v1(folder: &Path, limits: Limits) -> Result<(), Error> {
    let max = limits.memory_bytes.map_or("-1".to_owned(), |bytes| bytes.to_string());
    write(folder, "memory.limit_in_bytes", max)?;
    match limits.memory_reservation_bytes {
        Some(bytes) => write(folder, "memory.soft_limit_in_bytes", bytes),
        None => Ok(()),
    }
}

/// Sets the process limit, which works the same in cgroup v1 and v2. Returns the cgroup if a limit was set.
fn limit_processes(folder: &Path, spec: &ProcessSpec) -> Result<Option<PathBuf>, Error> {
    let Some(max) = spec.max_processes else { return Ok(None) };
    write(folder, "pids.max", max)?;
    Ok(Some(folder.to_owned()))
}

fn has_controller(folder: &Path, wanted: &str) -> bool {
    controllers_of(folder).iter().any(|found| found == wanted)
}

fn limit_v2(folder: &Path, limits: Limits) -> Result<(), Error> {
    if has_controller(folder, "cpu") {
        write(folder, "cpu.weight", weight(limits.cpu_shares))?;
        match limits.cpu_quota {
            Some(quota) => write(folder, "cpu.max", format!("{quota} {PERIOD}"))?,
            None => lift_quota(folder, "cpu.max", "max")?,
        }
    }
    if has_controller(folder, "memory") {
        let max = limits.memory_bytes.map_or("max".to_owned(), |bytes| bytes.to_string());
        write(folder, "memory.max", max)?;
        if let Some(bytes) = limits.memory_reservation_bytes {
            write(folder, "memory.low", bytes)?;
        }
    }
    Ok(())
}

/// Sets what does not change while the command runs.
fn confine_v2(folder: &Path, spec: &ProcessSpec, created: &mut TaskCgroups) -> Result<(), Error> {
    if has_controller(folder, "pids") {
        created.pids = limit_processes(folder, spec)?;
    }
    if !has_controller(folder, "memory") {
        return Ok(());
    }
    // Ask the kernel to kill the whole cgroup when it runs out of memory. Kernels before 4.19 lack this file and kill
    // only one process, so a failed write is ignored.
    let _ = fs::write(folder.join("memory.oom.group"), "1");
    created.memory = Some(MemoryCgroup::V2(folder.to_owned()));
    Ok(())
}

/// Converts cgroup v1 CPU shares (range [2, 262144]) to a cgroup v2 weight (range [1, 10000]); 1024 becomes 100. From
/// version 1.3.2 on, runc uses the same conversion for Docker containers.
///
/// Source: opencontainers/cgroups: utils.go (`ConvertCPUSharesToCgroupV2Value`).
#[expect(clippy::cast_precision_loss, reason = "shares are below 2^18")]
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the result is between 1 and 10000"
)]
fn weight(shares: u64) -> u64 {
    let magnitude = (shares.clamp(2, 262_144) as f64).log2();
    // This curve maps the minimum, default and maximum CPU shares to the minimum, default and maximum weight.
    let exponent = (magnitude * magnitude + 125.0 * magnitude) / 612.0 - 7.0 / 34.0;
    // Subtract a small epsilon, so that a floating-point error cannot round an exact result up to the next integer.
    ((10_f64.powf(exponent) - 1e-9).ceil() as u64).clamp(1, 10_000)
}

/// Appends the pids in a cgroup and its descendants to `all`.
pub(crate) fn collect(folder: &Path, all: &mut Vec<u32>) {
    let text = fs::read_to_string(folder.join("cgroup.procs")).unwrap_or_default();
    all.extend(text.lines().filter_map(|line| line.parse::<u32>().ok()));
    for child in folders(folder) {
        collect(&child, all);
    }
}

fn folders(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let is_folder = |entry: &fs::DirEntry| entry.file_type().is_ok_and(|kind| kind.is_dir());
    entries.filter(is_folder).map(|entry| entry.path()).collect()
}

/// Removes a cgroup recursively, since a command may have created child cgroups.
fn remove_tree(folder: &Path) -> io::Result<()> {
    if fs::remove_dir(folder).is_ok() {
        return Ok(());
    }
    for child in folders(folder) {
        remove_tree(&child)?;
    }
    match fs::remove_dir(folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

#[cfg(test)]
mod tests;
