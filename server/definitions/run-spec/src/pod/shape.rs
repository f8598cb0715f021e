//! The rules and defaults of a pod that have no counterpart in an app.
//!
//! Source: d2iq-archive/marathon: PodsValidation and PodNormalization.

use std::collections::BTreeSet;

use wire::marathon::{Pod, PodCheck, PodContainer, PodResources, PodVolume};

use super::MAX_CONTAINERS;
use super::as_apps::{endpoints, mode};
use crate::limits::id_length;
use crate::parse::exec_command;
use crate::schema::{MAX_INT, MAX_QUANTITY, NAME_RULE, is_name, one_of, within};
use crate::{InvalidDefinition, MAX_ID, Message, RunSpec, Violations};

const MAX_NAME: usize = 63;
/// The longest time, in seconds.
const MAX_SECONDS: f64 = i32::MAX as f64;
/// CPUs, memory and disk of the executor. Each default is also the minimum.
const EXECUTOR: [f64; 3] = [0.1, 32.0, 10.0];

/// Checks each field on its own.
pub(super) fn check(pod: &Pod) -> Result<(), InvalidDefinition> {
    let mut errors = Violations::default();
    errors.forbid(pod.id.is_none(), "/id", Message::missing("id"));
    match pod.containers.as_ref().map(Vec::len) {
        None => errors.add("/containers", Message::missing("containers")),
        Some(0) => errors.add("/containers", Message::empty()),
        Some(count) if count > MAX_CONTAINERS => {
            errors.add("/containers", format!("may have {MAX_CONTAINERS} containers, got {count}"));
        }
        Some(_) => {}
    }
    for (index, container) in pod.containers.iter().flatten().take(MAX_CONTAINERS).enumerate() {
        check_container(&mut errors, &format!("/containers({index})"), container);
    }
    for (index, volume) in pod.volumes.iter().flatten().enumerate() {
        let PodVolume { name, host, persistent, secret } = volume;
        check_name(&mut errors, &format!("/volumes({index})"), name.as_deref());
        let is_named = host.as_ref().is_some_and(|it| it.starts_with(model::docker::VOLUME_PREFIX));
        let kinds = [host.is_some(), persistent.is_some() && !is_named, secret.is_some()];
        let error = "must have at most one of `host`, `persistent` and `secret`";
        errors.forbid(count(kinds) > 1, format!("/volumes({index})"), error);
    }
    let kind = pod.scaling.as_ref().and_then(|it| it.kind.as_deref());
    one_of(&mut errors, "/scaling/kind", &["fixed"], kind);
    if let Some(backoff) = pod.scheduling.as_ref().and_then(|it| it.backoff.as_ref()) {
        for (name, time) in
            [("backoff", backoff.backoff), ("maxLaunchDelay", backoff.max_launch_delay)]
        {
            within(&mut errors, format!("/scheduling/backoff/{name}"), time, 0.0, MAX_SECONDS);
        }
    }
    if let Some(PodResources { cpus, mem, disk, gpus }) = pod.executor_resources {
        for ((name, amount), min) in
            [("cpus", cpus), ("mem", mem), ("disk", disk)].into_iter().zip(EXECUTOR)
        {
            within(&mut errors, format!("/executorResources/{name}"), amount, min, MAX_QUANTITY);
        }
        within(&mut errors, "/executorResources/gpus", gpus, 0, 0);
    }
    errors.or_schema()
}

fn check_container(errors: &mut Violations, path: &str, container: &PodContainer) {
    check_name(errors, path, container.name.as_deref());
    let error = Message::missing("resources");
    errors.forbid(container.resources.is_none(), format!("{path}/resources"), error);
    match (&container.exec, &container.image) {
        (Some(exec), _) => {
            let command = exec.command.as_ref().and_then(exec_command);
            let error = "must have either `shell` or an `argv` that names a program";
            errors.forbid(command.is_none(), format!("{path}/exec/command"), error);
        }
        (None, None) => errors.add(path, "must have `exec`, an `image`, or both"),
        (None, Some(_)) => {}
    }
    if let Some(image) = &container.image {
        one_of(errors, format!("{path}/image/kind"), &["DOCKER"], image.kind.as_deref());
        let is_blank = image.id.as_deref().is_none_or(|id| id.trim().is_empty());
        errors.forbid(is_blank, format!("{path}/image/id"), Message::missing("id"));
    }
    for (index, endpoint) in container.endpoints.iter().flatten().enumerate() {
        let path = format!("{path}/endpoints({index})");
        check_name(errors, &path, endpoint.name.as_deref());
        within(errors, format!("{path}/hostPort"), endpoint.host_port, 0, 65_535);
    }
    for (index, mount) in container.volume_mounts.iter().flatten().enumerate() {
        let path = format!("{path}/volumeMounts({index})");
        check_name(errors, &path, mount.name.as_deref());
        let target = mount.mount_path.as_deref().unwrap_or_default();
        let is_odd =
            target.is_empty() || target.contains('\0') || target.split('/').any(|it| it == "..");
        errors.forbid(is_odd, format!("{path}/mountPath"), "must be a path without `..`");
    }
    for (name, check) in [("healthCheck", &container.health_check), ("check", &container.check)] {
        if let Some(check) = check {
            check_check(errors, &format!("{path}/{name}"), check, container);
        }
    }
    let grace = container.lifecycle.as_ref().and_then(|it| it.kill_grace_period_seconds);
    within(errors, format!("{path}/lifecycle/killGracePeriodSeconds"), grace, 0.0, MAX_SECONDS);
    let gpus = container.resources.as_ref().and_then(|it| it.gpus);
    within(errors, format!("{path}/resources/gpus"), gpus, 0, MAX_INT);
}

fn check_check(errors: &mut Violations, path: &str, check: &PodCheck, container: &PodContainer) {
    let kinds = [check.http.is_some(), check.tcp.is_some(), check.exec.is_some()];
    let error = Message::explained(
        "Only one of http, tcp, or command may be specified",
        "must have exactly one of `http`, `tcp` and `exec`",
    );
    errors.forbid(count(kinds) != 1, path, error);
    let names: Vec<_> =
        container.endpoints.iter().flatten().flat_map(|it| it.name.as_deref()).collect();
    let known = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
    for (kind, probe) in [("http", &check.http), ("tcp", &check.tcp)] {
        let Some(probe) = probe else { continue };
        let error = Message::explained(
            "contained in the container endpoints",
            format!("must name an endpoint of this container, which has {known}"),
        );
        let is_known = probe.endpoint.as_deref().is_some_and(|name| names.contains(&name));
        errors.forbid(!is_known, format!("{path}/{kind}/endpoint"), error);
        one_of(
            errors,
            format!("{path}/{kind}/scheme"),
            &["HTTP", "HTTPS"],
            probe.scheme.as_deref(),
        );
    }
    if let Some(exec) = &check.exec {
        let command = exec.command.as_ref().and_then(exec_command);
        let error = "must have either `shell` or an `argv` that names a program";
        errors.forbid(command.is_none(), format!("{path}/exec/command"), error);
    }
}

fn check_name(errors: &mut Violations, path: &str, name: Option<&str>) {
    let error = match name {
        None => Message::missing("name"),
        Some(name) if is_name(name, "-") && name.len() <= MAX_NAME => return,
        Some(name) => Message::no_match(&format!("at most {MAX_NAME} {NAME_RULE}"), name),
    };
    errors.add(format!("{path}/name"), error);
}

fn count(flags: [bool; 3]) -> usize {
    flags.into_iter().filter(|it| *it).count()
}

/// Checks what the members of a pod call each other, and its ports.
pub(super) fn check_names(pod: &Pod, spec: &RunSpec, errors: &mut Violations) {
    let (containers, volumes) =
        (|| pod.containers.iter().flatten(), || pod.volumes.iter().flatten());
    let error = "Container names must be unique";
    errors.forbid(repeats(containers().map(|it| &it.name)), "/containers", error);
    errors.forbid(repeats(volumes().map(|it| &it.name)), "/volumes", "volume names are unique");
    check_unique(errors, "container", endpoints(pod).filter_map(|it| it.container_port));
    check_unique(errors, "host", endpoints(pod).filter_map(|it| it.host_port));

    let mounted: BTreeSet<_> =
        containers().flat_map(|it| it.volume_mounts.iter().flatten()).map(|it| &it.name).collect();
    for (index, volume) in volumes().enumerate() {
        let error = "volume must be referenced by at least one container";
        errors.forbid(!mounted.contains(&volume.name), format!("/volumes({index})"), error);
    }
    let known: BTreeSet<_> = volumes().map(|it| &it.name).collect();
    for (index, container) in containers().enumerate() {
        let path = format!("/containers({index})");
        let mounts = || container.volume_mounts.iter().flatten();
        for (index, mount) in mounts().enumerate() {
            let error = "Referenced Volume in VolumeMount should exist";
            errors.forbid(
                !known.contains(&mount.name),
                format!("{path}/volumeMounts({index})/name"),
                error,
            );
        }
        let error = "two volumes have the same `mountPath`";
        errors.forbid(
            repeats(mounts().map(|it| &it.mount_path)),
            format!("{path}/volumeMounts"),
            error,
        );
        check_ports(errors, &path, container, &mode(pod));
        let error = "resourceLimits cannot be defined if legacySharedCgroups is enabled";
        let is_shared = pod.legacy_shared_cgroups == Some(true);
        errors.forbid(
            is_shared && container.resource_limits.is_some(),
            format!("{path}/resourceLimits"),
            error,
        );
    }
    // The ids of its tasks and of its executor become the names of folders.
    let longest = containers().flat_map(|it| &it.name).map(String::len).max().unwrap_or(0);
    let (length, most) =
        (id_length(spec), MAX_ID + "_app".len() - longest.max("marathon-_pod".len()));
    let error = format!("with these containers, may have at most {most} characters, got {length}");
    errors.forbid(length > most, "/id", error);
}

fn check_ports(errors: &mut Violations, path: &str, container: &PodContainer, mode: &str) {
    for (index, endpoint) in container.endpoints.iter().flatten().enumerate() {
        let error = match (mode, endpoint.container_port) {
            ("host", Some(_)) => "is not allowed when using host-mode networking",
            ("container", None) => "is required when using container-mode networking",
            _ => continue,
        };
        errors.add(format!("{path}/endpoints({index})/containerPort"), error);
    }
}

fn check_unique(errors: &mut Violations, side: &str, ports: impl Iterator<Item = i64>) {
    let mut seen = BTreeSet::new();
    if let Some(port) = ports.filter(|port| *port != 0).find(|port| !seen.insert(*port)) {
        let problem = format!("two endpoints have the `{side}Port` {port}; give each its own");
        errors.add("/", Message::explained(format!("{side} ports are unique"), problem));
    }
}

fn repeats<T: Ord>(mut all: impl Iterator<Item = T>) -> bool {
    let mut seen = BTreeSet::new();
    all.any(|it| !seen.insert(it))
}

/// Writes out the defaults, so that a pod equals itself however much of them a client has sent.
pub(super) fn fill_in(pod: &mut Pod) {
    pod.networks.take_if(|it| it.is_empty());
    pod.volumes.get_or_insert_default();
    pod.environment.take_if(|it| it.is_empty());
    let has_host_ports = mode(pod) != "container";
    let PodResources { cpus, mem, disk, gpus } = pod.executor_resources.get_or_insert_default();
    *gpus = None;
    for (amount, default) in [cpus, mem, disk].into_iter().zip(EXECUTOR) {
        amount.get_or_insert(default);
    }
    for volume in pod.volumes.iter_mut().flatten().flat_map(|it| &mut it.persistent) {
        volume.kind.get_or_insert_with(|| "root".to_owned());
        volume.constraints.get_or_insert_default();
    }
    for container in pod.containers.iter_mut().flatten() {
        fill_in_container(container, has_host_ports);
    }
}

fn fill_in_container(container: &mut PodContainer, has_host_ports: bool) {
    let PodResources { cpus, mem, disk, gpus } = container.resources.get_or_insert_default();
    for (amount, default) in [(cpus, 1.0), (mem, 128.0), (disk, 0.0)] {
        amount.get_or_insert(default);
    }
    gpus.get_or_insert(0);
    container.environment.take_if(|it| it.is_empty());
    container.labels.take_if(|it| it.is_empty());
    container.endpoints.take_if(|it| it.is_empty());
    container.volume_mounts.take_if(|it| it.is_empty());
    container.artifacts.take_if(|it| it.is_empty());
    if let Some(image) = &mut container.image {
        image.kind = Some("DOCKER".to_owned());
    }
    for endpoint in container.endpoints.iter_mut().flatten() {
        endpoint.host_port = endpoint.host_port.or(has_host_ports.then_some(0));
        endpoint.protocol.take_if(|it| it.is_empty());
        endpoint.protocol.get_or_insert_with(|| vec!["tcp".to_owned()]);
    }
    if let Some(check) = &mut container.health_check {
        check.grace_period_seconds.get_or_insert(300);
        check.max_consecutive_failures.get_or_insert(3);
    }
    for check in container.health_check.iter_mut().chain(&mut container.check) {
        check.interval_seconds.get_or_insert(60);
        check.timeout_seconds.get_or_insert(20);
        check.delay_seconds.get_or_insert(15);
        if let Some(http) = &mut check.http {
            http.scheme.get_or_insert_with(|| "HTTP".to_owned());
        }
    }
}
