//! Builds the `TaskInfo` that describes a task to Mesos.

mod check;
mod executor;
mod health_check;

use std::collections::BTreeMap;

use model::v1::resources_to_v1;
use proto::mesos::v1;

use crate::effect::Launch;
use crate::environment;
use crate::instance::Run;
use crate::matching::ports;
use crate::run_spec::{
    Command, ContainerNetwork, External, Limit, Networking, Parameter, Protocol, RunSpec,
    SecretUse, Storage, Volume,
};

/// Builds the `TaskInfo` for a launch; `None` if the instance has no task. Secrets appear as references, which are
/// replaced with their values when the call is sent.
pub fn task_info(launch: &Launch) -> Option<v1::TaskInfo> {
    let run = launch.instance.run.as_ref()?;
    let spec = &launch.definition.spec;
    let grace = spec.task_kill_grace_period().map(|grace| v1::KillPolicy {
        grace_period: Some(v1::DurationInfo {
            nanoseconds: i64::try_from(grace.as_nanos()).unwrap_or(i64::MAX),
        }),
    });
    let info = v1::TaskInfo {
        name: spec.id().hostname(),
        task_id: v1::TaskId { value: run.lead().to_string() },
        agent_id: v1::AgentId { value: run.agent.to_string() },
        resources: resources_to_v1(&launch.resources, Some(&run.role)),
        command: Some(command(launch, run)),
        container: spec.container().map(|it| container(spec, run, it)),
        kill_policy: grace,
        health_check: health_check::of_task(spec, run).map(Box::new),
        check: check::of_task(spec, run).map(Box::new),
        labels: Some(labels(spec.labels())),
        limits: limits(spec),
        discovery: Some(v1::DiscoveryInfo {
            visibility: v1::discovery_info::Visibility::Framework.into(),
            name: Some(spec.id().hostname()),
            ports: Some(v1::Ports { ports: discovery_ports(spec, run) }),
            ..v1::DiscoveryInfo::default()
        }),
        ..v1::TaskInfo::default()
    };
    match spec.executor() {
        Some(executor) => executor::hand_over(info, executor, launch, run),
        None => Some(info),
    }
}

fn limits(spec: &RunSpec) -> BTreeMap<String, v1::value::Scalar> {
    let limits = spec.resource_limits().unwrap_or_default();
    let scalar = |limit: Limit| v1::value::Scalar { value: limit.to_f64() };
    limits.named().map(|(name, limit)| (name.to_owned(), scalar(limit))).collect()
}

fn command(launch: &Launch, run: &Run) -> v1::CommandInfo {
    let variables = environment::variables(launch, run).into_iter().map(|(name, value)| {
        v1::environment::Variable { name, value: Some(value), ..Default::default() }
    });
    let spec = &launch.definition.spec;
    let secrets = spec.secrets().variables.iter().map(secret_variable);
    let environment = Some(v1::Environment { variables: variables.chain(secrets).collect() });
    let (shell, value, arguments) = match spec.command() {
        Command::Shell(shell) => (true, Some(shell.clone()), Vec::new()),
        Command::Arguments(arguments) => {
            // With an image, all arguments go to its entrypoint. Without an image, the first argument is the program.
            let program = arguments.first().filter(|_| spec.docker().is_none());
            (false, program.cloned(), arguments.clone())
        }
        Command::ImageDefault => (false, None, Vec::new()),
    };
    v1::CommandInfo {
        environment,
        shell: Some(shell),
        value,
        arguments,
        user: launch.definition.spec.user().map(ToOwned::to_owned),
        uris: spec.fetch().iter().map(uri).collect(),
    }
}

fn uri(fetch: &run_spec::Fetch) -> v1::command_info::Uri {
    v1::command_info::Uri {
        value: fetch.uri.clone(),
        executable: Some(fetch.executable),
        extract: Some(fetch.extract),
        cache: Some(fetch.cache),
        output_file: fetch.dest_path.clone(),
    }
}

fn container(spec: &RunSpec, run: &Run, container: &run_spec::Container) -> v1::ContainerInfo {
    use v1::container_info::DockerInfo;
    use v1::container_info::docker_info::Network;
    let secrets = spec.secrets().files.iter().map(secret_volume);
    let mut volumes: Vec<_> = container.volumes.iter().filter_map(volume).chain(secrets).collect();
    // After the volume of a driver, an agent takes a relative `host_path` for another one.
    volumes.sort_by_key(|it| it.host_path.is_none());
    let Some(docker) = &container.docker else {
        // No image: the agent's built-in containerizer runs the command on the host network.
        let kind = v1::container_info::Type::Mesos;
        return v1::ContainerInfo { r#type: kind.into(), volumes, ..v1::ContainerInfo::default() };
    };
    let (network, network_infos) = match spec.networking() {
        Networking::Host { .. } => (Network::Host, Vec::new()),
        Networking::Bridge { labels, .. } => (Network::Bridge, bridge_info(labels)),
        Networking::Container { network, .. } => (Network::User, vec![network_info(network)]),
    };
    let parameter = |parameter: &Parameter| v1::Parameter {
        key: parameter.key.clone(),
        value: parameter.value.clone(),
    };
    let label =
        v1::Parameter { key: "label".to_owned(), value: format!("MESOS_TASK_ID={}", run.lead()) };
    v1::ContainerInfo {
        r#type: v1::container_info::Type::Docker.into(),
        volumes,
        network_infos,
        docker: Some(DockerInfo {
            image: docker.image.clone(),
            network: Some(network.into()),
            port_mappings: port_mappings(spec, run),
            privileged: Some(docker.privileged),
            parameters: docker.parameters.iter().map(parameter).chain([label]).collect(),
            force_pull_image: Some(docker.force_pull_image),
            ..DockerInfo::default()
        }),
        ..v1::ContainerInfo::default()
    }
}

/// Builds a `NetworkInfo` that exposes the bridge network's labels to tools that inspect the task.
fn bridge_info(network_labels: &BTreeMap<String, String>) -> Vec<v1::NetworkInfo> {
    let info = |labels| v1::NetworkInfo { labels: Some(labels), ..v1::NetworkInfo::default() };
    (!network_labels.is_empty()).then(|| info(labels(network_labels))).into_iter().collect()
}

fn network_info(network: &ContainerNetwork) -> v1::NetworkInfo {
    v1::NetworkInfo {
        name: Some(network.name.clone()),
        labels: (!network.labels.is_empty()).then(|| labels(&network.labels)),
        ..v1::NetworkInfo::default()
    }
}

/// `None` for a persistent volume, which is among the task's resources.
fn volume(volume: &Volume) -> Option<v1::Volume> {
    let mode = if volume.is_writable { v1::volume::Mode::Rw } else { v1::volume::Mode::Ro };
    let (host_path, source) = match &volume.storage {
        Storage::Host(path) => (Some(path.clone()), None),
        Storage::External(external) => (None, Some(Box::new(driver_source(external)))),
        Storage::Persistent(_) => return None,
    };
    let container_path = volume.container_path.clone();
    Some(v1::Volume {
        mode: mode.into(),
        container_path,
        host_path,
        source,
        ..v1::Volume::default()
    })
}

fn driver_source(volume: &External) -> v1::volume::Source {
    let options =
        volume.options.clone().into_iter().map(|(key, value)| v1::Parameter { key, value });
    v1::volume::Source {
        r#type: Some(v1::volume::source::Type::DockerVolume.into()),
        docker_volume: Some(v1::volume::source::DockerVolume {
            name: volume.name.clone(),
            driver: Some(volume.driver.clone()),
            driver_options: Some(v1::Parameters { parameter: options.collect() }),
        }),
        ..v1::volume::Source::default()
    }
}

fn secret_variable(used: &SecretUse) -> v1::environment::Variable {
    let secret = v1::Secret::of_reference(used.path.to_string());
    v1::environment::Variable::of_secret(used.target.clone(), secret)
}

fn secret_volume(used: &SecretUse) -> v1::Volume {
    v1::Volume {
        mode: v1::volume::Mode::Ro.into(),
        container_path: used.target.clone(),
        source: Some(Box::new(v1::volume::Source {
            r#type: Some(v1::volume::source::Type::Secret.into()),
            secret: Some(v1::Secret::of_reference(used.path.to_string())),
            ..v1::volume::Source::default()
        })),
        ..v1::Volume::default()
    }
}

/// The port mappings that Docker Engine publishes: those with a host port.
fn port_mappings(spec: &RunSpec, run: &Run) -> Vec<v1::container_info::docker_info::PortMapping> {
    let Some(port_mappings) = spec.networking().port_mappings() else { return Vec::new() };
    let mut all = Vec::new();
    for (mapping, host_port) in port_mappings.iter().zip(&run.ports) {
        if *host_port == 0 {
            continue;
        }
        let container_port =
            if mapping.container_port == 0 { *host_port } else { mapping.container_port };
        for transport in mapping.protocol.transports() {
            all.push(v1::container_info::docker_info::PortMapping {
                host_port: u32::from(*host_port),
                container_port: u32::from(container_port),
                protocol: Some((*transport).to_owned()),
            });
        }
    }
    all
}

/// A declared port: name, transport and labels.
type Declared<'a> = (Option<&'a String>, Protocol, &'a BTreeMap<String, String>);

/// The ports for service discovery. Each is the host port if there is one, and the container port otherwise.
fn discovery_ports(spec: &RunSpec, run: &Run) -> Vec<v1::Port> {
    let declared: Vec<Declared<'_>> = match spec.networking() {
        Networking::Host { port_definitions, .. } => port_definitions
            .iter()
            .map(|port| (port.name.as_ref(), port.protocol, &port.labels))
            .collect(),
        Networking::Bridge { port_mappings, .. } | Networking::Container { port_mappings, .. } => {
            port_mappings
                .iter()
                .map(|port| (port.name.as_ref(), port.protocol, &port.labels))
                .collect()
        }
    };
    let effective = ports::effective(spec.networking(), run);
    let numbers = effective.into_iter().zip(&run.ports);
    let mut all = Vec::new();
    for ((name, protocol, port_labels), (number, host_port)) in declared.into_iter().zip(numbers) {
        let mut port_labels = port_labels.clone();
        let scope = if *host_port == 0 { "container" } else { "host" };
        port_labels.insert("network-scope".to_owned(), scope.to_owned());
        if let (0, Networking::Container { network, .. }) = (*host_port, spec.networking()) {
            port_labels.insert("network-name".to_owned(), network.name.clone());
        }
        for transport in protocol.transports() {
            all.push(v1::Port {
                number: u32::from(number),
                name: name.cloned(),
                protocol: Some((*transport).to_owned()),
                visibility: None,
                labels: Some(labels(&port_labels)),
            });
        }
    }
    all
}

fn labels(labels: &BTreeMap<String, String>) -> v1::Labels {
    let label = |(key, value): (&String, &String)| v1::Label {
        key: key.clone(),
        value: Some(value.clone()),
    };
    v1::Labels { labels: labels.iter().map(label).collect() }
}

#[cfg(test)]
mod tests;
