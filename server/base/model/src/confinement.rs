//! Finds settings that would give a task access to its agent's host, and thereby to other tasks' secrets.
//!
//! One rule decides both which apps a deployer may define and in which tasks a deployer may open a session.

use proto::mesos::v1::linux_info::IpcMode;
use proto::mesos::v1::volume::source::sandbox_path;
use proto::mesos::v1::{
    CommandInfo, ContainerInfo, LinuxInfo, Resource, Volume, container_info, volume,
};

use crate::content::{COPY_PREFIX, FILES_PREFIX};
use crate::docker::VOLUME_PREFIX;

/// Docker parameters that affect only the container, whatever their value. Only operators may use any other parameter.
const CONFINED: &[&str] = &[
    "add-host",
    "cap-drop",
    "dns",
    "dns-opt",
    "dns-option",
    "dns-search",
    "domainname",
    "entrypoint",
    "env",
    "expose",
    "group-add",
    "health-cmd",
    "health-interval",
    "health-retries",
    "health-start-interval",
    "health-start-period",
    "health-timeout",
    "hostname",
    "init",
    "interactive",
    "label",
    "no-healthcheck",
    "pids-limit",
    "platform",
    "pull",
    "read-only",
    "shm-size",
    "stop-signal",
    "stop-timeout",
    "tmpfs",
    "tty",
    "ulimit",
    "user",
    "workdir",
];

/// The files of the machine that tell a container the time zone.
const TIME_ZONE: [&str; 3] = ["/etc/localtime", "/etc/timezone", "/usr/share/zoneinfo"];
/// The options of the drivers that write logs to the agent's own disk.
const LOG_OPTIONS: [&str; 7] =
    ["compress", "labels", "max-buffer-size", "max-file", "max-size", "mode", "tag"];
/// What Docker gives every container, so that `cap-add` only takes back a `cap-drop`.
const DEFAULT_CAPABILITIES: [&str; 14] = [
    "AUDIT_WRITE",
    "CHOWN",
    "DAC_OVERRIDE",
    "FOWNER",
    "FSETID",
    "KILL",
    "MKNOD",
    "NET_BIND_SERVICE",
    "NET_RAW",
    "SETFCAP",
    "SETGID",
    "SETPCAP",
    "SETUID",
    "SYS_CHROOT",
];

/// Whether this Docker parameter affects only the container.
fn is_confined(name: &str, value: &str) -> bool {
    match name {
        "cap-add" => DEFAULT_CAPABILITIES.contains(&value.to_uppercase().trim_prefix("CAP_")),
        "log-driver" => ["json-file", "local", "none"].contains(&value),
        "log-opt" => value.split_once('=').is_some_and(|(option, _)| LOG_OPTIONS.contains(&option)),
        "security-opt" => ["no-new-privileges", "no-new-privileges:true", "no-new-privileges=true"]
            .contains(&value),
        _ => CONFINED.contains(&name),
    }
}

/// The settings of a Docker container that can reach beyond it.
#[derive(Debug, Clone, Default)]
pub struct DockerSettings<'a> {
    /// Whether the container is privileged.
    pub is_privileged: bool,
    /// Whether it chooses its seccomp profile or its capabilities, or shares the host's IPC or PID namespace.
    pub is_unconfined: bool,
    /// Whether it is on the machine's own network.
    pub has_host_network: bool,
    /// The sources of its volumes, each with whether it is writable, except for secret files, borrowed volumes, those of its group and those of the content store.
    pub volumes: Vec<(&'a str, bool)>,
    /// Where in the sandbox its persistent volumes are.
    pub persistent: Vec<&'a str>,
    /// What is fetched into its sandbox.
    pub uris: Vec<&'a str>,
    /// The names of its networks.
    pub networks: Vec<&'a str>,
    /// The names and values of its Docker parameters.
    pub parameters: Vec<(&'a str, &'a str)>,
}

impl<'a> DockerSettings<'a> {
    /// The settings of a task or an executor; `None` if it runs outside Docker.
    pub fn of(
        command: Option<&'a CommandInfo>,
        container: Option<&'a ContainerInfo>,
        resources: &'a [Resource],
    ) -> Option<Self> {
        Self::of_member(command, container, resources, None)
    }

    /// Like [`Self::of`]. If the task is one of a group, `group` is the container of its default executor, which may be
    /// empty.
    pub fn of_member(
        command: Option<&'a CommandInfo>,
        container: Option<&'a ContainerInfo>,
        resources: &'a [Resource],
        group: Option<&'a ContainerInfo>,
    ) -> Option<Self> {
        let container = container?;
        let docker = match container.r#type() {
            container_info::Type::Docker => Some(container.docker.as_ref()?),
            container_info::Type::Mesos => {
                container.mesos.as_ref()?.image.as_ref().map(|_| None)?
            }
        };
        let is_of_group = |it: &Volume| {
            let source =
                it.source.as_ref().filter(|it| it.r#type() == volume::source::Type::SandboxPath);
            let place = source.and_then(|it| it.sandbox_path.as_ref());
            it.host_path.is_none()
                && place.is_some_and(|it| it.r#type() == sandbox_path::Type::Parent)
        };
        let is_secret = |it: &Volume| {
            let kind = it.source.as_ref().map(|source| source.r#type());
            it.host_path.is_none() && kind == Some(volume::source::Type::Secret)
        };
        let volumes = container.volumes.iter().filter(|it| !is_secret(it) && !is_of_group(it));
        Some(Self {
            is_privileged: docker.is_some_and(|it| it.privileged()),
            is_unconfined: container.linux_info.as_ref().is_some_and(|it| is_unconfined(it, group)),
            has_host_network: match docker {
                Some(docker) => docker.network() == container_info::docker_info::Network::Host,
                None => [container].into_iter().chain(group).all(|it| it.network_infos.is_empty()),
            },
            volumes: volumes
                .map(|it| (source_of(it), it.mode() == volume::Mode::Rw))
                .filter(|(it, _)| {
                    ![VOLUME_PREFIX, FILES_PREFIX, COPY_PREFIX]
                        .iter()
                        .any(|own| it.starts_with(own))
                })
                .collect(),
            persistent: resources
                .iter()
                .filter_map(|it| Some(it.disk.as_ref()?.volume.as_ref()?.container_path.as_str()))
                .filter(|path| !path.contains('/'))
                .collect(),
            uris: command.into_iter().flat_map(|it| &it.uris).map(|it| it.value.as_str()).collect(),
            networks: [container]
                .into_iter()
                .chain(group)
                .flat_map(|it| &it.network_infos)
                .map(|it| it.name())
                .collect(),
            parameters: docker
                .into_iter()
                .flat_map(|it| &it.parameters)
                .map(|it| (it.key.as_str(), it.value.as_str()))
                .collect(),
        })
    }
}

fn source_of(volume: &Volume) -> &str {
    let of_source = || Some(volume.source.as_ref()?.host_path.as_ref()?.path.as_str());
    volume.host_path.as_deref().or_else(of_source).unwrap_or(&volume.container_path)
}

/// A task of a group shares the host's namespace only if its executor does so too.
fn is_unconfined(linux: &LinuxInfo, group: Option<&ContainerInfo>) -> bool {
    let reaches_host = |shares: fn(&LinuxInfo) -> bool| {
        shares(linux) && group.is_none_or(|it| it.linux_info.as_deref().is_some_and(shares))
    };
    let sets =
        [&linux.capability_info, &linux.effective_capabilities, &linux.bounding_capabilities];
    linux.seccomp.as_ref().is_some_and(|it| it.unconfined() || it.profile_name.is_some())
        || sets.into_iter().flatten().any(|it| !it.capabilities.is_empty())
        || reaches_host(|it| it.ipc_mode() == IpcMode::ShareParent)
        || reaches_host(LinuxInfo::share_pid_namespace)
}

/// Describes the first setting that gives access to the host. `docker` is `None` for a command outside Docker.
pub fn host_access(docker: Option<&DockerSettings<'_>>) -> Option<String> {
    let Some(docker) = docker else { return Some("a command outside Docker".to_owned()) };
    if docker.is_privileged {
        return Some("a privileged container".to_owned());
    }
    if docker.is_unconfined {
        return Some("a `linuxInfo` that lifts a limit of the container".to_owned());
    }
    // Even a volume with a relative path counts as host access. Such a path could name a volume that other apps use, or
    // a symlink that was unpacked from a fetched archive. For the name of a persistent volume, the agent mounts that
    // volume's own folder.
    let is_harmless = |(source, is_writable): &&(&str, bool)| {
        docker.persistent.contains(source) || (!is_writable && TIME_ZONE.contains(source))
    };
    if let Some((volume, _)) = docker.volumes.iter().find(|it| !is_harmless(it)) {
        return Some(format!("the host volume `{volume}`"));
    }
    let is_download = |uri: &&str| {
        uri.starts_with(FILES_PREFIX)
            || matches!(uri.split_once("://"), Some(("http" | "https", _)))
    };
    if !docker.uris.iter().all(is_download) {
        return Some("a `fetch` that is not an http or https URL".to_owned());
    }
    if docker.networks.iter().any(|name| name.starts_with("container:")) {
        return Some("the network of another container".to_owned());
    }
    if let Some((name, _)) =
        docker.parameters.iter().find(|(name, value)| !is_confined(name, value))
    {
        return Some(format!("the Docker parameter `{name}`"));
    }
    (docker.has_host_network || docker.networks.contains(&"host"))
        .then(|| "the host's network in place of `container/bridge`".to_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn access_of(uri: &str, container: Value) -> Option<String> {
        let command = from_value(json!({"uris": [{"value": uri}]})).unwrap();
        let container: Option<ContainerInfo> = from_value(container).unwrap();
        host_access(DockerSettings::of(Some(&command), container.as_ref(), &[]).as_ref())
    }

    #[test]
    fn a_task_is_confined_only_in_docker_and_with_harmless_settings() {
        let secret = json!({"mode": "RO", "container_path": "key", "source": {"type": "SECRET"}});
        let label = json!({"key": "label", "value": "a=b"});
        let confined = json!({
            "type": "DOCKER", "docker": {"image": "a", "network": "USER", "parameters": [label]},
            "volumes": [secret], "network_infos": [{"name": "overlay"}],
        });
        assert_eq!(access_of("https://files/a", confined.clone()), None);
        assert!(access_of("/etc/shadow", confined.clone()).unwrap().contains("`fetch`"));
        assert!(access_of("https://files/a", Value::Null).unwrap().contains("outside Docker"));
        for (pointer, value, expected) in [
            ("/type", json!("MESOS"), "outside Docker"),
            ("/docker", json!({"image": "a", "privileged": true}), "privileged"),
            ("/docker/parameters/0/key", json!("pid"), "parameter `pid`"),
            (
                "/volumes/0",
                json!({"mode": "RO", "container_path": "/a", "host_path": "/b"}),
                "volume `/b`",
            ),
            ("/volumes/0/source/type", json!("DOCKER_VOLUME"), "volume `key`"),
            ("/network_infos/0/name", json!("container:b"), "another container"),
            ("/network_infos/0/name", json!("host"), "host's network"),
            ("/docker/network", json!("HOST"), "host's network"),
        ] {
            let mut container = confined.clone();
            *container.pointer_mut(pointer).unwrap() = value;
            let access = access_of("https://files/a", container).expect(pointer);
            assert!(access.contains(expected), "{access}");
        }
    }

    #[test]
    fn the_value_of_a_setting_decides_and_not_its_name() {
        let passes = |settings: DockerSettings<'_>| host_access(Some(&settings)).is_none();
        for (name, harmless, other) in [
            ("log-driver", "json-file", "syslog"),
            ("log-opt", "max-size=10m", "syslog-address=tcp://a"),
            ("security-opt", "no-new-privileges:true", "seccomp=unconfined"),
            ("cap-add", "cap_chown", "SYS_ADMIN"),
        ] {
            let with =
                |value| DockerSettings { parameters: vec![(name, value)], ..Default::default() };
            assert!(passes(with(harmless)) && !passes(with(other)), "{name}");
        }
        let mounting =
            |volume| passes(DockerSettings { volumes: vec![volume], ..Default::default() });
        assert!(mounting(("/etc/localtime", false)));
        assert!(!mounting(("/etc/localtime", true)) && !mounting(("/etc/shadow", false)));
    }

    #[test]
    fn a_task_may_mount_its_own_persistent_volume_by_name() {
        let disk =
            json!({"persistence": {"id": "v"}, "volume": {"mode": "RW", "container_path": "data"}});
        let resources =
            [from_value(json!({"name": "disk", "type": "SCALAR", "disk": disk})).unwrap()];
        for (path, is_confined) in [("data", true), ("data/link", false), ("/data", false)] {
            let volume = json!({"mode": "RW", "container_path": "/a", "host_path": path});
            let container = from_value(
                json!({"type": "DOCKER", "docker": {"image": "a", "network": "BRIDGE"}, "volumes": [volume]}),
            )
            .unwrap();
            let settings = DockerSettings::of(None, Some(&container), &resources);
            assert_eq!(host_access(settings.as_ref()).is_none(), is_confined, "{path}");
        }
    }

    #[test]
    fn an_image_of_type_mesos_is_confined_unless_it_reaches_the_hosts_namespaces() {
        let image = Some(proto::mesos::v1::Image::default());
        let mesos = Some(container_info::MesosInfo { image });
        let place = volume::source::SandboxPath {
            r#type: Some(sandbox_path::Type::Parent.into()),
            path: "a".into(),
        };
        let r#type = Some(volume::source::Type::SandboxPath.into());
        let source =
            Some(volume::Source { r#type, sandbox_path: Some(place), ..Default::default() }.into());
        let (r#type, volumes) =
            (container_info::Type::Mesos.into(), vec![Volume { source, ..Volume::default() }]);
        let network_infos = vec![Default::default()];
        let plain =
            ContainerInfo { r#type, mesos, volumes, network_infos, ..ContainerInfo::default() };
        let linux_info =
            Some(LinuxInfo { share_pid_namespace: Some(true), ..LinuxInfo::default() }.into());
        let sharing = ContainerInfo { linux_info, ..plain.clone() };
        let is_confined = |container, group| {
            host_access(DockerSettings::of_member(None, Some(container), &[], group).as_ref())
                .is_none()
        };
        assert!(is_confined(&plain, None) && is_confined(&sharing, Some(&plain)));
        assert!(!is_confined(&sharing, None) && !is_confined(&sharing, Some(&sharing)));
    }
}
