//! Converts a `TaskInfo` with an image of type MESOS into a container specification, or rejects it with a reason. The
//! holder of a default executor is such a container too.
//!
//! The Docker engine runs it, so the task is first rewritten as a Docker task. What differs is set afterwards.
//!
//! Source: apache/mesos: src/slave/containerizer/mesos/isolators/docker/runtime.cpp.

use proto::mesos::v1::container_info::docker_info::{self, Network as DockerNetwork};
use proto::mesos::v1::container_info::{DockerInfo, Type};
use proto::mesos::v1::{CommandInfo, ContainerInfo, Image, NetworkInfo, TaskInfo, image};

use crate::container::{ContainerSpec, HOLDER_IMAGE, HOLDER_PROGRAM};
use crate::docker_task::{self, LaunchContext, Unrunnable, unsupported};
use crate::engine_options::Ulimit;
use crate::launch::Context;
use crate::{linux_info, process_task, secrets};

/// `nobody`, by number, since the holder's image has no users.
const HOLDER_USER: &str = "65534:65534";

/// The image of a task whose container is of type MESOS.
pub(crate) fn image_of(task: &TaskInfo) -> Option<&Image> {
    let container = task.container.as_ref().filter(|it| it.r#type == Type::Mesos as i32)?;
    container.mesos.as_ref()?.image.as_ref()
}

/// Builds the specification of a task that has `image`.
pub(crate) fn container_spec(
    task: &TaskInfo,
    image: &Image,
    context: Context<'_>,
    surroundings: LaunchContext<'_>,
) -> Result<ContainerSpec, Unrunnable> {
    let Some(docker) = image.docker.as_ref().filter(|_| image.r#type == image::Type::Docker as i32)
    else {
        return unsupported("only images of type DOCKER can be run; convert the APPC image");
    };
    if docker.credential.is_some() {
        return unsupported(
            "`image.docker.credential` is not supported; use `image.docker.config`",
        );
    }
    let container = task.container.clone().unwrap_or_default();
    let mut spec = as_docker(task, &container, &docker.name, surroundings)?;
    spec.force_pull = image.cached == Some(false);
    let command = task.command.clone().unwrap_or_default();
    if let Some(program) = command.value.clone().filter(|_| !command.shell()) {
        // Compat: the first argument is `argv[0]`, which the engine always takes from the program.
        spec.entrypoint = Some(vec![program]);
        spec.arguments = command.arguments.iter().skip(1).cloned().collect();
    }
    // Compat: as in Mesos, the framework's user comes before the image's.
    let named = command.user.clone().filter(|user| !user.is_empty());
    spec.options.user = process_task::user(&command, context).or(named);
    spec.sandbox_owner.clone_from(&spec.options.user);
    spec.options.has_mesos_defaults = true;
    spec.options.credentials = docker.config.as_ref().map(secrets::credentials).transpose()?;
    for limit in container.rlimit_info.iter().flat_map(|it| &it.rlimits) {
        let limit = process_task::limit(limit)?;
        let signed = |it: Option<u64>| it.and_then(|it| i64::try_from(it).ok()).unwrap_or(-1);
        let (soft, hard) = (signed(limit.soft), signed(limit.hard));
        spec.options.ulimits.push(Ulimit { name: limit.name.to_lowercase(), soft, hard });
    }
    linux_info::apply(&mut spec, &container, context)?;
    Ok(spec)
}

/// Checks the container of a default executor, which has no process of its own that these fields could apply to.
pub(crate) fn check_default(container: &ContainerInfo) -> Result<(), Unrunnable> {
    let linux = container.linux_info.clone().unwrap_or_default();
    let fields = [
        ("volumes", !container.volumes.is_empty()),
        ("rlimit_info", container.rlimit_info.is_some()),
        ("tty_info", container.tty_info.is_some()),
        ("linux_info.capability_info", linux.capability_info.is_some()),
        ("linux_info.effective_capabilities", linux.effective_capabilities.is_some()),
        ("linux_info.bounding_capabilities", linux.bounding_capabilities.is_some()),
    ];
    match fields.into_iter().find(|(_, is_set)| *is_set) {
        Some((field, _)) => unsupported(format!(
            "`container.{field}` of a default executor would not reach its tasks; set it on each task"
        )),
        None => Ok(()),
    }
}

/// Builds the specification of a holder. `program` stands for its executor.
pub(crate) fn holder_spec(
    program: &TaskInfo,
    context: Context<'_>,
    surroundings: LaunchContext<'_>,
) -> Result<ContainerSpec, Unrunnable> {
    let container = program.container.clone().unwrap_or_default();
    let command = CommandInfo { shell: Some(false), ..CommandInfo::default() };
    let program = TaskInfo { command: Some(command), ..program.clone() };
    let mut spec = as_docker(&program, &container, HOLDER_IMAGE, surroundings)?;
    spec.entrypoint = Some(vec![HOLDER_PROGRAM.to_owned(), "hold".to_owned()]);
    linux_info::apply(&mut spec, &container, context)?;
    let options = &mut spec.options;
    options.ipc.get_or_insert_with(|| "shareable".to_owned());
    options.user = Some(HOLDER_USER.to_owned());
    options.dropped_capabilities = vec!["ALL".to_owned()];
    options.stop_signal = Some("SIGKILL".to_owned());
    Ok(spec)
}

/// The specification that a Docker task with the same networks, volumes and command would have.
fn as_docker(
    task: &TaskInfo,
    container: &ContainerInfo,
    image: &str,
    surroundings: LaunchContext<'_>,
) -> Result<ContainerSpec, Unrunnable> {
    if container.docker.is_some() {
        return unsupported("`container.docker` needs a container of type DOCKER");
    }
    let networks = &container.network_infos;
    let mut names = networks.iter().filter_map(|it| match it.name() {
        "" => None,
        model::MESOS_BRIDGE => Some("bridge".to_owned()),
        name => Some(name.to_owned()),
    });
    let first = names.next().map(|name| NetworkInfo { name: Some(name), ..Default::default() });
    let mappings = networks.iter().flat_map(|it| &it.port_mappings);
    let docker = DockerInfo {
        image: image.to_owned(),
        network: first.as_ref().map(|_| DockerNetwork::User.into()),
        port_mappings: Vec::from_iter(mappings.map(|it| docker_info::PortMapping {
            host_port: it.host_port,
            container_port: it.container_port,
            protocol: it.protocol.clone(),
        })),
        ..DockerInfo::default()
    };
    let rewritten = ContainerInfo {
        r#type: Type::Docker.into(),
        docker: Some(docker),
        network_infos: Vec::from_iter(first),
        volumes: container.volumes.clone(),
        hostname: container.hostname.clone(),
        tty_info: container.tty_info,
        ..ContainerInfo::default()
    };
    let task = TaskInfo { container: Some(rewritten), ..task.clone() };
    let mut spec = docker_task::container_spec(&task, surroundings)?;
    spec.options.more_networks = names.collect();
    add_network_details(&mut spec, networks)?;
    Ok(spec)
}

/// The engine's networks take no labels from a container, so the container itself gets them.
fn add_network_details(
    spec: &mut ContainerSpec,
    networks: &[NetworkInfo],
) -> Result<(), Unrunnable> {
    for (at, network) in networks.iter().enumerate() {
        if !network.groups.is_empty() {
            return unsupported(
                "`network_infos.groups` is not supported; use one Docker network for each group",
            );
        }
        for label in network.labels.iter().flat_map(|it| &it.labels) {
            // The agent finds its containers by its own labels.
            if label.key.starts_with("ekiden.") {
                return unsupported(format!(
                    "the network label `{}` is reserved; rename it",
                    label.key
                ));
            }
            spec.labels.insert(label.key.clone(), label.value().to_owned());
        }
        for address in network.ip_addresses.iter().filter_map(|it| it.ip_address.clone()) {
            let field =
                if address.contains(':') { &mut spec.options.ip6 } else { &mut spec.options.ip };
            if at > 0 || field.replace(address).is_some() {
                return unsupported(
                    "only the first network can have fixed `ip_addresses`, and only one for each version of IP",
                );
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
