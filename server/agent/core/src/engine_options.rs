//! Container options that only the Docker Engine interprets. They have the same names as in `docker run`.
//!
//! The options come from the parameters of a Docker task ([`crate::docker_task`]) and are passed to the engine
//! unchanged. If an option is not set, the engine's own default applies.

use std::collections::BTreeMap;

use model::mounting::Mounting;

/// Options for the engine. An option that is absent or empty is not sent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EngineOptions {
    /// `--user`: user, and group, of the main process.
    pub user: Option<String>,
    /// `--workdir`.
    pub working_directory: Option<String>,
    /// The name that it has in the engine while it runs, if that is free.
    pub known_name: Option<String>,
    /// `--domainname`.
    pub domain_name: Option<String>,
    /// `--stop-signal`.
    pub stop_signal: Option<String>,
    /// `--stop-timeout` in seconds; applies when the container is stopped without an explicit time-out.
    pub stop_timeout: Option<i64>,
    /// `--platform`, such as `linux/arm64`.
    pub platform: Option<String>,
    /// `--pull=never`: the image must already be present.
    pub never_pulls: bool,
    /// `--ip`: address in a named network.
    pub ip: Option<String>,
    /// `--ip6`: IPv6 address in a named network.
    pub ip6: Option<String>,
    /// `--link-local-ip`.
    pub link_local_ips: Vec<String>,
    /// `--mac-address`.
    pub mac_address: Option<String>,
    /// `--ipc`.
    pub ipc: Option<String>,
    /// `--pid`.
    pub pid: Option<String>,
    /// `--uts`.
    pub uts: Option<String>,
    /// `--userns`.
    pub user_namespace: Option<String>,
    /// `--cgroupns`: `host` or `private`.
    pub cgroup_namespace: Option<String>,
    /// `--cgroup-parent`; the agent's own cgroup when absent.
    pub cgroup_parent: Option<String>,
    /// `--runtime`.
    pub runtime: Option<String>,
    /// `--cpuset-cpus`.
    pub cpuset_cpus: Option<String>,
    /// `--cpuset-mems`.
    pub cpuset_mems: Option<String>,
    /// `--volume-driver`, or the driver that is specified in the task's volumes.
    pub volume_driver: Option<String>,
    /// `--log-driver`.
    pub log_driver: Option<String>,
    /// `--dns`.
    pub dns: Vec<String>,
    /// `--dns-search`.
    pub dns_search: Vec<String>,
    /// `--dns-option`.
    pub dns_options: Vec<String>,
    /// `--add-host`, each `name:address`.
    pub extra_hosts: Vec<String>,
    /// `--cap-add`.
    pub added_capabilities: Vec<String>,
    /// `--cap-drop`.
    pub dropped_capabilities: Vec<String>,
    /// `--security-opt`. A `seccomp=` value is the path of a profile on the host, unless the value is `unconfined` or
    /// `builtin`.
    pub security_options: Vec<String>,
    /// `--group-add`.
    pub groups: Vec<String>,
    /// Mounted folders that, while they are empty, get what the image has at their place.
    pub seeded_folders: Vec<String>,
    /// The options of the volumes that are paths of the machine.
    pub mounting: Mounting,
    /// `--link`.
    pub links: Vec<String>,
    /// `--volumes-from`.
    pub volumes_from: Vec<String>,
    /// `--network-alias`.
    pub network_aliases: Vec<String>,
    /// `--device-cgroup-rule`.
    pub device_rules: Vec<String>,
    /// `--volume` with a source: `source:target[:options]`.
    pub binds: Vec<String>,
    /// `--volume` without a source.
    pub anonymous_volumes: Vec<String>,
    /// `--mount`.
    pub mounts: Vec<Mount>,
    /// `--expose`, each `port/protocol`.
    pub exposed_ports: Vec<String>,
    /// `--publish-all`.
    pub publishes_all: Option<bool>,
    /// `--env` with only a name: the variables of the image that the container goes without.
    pub unset_variables: Vec<String>,
    /// `--env-file`: paths on the host.
    pub environment_files: Vec<String>,
    /// `--label-file`: paths on the host.
    pub label_files: Vec<String>,
    /// `--annotation`.
    pub annotations: BTreeMap<String, String>,
    /// `--sysctl`.
    pub sysctls: BTreeMap<String, String>,
    /// `--log-opt`.
    pub log_options: BTreeMap<String, String>,
    /// `--storage-opt`.
    pub storage_options: BTreeMap<String, String>,
    /// `--tmpfs`: mount options by path.
    pub tmpfs: BTreeMap<String, String>,
    /// `--device`.
    pub devices: Vec<Device>,
    /// `--ulimit`.
    pub ulimits: Vec<Ulimit>,
    /// `--gpus`.
    pub gpus: Option<Gpus>,
    /// `--health-cmd` and the related options.
    pub health: HealthCheck,
    /// `--shm-size` in bytes.
    pub shm_bytes: Option<i64>,
    /// `--memory-swap`: memory and swap together in bytes, -1 for no limit.
    pub memory_swap_bytes: Option<i64>,
    /// `--memory-swappiness`, 0 to 100.
    pub memory_swappiness: Option<i64>,
    /// `--cpus` in billionths of a CPU.
    pub nano_cpus: Option<i64>,
    /// `--cpu-period` in microseconds.
    pub cpu_period: Option<i64>,
    /// `--cpu-rt-period` in microseconds.
    pub realtime_period: Option<i64>,
    /// `--cpu-rt-runtime` in microseconds.
    pub realtime_runtime: Option<i64>,
    /// `--pids-limit`, -1 for none.
    pub pids_limit: Option<i64>,
    /// `--oom-score-adj`.
    pub oom_score_adjustment: Option<i64>,
    /// `--blkio-weight`.
    pub block_io_weight: Option<u16>,
    /// `--blkio-weight-device`.
    pub block_io_weights: Vec<DeviceRate>,
    /// `--device-read-bps` in bytes per second.
    pub read_bytes: Vec<DeviceRate>,
    /// `--device-write-bps` in bytes per second.
    pub write_bytes: Vec<DeviceRate>,
    /// `--device-read-iops` in operations per second.
    pub read_operations: Vec<DeviceRate>,
    /// `--device-write-iops` in operations per second.
    pub write_operations: Vec<DeviceRate>,
    /// `--tty`: merges the output into a single stream, which is written to the sandbox's `stdout`.
    pub has_terminal: bool,
    /// `--interactive`: standard input stays open, although nobody writes to it.
    pub has_stdin: bool,
    /// Whether it starts only when a client has attached, who then has its streams.
    pub is_one_off: bool,
    /// `--init`.
    pub has_init: Option<bool>,
    /// `--read-only`.
    pub is_read_only: Option<bool>,
    /// `--oom-kill-disable`.
    pub oom_kill_disable: Option<bool>,
    /// Further `--network`s, which are connected before the container starts.
    pub more_networks: Vec<String>,
    /// A Docker `config.json` that comes before all other credentials.
    pub credentials: Option<Credentials>,
    /// Whether what is left open is settled as in the containerizer of Mesos. The user is then looked up on the host
    /// first, the sandbox is the working directory of an image that has none, and arguments follow the first word of the
    /// image's command if it has no entry point.
    pub has_mesos_defaults: bool,
}

/// The text of a Docker `config.json`.
#[derive(Clone, PartialEq, Eq)]
pub struct Credentials(pub String);

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("(secret)")
    }
}

/// A device of the host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Device {
    /// Path on the host.
    pub host_path: String,
    /// Path in the container.
    pub container_path: String,
    /// Any of `r`, `w` and `m`.
    pub permissions: String,
}

/// A weight or rate limit for one block device.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeviceRate {
    /// Path of the device on the host.
    pub path: String,
    /// The value of the setting: a weight, bytes per second, or operations per second.
    pub rate: i64,
}

/// A resource limit of the main process.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ulimit {
    /// Name of the limit, such as `nofile`.
    pub name: String,
    /// The soft limit; -1 for none.
    pub soft: i64,
    /// The hard limit; -1 for none.
    pub hard: i64,
}

/// Which GPUs a container gets.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Gpus {
    /// Number of GPUs, -1 for all; absent if devices are named.
    pub count: Option<i64>,
    /// The devices by number or name.
    pub devices: Vec<String>,
    /// The driver; chosen by the engine if absent.
    pub driver: Option<String>,
    /// Required device capabilities in addition to `gpu`.
    pub capabilities: Vec<String>,
}

/// The engine's own health check; absent values are taken from the image.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HealthCheck {
    /// `--no-healthcheck`: disables all health checks by the engine, including the one that the image defines.
    pub is_disabled: bool,
    /// A shell command.
    pub command: Option<String>,
    /// Nanoseconds between two checks.
    pub interval: Option<i64>,
    /// Timeout of a check, in nanoseconds.
    pub timeout: Option<i64>,
    /// Start period in nanoseconds; failures do not count during it.
    pub start_period: Option<i64>,
    /// Nanoseconds between two checks during the start period.
    pub start_interval: Option<i64>,
    /// Consecutive failures that make the container unhealthy.
    pub retries: Option<i64>,
}

/// A `--mount`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Mount {
    /// `bind`, `volume`, `tmpfs` or `image`.
    pub kind: MountKind,
    /// Host path, volume name or image name. If absent, a new volume is created.
    pub source: Option<String>,
    /// Path in the container.
    pub target: String,
    /// Whether the mount is read-only.
    pub is_read_only: bool,
    /// Mount propagation of a bind mount, such as `rslave`.
    pub propagation: Option<String>,
    /// Whether a bind mount excludes submounts.
    pub is_not_recursive: bool,
    /// Whether a new volume stays empty instead of being filled with the image's files.
    pub no_copy: bool,
    /// The subdirectory of the volume or image to mount.
    pub subpath: Option<String>,
    /// Driver of a volume.
    pub driver: Option<String>,
    /// Options for the volume driver.
    pub driver_options: BTreeMap<String, String>,
    /// Labels of a new volume.
    pub labels: BTreeMap<String, String>,
    /// Size of a `tmpfs` in bytes.
    pub size: Option<i64>,
    /// Mode of a `tmpfs`.
    pub mode: Option<i64>,
}

/// What a [`Mount`] mounts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum MountKind {
    /// A path of the host.
    Bind,
    /// A volume that the container engine manages.
    #[default]
    Volume,
    /// A file system in memory.
    Tmpfs,
    /// The files of an image.
    Image,
}
