//! Measures the CPU time, memory and network traffic of running containers.
//!
//! All numbers come from the kernel. They are read from a container's cgroups or, if the cgroups lack a counter, from
//! the container's processes. The Docker engine is queried only once per container, to get the pid of the container's
//! main process. Measurements therefore continue even if the engine hangs. A number that cannot be read is omitted
//! rather than reported as zero.

mod cgroups;
mod procfs;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use agent_core::container::{ContainerName, Kind};
use executor::Identity;
use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, StreamExt as _, stream};
use model::Timestamp;
use proto::mesos::v1::ResourceStatistics;
use tokio::time::{Instant, timeout_at};
use tracing::debug;

use crate::{Docker, Process};

/// How long one measurement waits for the engine to report the pids of new containers.
const LOCATE_TIMEOUT: Duration = Duration::from_secs(1);

/// Maximum number of concurrent requests to the engine.
const MAX_CONCURRENT_REQUESTS: usize = 16;

/// The unit of CPU times in `/proc` and in cgroups of version 1 (`USER_HZ`).
const TICKS_PER_SECOND: f64 = 100.0;

/// A container's resource usage.
#[derive(Debug, Clone, PartialEq)]
pub struct Usage {
    /// The pid of a command's executor, or of a Docker container's first process.
    pub pid: u32,
    /// The measurements, and the limits that the kernel enforces.
    pub statistics: ResourceStatistics,
    /// Bytes of memory, without the cached files that the kernel would drop first. `docker stats` shows the same.
    pub working_set: Option<u64>,
}

/// The process and cgroups from which a container's usage is read.
#[derive(Debug, Clone)]
pub(crate) struct Location {
    /// The root of the container's process tree.
    pub(crate) root: Identity,
    /// The container's cgroup in each hierarchy.
    pub(crate) cgroups: Vec<PathBuf>,
    /// A process in its network, unless that is the host's.
    pub(crate) network: Option<u32>,
}

impl Location {
    /// Locates the Docker container `id`. Returns `None` if `pid` is not one of the container's processes. That happens
    /// when the Docker engine runs in a different pid namespace from the agent, so that its pids mean something else
    /// here.
    pub(crate) fn of_container(id: &str, pid: u32, has_own_network: bool) -> Option<Self> {
        let root = Identity::of(pid).ok().filter(|_| !id.is_empty())?;
        let membership = procfs::read(pid, "cgroup");
        let is_inside = membership.contains(id)
            || procfs::read(pid, "mountinfo").contains(&format!("{id}/hostname"));
        let cgroups = cgroups::folders(&cgroups::MOUNTS, &membership, id);
        is_inside.then_some(Self { root, cgroups, network: has_own_network.then_some(pid) })
    }
}

/// Whether the process has another network namespace than the agent, as in a pod on a bridge.
pub(crate) fn is_in_another_network(pid: u32) -> bool {
    let of = |pid: u32| std::fs::read_link(format!("/proc/{pid}/ns/net")).ok();
    of(pid).is_some_and(|theirs| Some(theirs) != of(std::process::id()))
}

/// Measures the containers of one agent.
#[derive(Debug)]
pub struct Meter {
    docker: Option<Docker>,
    process: Option<Process>,
    /// A cache of where to find each Docker container's process and cgroups, keyed by container name.
    located: BTreeMap<ContainerName, Location>,
}

impl Meter {
    /// A meter for the containers of these engines.
    #[must_use]
    pub fn new(docker: Option<Docker>, process: Option<Process>) -> Self {
        Self { docker, process, located: BTreeMap::new() }
    }

    /// Measures the named containers, leaving out those that have ended or cannot be located in time. `now` provides
    /// the timestamps.
    pub async fn measure(
        &mut self,
        names: BTreeSet<ContainerName>,
        now: impl Fn() -> Timestamp + Send + 'static,
    ) -> BTreeMap<ContainerName, Usage> {
        self.locate(&names).await;
        let (mut located, process) = (self.located.clone(), self.process.clone());
        let reading = tokio::task::spawn_blocking(move || {
            let processes = LazyCell::new(procfs::Processes::read);
            let measure = |name: ContainerName| {
                let kind = name.kind();
                let location = match kind {
                    Kind::Docker => located.remove(&name)?,
                    Kind::Process => process.as_ref()?.locate(name.as_str())?,
                };
                let pid = location.root.pid;
                let mut statistics = cgroups::read(&location.cgroups);
                if procfs::is_needed(&statistics) {
                    processes.fill_in(pid, kind, &mut statistics);
                }
                if let Some(pid) = location.network {
                    procfs::add_traffic(&procfs::read(pid, "net/dev"), &mut statistics);
                }
                statistics.timestamp = now().as_secs_f64();
                let working_set =
                    cgroups::working_set(&location.cgroups).or(statistics.mem_rss_bytes);
                // Check liveness after measuring: a container that ended meanwhile has incomplete statistics.
                location.root.is_alive().then_some((name, Usage { pid, statistics, working_set }))
            };
            names.into_iter().filter_map(measure).collect::<BTreeMap<_, _>>()
        });
        let measured = reading.await.unwrap_or_default();
        self.located.retain(|name, _| measured.contains_key(name));
        measured
    }

    /// Asks the engine for the main process and cgroups of each Docker container in `names`, unless they are already
    /// known.
    async fn locate(&mut self, names: &BTreeSet<ContainerName>) {
        let Some(docker) = &self.docker else { return };
        let mut requests = Vec::new();
        for name in names {
            if name.kind() == Kind::Docker && !self.located.contains_key(name) {
                requests.push((docker.clone(), name.clone()));
            }
        }
        let mut answers = stream::iter(requests)
            .map(locate_container)
            .buffer_unordered(MAX_CONCURRENT_REQUESTS)
            .boxed();
        let deadline = Instant::now() + LOCATE_TIMEOUT;
        while let Ok(Some(answer)) = timeout_at(deadline, answers.next()).await {
            self.located.extend(answer);
        }
    }
}

/// The bytes that this machine has received and sent since it started.
pub fn machine_traffic() -> Option<[u64; 2]> {
    let is_card = |name: &str| Path::new("/sys/class/net").join(name).join("device").exists();
    procfs::outside_traffic(&procfs::read(std::process::id(), "net/dev"), is_card)
}

fn locate_container(
    (docker, name): (Docker, ContainerName),
) -> BoxFuture<'static, Option<(ContainerName, Location)>> {
    async move {
        let located = docker.locate(name.as_str()).await;
        let located = located.inspect_err(|error| debug!("cannot measure `{name}`: {error}"));
        located.ok().flatten().map(|location| (name, location))
    }
    .boxed()
}

/// Returns the number that follows `key`. Each line of `text` holds one key and one number.
fn field(text: &str, key: &str) -> Option<u64> {
    text.lines().find_map(|line| {
        let mut words = line.split_ascii_whitespace();
        if words.next()? == key { words.next()?.parse().ok() } else { None }
    })
}

#[cfg(test)]
mod tests;
