//! Reasons that several unsupported flags have in common.

pub(super) const NO_ACCOUNTS: &[&str] = &[
    "there are no accounts yet, so everybody who reaches the ports could do what this flag forbids; remove it only if the",
    "network keeps everybody else out",
];
pub(super) const NO_TLS: &[&str] = &[
    "there is no TLS yet, so traffic that should be encrypted would be readable; put a TLS reverse proxy in front and",
    "remove this flag",
];
pub(super) const NO_MODULES: &[&str] =
    &["modules for the original are C++ libraries and cannot be loaded"];
pub(super) const NO_V0_AUTHENTICATION: &[&str] =
    &["clients are not asked for credentials, so there is nothing to wait for"];
pub(super) const LOG_IS_UNBUFFERED: &[&str] = &["messages are written without buffering"];
pub(super) const NO_DRIVER: &[&str] = &["frameworks and executors write their own logs"];
pub(super) const NO_PROFILER: &[&str] =
    &["the memory profiler belongs to the original's allocator"];
pub(super) const STDERR_ONLY: &[&str] =
    &["the consoles only show the logs of tasks; read this file directly"];
pub(super) const FIXED_ZK_SESSIONS: &[&str] = &[
    "ZooKeeper only holds addresses; its sessions ask for a time-out of 10 s and are reopened when they fail",
];
