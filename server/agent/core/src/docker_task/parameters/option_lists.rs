//! The options of `docker run`, and how each of them is handled.

/// The `docker run` options that the agent supports and applies.
pub const SUPPORTED: &[&str] = &[
    // Identity.
    "user",
    "group-add",
    "hostname",
    "domainname",
    "workdir",
    "entrypoint",
    "env",
    "env-file",
    "label",
    "label-file",
    "annotation",
    "tty",
    "interactive",
    // Image and lifecycle.
    "platform",
    "pull",
    "restart",
    "rm",
    "stop-signal",
    "stop-timeout",
    // Files.
    "volume",
    "volumes-from",
    "volume-driver",
    "mount",
    "tmpfs",
    "read-only",
    "storage-opt",
    "device",
    "device-cgroup-rule",
    "shm-size",
    // Network.
    "net",
    "network",
    "net-alias",
    "network-alias",
    "ip",
    "ip6",
    "link-local-ip",
    "mac-address",
    "link",
    "add-host",
    "dns",
    "dns-search",
    "dns-opt",
    "dns-option",
    "expose",
    "publish",
    "publish-all",
    // Privileges.
    "privileged",
    "cap-add",
    "cap-drop",
    "security-opt",
    "sysctl",
    "ulimit",
    "userns",
    "ipc",
    "pid",
    "uts",
    "cgroupns",
    "cgroup-parent",
    // Limits.
    "cpu-shares",
    "cpu-period",
    "cpu-quota",
    "cpu-rt-period",
    "cpu-rt-runtime",
    "cpus",
    "cpuset-cpus",
    "cpuset-mems",
    "memory",
    "memory-reservation",
    "memory-swap",
    "memory-swappiness",
    "oom-kill-disable",
    "oom-score-adj",
    "pids-limit",
    "blkio-weight",
    "blkio-weight-device",
    "device-read-bps",
    "device-read-iops",
    "device-write-bps",
    "device-write-iops",
    "gpus",
    // Health.
    "health-cmd",
    "health-interval",
    "health-retries",
    "health-start-interval",
    "health-start-period",
    "health-timeout",
    "no-healthcheck",
    // Engine.
    "init",
    "runtime",
    "log-driver",
    "log-opt",
];

/// Options that are accepted but ignored, because even in `docker run` they have no effect on the container. Most of
/// them control only how the `docker` command uses the terminal. `kernel-memory` sets a limit that Linux no longer
/// supports.
pub(super) const IGNORED: [&str; 6] =
    ["attach", "detach", "detach-keys", "sig-proxy", "quiet", "kernel-memory"];

/// Partly supported options. Each entry lists the supported values and the reason for the restriction.
pub(super) const PARTLY_SUPPORTED: [(&str, &[&str], &str); 2] = [
    ("isolation", &["default"], "other modes exist only on Windows"),
    ("disable-content-trust", &["true", "1", "t", "T"], "image signatures are not verified"),
];

/// Options that would interfere with the agent or that have no meaning on Linux. Each entry gives the reason.
pub(super) const REFUSED: [(&str, &str); 7] = [
    ("name", "the agent chooses the name and recognizes the container by it"),
    ("cidfile", "the container's name is in MESOS_CONTAINER_NAME"),
    ("use-api-socket", "mount the engine's socket with `volume` instead"),
    ("cpu-count", "it only applies to Windows"),
    ("cpu-percent", "it only applies to Windows"),
    ("io-maxbandwidth", "it only applies to Windows"),
    ("io-maxiops", "it only applies to Windows"),
];
