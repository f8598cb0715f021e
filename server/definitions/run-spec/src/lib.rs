//! Run specs: validated definitions of apps and pods, and their versions.
//!
//! [`RunSpec::parse`] and [`RunSpec::parse_pod`] are the only ways to create a run spec from client input.
//! A [`RunSpec`] is always in the canonical
//! form of Marathon 1.10 (`networks` instead of `docker.network`, port mappings in `container`, defaults filled in) and
//! contains only settings that are fully supported.
#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm)]

mod autoscale;
mod check;
mod cluster_network;
mod config_files;
mod constraint;
mod container;
mod content;
pub mod default_bridge;
mod default_network;
pub mod difference;
mod domains;
mod every_agent;
mod executor;
mod fetch;
mod file_permissions;
mod health_check;
mod host_access;
mod image_volumes;
mod invalid;
mod limits;
mod merge;
mod message;
mod migrate;
mod mount;
mod overlap;
mod parse;
mod pod;
mod read;
mod readiness_check;
mod record;
pub mod render;
mod resource_limits;
mod schema;
mod secret_path;
mod secrets;
pub mod service;
mod service_ports;
mod single_writer;
mod sleep;
mod strategy;
mod version;
mod volume;
mod workload;
mod writable_folders;

use std::collections::{BTreeMap, BTreeSet};

use model::{AppId, PathId, Role, Scalar};

pub use autoscale::{Autoscale, OutOfBounds};
pub use check::{Check, CheckAction, ExecCommand};
pub use config_files::{ConfigFiles, MAX_CONFIG_BYTES, MAX_CONFIG_FILES};
pub use constraint::{Constraint, Operator, Pattern};
pub use container::{
    Container, ContainerNetwork, Containerizer, Docker, Ipc, Linux, Networking, Parameter,
    PortDefinition, PortMapping, Protocol, Seccomp,
};
pub use content::{MAY_START_EMPTY_LABEL, OwnCopy, Root, Tree};
pub use default_network::{name_networks, name_pod_networks};
pub use domains::{VirtualHost, WebPort, hashed_login};
pub use executor::{EXECUTOR_PREFIX, Executor, ExecutorResources};
pub use fetch::Fetch;
pub use file_permissions::FilePermissions;
pub use health_check::{CheckPort, HealthCheck, IpProtocol, Probe, Prober, Scheme};
pub use image_volumes::{EagerUpgrade, keep_image_volumes, plain_image};
pub use invalid::{InvalidDefinition, Violations};
pub use limits::MAX_ID;
pub use message::Message;
pub use mount::Mount;
pub use parse::{invalid_id, invalid_id_message};
pub use pod::{MAX_CONTAINERS, Pod};
pub use read::read;
pub use readiness_check::ReadinessCheck;
pub use resource_limits::{Limit, ResourceLimits};
pub use schema::{APP_SCHEMA, GROUP_SCHEMA, MAX_INSTANCES};
pub use secret_path::{InvalidSecretPath, SecretPath};
pub use secrets::{SecretSource, SecretUse, Secrets};
pub use service_ports::ServicePortsExhausted;
pub use single_writer::{Database, SecondWriter, SingleWriter, cleaned_path, is_data_folder};
pub use sleep::{CannotSleep, Sleep};
pub use strategy::{Backoff, KillSelection, UnreachableStrategy, UpgradeStrategy};
pub use version::{VersionInfo, VersionedRunSpec};
pub use volume::{Disk, External, Persistent, Storage, Volume};
pub use workload::{Command, SharedVolume, Workload};
pub use writable_folders::{Folder, FolderMount};

/// The definition of an app or a pod that has passed validation; only parsing and [`RunSpec::restore`] make one.
#[derive(Debug, Clone, PartialEq)]
pub struct RunSpec {
    id: AppId,
    body: Body,
    instances: u32,
    is_on_every_agent: bool,
    autoscale: Option<Autoscale>,
    domains: Vec<wire::domains::Domain>,
    constraints: Vec<Constraint>,
    networking: Networking,
    health_checks: Vec<HealthCheck>,
    labels: BTreeMap<String, String>,
    backoff: Backoff,
    upgrade_strategy: UpgradeStrategy,
    dependencies: BTreeSet<PathId>,
    kill_selection: KillSelection,
    unreachable_strategy: UnreachableStrategy,
    accepted_resource_roles: Option<BTreeSet<Role>>,
    role: Role,
    service: Option<Box<service::Service>>,
}

/// What an instance runs.
#[derive(Debug, Clone, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "most definitions are apps")]
enum Body {
    App { workload: Workload, executor: Option<Executor>, readiness_check: Option<ReadinessCheck> },
    Pod(Box<Pod>),
}

impl RunSpec {
    /// The id of the app or pod.
    pub fn id(&self) -> &AppId {
        &self.id
    }

    /// What only a pod has; `None` for an app.
    pub fn pod(&self) -> Option<&Pod> {
        match &self.body {
            Body::App { .. } => None,
            Body::Pod(pod) => Some(pod),
        }
    }

    /// Whether it defines a pod.
    pub fn is_pod(&self) -> bool {
        self.pod().is_some()
    }

    /// What each task of an instance runs; never empty.
    pub fn workloads(&self) -> &[Workload] {
        match &self.body {
            Body::App { workload, .. } => std::slice::from_ref(workload),
            Body::Pod(pod) => &pod.workloads,
        }
    }

    /// The workload of an app, or the first of a pod.
    pub fn workload(&self) -> &Workload {
        &self.workloads()[0]
    }

    /// The custom executor; `None` if the agent runs the command itself.
    pub fn executor(&self) -> Option<&Executor> {
        match &self.body {
            Body::App { executor, .. } => executor.as_ref(),
            Body::Pod(_) => None,
        }
    }

    /// CPU shares of the tasks of one instance.
    pub fn cpus(&self) -> Scalar {
        self.total(|it| it.cpus)
    }

    /// Their memory in MiB.
    pub fn mem(&self) -> Scalar {
        self.total(|it| it.mem)
    }

    /// Their disk in MiB.
    pub fn disk(&self) -> Scalar {
        self.total(|it| it.disk)
    }

    /// Their GPUs.
    pub fn gpus(&self) -> Scalar {
        self.total(|it| Scalar::from_units(it.gpus))
    }

    fn total(&self, amount: fn(&Workload) -> Scalar) -> Scalar {
        self.workloads().iter().map(amount).fold(Scalar::ZERO, Scalar::saturating_add)
    }

    /// The desired number of instances: in all, or [on each agent](Self::is_on_every_agent). For an app that
    /// [scales itself](Self::autoscale), Marathon keeps it up to date without making a version.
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

    /// Network mode with its ports.
    pub fn networking(&self) -> &Networking {
        &self.networking
    }

    /// Health checks, in the order given; those of all containers of a pod.
    pub fn health_checks(&self) -> &[HealthCheck] {
        &self.health_checks
    }

    /// The check that an instance must pass before a deployment counts it as ready.
    pub fn readiness_check(&self) -> Option<&ReadinessCheck> {
        match &self.body {
            Body::App { readiness_check, .. } => readiness_check.as_ref(),
            Body::Pod(_) => None,
        }
    }

    /// The stored secrets that it needs.
    pub fn secret_paths(&self) -> impl Iterator<Item = &SecretPath> {
        self.workload().secrets.paths()
    }

    /// Labels.
    pub fn labels(&self) -> &BTreeMap<String, String> {
        &self.labels
    }

    /// Its labels together with those of one of its containers, which take precedence.
    pub fn labels_of(&self, workload: &Workload) -> BTreeMap<String, String> {
        let all = self.labels.iter().chain(&workload.labels);
        all.map(|(name, value)| (name.clone(), value.clone())).collect()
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

    /// Whether it has an image, a network or a volume that the Docker Engine provides.
    #[must_use]
    pub fn needs_engine(&self) -> bool {
        self.workloads().iter().any(|it| it.image().is_some())
            || !matches!(self.networking, Networking::Host { .. })
            || self.external_volumes().next().is_some()
    }

    /// The same definition with a different number of instances.
    pub fn with_instances(&self, instances: u32) -> Self {
        Self { instances, ..self.clone() }
    }

    /// The same app without the port that it got for declaring none.
    #[must_use]
    pub fn without_ports(mut self) -> Self {
        if let Body::App { workload, .. } = &mut self.body {
            workload.ports = 0..0;
            match &mut self.networking {
                Networking::Host { port_definitions, .. } => port_definitions.clear(),
                Networking::Bridge { port_mappings, .. }
                | Networking::Container { port_mappings, .. } => port_mappings.clear(),
            }
        }
        self
    }

    /// Whether changing `old` to `self` replaces all instances: true if any field other than `instances`,
    /// `autoscale`, `domains`, `service.database` and `service.network` differs.
    ///
    /// Source: d2iq-archive/marathon: AppDefinition.isUpgrade.
    pub fn is_upgrade_from(&self, old: &Self) -> bool {
        let domains = old.domains.clone();
        Self { instances: old.instances, autoscale: old.autoscale, domains, ..self.clone() }
            .with_zones_of(old)
            .without_policies()
            != old.clone().without_policies()
    }
}

#[cfg(test)]
mod tests;
