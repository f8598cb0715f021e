//! Converts a `TaskInfo` into a container specification, or rejects it with a reason.
//!
//! A field that could change how the task runs is never silently ignored: either it is applied, or the task is rejected
//! with a reason that names the field. Pass-through data (labels, discovery info, data for schedulers) stays in the
//! `TaskInfo`.
//!
//! Source: apache/mesos: src/docker/docker.cpp (`Docker::RunOptions::create`).

mod limits;
mod parameters;
mod volumes;

use std::collections::BTreeMap;

use proto::mesos::v1::container_info::docker_info::{self, Network as DockerNetwork};
use proto::mesos::v1::container_info::{DockerInfo, Type as ContainerType};
use proto::mesos::v1::{CommandInfo, ContainerInfo, TaskInfo, value};

use crate::container::{ContainerSpec, Network, Protocol, PublishedPort};
use crate::network_dns::{self, NetworkDns};
use crate::secrets;

/// Names of the `docker run` options that a task may give as parameters.
pub use parameters::SUPPORTED as PARAMETERS;
pub(crate) use parameters::is_auto_removed;

/// Why a task cannot run here.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Unrunnable {
    /// The task needs something that this agent does not support; sending it again would not help.
    #[error("{0}")]
    Unsupported(String),
    /// The options of the container are invalid, or contradict each other or the task's resources.
    #[error("Failed to create docker run options: {0}")]
    Options(String),
}

/// Launch inputs that come from the agent rather than from the task: the container's name and paths, and the agent's
/// settings.
#[derive(Debug, Clone, Copy)]
pub struct LaunchContext<'a> {
    /// Name of the container in the engine.
    pub container_name: &'a str,
    /// Address on which ports are published.
    pub address: &'a str,
    /// Path of the sandbox on the host.
    pub sandbox: &'a str,
    /// Path of the sandbox inside the container.
    pub sandbox_mount: &'a str,
    /// Labels for the container.
    pub labels: &'a [(&'a str, &'a str)],
    /// Whether the task's `cpus` is enforced as a hard CPU quota.
    pub limits_cpu: bool,
    /// Name servers by network.
    pub dns: &'a [NetworkDns],
}

/// Builds the specification of the container.
///
/// # Errors
/// If the task is not a Docker task, needs an unsupported option, or has invalid options.
pub fn container_spec(
    task: &TaskInfo,
    context: LaunchContext<'_>,
) -> Result<ContainerSpec, Unrunnable> {
    let (container, docker) = docker_container(task)?;
    refuse_unsupported(container)?;
    let network = network(container, docker)?;
    let hostname = container.hostname.clone().filter(|name| !name.is_empty());
    if hostname.is_some() && network == Network::Host {
        let text = "Unable to set hostname with host network mode";
        return Err(Unrunnable::Options(text.to_owned()));
    }
    let (entrypoint, arguments) = command(task.command.as_ref())?;
    let (volumes, options) = volumes::bound(container, docker, context)?;
    let limits = limits::of(task, context.limits_cpu);
    let mut spec = ContainerSpec {
        name: context.container_name.to_owned(),
        image: docker.image.clone(),
        force_pull: docker.force_pull_image.unwrap_or(false),
        entrypoint,
        arguments,
        environment: environment(task, context)?,
        labels: BTreeMap::new(),
        network,
        ports: Vec::new(),
        hostname,
        cpu_shares: limits.cpu_shares,
        cpu_quota: limits.cpu_quota,
        memory_bytes: limits.memory_bytes,
        memory_reservation_bytes: limits.memory_reservation_bytes,
        privileged: docker.privileged.unwrap_or(false),
        volumes,
        options,
        // Compat: `command.user` determines only who owns the sandbox. The container's process runs as the user that
        // the image or the `user` parameter specifies.
        sandbox_owner: task.command.as_ref().and_then(|command| command.user.clone()),
        sandbox: context.sandbox.to_owned(),
        sandbox_mount: context.sandbox_mount.to_owned(),
    };
    spec.options.has_terminal = container.tty_info.is_some();
    parameters::apply(&mut spec, context, &docker.parameters)?;
    network_dns::add(context.dns, &spec.network, &mut spec.options);
    // Add the agent's own labels last so that the task cannot override them: the agent identifies its containers by
    // these labels.
    let agent_labels = context.labels.iter();
    spec.labels.extend(agent_labels.map(|(key, value)| ((*key).to_owned(), (*value).to_owned())));
    spec.ports.extend(published_ports(task, docker, &spec.network, context.address)?);
    Ok(spec)
}

pub(crate) fn unsupported<T>(text: impl Into<String>) -> Result<T, Unrunnable> {
    Err(Unrunnable::Unsupported(text.into()))
}

fn docker_container(task: &TaskInfo) -> Result<(&ContainerInfo, &DockerInfo), Unrunnable> {
    let Some(container) = &task.container else {
        return unsupported("the task has no DOCKER container");
    };
    if container.r#type != ContainerType::Docker as i32 {
        return unsupported("the task's container is neither of type DOCKER nor of type MESOS");
    }
    match &container.docker {
        Some(docker) if !docker.image.is_empty() => Ok((container, docker)),
        Some(_) | None => unsupported("the DOCKER container has no `image`"),
    }
}

fn refuse_unsupported(container: &ContainerInfo) -> Result<(), Unrunnable> {
    let fields = [
        ("container.linux_info", container.linux_info.is_some()),
        ("container.rlimit_info", container.rlimit_info.is_some()),
        ("container.mesos", container.mesos.is_some()),
    ];
    match fields.into_iter().find(|(_, is_set)| *is_set) {
        Some((field, _)) => unsupported(format!(
            "`{field}` of a Docker task is not supported; use a container of type MESOS"
        )),
        None => Ok(()),
    }
}

/// The network mode, unless a parameter overrides it.
fn network(container: &ContainerInfo, docker: &DockerInfo) -> Result<Network, Unrunnable> {
    let number = docker.network.unwrap_or(DockerNetwork::Host as i32);
    let invalid = |text: &str| Err(Unrunnable::Options(text.to_owned()));
    match DockerNetwork::try_from(number) {
        Ok(DockerNetwork::Host) => Ok(Network::Host),
        Ok(DockerNetwork::Bridge) => Ok(Network::Bridge),
        Ok(DockerNetwork::None) => Ok(Network::None),
        Ok(DockerNetwork::User) => match container.network_infos.as_slice() {
            [] => invalid("No network info found in container info"),
            [info] => match info.name.as_deref().and_then(Network::from_name) {
                Some(network) => Ok(network),
                None => invalid("No network name found in network info"),
            },
            _ => invalid("Only a single network can be defined in Docker run"),
        },
        Err(_) => unsupported(format!("unknown network mode {number} of a Docker task")),
    }
}

type EntrypointAndArguments = (Option<Vec<String>>, Vec<String>);

fn command(command: Option<&CommandInfo>) -> Result<EntrypointAndArguments, Unrunnable> {
    let Some(command) = command else {
        return Ok((None, Vec::new()));
    };
    let value = command.value.clone();
    if command.shell.unwrap_or(true) {
        return match value {
            Some(line) => Ok((Some(vec!["/bin/sh".to_owned()]), vec!["-c".to_owned(), line])),
            None => {
                Err(Unrunnable::Options("Shell specified but no command value provided".to_owned()))
            }
        };
    }
    Ok((None, value.into_iter().chain(command.arguments.iter().cloned()).collect()))
}

fn environment(
    task: &TaskInfo,
    context: LaunchContext<'_>,
) -> Result<Vec<(String, String)>, Unrunnable> {
    let given = task.command.as_ref().and_then(|command| command.environment.as_ref());
    let mut all = Vec::new();
    for variable in given.into_iter().flat_map(|environment| &environment.variables) {
        if variable.name.is_empty() || variable.name.contains('=') {
            return Err(Unrunnable::Options(format!(
                "'{}' is not a valid name for an environment variable",
                variable.name
            )));
        }
        all.push((variable.name.clone(), secrets::value_of(variable)?));
    }
    all.push(("MESOS_SANDBOX".to_owned(), context.sandbox_mount.to_owned()));
    all.push(("MESOS_CONTAINER_NAME".to_owned(), context.container_name.to_owned()));
    all.push(("MESOS_ALLOCATION_ROLE".to_owned(), allocation_role(task).to_owned()));
    Ok(all)
}

/// The role to which the task's resources were allocated.
fn allocation_role(task: &TaskInfo) -> &str {
    task.resources
        .iter()
        .find_map(|resource| resource.allocation_info.as_ref()?.role.as_deref())
        .unwrap_or("*")
}

fn published_ports(
    task: &TaskInfo,
    docker: &DockerInfo,
    network: &Network,
    address: &str,
) -> Result<Vec<PublishedPort>, Unrunnable> {
    if docker.port_mappings.is_empty() {
        return Ok(Vec::new());
    }
    if matches!(network, Network::Host | Network::None) {
        let text = "Port mappings are only supported for bridge and user-defined networks";
        return Err(Unrunnable::Options(text.to_owned()));
    }
    let port_ranges: Vec<&value::Range> = task
        .resources
        .iter()
        .filter(|resource| resource.name == "ports")
        .filter_map(|resource| resource.ranges.as_ref())
        .flat_map(|ranges| &ranges.range)
        .collect();
    if port_ranges.is_empty() {
        return Err(Unrunnable::Options("Port mappings require port resources".to_owned()));
    }
    docker
        .port_mappings
        .iter()
        .map(|mapping| published_port(mapping, &port_ranges, address))
        .collect()
}

fn published_port(
    mapping: &docker_info::PortMapping,
    port_ranges: &[&value::Range],
    address: &str,
) -> Result<PublishedPort, Unrunnable> {
    let host_port_number = u64::from(mapping.host_port);
    if !port_ranges.iter().any(|range| (range.begin..=range.end).contains(&host_port_number)) {
        return Err(Unrunnable::Options(format!(
            "Port [{host_port_number}] not included in resources"
        )));
    }
    let port = |number: u32| {
        u16::try_from(number)
            .ok()
            .filter(|port| *port > 0)
            .ok_or_else(|| Unrunnable::Options(format!("{number} is not a valid port number")))
    };
    let name = mapping.protocol.as_deref().unwrap_or_default();
    let protocol = Protocol::from_name(name).ok_or_else(|| {
        Unrunnable::Options(format!(
            "protocol '{name}' of port {host_port_number} is neither tcp nor udp"
        ))
    })?;
    Ok(PublishedPort {
        host_ip: address.to_owned(),
        host_port: port(mapping.host_port)?,
        container_port: port(mapping.container_port)?,
        protocol,
    })
}

#[cfg(test)]
mod tests;
