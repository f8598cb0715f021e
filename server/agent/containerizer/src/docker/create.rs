//! Translates a [`ContainerSpec`] into the request that creates the container.
//!
//! This is a plain translation without any policy. Auto-removal is never enabled, so `docker ps -a` shows an ended
//! container as `Exited`. For the log configuration, see [`super::log`].

mod files;
mod host_config;
mod length;

use agent_core::container::ContainerSpec;
use agent_core::engine_options::{EngineOptions, HealthCheck, Mount, MountKind};
use bollard::models::{
    ContainerCreateBody, EndpointIpamConfig, EndpointSettings, HealthConfig, HostConfig,
    NetworkingConfig, SystemInfoCgroupDriverEnum,
};
use serde_json::Value;

use self::files::FileOptions;
use super::start::Facts;
use super::version::ApiVersion;
use crate::Error;

/// The first API version that sets the MAC address per network instead of per container.
const MAC_ADDRESS_PER_NETWORK: ApiVersion = ApiVersion(1, 44);
/// From Docker 28 on, an engine may have containerd 2, whose containers can open only 1,024 files.
const FEW_OPEN_FILES: ApiVersion = ApiVersion(1, 48);

/// Builds the body of the create-container request. If a cgroup is given, it becomes the container's parent cgroup.
pub(super) async fn body(
    spec: &ContainerSpec,
    version: ApiVersion,
    facts: &Facts,
    cgroup: Option<&str>,
) -> Result<Vec<u8>, Error> {
    if let Some((option, needed)) = too_new(&spec.options, version) {
        let message = format!(
            "--{option} needs version {needed} of the Docker API, but the newest version that both the engine and the agent support is {version}"
        );
        return Err(Error::Launch { message });
    }
    let file_options = FileOptions::read(&spec.options).await?;
    let cgroup_parent = spec.options.cgroup_parent.clone().or_else(|| {
        let driver = facts.cgroup_driver;
        cgroup.and_then(|name| cgroup_parent(name, driver))
    });
    let mut container = container(spec, &file_options, facts, cgroup_parent);
    if version >= FEW_OPEN_FILES
        && spec.options.ulimits.iter().all(|it| it.name != "nofile")
        && let Some((host, most)) =
            container.host_config.as_mut().zip(facts.open_files.map(i64::from))
    {
        let limit = bollard::models::ResourcesUlimits {
            name: Some("nofile".to_owned()),
            soft: Some(most),
            hard: Some(most),
        };
        host.ulimits.get_or_insert_default().push(limit);
    }
    if let Some(message) = length::problem(&container) {
        return Err(Error::Launch { message });
    }
    serialize(&container, spec, version).map_err(|error| Error::Malformed {
        operation: format!("create container `{}`", spec.name),
        message: error.to_string(),
    })
}

/// Finds the first option that is in use but is not supported by API `version`. Returns the option's name and the
/// version that it requires.
///
/// Source: moby/moby: api/docs/CHANGELOG.md.
fn too_new(options: &EngineOptions, version: ApiVersion) -> Option<(&'static str, ApiVersion)> {
    let any_mount = |predicate: fn(&Mount) -> bool| options.mounts.iter().any(predicate);
    let used = [
        ("platform", options.platform.is_some(), ApiVersion(1, 41)),
        ("cgroupns", options.cgroup_namespace.is_some(), ApiVersion(1, 41)),
        ("gpus", options.gpus.is_some(), ApiVersion(1, 40)),
        ("annotation", !options.annotations.is_empty(), ApiVersion(1, 43)),
        ("health-start-interval", options.health.start_interval.is_some(), ApiVersion(1, 44)),
        ("mount volume-subpath", any_mount(|mount| mount.subpath.is_some()), ApiVersion(1, 45)),
        ("mount type=image", any_mount(|mount| mount.kind == MountKind::Image), ApiVersion(1, 48)),
    ];
    let newer = used.into_iter().find(|(_, is_used, needed)| *is_used && version < *needed);
    newer.map(|(option, _, needed)| (option, needed))
}

fn serialize(
    container: &ContainerCreateBody,
    spec: &ContainerSpec,
    version: ApiVersion,
) -> serde_json::Result<Vec<u8>> {
    let mut body = serde_json::to_value(container)?;
    if let (Some(address), true) = (&spec.options.mac_address, version < MAC_ADDRESS_PER_NETWORK) {
        body["MacAddress"] = Value::from(address.as_str());
    }
    serde_json::to_vec(&body)
}

fn container(
    spec: &ContainerSpec,
    file_options: &FileOptions,
    facts: &Facts,
    cgroup_parent: Option<String>,
) -> ContainerCreateBody {
    let options = &spec.options;
    let published = spec.ports.iter().map(|port| key(port.container_port, port.protocol.name()));
    let environment = spec.environment.iter().map(|(name, value)| format!("{name}={value}"));
    let is_unset = |name: &&String| spec.environment.iter().all(|it| it.0 != **name);
    let environment = environment.chain(options.unset_variables.iter().filter(is_unset).cloned());
    let log_config = super::log::config(options, &facts.log_driver, facts.log_limit);
    ContainerCreateBody {
        image: Some(spec.image.clone()),
        hostname: spec.hostname.clone(),
        domainname: options.domain_name.clone(),
        user: options.user.clone(),
        working_dir: options.working_directory.clone(),
        stop_signal: options.stop_signal.clone(),
        stop_timeout: options.stop_timeout,
        entrypoint: spec.entrypoint.clone(),
        cmd: (!spec.arguments.is_empty()).then(|| spec.arguments.clone()),
        // If a variable is set twice, the last value wins.
        env: Some(file_options.environment.iter().cloned().chain(environment).collect()),
        labels: Some(file_options.labels.clone().into_iter().chain(spec.labels.clone()).collect()),
        exposed_ports: Some(published.chain(options.exposed_ports.iter().cloned()).collect()),
        volumes: non_empty(&options.anonymous_volumes),
        attach_stdin: Some(false),
        open_stdin: Some(options.has_stdin),
        stdin_once: options.is_one_off.then_some(true),
        tty: Some(options.has_terminal),
        healthcheck: health_config(options),
        host_config: Some(HostConfig {
            cgroup_parent,
            log_config: Some(log_config),
            security_opt: non_empty(&file_options.security_options),
            ..host_config::of(spec)
        }),
        networking_config: networking_config(spec),
        ..ContainerCreateBody::default()
    }
}

/// Builds the health check configuration for the Docker Engine. `None` leaves the image's own health check unchanged.
fn health_config(options: &EngineOptions) -> Option<HealthConfig> {
    let health = &options.health;
    if *health == HealthCheck::default() {
        return None;
    }
    let command = health.command.as_ref();
    let test = command.map(|command| vec!["CMD-SHELL".to_owned(), command.clone()]);
    Some(HealthConfig {
        test: if health.is_disabled { Some(vec!["NONE".to_owned()]) } else { test },
        interval: health.interval,
        timeout: health.timeout,
        retries: health.retries,
        start_period: health.start_period,
        start_interval: health.start_interval,
    })
}

/// The list, or `None` if it is empty.
fn non_empty<T: Clone>(list: &[T]) -> Option<Vec<T>> {
    (!list.is_empty()).then(|| list.to_vec())
}

/// The container's aliases and addresses in its network.
fn networking_config(spec: &ContainerSpec) -> Option<NetworkingConfig> {
    let options = &spec.options;
    let has_address =
        options.ip.is_some() || options.ip6.is_some() || !options.link_local_ips.is_empty();
    if options.network_aliases.is_empty() && !has_address && options.mac_address.is_none() {
        return None;
    }
    let address = EndpointIpamConfig {
        ipv4_address: options.ip.clone(),
        ipv6_address: options.ip6.clone(),
        link_local_ips: non_empty(&options.link_local_ips),
    };
    let endpoint = EndpointSettings {
        aliases: non_empty(&options.network_aliases),
        mac_address: options.mac_address.clone(),
        ipam_config: has_address.then_some(address),
        ..EndpointSettings::default()
    };
    let endpoints = [(spec.network.mode().to_owned(), endpoint)].into();
    Some(NetworkingConfig { endpoints_config: Some(endpoints) })
}

/// Returns the full name of the cgroup `name` under Ekiden's parent cgroup, in the cgroup driver's notation. Returns
/// `None` if the engine has no cgroups.
fn cgroup_parent(name: &str, driver: Option<SystemInfoCgroupDriverEnum>) -> Option<String> {
    match driver? {
        SystemInfoCgroupDriverEnum::CGROUPFS => Some(format!("/ekiden/{name}")),
        // systemd treats a dash in a slice name as a hierarchy separator.
        SystemInfoCgroupDriverEnum::SYSTEMD => {
            Some(format!("ekiden-{}.slice", name.replace('-', "_")))
        }
        SystemInfoCgroupDriverEnum::NONE | SystemInfoCgroupDriverEnum::EMPTY => None,
    }
}

fn key(container_port: u16, protocol: &str) -> String {
    format!("{container_port}/{protocol}")
}

#[cfg(test)]
mod tests {
    use agent_core::container::{Network, Protocol, PublishedPort};

    use super::*;

    fn body(spec: &ContainerSpec) -> ContainerCreateBody {
        let facts = Facts {
            log_limit: None,
            open_files: None,
            cgroup_driver: None,
            log_driver: String::new(),
        };
        container(spec, &FileOptions::default(), &facts, None)
    }

    fn nginx() -> ContainerSpec {
        ContainerSpec {
            name: "mesos-S5.f1a121be".to_owned(),
            image: "docker.io/nginx".to_owned(),
            force_pull: false,
            entrypoint: None,
            arguments: Vec::new(),
            environment: vec![("HOST".to_owned(), "127.0.0.11".to_owned())],
            labels: [("ekiden.task".to_owned(), "nginx.1".to_owned())].into(),
            network: Network::Bridge,
            ports: vec![PublishedPort {
                host_ip: "127.0.0.11".to_owned(),
                host_port: 31782,
                container_port: 80,
                protocol: Protocol::Tcp,
            }],
            hostname: None,
            cpu_shares: 204,
            cpu_quota: None,
            memory_bytes: 32 << 20,
            memory_reservation_bytes: None,
            privileged: false,
            volumes: Vec::new(),
            options: Default::default(),
            sandbox_owner: None,
            sandbox: "/var/lib/mesos/slaves/a:b".to_owned(),
            sandbox_mount: "/mnt/mesos/sandbox".to_owned(),
        }
    }

    #[test]
    fn a_port_is_published_on_the_agents_address() {
        let host_config = body(&nginx()).host_config.unwrap();
        let bindings = host_config.port_bindings.unwrap();
        let binding = &bindings["80/tcp"].as_ref().unwrap()[0];
        assert_eq!(binding.host_ip.as_deref(), Some("127.0.0.11"));
        assert_eq!(binding.host_port.as_deref(), Some("31782"));
    }

    /// These options are covered by a unit test because few real engines support them: I/O weights need kernel support,
    /// and storage options need a storage driver with quotas.
    #[test]
    fn weight_and_storage_options_are_passed_to_the_engine() {
        let mut spec = nginx();
        assert_eq!(body(&spec).host_config.unwrap().storage_opt, None);
        spec.options.block_io_weight = Some(300);
        spec.options.storage_options = [("size".to_owned(), "1G".to_owned())].into();
        let host_config = body(&spec).host_config.unwrap();
        assert_eq!(host_config.blkio_weight, Some(300));
        assert_eq!(host_config.storage_opt.unwrap()["size"], "1G");
    }

    /// Source: the Docker Engine API, `HostConfig.DeviceRequests`. No engine with a GPU is at hand.
    #[test]
    fn assigned_gpus_are_requested_by_their_ids() {
        let mut spec = nginx();
        let devices = vec!["0".to_owned(), "2".to_owned()];
        spec.options.gpus =
            Some(agent_core::engine_options::Gpus { devices, ..Default::default() });
        let requests = serde_json::json!(body(&spec).host_config.unwrap().device_requests);
        assert_eq!(
            requests,
            serde_json::json!([{"DeviceIDs": ["0", "2"], "Capabilities": [["gpu"]]}])
        );
    }

    #[test]
    fn a_sandbox_path_with_a_colon_is_mounted_whole() {
        let mounts = body(&nginx()).host_config.unwrap().mounts.unwrap();
        assert_eq!(mounts[0].source.as_deref(), Some("/var/lib/mesos/slaves/a:b"));
        assert_eq!(mounts[0].target.as_deref(), Some("/mnt/mesos/sandbox"));
    }

    #[test]
    fn the_parent_cgroup_uses_the_notation_of_the_cgroup_driver() {
        use SystemInfoCgroupDriverEnum as Driver;
        let parent = |driver| cgroup_parent("agent-1f", Some(driver));
        assert_eq!(parent(Driver::CGROUPFS).as_deref(), Some("/ekiden/agent-1f"));
        assert_eq!(parent(Driver::SYSTEMD).as_deref(), Some("ekiden-agent_1f.slice"));
        assert_eq!(parent(Driver::NONE), None);
        assert_eq!(cgroup_parent("agent-1f", None), None);
    }

    #[test]
    fn the_mac_address_field_depends_on_the_api_version() {
        let mut spec = nginx();
        spec.options.mac_address = Some("02:42:ac:11:00:09".to_owned());
        for (version, is_old) in [(ApiVersion(1, 43), true), (ApiVersion(1, 44), false)] {
            let bytes = serialize(&body(&spec), &spec, version).unwrap();
            let json: Value = serde_json::from_slice(&bytes).unwrap();
            assert_eq!(json["MacAddress"] == "02:42:ac:11:00:09", is_old);
            let endpoint = &json["NetworkingConfig"]["EndpointsConfig"]["bridge"];
            assert_eq!(endpoint["MacAddress"], "02:42:ac:11:00:09");
        }
    }

    #[test]
    fn without_arguments_the_images_command_is_kept() {
        assert_eq!(body(&nginx()).cmd, None);
        assert_eq!(body(&nginx()).entrypoint, None);
    }
}
