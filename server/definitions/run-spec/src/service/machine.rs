//! `service.machine`: what keeps an app on a machine.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use model::AppId;
use model::standing::Namespace;
use serde::{Deserialize, Serialize};

use super::is_default;
use crate::volume::MAY_MOVE_LABEL;
use crate::{External, Networking, Operator, RunSpec, Storage, Violations, Volume};

/// Docker's socket, wherever a machine has it.
pub const SOCKET: &str = "/run/docker.sock";
/// Every machine has these, and no program keeps data there, although files often forget `:ro`.
const EVERYWHERE: [&str; 6] =
    ["/dev/random", "/dev/urandom", "/etc/localtime", "/etc/timezone", "/proc", "/sys"];
/// Stands for the folder in which an engine has its own volumes.
pub const ENGINE_VOLUMES: &str = "/var/lib/docker/volumes";
/// The options of `docker run` that contradict the use of another container's network.
const OF_OWN_NETWORK: [&str; 9] =
    ["add-host", "dns", "expose", "hostname", "link", "mac-address", "net", "network", "publish"];

/// The member `machine`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Machine {
    /// Whether it stays where it has written to a path of the machine or used Docker's socket, and goes where others do that
    /// with a path that it mounts.
    #[serde(skip_serializing_if = "is_default")]
    pub stays: bool,
    /// The name of the app of its group in whose network namespace it runs.
    #[serde(skip_serializing_if = "is_default")]
    pub network_of: Option<String>,
    /// The same for its processes. All three must name one app.
    #[serde(skip_serializing_if = "is_default")]
    pub pid_of: Option<String>,
    /// The same for its shared memory.
    #[serde(skip_serializing_if = "is_default")]
    pub ipc_of: Option<String>,
}

impl Machine {
    /// What it uses of another app.
    pub fn namespaces(&self) -> Vec<Namespace> {
        self.others().map(|(it, _)| it).collect()
    }

    fn others(&self) -> impl Iterator<Item = (Namespace, &String)> {
        let all = [
            (Namespace::Network, &self.network_of),
            (Namespace::Pid, &self.pid_of),
            (Namespace::Ipc, &self.ipc_of),
        ];
        all.into_iter().filter_map(|(it, name)| Some((it, name.as_ref()?)))
    }

    pub(super) fn check(&self, spec: &RunSpec, errors: &mut Violations) {
        errors.forbid(
            !is_default(self) && !spec.is_docker(),
            "/service/machine",
            "needs a container of type DOCKER",
        );
        let other = spec.guest_of();
        for (_, name) in self.others() {
            errors.forbid(
                other.as_ref().and_then(AppId::name) != Some(name.as_str()),
                "/service/machine",
                format!("must name one other app of the same group, got `{name}`"),
            );
        }
        let Some(name) = &self.network_of else { return };
        let at = "/service/machine/networkOf";
        let has_none = matches!(spec.networking(), Networking::Host { port_definitions, .. } if port_definitions.is_empty());
        errors.forbid(
            !has_none,
            at,
            "goes with no network and no port of its own; leave out `networks`, and set `portDefinitions` to []",
        );
        let parameters = spec.workload().image().into_iter().flat_map(|it| &it.parameters);
        let hostname = spec.identity().and_then(|it| it.hostname.as_ref()).map(|_| "hostname");
        for key in
            parameters.map(|it| &*it.key).filter(|it| OF_OWN_NETWORK.contains(it)).chain(hostname)
        {
            errors.add(at, format!("does not go with `{key}`; set that on `{name}` instead"));
        }
    }
}

impl RunSpec {
    /// The app in whose network namespace it runs.
    pub fn network_of(&self) -> Option<AppId> {
        self.service()?.machine.network_of.as_ref().and(self.guest_of())
    }

    /// The app in any of whose namespaces it runs.
    pub fn guest_of(&self) -> Option<AppId> {
        let (_, name) = self.service()?.machine.others().next()?;
        let other = AppId::resolve(name, &self.id().parent()?).ok()?;
        (other.name() == Some(name) && other != *self.id()).then_some(other)
    }

    /// Whether paths decide on which machine it runs. What is meant for several machines has the paths of each.
    pub fn stays(&self) -> bool {
        let is_spread = self.constraints().iter().any(|it| match it.operator {
            Operator::Unique | Operator::GroupBy(_) => self.most_instances() > 1,
            Operator::MaxPer(most) => self.most_instances() > most,
            Operator::Cluster(_) | Operator::Like(_) | Operator::Unlike(_) | Operator::Is(_) => {
                false
            }
        });
        self.service().is_some_and(|it| it.machine.stays)
            && !(is_spread || self.is_on_every_agent() || self.is_resident())
            && self.labels().get(MAY_MOVE_LABEL).is_none_or(|it| it != "true")
    }

    /// The paths that it mounts, of those that differ between machines.
    pub fn machine_paths(&self) -> BTreeSet<PathBuf> {
        self.volumes().filter_map(path_of).collect()
    }

    /// Whether it goes where its paths are.
    pub fn follows_paths(&self) -> bool {
        self.stays() && self.volumes().any(|it| path_of(it).is_some())
    }

    /// Those of them that keep it on its machine.
    pub fn tying_paths(&self) -> BTreeSet<PathBuf> {
        let all = self.volumes().filter(|_| self.stays());
        all.filter_map(|it| path_of(it).filter(|path| is_tying(path, it.is_writable))).collect()
    }

    /// Whether its container has labels, which are for a program that reads them through Docker's socket.
    pub fn has_container_labels(&self) -> bool {
        self.workload().image().is_some_and(|it| it.parameters.iter().any(|it| it.key == "label"))
    }
}

/// `path` in the one form in which it is compared with others; `None` if it is relative, or the same on every machine.
pub fn machine_path(path: &str) -> Option<PathBuf> {
    let path = PathBuf::from_iter(Path::new(path).components());
    if !path.has_root() || EVERYWHERE.iter().any(|it| path.starts_with(it)) {
        None
    } else if path.ends_with("docker.sock") {
        Some(SOCKET.into())
    } else {
        // Linux has made `/var/run` a link.
        let run = path.strip_prefix("/var").ok().filter(|it| it.starts_with("run"));
        Some(run.map_or_else(|| path.clone(), |it| Path::new("/").join(it)))
    }
}

/// Whether a mount of this [`machine_path`] ties. A socket takes commands even if it is mounted read-only.
pub fn is_tying(path: &Path, is_writable: bool) -> bool {
    is_writable || path == Path::new(SOCKET) || path == Path::new("/run")
}

/// Whether a [`machine_path`] may have files that would be of use on another machine.
pub fn holds_data(path: &Path) -> bool {
    path != Path::new("/") && !path.starts_with("/run") && !path.starts_with("/dev")
}

/// Whether one of two paths is the other, or lies within it.
pub fn overlap(one: &Path, other: &Path) -> bool {
    one.starts_with(other) || other.starts_with(one)
}

fn path_of(volume: &Volume) -> Option<PathBuf> {
    match &volume.storage {
        Storage::Host(path) => machine_path(path),
        Storage::External(it) => machine_path(&local_path(it)?),
        Storage::Persistent(_) | Storage::Named(_) | Storage::Files(_) | Storage::Copy(_) => None,
    }
}

/// Where a volume of the engine is, unless it is on another computer or in memory.
fn local_path(External { name, driver, options, .. }: &External) -> Option<String> {
    let is_local = driver == "local" && options.get("type").is_none_or(|it| it == "none");
    is_local.then(|| {
        options.get("device").cloned().unwrap_or_else(|| format!("{ENGINE_VOLUMES}/{name}"))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::InvalidDefinition;

    fn parse(volumes: &[(&str, &str)], more: &Value) -> Result<RunSpec, InvalidDefinition> {
        let volumes = volumes.iter().enumerate().map(|(at, (path, mode))| {
            json!({"containerPath": format!("/{at}"), "hostPath": path, "mode": mode})
        });
        let mut app = json!({"id": "/shop/a", "portDefinitions": [], "service": {"machine": {"stays": true}},
            "container": {"type": "DOCKER", "docker": {"image": "i"}, "volumes": Vec::from_iter(volumes)}});
        app.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        RunSpec::parse(serde_json::from_value(app).unwrap())
    }

    #[test]
    fn a_writable_path_and_the_socket_tie_unless_the_service_is_for_several_machines() {
        let volumes = [
            ("/srv//app/", "RW"),
            ("/var/run/docker.sock", "RO"),
            ("/var/run/db", "RW"),
            ("/etc/localtime", "RW"),
            ("/etc/ssl", "RO"),
        ];
        let tying = |more| Vec::from_iter(parse(&volumes, &more).unwrap().tying_paths());
        let all = ["/run/db", SOCKET, "/srv/app"].map(PathBuf::from);
        assert_eq!(tying(json!({"instances": 2})), all);
        assert_eq!(tying(json!({"constraints": [["hostname", "UNIQUE"]]})), all);
        for free in [
            json!({"instances": 2, "constraints": [["hostname", "UNIQUE"]]}),
            json!({"onEveryAgent": true}),
            json!({"labels": {MAY_MOVE_LABEL: "true"}}),
            json!({"service": {"dockerDefaults": true}}),
        ] {
            assert!(tying(free).is_empty());
        }
        assert!(!overlap(Path::new("/srv/app"), Path::new("/srv/apple")));
    }

    #[test]
    fn only_the_network_of_another_app_of_the_group_can_be_used_and_only_in_place_of_its_own() {
        let of = |name: &str, mut more: Value| {
            more["service"] = json!({"machine": {"networkOf": name}});
            parse(&[], &more).map(|it| it.network_of().unwrap().to_string()).ok()
        };
        assert_eq!(of("vpn", json!({})).unwrap(), "/shop/vpn");
        for name in ["a", "../bank/vpn", "/bank/vpn", "x/vpn", "..", ""] {
            assert_eq!(of(name, json!({})), None, "{name}");
        }
        let docker = json!({"image": "i", "parameters": [{"key": "net", "value": "host"}]});
        assert_eq!(of("vpn", json!({"container": {"type": "DOCKER", "docker": docker}})), None);
        let two = json!({"service": {"machine": {"networkOf": "vpn", "pidOf": "db"}}});
        assert!(parse(&[], &two).is_err());
        assert_eq!(of("vpn", json!({"portDefinitions": [{"port": 0}]})), None);
    }
}
