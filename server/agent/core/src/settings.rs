//! The agent's configuration.

use std::time::Duration;

use bytes::Bytes;
use proto::link::AgentDescription;

use crate::container::{Kind, Network};
use crate::network_dns::{self, NetworkDns};

/// Settings and limits that do not change while the agent runs.
#[derive(Debug, Clone)]
pub struct Settings {
    /// How the agent describes itself to the master; the id is filled in later.
    pub description: AgentDescription,
    /// The IP address on which containers' ports are published. If a container has no address of its own, the agent
    /// reports this address for it.
    pub ip: String,
    /// Absolute path of the work directory.
    pub work_dir: String,
    /// Name of the cluster, for the containers' labels.
    pub cluster: String,
    /// Random id of the work directory. The agent labels its containers with this id in order to recognise them.
    pub directory_id: String,
    /// Nonce sent with the agent's first registration; generated once per work directory.
    pub nonce: Bytes,
    /// Whether Docker containers may be run.
    pub runs_docker: bool,
    /// Whether plain commands may be run.
    pub runs_processes: bool,
    /// Whether commands run as the user they specify; otherwise they run as the agent's user.
    pub switches_user: bool,
    /// Whether a task's `cpus` is enforced as a hard CPU quota, even when the machine is idle.
    pub limits_cpu: bool,
    /// Maximum number of processes and threads per command; `None` means no limit.
    pub max_processes: Option<u64>,
    /// Environment variables of every command; the command's own variables take precedence.
    pub executor_environment: Vec<(String, String)>,
    /// Path of `libmesos.so`, if the agent has it.
    pub java_library: Option<String>,
    /// Name servers for Docker containers, per network. They are added to the name servers that a task specifies.
    pub container_dns: Vec<NetworkDns>,
    /// The names of what the agent sets up for the cluster's network.
    pub site: overlay::Site,
    /// Whether the machine has the kernel's WireGuard, and the programs that the network needs.
    pub can_encrypt: bool,
    /// The numbers of the GPUs that tasks may get.
    pub gpus: Vec<u32>,
    /// The folder of the seccomp profiles that images of type MESOS may name.
    pub seccomp_folder: Option<String>,
    /// Path of the sandbox inside a container.
    pub sandbox_mount: String,
    /// The executor shutdown grace period: the time between the stop signal and the forced kill, unless the kill
    /// request or the task specifies a different grace period.
    pub kill_grace: Duration,
    /// How long a custom executor may take from its start to its subscription.
    pub registration_timeout: Duration,
    /// How long it may take to subscribe again, after a restart of the agent or the end of its stream.
    pub reregistration_timeout: Duration,
    /// How long executors are told to wait for an agent that is down.
    pub recovery_timeout: Duration,
    /// Minimum grace period of Docker containers. Also used as the grace period of containers that belong to no task.
    pub docker_stop_timeout: Duration,
    /// How long an ended container is kept in the engine.
    pub remove_delay: Duration,
    /// How long the data of a destroyed volume is kept.
    pub volume_removal_delay: Duration,
    /// How many ended executors are remembered per framework.
    pub max_completed_executors: usize,
}

impl Settings {
    /// The name servers that are configured for the cluster's network.
    #[must_use]
    pub fn upstream_dns(&self) -> &[String] {
        network_dns::find(&self.container_dns, &Network::Named(overlay::NAME.to_owned()))
            .map_or(&[], |it| &it.servers)
    }

    /// Grace period for killing a task when neither the kill request nor the task specifies one.
    ///
    /// Compat: as in Mesos, a command task gets three seconds, regardless of the agent's flags.
    pub(crate) fn kill_grace_of(&self, kind: Kind) -> Duration {
        const COMMAND_GRACE: Duration = Duration::from_secs(3);
        match kind {
            Kind::Docker => self.kill_grace.max(self.docker_stop_timeout),
            Kind::Process => COMMAND_GRACE,
        }
    }

    /// Default grace period of a task when its framework or agent shuts down. It is the executor's shutdown grace
    /// period minus two seconds, which are reserved for the executor itself.
    ///
    /// Compat: if the executor's period is two seconds or less, Mesos gives the task no time at all. Here the task
    /// still gets up to one second.
    pub(crate) fn shutdown_grace_of(&self, kind: Kind) -> Duration {
        const EXECUTOR_RESERVE: Duration = Duration::from_secs(2);
        const MIN_GRACE: Duration = Duration::from_secs(1);
        let period = match kind {
            Kind::Docker => self.kill_grace.max(self.docker_stop_timeout),
            Kind::Process => self.kill_grace,
        };
        period.saturating_sub(EXECUTOR_RESERVE).max(period.min(MIN_GRACE))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::settings;

    #[test]
    fn default_grace_periods_follow_from_the_agents_settings() {
        for (period, stop_timeout, killed, shut_down) in [
            (5_000, 0, [5_000, 3_000], [3_000, 3_000]),
            (30_000, 0, [30_000, 3_000], [28_000, 28_000]),
            (5_000, 20_000, [20_000, 3_000], [18_000, 3_000]),
            (3_000, 0, [3_000, 3_000], [1_000, 1_000]),
            (1_000, 0, [1_000, 3_000], [1_000, 1_000]),
            (300, 0, [300, 3_000], [300, 300]),
            (0, 0, [0, 3_000], [0, 0]),
        ] {
            let (kill_grace, docker_stop_timeout) =
                (Duration::from_millis(period), Duration::from_millis(stop_timeout));
            let settings = Settings { kill_grace, docker_stop_timeout, ..settings() };
            let kinds = [Kind::Docker, Kind::Process];
            let graces = |grace_of: fn(&Settings, Kind) -> Duration| {
                kinds.map(|kind| u64::try_from(grace_of(&settings, kind).as_millis()).unwrap())
            };
            let found = (graces(Settings::kill_grace_of), graces(Settings::shutdown_grace_of));
            assert_eq!(found, (killed, shut_down), "{period} ms, {stop_timeout} ms");
        }
    }
}
