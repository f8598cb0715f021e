//! App definitions.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};
use wire::marathon::{
    App, Container, Docker, ExternalVolume, IpcInfo, LinuxInfo, Network, Parameter,
    PersistentVolume, PortDefinition, PortMapping, PostedApp, Seccomp, UnreachableWindow, Volume,
};

use super::health::readiness_check;
use crate::service::Service;
use crate::{
    Command, Constraint, Containerizer, Disk, ExecutorResources, External, Ipc, Linux, Networking,
    Persistent, RunSpec, Storage, UnreachableStrategy, VersionedRunSpec, Workload,
};

/// [`definition`] with the additions, which `/v2` must not show.
pub fn whole_definition(spec: &RunSpec) -> App {
    App {
        config_files: spec.workload().config_files.to_map(),
        file_permissions: spec.workload().file_permissions.to_json(),
        on_every_agent: spec.is_on_every_agent(),
        service: spec.service().map(Service::to_json),
        autoscale: spec.autoscale().map(crate::Autoscale::to_json),
        domains: spec.domains_json(),
        ..definition(spec)
    }
}

/// An app as `/v2` shows it, without the version fields or the runtime fields. For a pod, it has the totals of all
/// containers and the rest of the first.
pub fn definition(spec: &RunSpec) -> App {
    let workload = spec.workload();
    let (cmd, args) = match &workload.command {
        Command::Shell(shell) => (Some(shell.clone()), Vec::new()),
        Command::Arguments(arguments) | Command::Program(arguments) => (None, arguments.clone()),
        Command::ImageDefault => (None, Vec::new()),
    };
    let roles = spec.accepted_resource_roles();
    let strategy = spec.upgrade_strategy();
    App {
        id: spec.id().to_string(),
        accepted_resource_roles: roles.map(|roles| roles.iter().map(ToString::to_string).collect()),
        args,
        backoff_factor: spec.backoff().factor,
        backoff_seconds: spec.backoff().initial.as_secs(),
        check: workload.check.as_ref().map(super::check::check),
        cmd,
        constraints: spec.constraints().iter().map(constraint).collect(),
        container: workload.container.as_ref().map(|it| container(spec, it)),
        cpus: spec.cpus().to_f64(),
        dependencies: spec.dependencies().iter().map(ToString::to_string).collect(),
        disk: spec.disk().to_f64(),
        env: env(workload),
        secrets: secrets(workload),
        executor: spec.executor().map(|it| it.path.clone()).unwrap_or_default(),
        executor_resources: spec.executor().and_then(|it| it.resources).map(executor_resources),
        fetch: workload.fetch.iter().map(fetch).collect(),
        health_checks: spec.health_checks().iter().map(super::health_check).collect(),
        instances: spec.instances(),
        labels: spec.labels().clone(),
        max_launch_delay_seconds: spec.backoff().max.as_secs(),
        mem: spec.mem().to_f64(),
        gpus: spec.workloads().iter().map(|it| it.gpus).fold(0, u32::saturating_add),
        networks: networks(spec.networking()),
        port_definitions: port_definitions(spec.networking()),
        readiness_checks: spec.readiness_check().into_iter().map(readiness_check).collect(),
        resource_limits: workload.resource_limits.map(|limits| {
            limits.named().map(|(name, limit)| (name.to_owned(), limit.to_json())).collect()
        }),
        require_ports: matches!(spec.networking(), Networking::Host { require_ports: true, .. }),
        residency: spec.is_resident().then(|| json!({"relaunchEscalationTimeoutSeconds": 3_600, "taskLostBehavior": "WAIT_FOREVER"})),
        task_kill_grace_period_seconds: workload.kill_grace_period.map(|time| time.as_secs()),
        user: workload.user.clone(),
        tty: workload.has_tty,
        upgrade_strategy: wire::marathon::UpgradeStrategy {
            maximum_over_capacity: strategy.maximum_over_capacity,
            minimum_health_capacity: strategy.minimum_health_capacity,
        },
        kill_selection: spec.kill_selection().name().to_owned(),
        unreachable_strategy: unreachable_strategy(spec.unreachable_strategy()),
        role: spec.role().to_string(),
        ..App::default()
    }
}

fn executor_resources(resources: ExecutorResources) -> wire::marathon::ExecutorResources {
    let ExecutorResources { cpus, mem, disk } = resources;
    wire::marathon::ExecutorResources {
        cpus: cpus.to_f64(),
        mem: mem.to_f64(),
        disk: disk.to_f64(),
    }
}

fn env(workload: &Workload) -> BTreeMap<String, Value> {
    let plain = workload.env.iter().map(|(name, value)| (name.clone(), json!(value)));
    let secret = workload.secrets.variables.iter();
    plain.chain(secret.map(|it| (it.target.clone(), json!({"secret": it.name})))).collect()
}

fn secrets(workload: &Workload) -> BTreeMap<String, Value> {
    let sources = workload.secrets.sources.iter();
    sources.map(|(name, source)| (name.clone(), json!({"source": source.text}))).collect()
}

fn fetch(fetch: &crate::Fetch) -> wire::marathon::Fetch {
    wire::marathon::Fetch {
        uri: fetch.uri.clone(),
        extract: fetch.extract,
        executable: fetch.executable,
        cache: fetch.cache,
        dest_path: fetch.dest_path.clone(),
    }
}

/// A stored definition as it appears in events and in the queue: with its version, but without runtime fields.
pub fn app(versioned: &VersionedRunSpec) -> App {
    with_version(definition(&versioned.spec), versioned)
}

pub(super) fn with_version(app: App, versioned: &VersionedRunSpec) -> App {
    App {
        version: Some(versioned.version.to_rfc3339_millis()),
        version_info: Some(wire::marathon::VersionInfo {
            last_scaling_at: versioned.info.last_scaling_at.to_rfc3339_millis(),
            last_config_change_at: versioned.info.last_config_change_at.to_rfc3339_millis(),
        }),
        ..app
    }
}

/// Converts a definition to the form that a client would post. [`RunSpec::parse`] converts that form back.
pub(crate) fn posted(spec: &RunSpec) -> PostedApp {
    serde_json::to_value(whole_definition(spec))
        .and_then(serde_json::from_value)
        .expect("every field of `App` also exists in `PostedApp`")
}

fn constraint(constraint: &Constraint) -> Vec<String> {
    let operator = &constraint.operator;
    let mut parts = vec![constraint.field.clone(), operator.name().to_owned()];
    parts.extend(operator.value());
    parts
}

fn container(spec: &RunSpec, container: &crate::Container) -> Container {
    let parameter = |parameter: &crate::Parameter| Parameter {
        key: parameter.key.clone(),
        value: parameter.value.clone(),
    };
    let secrets = &spec.workload().secrets;
    let docker = container.docker.as_ref().map(|docker| Docker {
        force_pull_image: docker.force_pull_image,
        image: docker.image.clone(),
        parameters: docker.parameters.iter().map(parameter).collect(),
        privileged: docker.privileged,
        pull_config: secrets.pull_config.as_ref().map(|it| json!({"secret": it.name})),
    });
    let secret_files = secrets.files.iter().map(|file| Volume {
        container_path: file.target.clone(),
        secret: Some(file.name.clone()),
        ..Volume::default()
    });
    let mappings = spec.networking().port_mappings();
    Container {
        kind: match container.containerizer {
            Containerizer::Docker => "DOCKER".to_owned(),
            Containerizer::Mesos => "MESOS".to_owned(),
        },
        linux_info: linux_info(&container.linux),
        docker,
        volumes: container.volumes.iter().map(volume).chain(secret_files).collect(),
        port_mappings: mappings.map(|mappings| mappings.iter().map(port_mapping).collect()),
    }
}

fn linux_info(linux: &Linux) -> Option<LinuxInfo> {
    let seccomp = linux.seccomp.as_ref().map(|it| {
        let profile_name = match it {
            crate::Seccomp::Unconfined => None,
            crate::Seccomp::Profile(name) => Some(name.clone()),
        };
        Seccomp { unconfined: Some(profile_name.is_none()), profile_name }
    });
    let ipc_info = linux.ipc.map(|it| {
        let (mode, size) = match it {
            Ipc::Private(size) => ("PRIVATE", size),
            Ipc::ShareParent => ("SHARE_PARENT", None),
        };
        IpcInfo { mode: Some(mode.to_owned()), shm_size: size.map(i64::from) }
    });
    (*linux != Linux::default()).then_some(LinuxInfo { seccomp, ipc_info })
}

fn volume(volume: &crate::Volume) -> Volume {
    let plain = Volume {
        container_path: volume.container_path.clone(),
        mode: if volume.is_writable { "RW" } else { "RO" }.to_owned(),
        ..Volume::default()
    };
    match &volume.storage {
        Storage::Host(path) => Volume { host_path: path.clone(), ..plain },
        Storage::Files(it) => Volume { host_path: it.host_path(), ..plain },
        Storage::Copy(it) => Volume { host_path: it.host_path(), ..plain },
        Storage::Named(it) => Volume {
            host_path: it.host_path(),
            persistent: it.demand.as_ref().map(persistent),
            ..plain
        },
        Storage::Persistent(it) => Volume { persistent: Some(persistent(it)), ..plain },
        Storage::External(it) => Volume { external: Some(external(it)), ..plain },
    }
}

fn persistent(volume: &Persistent) -> PersistentVolume {
    let (kind, max_size) = match volume.disk {
        Disk::Root => ("root", None),
        Disk::Path => ("path", None),
        Disk::Mount { max_size } => ("mount", max_size),
    };
    PersistentVolume {
        kind: Some(kind.to_owned()),
        size: Some(volume.size.into()),
        max_size: max_size.map(i64::from),
        profile_name: None,
        constraints: Some(volume.constraints.iter().map(constraint).collect()),
    }
}

fn external(volume: &External) -> ExternalVolume {
    let options = volume.options.iter().map(|(key, value)| (key.as_str(), value));
    let options = options.chain([("driver", &volume.driver)]);
    ExternalVolume {
        name: Some(volume.name.clone()),
        provider: Some("dvdi".to_owned()),
        size: volume.size,
        options: Some(options.map(|(key, value)| (format!("dvdi/{key}"), value.clone())).collect()),
        shared: Some(volume.is_shared),
    }
}

fn port_mapping(mapping: &crate::PortMapping) -> PortMapping {
    PortMapping {
        container_port: mapping.container_port,
        host_port: mapping.host_port,
        labels: mapping.labels.clone(),
        name: mapping.name.clone(),
        network_names: mapping.network_names.clone(),
        protocol: mapping.protocol.name().to_owned(),
        service_port: mapping.service_port,
    }
}

fn networks(networking: &Networking) -> Vec<Network> {
    let network = |mode: &str, name, labels| Network { mode: mode.to_owned(), name, labels };
    match networking {
        Networking::Host { .. } => vec![network("host", None, BTreeMap::new())],
        Networking::Bridge { labels, .. } => {
            vec![network("container/bridge", None, labels.clone())]
        }
        Networking::Container { networks, .. } => networks
            .iter()
            .map(|it| network("container", Some(it.name.clone()), it.labels.clone()))
            .collect(),
    }
}

fn port_definitions(networking: &Networking) -> Option<Vec<PortDefinition>> {
    let Networking::Host { port_definitions, .. } = networking else { return None };
    let render = |definition: &crate::PortDefinition| PortDefinition {
        port: definition.port,
        labels: definition.labels.clone(),
        name: definition.name.clone(),
        protocol: definition.protocol.name().to_owned(),
    };
    Some(port_definitions.iter().map(render).collect())
}

fn unreachable_strategy(strategy: UnreachableStrategy) -> wire::marathon::UnreachableStrategy {
    match strategy {
        UnreachableStrategy::Disabled => {
            wire::marathon::UnreachableStrategy::Text("disabled".to_owned())
        }
        UnreachableStrategy::Window { inactive_after, expunge_after } => {
            wire::marathon::UnreachableStrategy::Window(UnreachableWindow {
                inactive_after_seconds: seconds(inactive_after),
                expunge_after_seconds: seconds(expunge_after),
            })
        }
    }
}

fn seconds(time: Duration) -> u64 {
    time.as_secs()
}
