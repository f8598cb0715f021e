//! Finds settings that would give a task access to its agent's host, and thereby to other tasks' secrets.
//!
//! One rule decides both which apps a deployer may define and in which tasks a deployer may open a session.

use proto::mesos::v1::{CommandInfo, ContainerInfo, Resource, Volume, container_info, volume};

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

/// The settings of a Docker container that can reach beyond it.
#[derive(Debug, Clone, Default)]
pub struct DockerSettings<'a> {
    /// Whether the container is privileged.
    pub is_privileged: bool,
    /// Whether it chooses its seccomp profile or its capabilities, or shares the host's IPC or PID namespace.
    pub is_unconfined: bool,
    /// The sources of its volumes, except for secret files.
    pub volumes: Vec<&'a str>,
    /// Where in the sandbox its persistent volumes are.
    pub persistent: Vec<&'a str>,
    /// What is fetched into its sandbox.
    pub uris: Vec<&'a str>,
    /// The names of its networks.
    pub networks: Vec<&'a str>,
    /// The names of its Docker parameters.
    pub parameters: Vec<&'a str>,
}

impl<'a> DockerSettings<'a> {
    /// The settings of a task or an executor; `None` if it runs outside Docker.
    pub fn of(
        command: Option<&'a CommandInfo>,
        container: Option<&'a ContainerInfo>,
        resources: &'a [Resource],
    ) -> Option<Self> {
        let container = container.filter(|it| it.r#type() == container_info::Type::Docker)?;
        let docker = container.docker.as_ref()?;
        let is_secret = |it: &Volume| {
            let kind = it.source.as_ref().map(|source| source.r#type());
            it.host_path.is_none() && kind == Some(volume::source::Type::Secret)
        };
        let volumes = container.volumes.iter().filter(|it| !is_secret(it));
        Some(Self {
            is_privileged: docker.privileged(),
            is_unconfined: false,
            volumes: volumes
                .map(|it| it.host_path.as_deref().unwrap_or(&it.container_path))
                .collect(),
            persistent: resources
                .iter()
                .filter_map(|it| Some(it.disk.as_ref()?.volume.as_ref()?.container_path.as_str()))
                .filter(|path| !path.contains('/'))
                .collect(),
            uris: command.into_iter().flat_map(|it| &it.uris).map(|it| it.value.as_str()).collect(),
            networks: container.network_infos.iter().map(|it| it.name()).collect(),
            parameters: docker.parameters.iter().map(|it| it.key.as_str()).collect(),
        })
    }
}

/// Describes the first setting that gives access to the host. `docker` is `None` for a command outside Docker.
pub fn host_access(docker: Option<&DockerSettings<'_>>) -> Option<String> {
    let Some(docker) = docker else { return Some("a command outside Docker".to_owned()) };
    if docker.is_privileged {
        return Some("a privileged container".to_owned());
    }
    // Even a volume with a relative path counts as host access. Such a path could name a volume that other apps use, or
    // a symlink that was unpacked from a fetched archive. For the name of a persistent volume, the agent mounts that
    // volume's own folder.
    if let Some(volume) = docker.volumes.iter().find(|it| !docker.persistent.contains(it)) {
        return Some(format!("the host volume `{volume}`"));
    }
    let is_download = |uri: &&str| matches!(uri.split_once("://"), Some(("http" | "https", _)));
    if !docker.uris.iter().all(is_download) {
        return Some("a `fetch` that is not an http or https URL".to_owned());
    }
    if docker.networks.iter().any(|name| name.starts_with("container:")) {
        return Some("the network of another container".to_owned());
    }
    let parameter = docker.parameters.iter().find(|name| !CONFINED.contains(name))?;
    Some(format!("the Docker parameter `{parameter}`"))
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
            "type": "DOCKER", "docker": {"image": "a", "parameters": [label]},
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
        ] {
            let mut container = confined.clone();
            *container.pointer_mut(pointer).unwrap() = value;
            let access = access_of("https://files/a", container).expect(pointer);
            assert!(access.contains(expected), "{access}");
        }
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
                json!({"type": "DOCKER", "docker": {"image": "a"}, "volumes": [volume]}),
            )
            .unwrap();
            let settings = DockerSettings::of(None, Some(&container), &resources);
            assert_eq!(host_access(settings.as_ref()).is_none(), is_confined, "{path}");
        }
    }
}
