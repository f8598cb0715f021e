//! Run specs: validated app definitions, and their versions.
//!
//! [`RunSpec::parse`] is the only way to create a run spec from client input. A [`RunSpec`] is always in the canonical
//! form of Marathon 1.10 (`networks` instead of `docker.network`, port mappings in `container`, defaults filled in) and
//! contains only settings that are fully supported.
#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm)]

mod check;
mod constraint;
mod container;
mod default_network;
pub mod difference;
mod executor;
mod fetch;
mod health_check;
mod invalid;
mod limits;
mod merge;
mod message;
mod migrate;
mod parse;
mod read;
mod readiness_check;
mod record;
pub mod render;
mod resource_limits;
mod schema;
mod secret_path;
mod secrets;
mod service_ports;
mod strategy;
mod version;
mod volume;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{AppId, PathId, Role, Scalar};

pub use check::{Check, CheckAction, ExecCommand};
pub use constraint::{Constraint, Operator, Pattern};
pub use container::{
    Container, ContainerNetwork, Docker, Networking, Parameter, PortDefinition, PortMapping,
    Protocol,
};
pub use default_network::name_networks;
pub use executor::{EXECUTOR_PREFIX, Executor, ExecutorResources};
pub use fetch::Fetch;
pub use health_check::{CheckPort, HealthCheck, IpProtocol, Probe, Prober, Scheme};
pub use invalid::{InvalidDefinition, Violations};
pub use limits::MAX_ID;
pub use message::Message;
pub use parse::{invalid_id, invalid_id_message};
pub use read::read;
pub use readiness_check::ReadinessCheck;
pub use resource_limits::{Limit, ResourceLimits};
pub use schema::{APP_SCHEMA, MAX_INSTANCES};
pub use secret_path::{InvalidSecretPath, SecretPath};
pub use secrets::{SecretSource, SecretUse, Secrets};
pub use service_ports::ServicePortsExhausted;
pub use strategy::{Backoff, KillSelection, UnreachableStrategy, UpgradeStrategy};
pub use version::{VersionInfo, VersionedRunSpec};
pub use volume::{Disk, External, Persistent, Storage, Volume};

/// An app definition that has passed validation; only [`RunSpec::parse`] and [`RunSpec::restore`] make one.
#[derive(Debug, Clone, PartialEq)]
pub struct RunSpec {
    id: AppId,
    command: Command,
    executor: Option<Executor>,
    user: Option<String>,
    cpus: Scalar,
    mem: Scalar,
    disk: Scalar,
    resource_limits: Option<ResourceLimits>,
    instances: u32,
    constraints: Vec<Constraint>,
    container: Option<Container>,
    networking: Networking,
    fetch: Vec<Fetch>,
    health_checks: Vec<HealthCheck>,
    check: Option<Check>,
    readiness_check: Option<ReadinessCheck>,
    env: BTreeMap<String, String>,
    secrets: Secrets,
    labels: BTreeMap<String, String>,
    backoff: Backoff,
    upgrade_strategy: UpgradeStrategy,
    dependencies: BTreeSet<PathId>,
    task_kill_grace_period: Option<Duration>,
    kill_selection: KillSelection,
    unreachable_strategy: UnreachableStrategy,
    accepted_resource_roles: Option<BTreeSet<Role>>,
    role: Role,
}

/// What a task's container executes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Command {
    /// `cmd`: run by `/bin/sh -c`.
    Shell(String),
    /// `args`, which are passed to the image's entrypoint. If there is no image, the first argument is the program.
    Arguments(Vec<String>),
    /// Neither `cmd` nor `args` is set, so the image's default command runs.
    ImageDefault,
}

impl RunSpec {
    /// The app's id.
    pub fn id(&self) -> &AppId {
        &self.id
    }

    /// What the container executes.
    pub fn command(&self) -> &Command {
        &self.command
    }

    /// The custom executor; `None` if the agent runs the command itself.
    pub fn executor(&self) -> Option<&Executor> {
        self.executor.as_ref()
    }

    /// OS user that runs the tasks and owns their sandboxes; `None` leaves the choice to the agent.
    pub fn user(&self) -> Option<&str> {
        self.user.as_deref()
    }

    /// CPU shares of one instance.
    pub fn cpus(&self) -> Scalar {
        self.cpus
    }

    /// Memory of one instance in MiB.
    pub fn mem(&self) -> Scalar {
        self.mem
    }

    /// Disk of one instance in MiB.
    pub fn disk(&self) -> Scalar {
        self.disk
    }

    /// Upper limits on an instance's CPU and memory use. If `Some`, at least one limit is set.
    pub fn resource_limits(&self) -> Option<ResourceLimits> {
        self.resource_limits
    }

    /// The desired number of instances.
    pub fn instances(&self) -> u32 {
        self.instances
    }

    /// Placement constraints, in the order given.
    pub fn constraints(&self) -> &[Constraint] {
        &self.constraints
    }

    /// Whether the app has a GROUP_BY constraint. If so, the placement of one instance affects where the next instance
    /// may run.
    pub fn spreads(&self) -> bool {
        self.constraints.iter().any(|it| matches!(it.operator, Operator::GroupBy(_)))
    }

    /// The container; `None` if the definition has none.
    pub fn container(&self) -> Option<&Container> {
        self.container.as_ref()
    }

    /// The Docker image and options; `None` if the agent runs the command without Docker.
    pub fn docker(&self) -> Option<&Docker> {
        self.container.as_ref()?.docker.as_ref()
    }

    /// Network mode with its ports.
    pub fn networking(&self) -> &Networking {
        &self.networking
    }

    /// Health checks, in the order given.
    pub fn health_checks(&self) -> &[HealthCheck] {
        &self.health_checks
    }

    /// The app's `check`. This is not a health check: the agent reports the results but does not act on them.
    pub fn check(&self) -> Option<&Check> {
        self.check.as_ref()
    }

    /// The check that an instance must pass before a deployment counts it as ready.
    pub fn readiness_check(&self) -> Option<&ReadinessCheck> {
        self.readiness_check.as_ref()
    }

    /// The environment variables set in the definition, excluding those that refer to secrets.
    pub fn env(&self) -> &BTreeMap<String, String> {
        &self.env
    }

    /// The app's secrets, and the variables and files that expose them to tasks.
    pub fn secrets(&self) -> &Secrets {
        &self.secrets
    }

    /// Files to fetch into the sandbox before an instance starts, in the order given.
    pub fn fetch(&self) -> &[Fetch] {
        &self.fetch
    }

    /// Labels.
    pub fn labels(&self) -> &BTreeMap<String, String> {
        &self.labels
    }

    /// Delay between launches after failures.
    pub fn backoff(&self) -> Backoff {
        self.backoff
    }

    /// The minimum healthy capacity and maximum extra capacity during a rolling restart.
    pub fn upgrade_strategy(&self) -> UpgradeStrategy {
        self.upgrade_strategy
    }

    /// Apps or groups that must be running first.
    pub fn dependencies(&self) -> &BTreeSet<PathId> {
        &self.dependencies
    }

    /// Time from SIGTERM to SIGKILL; the agent's default when `None`.
    pub fn task_kill_grace_period(&self) -> Option<Duration> {
        self.task_kill_grace_period
    }

    /// Which instances to kill first when scaling down.
    pub fn kill_selection(&self) -> KillSelection {
        self.kill_selection
    }

    /// What happens to instances on an unreachable agent.
    pub fn unreachable_strategy(&self) -> UnreachableStrategy {
        self.unreachable_strategy
    }

    /// The roles whose resources the app may use; `None` allows any role.
    pub fn accepted_resource_roles(&self) -> Option<&BTreeSet<Role>> {
        self.accepted_resource_roles.as_ref()
    }

    /// Mesos role that the app's tasks run under.
    pub fn role(&self) -> &Role {
        &self.role
    }

    /// The service port of each declared port, in the order of declaration; 0 = not allocated yet.
    pub fn service_ports(&self) -> Vec<u16> {
        match &self.networking {
            Networking::Host { port_definitions, .. } => {
                port_definitions.iter().map(|definition| definition.port).collect()
            }
            Networking::Bridge { port_mappings, .. }
            | Networking::Container { port_mappings, .. } => {
                port_mappings.iter().map(|mapping| mapping.service_port).collect()
            }
        }
    }

    /// The same definition with a different number of instances.
    pub fn with_instances(&self, instances: u32) -> Self {
        Self { instances, ..self.clone() }
    }

    /// Whether changing `old` to `self` replaces all instances: true if any field other than `instances` differs.
    ///
    /// Source: d2iq-archive/marathon: AppDefinition.isUpgrade.
    pub fn is_upgrade_from(&self, old: &Self) -> bool {
        self.with_instances(old.instances) != *old
    }
}

#[cfg(test)]
mod tests;
