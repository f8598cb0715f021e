//! What one task runs. An app has one workload, and a pod has one for each of its containers.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use model::Scalar;

use super::{
    Check, ConfigFiles, Container, Docker, Fetch, FilePermissions, ResourceLimits, Secrets,
};

/// What one task runs, and what it takes.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Workload {
    /// The name of a pod's container; `None` for an app.
    pub name: Option<String>,
    /// What it executes.
    pub command: Command,
    /// OS user that runs the task and owns its sandbox; `None` leaves the choice to the agent.
    pub user: Option<String>,
    /// CPU shares.
    pub cpus: Scalar,
    /// Memory in MiB.
    pub mem: Scalar,
    /// Disk in MiB.
    pub disk: Scalar,
    /// How many GPUs it has to itself.
    pub gpus: u32,
    /// Upper limits on its CPU and memory use. If `Some`, at least one limit is set.
    pub resource_limits: Option<ResourceLimits>,
    /// `None` if the definition has no container.
    pub container: Option<Container>,
    /// The ephemeral and persistent volumes of its pod that it sees.
    pub shared_volumes: Vec<SharedVolume>,
    /// Files to fetch into the sandbox before it starts, in the order given.
    pub fetch: Vec<Fetch>,
    /// Text files that it sees read-only.
    pub config_files: ConfigFiles,
    /// The modes and owners of config and secret files. Only an app has any.
    pub file_permissions: FilePermissions,
    /// Not a health check: the agent reports the results but does not act on them.
    pub check: Option<Check>,
    /// The variables of the definition, except those that refer to secrets.
    pub env: BTreeMap<String, String>,
    /// The secrets of the definition, and how the task gets them.
    pub secrets: Secrets,
    /// Labels in addition to those of its pod.
    pub labels: BTreeMap<String, String>,
    /// Time from SIGTERM to SIGKILL; the agent's default when `None`.
    pub kill_grace_period: Option<Duration>,
    /// Whether it has a terminal.
    pub has_tty: bool,
    /// Which of the definition's ports are its own.
    pub ports: Range<usize>,
    /// Which of the definition's health checks are its own.
    pub health_checks: Range<usize>,
}

/// What a task's container executes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Command {
    /// `cmd`: run by `/bin/sh -c`.
    Shell(String),
    /// `args`, which are passed to the image's entrypoint. If there is no image, the first argument is the program.
    Arguments(Vec<String>),
    /// A program and its arguments, in place of the image's entrypoint. Only pods have this.
    Program(Vec<String>),
    /// Neither `cmd` nor `args` is set, so the image's default command runs.
    ImageDefault,
}

/// Where a container sees a volume of its pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SharedVolume {
    /// The name of the volume.
    pub name: String,
    /// Path in the container; relative paths start from the sandbox.
    pub container_path: String,
    /// Whether the container may write there.
    pub is_writable: bool,
}

impl Workload {
    /// The image and its options; `None` if the agent runs the command itself.
    pub fn image(&self) -> Option<&Docker> {
        self.container.as_ref()?.docker.as_ref()
    }
}
