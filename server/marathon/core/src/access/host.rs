//! Finds settings that would give an app access to its agent's host, and thereby to other tasks' secrets.

use crate::run_spec::{Networking, RunSpec};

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

/// Describes the first setting that gives the app access to the host.
pub(super) fn access_of(spec: &RunSpec) -> Option<String> {
    let Some(docker) = spec.docker() else { return Some("a command outside Docker".to_owned()) };
    if docker.privileged {
        return Some("a privileged container".to_owned());
    }
    // Even a volume with a relative path counts as host access. Such a path could name a volume that other apps use, or
    // a symlink that was unpacked from a fetched archive.
    if let Some(volume) = spec.container().and_then(|container| container.volumes.first()) {
        return Some(format!("the host volume `{}`", volume.host_path));
    }
    let is_download = |uri: &str| matches!(uri.split_once("://"), Some(("http" | "https", _)));
    if spec.fetch().iter().any(|fetch| !is_download(&fetch.uri)) {
        return Some("a `fetch` that is not an http or https URL".to_owned());
    }
    if let Networking::Container { network, .. } = spec.networking()
        && network.name.starts_with("container:")
    {
        return Some("the network of another container".to_owned());
    }
    let parameter = docker.parameters.iter().find(|it| !CONFINED.contains(&it.key.as_str()))?;
    Some(format!("the Docker parameter `{}`", parameter.key))
}
