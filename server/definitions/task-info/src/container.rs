//! The `ContainerInfo` of a task, and that of the executor which holds the network of a pod.

use std::collections::BTreeMap;

use model::MESOS_BRIDGE;
use model::content::Digest;
use model::docker::VOLUME_PREFIX;
use proto::mesos::v1;
use proto::mesos::v1::container_info::docker_info::Network;
use proto::mesos::v1::container_info::{DockerInfo, MesosInfo, Type};
use proto::mesos::v1::volume::source::{self, sandbox_path};
use run_spec::{
    Containerizer, Docker, External, Ipc, Linux, Networking, Parameter, Pod, Seccomp, SecretUse,
    SharedVolume, Storage, Volume, Workload,
};

use crate::{Launch, identity, labels};

/// `None` if the task needs no container.
pub(super) fn of_task(launch: &Launch, workload: &Workload) -> Option<v1::ContainerInfo> {
    let tty_info = workload.has_tty.then(v1::TtyInfo::default);
    let plain = v1::ContainerInfo { r#type: Type::Mesos.into(), tty_info, ..Default::default() };
    let files = workload.config_files.iter().map(config_volume);
    let Some(container) = &workload.container else {
        return (workload.has_tty || files.len() > 0)
            .then(|| v1::ContainerInfo { volumes: files.collect(), ..plain });
    };
    let secrets = workload.secrets.files.iter().map(secret_volume);
    let shared = workload.shared_volumes.iter().map(shared_volume);
    let mut volumes: Vec<_> = container
        .volumes
        .iter()
        .filter_map(|it| volume(it, launch))
        .chain(shared)
        .chain(secrets)
        .chain(files)
        .collect();
    // After the volume of a driver, an agent takes a relative `host_path` for another one.
    volumes.sort_by_key(|it| it.host_path.is_none());
    let info = v1::ContainerInfo { volumes, ..plain };
    Some(match (container.containerizer, &container.docker) {
        (Containerizer::Docker, Some(docker)) => {
            crate::machine_ports::opened(with_docker(info, launch, docker), launch)
        }
        (Containerizer::Docker | Containerizer::Mesos, docker) => v1::ContainerInfo {
            mesos: docker.as_ref().map(|it| MesosInfo { image: Some(image(it, workload)) }),
            linux_info: linux_info(&container.linux),
            network_infos: if launch.spec().is_pod() { Vec::new() } else { networks(launch) },
            ..info
        },
    })
}

pub(super) fn of_pod(launch: &Launch, pod: &Pod) -> v1::ContainerInfo {
    v1::ContainerInfo {
        r#type: Type::Mesos.into(),
        network_infos: networks(launch),
        linux_info: linux_info(pod.linux()),
        ..v1::ContainerInfo::default()
    }
}

fn with_docker(info: v1::ContainerInfo, launch: &Launch, docker: &Docker) -> v1::ContainerInfo {
    let (network, network_infos) = match launch.spec().networking() {
        // The agent puts it into the other task's network. Whatever goes wrong before that, it has no way out.
        _ if launch.spec().network_of().is_some() => (Network::None, Vec::new()),
        Networking::Host { .. } => (Network::Host, Vec::new()),
        // Only so that tools which inspect the task see the labels.
        Networking::Bridge { labels, .. } => {
            (Network::Bridge, Vec::from_iter((!labels.is_empty()).then(|| network(None, labels))))
        }
        Networking::Container { networks, .. } => {
            (Network::User, networks.iter().map(|it| network(Some(&it.name), &it.labels)).collect())
        }
    };
    let parameter = |it: &Parameter| v1::Parameter { key: it.key.clone(), value: it.value.clone() };
    let own = docker.parameters.iter().map(parameter);
    let label = v1::Parameter {
        key: "label".to_owned(),
        value: format!("MESOS_TASK_ID={}", launch.lead()),
    };
    let mappings = published(launch, None).into_iter().map(|it| {
        let v1::network_info::PortMapping { host_port, container_port, protocol } = it;
        v1::container_info::docker_info::PortMapping { host_port, container_port, protocol }
    });
    v1::ContainerInfo {
        r#type: Type::Docker.into(),
        network_infos,
        docker: Some(DockerInfo {
            image: docker.image.clone(),
            network: Some(network.into()),
            port_mappings: mappings.collect(),
            privileged: Some(docker.privileged),
            parameters: identity::parameters(launch, docker)
                .into_iter()
                .chain(own)
                .chain([label])
                .collect(),
            force_pull_image: Some(docker.force_pull_image),
            ..DockerInfo::default()
        }),
        ..info
    }
}

fn image(docker: &Docker, workload: &Workload) -> v1::Image {
    let secret = workload.secrets.pull_config.as_ref();
    v1::Image {
        r#type: v1::image::Type::Docker.into(),
        docker: Some(v1::image::Docker {
            name: docker.image.clone(),
            config: secret.map(|it| v1::Secret::of_reference(it.path.to_string())),
            ..Default::default()
        }),
        cached: Some(!docker.force_pull_image),
        appc: None,
    }
}

fn linux_info(linux: &Linux) -> Option<Box<v1::LinuxInfo>> {
    use v1::linux_info::IpcMode;
    let seccomp = linux.seccomp.clone().map(|seccomp| match seccomp {
        Seccomp::Unconfined => v1::SeccompInfo { unconfined: Some(true), profile_name: None },
        Seccomp::Profile(name) => v1::SeccompInfo { unconfined: None, profile_name: Some(name) },
    });
    let (mode, shm_size) = match linux.ipc {
        None => (None, None),
        Some(Ipc::Private(size)) => (Some(IpcMode::Private), size),
        Some(Ipc::ShareParent) => (Some(IpcMode::ShareParent), None),
    };
    let ipc_mode = mode.map(Into::into);
    let info = v1::LinuxInfo { seccomp, ipc_mode, shm_size, ..v1::LinuxInfo::default() };
    (*linux != Linux::default()).then(|| Box::new(info))
}

/// The networks of a MESOS container, each with the ports that it publishes.
fn networks(launch: &Launch) -> Vec<v1::NetworkInfo> {
    let join = |name: &str, labels| v1::NetworkInfo {
        port_mappings: published(launch, Some(name)),
        ..network(Some(name), labels)
    };
    match launch.spec().networking() {
        Networking::Host { .. } => Vec::new(),
        Networking::Bridge { labels, .. } => vec![join(MESOS_BRIDGE, labels)],
        Networking::Container { networks, .. } => {
            networks.iter().map(|it| join(&it.name, &it.labels)).collect()
        }
    }
}

fn network(name: Option<&str>, own: &BTreeMap<String, String>) -> v1::NetworkInfo {
    v1::NetworkInfo {
        name: name.map(str::to_owned),
        labels: (!own.is_empty()).then(|| labels(own)),
        ..v1::NetworkInfo::default()
    }
}

/// The port mappings that have a host port, perhaps only those that apply to one network.
fn published(launch: &Launch, on: Option<&str>) -> Vec<v1::network_info::PortMapping> {
    let mappings = launch.spec().networking().port_mappings().unwrap_or_default();
    let mut all = Vec::new();
    for (index, (mapping, host_port)) in mappings.iter().zip(&launch.ports).enumerate() {
        let names = &mapping.network_names;
        let applies = on.is_none_or(|on| names.is_empty() || names.iter().any(|it| it == on));
        if *host_port == 0 || !applies || crate::machine_ports::includes(launch, index) {
            continue;
        }
        let container_port =
            if mapping.container_port == 0 { *host_port } else { mapping.container_port };
        for transport in mapping.protocol.transports() {
            all.push(v1::network_info::PortMapping {
                host_port: u32::from(*host_port),
                container_port: u32::from(container_port),
                protocol: Some((*transport).to_owned()),
            });
        }
    }
    all
}

fn mode(is_writable: bool) -> i32 {
    if is_writable { v1::volume::Mode::Rw } else { v1::volume::Mode::Ro }.into()
}

/// A folder in the sandbox of the pod's executor, which is also where its persistent volumes are.
fn shared_volume(volume: &SharedVolume) -> v1::Volume {
    v1::Volume {
        mode: mode(volume.is_writable),
        container_path: volume.container_path.clone(),
        source: Some(Box::new(v1::volume::Source {
            r#type: Some(source::Type::SandboxPath.into()),
            sandbox_path: Some(source::SandboxPath {
                r#type: Some(sandbox_path::Type::Parent.into()),
                path: volume.name.clone(),
            }),
            ..v1::volume::Source::default()
        })),
        ..v1::Volume::default()
    }
}

/// `None` for a persistent volume, which is among the task's resources.
fn volume(volume: &Volume, launch: &Launch) -> Option<v1::Volume> {
    let named = |name: &str, tree| {
        // Without an id the agent fails the task, which must not run without its data.
        let id = launch.mounted.as_ref().and_then(|all| all.id_of(name));
        Some(format!("{VOLUME_PREFIX}{}", Digest::join(id.map_or("", |it| it.as_str()), tree)))
    };
    let (host_path, source) = match &volume.storage {
        Storage::Host(path) => (Some(path.clone()), None),
        Storage::External(external) => (None, Some(Box::new(driver_source(external)))),
        Storage::Named(it) => (named(&it.name, it.tree), None),
        Storage::Copy(it) => (named(&it.key(), it.tree), None),
        Storage::Files(it) => (Some(it.host_path()), None),
        Storage::Persistent(_) => return None,
    };
    let container_path = volume.container_path.clone();
    Some(v1::Volume {
        mode: mode(volume.is_writable),
        container_path,
        host_path,
        source,
        ..v1::Volume::default()
    })
}

fn driver_source(volume: &External) -> v1::volume::Source {
    let mut options = volume.options.clone();
    // Compat: Marathon passes the size on as an option.
    if let Some(size) = volume.size {
        options.entry("size".to_owned()).or_insert(size.to_string());
    }
    let options = options.into_iter().map(|(key, value)| v1::Parameter { key, value });
    v1::volume::Source {
        r#type: Some(source::Type::DockerVolume.into()),
        docker_volume: Some(source::DockerVolume {
            name: volume.name.clone(),
            driver: Some(volume.driver.clone()),
            driver_options: Some(v1::Parameters { parameter: options.collect() }),
        }),
        ..v1::volume::Source::default()
    }
}

fn secret_volume(used: &SecretUse) -> v1::Volume {
    file_volume(&used.target, v1::Secret::of_reference(used.path.to_string()))
}

/// A secret's value is Mesos' only way to send the content of a file. Neither master nor agent keeps or shows it.
fn config_volume((path, text): (&str, &str)) -> v1::Volume {
    file_volume(path, v1::Secret::of_value(text.to_owned().into()))
}

fn file_volume(path: &str, content: v1::Secret) -> v1::Volume {
    v1::Volume {
        mode: mode(false),
        container_path: path.to_owned(),
        source: Some(Box::new(v1::volume::Source {
            r#type: Some(source::Type::Secret.into()),
            secret: Some(content),
            ..v1::volume::Source::default()
        })),
        ..v1::Volume::default()
    }
}
