//! The part of a container's configuration that concerns its host: limits, permissions, files and ports.

use std::collections::HashMap;

use agent_core::container::{ContainerSpec, VolumeMount};
use agent_core::engine_options::{self, DeviceRate, EngineOptions, Gpus, MountKind};
use bollard::models::{
    DeviceMapping, DeviceRequest, HostConfig, Mount, MountBindOptions, MountImageOptions,
    MountTmpfsOptions, MountType, MountVolumeOptions, MountVolumeOptionsDriverConfig, PortBinding,
    PortMap, ResourcesBlkioWeightDevice, ResourcesUlimits, ThrottleDevice,
};
use model::mounting::{MountOptions, Propagation, Relabel};

use super::{key, non_empty};

pub(super) fn of(spec: &ContainerSpec) -> HostConfig {
    let options = &spec.options;
    HostConfig {
        network_mode: Some(spec.network.mode().to_owned()),
        port_bindings: Some(port_bindings(spec)),
        privileged: Some(spec.privileged),
        binds: non_empty(&binds(spec)),
        mounts: Some(mounts(spec)),
        publish_all_ports: options.publishes_all,
        ..devices(options, limits(spec, privileges(options)))
    }
}

/// Adds the settings for devices to `rest`.
fn devices(options: &EngineOptions, rest: HostConfig) -> HostConfig {
    let rates = |rates: &[DeviceRate]| {
        let rate = |device: &DeviceRate| ThrottleDevice {
            path: Some(device.path.clone()),
            rate: Some(device.rate),
        };
        non_empty(&rates.iter().map(rate).collect::<Vec<_>>())
    };
    let weight = |device: &DeviceRate| ResourcesBlkioWeightDevice {
        path: Some(device.path.clone()),
        weight: usize::try_from(device.rate).ok(),
    };
    HostConfig {
        blkio_weight: options.block_io_weight,
        blkio_weight_device: non_empty(
            &options.block_io_weights.iter().map(weight).collect::<Vec<_>>(),
        ),
        blkio_device_read_bps: rates(&options.read_bytes),
        blkio_device_write_bps: rates(&options.write_bytes),
        blkio_device_read_iops: rates(&options.read_operations),
        blkio_device_write_iops: rates(&options.write_operations),
        device_requests: options.gpus.as_ref().map(|request| vec![gpus(request)]),
        ..rest
    }
}

/// Adds the resource limits to `rest`.
fn limits(spec: &ContainerSpec, rest: HostConfig) -> HostConfig {
    let options = &spec.options;
    let ulimits: Vec<_> = options
        .ulimits
        .iter()
        .map(|limit| ResourcesUlimits {
            name: Some(limit.name.clone()),
            soft: Some(limit.soft),
            hard: Some(limit.hard),
        })
        .collect();
    HostConfig {
        cpu_shares: Some(spec.cpu_shares),
        cpu_quota: spec.cpu_quota,
        cpu_period: options.cpu_period,
        cpu_realtime_period: options.realtime_period,
        cpu_realtime_runtime: options.realtime_runtime,
        nano_cpus: options.nano_cpus,
        cpuset_cpus: options.cpuset_cpus.clone(),
        cpuset_mems: options.cpuset_mems.clone(),
        memory: Some(spec.memory_bytes),
        memory_reservation: spec.memory_reservation_bytes,
        memory_swap: options.memory_swap_bytes,
        memory_swappiness: options.memory_swappiness,
        oom_kill_disable: options.oom_kill_disable,
        oom_score_adj: options.oom_score_adjustment,
        pids_limit: options.pids_limit,
        shm_size: options.shm_bytes,
        ulimits: non_empty(&ulimits),
        ..rest
    }
}

/// The device request that `docker run --gpus` would make.
fn gpus(request: &Gpus) -> DeviceRequest {
    let capabilities = request.capabilities.iter().filter(|name| *name != "gpu").cloned();
    DeviceRequest {
        driver: request.driver.clone(),
        count: request.count,
        device_ids: non_empty(&request.devices),
        capabilities: Some(vec![["gpu".to_owned()].into_iter().chain(capabilities).collect()]),
        options: None,
    }
}

/// Builds the container's settings for privileges, namespaces, storage and name resolution.
fn privileges(options: &EngineOptions) -> HostConfig {
    let devices: Vec<_> = options
        .devices
        .iter()
        .map(|device| DeviceMapping {
            path_on_host: Some(device.host_path.clone()),
            path_in_container: Some(device.container_path.clone()),
            cgroup_permissions: Some(device.permissions.clone()),
        })
        .collect();
    HostConfig {
        cap_add: non_empty(&options.added_capabilities),
        cap_drop: non_empty(&options.dropped_capabilities),
        group_add: non_empty(&options.groups),
        devices: non_empty(&devices),
        device_cgroup_rules: non_empty(&options.device_rules),
        dns: non_empty(&options.dns),
        dns_search: non_empty(&options.dns_search),
        dns_options: non_empty(&options.dns_options),
        extra_hosts: non_empty(&options.extra_hosts),
        links: non_empty(&options.links),
        volumes_from: non_empty(&options.volumes_from),
        volume_driver: options.volume_driver.clone(),
        sysctls: pairs(&options.sysctls),
        storage_opt: pairs(&options.storage_options),
        tmpfs: pairs(&options.tmpfs),
        ipc_mode: options.ipc.clone(),
        pid_mode: options.pid.clone(),
        uts_mode: options.uts.clone(),
        userns_mode: options.user_namespace.clone(),
        cgroupns_mode: options.cgroup_namespace.as_deref().and_then(|mode| mode.parse().ok()),
        annotations: pairs(&options.annotations),
        runtime: options.runtime.clone(),
        init: options.has_init,
        readonly_rootfs: options.is_read_only,
        ..HostConfig::default()
    }
}

fn pairs(map: &std::collections::BTreeMap<String, String>) -> Option<HashMap<String, String>> {
    (!map.is_empty()).then(|| map.clone().into_iter().collect())
}

/// Whether a volume can be written as `source:target:mode`. That form is preferred, because it is the only one for
/// which the engine creates the source folder on the host if the folder is missing.
fn is_bind(spec: &ContainerSpec, volume: &VolumeMount) -> bool {
    // Only this form can relabel. An empty folder must never stand in for a subpath.
    let must_exist = options_of(spec, volume)
        .is_some_and(|it| it.subpath.is_some() || (it.must_exist && it.relabel.is_none()));
    !must_exist && !volume.source.contains(':') && !volume.target.contains(':')
}

fn options_of<'a>(spec: &'a ContainerSpec, volume: &VolumeMount) -> Option<&'a MountOptions> {
    spec.options.mounting.options.get(&volume.target)
}

/// Formats the container's volumes as `source:target:mode` binds.
///
/// Compat: as with `docker run --volume`, the source folder is created on the host if it is missing.
fn binds(spec: &ContainerSpec) -> Vec<String> {
    let volumes = spec.volumes.iter().filter(|volume| is_bind(spec, volume)).map(|volume| {
        let mode = if volume.is_writable { "rw" } else { "ro" };
        let more = options_of(spec, volume).into_iter().flat_map(|it| {
            it.relabel.map(Relabel::name).into_iter().chain(it.propagation.map(Propagation::name))
        });
        let modes = Vec::from_iter(std::iter::once(mode).chain(more)).join(",");
        format!("{}:{}:{modes}", volume.source, volume.target)
    });
    volumes.chain(spec.options.binds.iter().cloned()).collect()
}

/// Builds the mounts for the sandbox, for the task's `mount` parameters, and for volumes that cannot be written as
/// `source:target:mode`.
fn mounts(spec: &ContainerSpec) -> Vec<Mount> {
    let sandbox = VolumeMount {
        source: spec.sandbox.clone(),
        target: spec.sandbox_mount.clone(),
        is_writable: true,
    };
    let others = spec.volumes.iter().filter(|volume| !is_bind(spec, volume)).cloned();
    let mount = |volume: VolumeMount| Mount {
        typ: Some(if volume.source.starts_with('/') { MountType::BIND } else { MountType::VOLUME }),
        bind_options: options_of(spec, &volume).and_then(|it| it.propagation).map(|it| {
            MountBindOptions { propagation: it.name().parse().ok(), ..MountBindOptions::default() }
        }),
        target: Some(volume.target),
        source: Some(volume.source),
        read_only: Some(!volume.is_writable),
        ..Mount::default()
    };
    let requested = spec.options.mounts.iter().map(requested_mount);
    [sandbox].into_iter().chain(others).map(mount).chain(requested).collect()
}

/// The mount that `docker run --mount` would request.
fn requested_mount(mount: &engine_options::Mount) -> Mount {
    let kind = mount.kind;
    let bind = || MountBindOptions {
        propagation: mount.propagation.as_deref().and_then(|mode| mode.parse().ok()),
        non_recursive: mount.is_not_recursive.then_some(true),
        ..MountBindOptions::default()
    };
    let driver = || MountVolumeOptionsDriverConfig {
        name: mount.driver.clone(),
        options: pairs(&mount.driver_options),
    };
    let has_driver = mount.driver.is_some() || !mount.driver_options.is_empty();
    let volume = || MountVolumeOptions {
        no_copy: mount.no_copy.then_some(true),
        labels: pairs(&mount.labels),
        driver_config: has_driver.then(driver),
        subpath: mount.subpath.clone(),
    };
    let tmpfs = || MountTmpfsOptions { size_bytes: mount.size, mode: mount.mode, options: None };
    let image = || MountImageOptions { subpath: mount.subpath.clone() };
    Mount {
        typ: Some(match kind {
            MountKind::Bind => MountType::BIND,
            MountKind::Volume => MountType::VOLUME,
            MountKind::Tmpfs => MountType::TMPFS,
            MountKind::Image => MountType::IMAGE,
        }),
        source: mount.source.clone(),
        target: Some(mount.target.clone()),
        read_only: Some(mount.is_read_only),
        bind_options: (kind == MountKind::Bind).then(bind),
        volume_options: (kind == MountKind::Volume).then(volume),
        tmpfs_options: (kind == MountKind::Tmpfs).then(tmpfs),
        image_options: (kind == MountKind::Image).then(image),
        consistency: None,
    }
}

fn port_bindings(spec: &ContainerSpec) -> PortMap {
    let mut bindings = PortMap::new();
    for port in &spec.ports {
        let binding = PortBinding {
            host_ip: Some(port.host_ip.clone()),
            host_port: Some(port.host_port.to_string()),
        };
        bindings
            .entry(key(port.container_port, port.protocol.name()))
            .or_default()
            .get_or_insert_default()
            .push(binding);
    }
    bindings
}
