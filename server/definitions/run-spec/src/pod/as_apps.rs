//! Writes the parts of a pod as apps, parses those, and reports their errors at the paths of the pod.

use std::collections::BTreeSet;

use model::AppId;
use wire::marathon::{
    CheckCommand, Pod, PodCheck, PodContainer, PodEndpoint, PodProbe, PodVolume, PodVolumeMount,
    PostedApp, PostedCheck, PostedContainer, PostedDocker, PostedExecCheck, PostedHealthCheck,
    PostedHttpCheck, PostedPortDefinition, PostedPortMapping, PostedTcpCheck, PostedVolume,
};

use crate::migrate::{mode_of, plain_container};
use crate::parse::exec_command;
use crate::{InvalidDefinition, RunSpec};

/// Where the fields of the app for the whole pod come from.
const OF_POD: [(&str, &str); 10] = [
    ("/instances", "/scaling/instances"),
    ("/env", "/environment"),
    ("/constraints", "/scheduling/placement/constraints"),
    ("/acceptedResourceRoles", "/scheduling/placement/acceptedResourceRoles"),
    ("/backoffFactor", "/scheduling/backoff/backoffFactor"),
    ("/upgradeStrategy", "/scheduling/upgrade"),
    ("/killSelection", "/scheduling/killSelection"),
    ("/unreachableStrategy", "/scheduling/unreachableStrategy"),
    ("/container/volumes", "/volumes"),
    ("/portDefinitions", "/containers"),
];

/// Where the fields of the app for a container come from.
const OF_CONTAINER: [(&str, &str); 13] = [
    ("/cmd", "/exec/command/shell"),
    ("/args", "/exec/command/argv"),
    ("/cpus", "/resources/cpus"),
    ("/mem", "/resources/mem"),
    ("/disk", "/resources/disk"),
    ("/env", "/environment"),
    ("/fetch", "/artifacts"),
    ("/healthChecks(0)/path", "/healthCheck/http/path"),
    ("/healthChecks(0)", "/healthCheck"),
    ("/container/docker/image", "/image/id"),
    ("/container/docker", "/image"),
    ("/container/linuxInfo", "/linuxInfo"),
    ("/container/volumes", "/volumeMounts"),
];

/// The network mode in lower case.
pub(super) fn mode(pod: &Pod) -> String {
    pod.networks.iter().flatten().next().map_or_else(|| "host".to_owned(), mode_of)
}

/// The endpoints of all containers.
pub(super) fn endpoints(pod: &Pod) -> impl Iterator<Item = &PodEndpoint> {
    pod.containers.iter().flatten().flat_map(|it| it.endpoints.iter().flatten())
}

/// The mounts of a container with their volumes.
pub(super) fn mounts<'a>(
    pod: &'a Pod,
    container: &'a PodContainer,
) -> impl Iterator<Item = (&'a PodVolumeMount, &'a PodVolume)> {
    let volume = |name| pod.volumes.iter().flatten().find(|it: &&PodVolume| it.name == name);
    let all = container.volume_mounts.iter().flatten();
    all.filter_map(move |mount| Some((mount, volume(mount.name.clone())?)))
}

/// An app that is scheduled like the pod, and has all its ports and persistent volumes.
pub(super) fn whole(pod: &Pod) -> Result<RunSpec, InvalidDefinition> {
    let scheduling = pod.scheduling.clone().unwrap_or_default();
    let placement = scheduling.placement.unwrap_or_default();
    let constraints = placement.constraints.into_iter().flatten().map(|it| {
        let parts = [it.field_name, it.operator].map(Option::unwrap_or_default);
        parts.into_iter().chain(it.value).collect()
    });
    let persistent = || {
        (0..)
            .zip(pod.volumes.iter().flatten())
            .filter(|(_, it)| it.persistent.is_some() && it.host.is_none())
    };
    let volumes = persistent().map(|(_, it)| PostedVolume {
        container_path: it.name.clone(),
        persistent: it.persistent.clone(),
        ..PostedVolume::default()
    });
    let is_host = mode(pod) == "host";
    let app = PostedApp {
        id: pod.id.clone(),
        cmd: Some("true".to_owned()),
        instances: pod.scaling.as_ref().and_then(|it| it.instances),
        on_every_agent: pod.on_every_agent,
        constraints: Some(constraints.collect()),
        container: Some(PostedContainer {
            volumes: Some(volumes.collect()),
            port_mappings: (!is_host).then(|| endpoints(pod).map(port_mapping).collect()),
            ..plain_container()
        }),
        networks: pod.networks.clone(),
        port_definitions: is_host.then(|| endpoints(pod).map(port_definition).collect()),
        env: pod.environment.clone(),
        secrets: pod.secrets.clone(),
        labels: pod.labels.clone(),
        dependencies: pod.dependencies.clone(),
        upgrade_strategy: scheduling.upgrade,
        backoff_factor: scheduling.backoff.and_then(|it| it.backoff_factor),
        kill_selection: scheduling.kill_selection,
        unreachable_strategy: scheduling.unreachable_strategy,
        accepted_resource_roles: placement.accepted_resource_roles.filter(|it| !it.is_empty()),
        role: pod.role.clone(),
        ..PostedApp::default()
    };
    RunSpec::parse_part(app).map_err(|invalid| {
        let volumes = persistent().map(|(index, _): (usize, _)| format!("/volumes({index})"));
        let containers = pod.containers.iter().flatten().enumerate();
        let ports = containers.flat_map(|(container, it)| {
            let count = it.endpoints.iter().flatten().count();
            (0..count).map(move |index| format!("/containers({container})/endpoints({index})"))
        });
        let ports =
            numbered(if is_host { "/portDefinitions" } else { "/container/portMappings" }, ports);
        let elements: Vec<_> = numbered("/container/volumes", volumes).chain(ports).collect();
        invalid.renamed(|path| rename(path, &elements, &OF_POD))
    })
}

/// An app that runs what the container does, and has only its ports.
pub(super) fn container(
    pod: &Pod,
    index: usize,
    container: &PodContainer,
    id: &AppId,
) -> Result<RunSpec, InvalidDefinition> {
    let command = container.exec.clone().and_then(|it| it.command).unwrap_or_default();
    let resources = container.resources.clone().unwrap_or_default();
    let own = || mounts(pod, container).enumerate().filter_map(|(at, it)| Some((at, volume(it)?)));
    let variables = pod.environment.iter().chain(&container.environment).flatten();
    let ports = container.endpoints.iter().flatten().map(|_| PostedPortDefinition::default());
    let app = PostedApp {
        id: Some(id.to_string()),
        cmd: command.shell,
        args: command.argv,
        cpus: resources.cpus,
        mem: resources.mem,
        disk: resources.disk,
        gpus: resources.gpus,
        resource_limits: container.resource_limits.clone(),
        container: Some(PostedContainer {
            docker: container.image.clone().map(|it| PostedDocker {
                image: it.id,
                force_pull_image: it.force_pull,
                pull_config: it.pull_config,
                ..PostedDocker::default()
            }),
            volumes: Some(own().map(|(_, it)| it).collect()),
            linux_info: container.linux_info.clone(),
            ..plain_container()
        }),
        port_definitions: Some(ports.collect()),
        env: Some(variables.map(|(name, value)| (name.clone(), value.clone())).collect()),
        secrets: pod.secrets.clone(),
        user: container.user.clone().or_else(|| pod.user.clone()),
        fetch: container.artifacts.clone(),
        config_files: container.config_files.clone(),
        health_checks: container.health_check.as_ref().map(|it| vec![health_check(it, container)]),
        check: container.check.as_ref().map(|it| check(it, container)),
        tty: container.tty,
        ..PostedApp::default()
    };
    RunSpec::parse_part(app).map_err(|invalid| {
        let mounts = own().map(|(at, _)| format!("/volumeMounts({at})"));
        let elements: Vec<_> = numbered("/container/volumes", mounts).collect();
        invalid.renamed(|path| {
            let within = rename(path, &elements, &OF_CONTAINER);
            format!("/containers({index}){}", within.trim_end_matches('/'))
        })
    })
}

/// Pairs the path of each element of an app's `list` with that of its origin.
fn numbered(
    list: &str,
    origins: impl Iterator<Item = String>,
) -> impl Iterator<Item = (String, String)> {
    origins.enumerate().map(move |(index, origin)| (format!("{list}({index})"), origin))
}

fn rename(path: &str, elements: &[(String, String)], fields: &[(&str, &str)]) -> String {
    let elements = elements.iter().map(|(from, to)| (from.as_str(), to.as_str()));
    let mut all = elements.chain(fields.iter().copied());
    let renamed = all.find_map(|(from, to)| Some(format!("{to}{}", path.strip_prefix(from)?)));
    renamed.unwrap_or_else(|| path.to_owned())
}

fn port_definition(endpoint: &PodEndpoint) -> PostedPortDefinition {
    let PostedPortMapping { service_port, labels, name, protocol, .. } = port_mapping(endpoint);
    PostedPortDefinition { port: service_port, labels, name, protocol }
}

fn port_mapping(endpoint: &PodEndpoint) -> PostedPortMapping {
    let PodEndpoint {
        name,
        container_port,
        host_port,
        service_port,
        protocol,
        labels,
        network_names,
    } = endpoint.clone();
    // Compat: a pod may name any protocol, such as `http`. All but UDP are carried by TCP.
    let transport = |name: &String| if name.eq_ignore_ascii_case("udp") { "udp" } else { "tcp" };
    let protocol = protocol
        .map(|all| Vec::from_iter(all.iter().map(transport).collect::<BTreeSet<_>>()).join(","));
    PostedPortMapping {
        container_port,
        host_port,
        labels,
        name,
        protocol,
        service_port,
        network_names,
    }
}

/// `None` for a volume that the containers share.
fn volume((mount, volume): (&PodVolumeMount, &PodVolume)) -> Option<PostedVolume> {
    let is_writable = mount.read_only != Some(true) && volume.secret.is_none();
    (volume.host.is_some() || volume.secret.is_some()).then(|| PostedVolume {
        container_path: mount.mount_path.clone(),
        host_path: volume.host.clone(),
        persistent: volume.persistent.clone(),
        mode: Some(if is_writable { "RW" } else { "RO" }.to_owned()),
        secret: volume.secret.clone().map(Into::into),
        ..PostedVolume::default()
    })
}

fn port_index(probe: &PodProbe, container: &PodContainer) -> Option<i64> {
    let index = container.endpoints.iter().flatten().position(|it| it.name == probe.endpoint)?;
    index.try_into().ok()
}

fn health_check(check: &PodCheck, container: &PodContainer) -> PostedHealthCheck {
    let command = check.exec.as_ref().and_then(|it| exec_command(it.command.as_ref()?));
    let protocol = match (&check.http, &command) {
        (Some(http), _) => format!("MESOS_{}", http.scheme.as_deref().unwrap_or("HTTP")),
        (None, Some(_)) => "COMMAND".to_owned(),
        (None, None) => "MESOS_TCP".to_owned(),
    };
    PostedHealthCheck {
        protocol: Some(protocol),
        path: check.http.as_ref().and_then(|it| it.path.clone()),
        port_index: check.http.iter().chain(&check.tcp).find_map(|it| port_index(it, container)),
        command: command.map(|it| CheckCommand { value: it.line() }),
        grace_period_seconds: check.grace_period_seconds,
        interval_seconds: check.interval_seconds,
        timeout_seconds: check.timeout_seconds,
        delay_seconds: check.delay_seconds,
        max_consecutive_failures: check.max_consecutive_failures,
        ..PostedHealthCheck::default()
    }
}

fn check(check: &PodCheck, container: &PodContainer) -> PostedCheck {
    PostedCheck {
        http: check.http.as_ref().map(|it| PostedHttpCheck {
            port_index: port_index(it, container),
            path: it.path.clone(),
            scheme: it.scheme.clone(),
            port: None,
        }),
        tcp: check
            .tcp
            .as_ref()
            .map(|it| PostedTcpCheck { port_index: port_index(it, container), port: None }),
        exec: check.exec.as_ref().map(|it| PostedExecCheck { command: it.command.clone() }),
        interval_seconds: check.interval_seconds,
        timeout_seconds: check.timeout_seconds,
        delay_seconds: check.delay_seconds,
    }
}
