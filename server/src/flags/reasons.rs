//! Reasons that several unsupported flags have in common.

pub(super) const NO_MODULES: &[&str] = &["Mesos modules are C++ libraries and cannot be loaded"];
pub(super) const NO_V0_AUTHENTICATION: &[&str] =
    &["an agent sends its credentials with its request, so there is no handshake to wait for"];
pub(super) const LOG_IS_UNBUFFERED: &[&str] = &["messages are written without buffering"];
pub(super) const NO_DRIVER: &[&str] = &["frameworks and executors write their own logs"];
pub(super) const NO_PROFILER: &[&str] =
    &["memory profiling needs the memory allocator of Apache Mesos"];
pub(super) const STDERR_ONLY: &[&str] =
    &["the consoles only show the logs of tasks; read this file directly"];
pub(super) const FIXED_ZK_SESSIONS: &[&str] = &[
    "ZooKeeper only holds addresses; its sessions ask for a time-out of 10 s and are reopened when they fail",
];
pub(super) const NO_HOOKS: &[&str] = &[
    "hooks cannot be loaded, so tasks would start without the checks and changes that the hooks make; remove this flag",
];
