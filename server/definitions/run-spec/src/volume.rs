//! The volumes of an app: folders of the host, persistent volumes, and those of Docker's volume drivers.

use std::collections::BTreeMap;
use std::path::Path;

use model::protocol::OwnLabel;
use model::{AppId, Scalar, Source};

use super::{Constraint, InvalidDefinition, Message, Mount, Operator, OwnCopy, RunSpec, Tree};

/// With this label set to `true`, an app says that any agent has what it needs at its host paths.
pub(crate) const MAY_MOVE_LABEL: &str = "EKIDEN_MAY_MOVE";
/// Nobody expects to find the files of these folders on another machine.
const NO_DATA: [&str; 9] =
    ["/dev", "/etc", "/proc", "/run", "/sys", "/tmp", "/var/cache", "/var/log", "/var/run"];

/// Something that is mounted into a container, or for a command.
#[derive(Debug, Clone, PartialEq)]
pub struct Volume {
    /// Path in the container; relative paths start from the sandbox. It is also the name of a persistent volume.
    pub container_path: String,
    /// What is mounted there.
    pub storage: Storage,
    /// Whether the container may write there.
    pub is_writable: bool,
}

/// Where the files of a volume are.
#[derive(Debug, Clone, PartialEq)]
pub enum Storage {
    /// At this path on the agent; relative paths start from the sandbox.
    Host(String),
    Persistent(Persistent),
    External(External),
    Named(Mount),
    /// In the content store, and read-only.
    Files(Tree),
    Copy(OwnCopy),
}

/// Disk that is reserved for each instance.
#[derive(Debug, Clone, PartialEq)]
pub struct Persistent {
    /// In MiB.
    pub size: u32,
    pub disk: Disk,
    /// LIKE and UNLIKE for the root of a further disk.
    pub constraints: Vec<Constraint>,
}

/// The kind of disk that a persistent volume is on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Disk {
    /// That of the agent's work directory.
    Root,
    /// A further disk that volumes share.
    Path,
    /// A whole disk, of at most `max_size` MiB.
    Mount { max_size: Option<u32> },
}

/// A volume that a Docker volume driver provides on any agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct External {
    pub name: String,
    pub driver: String,
    /// In the driver's unit.
    pub size: Option<i64>,
    /// For the driver, without the prefix `dvdi/`.
    pub options: BTreeMap<String, String>,
    /// Whether several instances and apps may use it.
    pub is_shared: bool,
}

impl Persistent {
    /// Whether a new volume may go on the disk `source`, of which `free` is left.
    pub fn fits(&self, source: Option<&Source>, free: Scalar) -> bool {
        let is_of_kind = match (self.disk, source.map(|it| it.is_mount)) {
            (Disk::Root, None) | (Disk::Path, Some(false)) => true,
            (Disk::Mount { max_size }, Some(true)) => {
                max_size.is_none_or(|max| free <= Scalar::from_units(max))
            }
            _ => false,
        };
        let root = source.map_or("", |it| &it.root);
        let allows = |it: &Constraint| {
            matches!(&it.operator, Operator::Like(pattern) if pattern.matches(root))
                || matches!(&it.operator, Operator::Unlike(pattern) if !pattern.matches(root))
        };
        is_of_kind && free >= Scalar::from_units(self.size) && self.constraints.iter().all(allows)
    }
}

impl Message {
    /// Why the persistent volumes of `app` have to stay as they are.
    pub fn changed_volumes(app: &AppId) -> Self {
        let explanation = format!(
            "persistent volumes of `{app}` cannot be added, removed, renamed or made smaller, and one of the type `mount` cannot grow; create a new app instead"
        );
        Self::explained("Persistent volumes can not be changed!", explanation)
            .coded(wire::marathon::RefusalCode::VolumesChanged)
    }
}

impl RunSpec {
    /// All volumes but the files of secrets and the ephemeral ones of a pod, in the order given.
    pub fn volumes(&self) -> impl Iterator<Item = &Volume> + Clone {
        let containers = self.workloads().iter().flat_map(|it| &it.container);
        let shared = self.pod().into_iter().flat_map(|pod| &pod.persistent_volumes);
        shared.chain(containers.flat_map(|it| &it.volumes))
    }

    /// The persistent volumes with their names.
    pub fn persistent_volumes(&self) -> impl Iterator<Item = (&str, &Persistent)> {
        self.volumes().filter_map(|volume| match &volume.storage {
            Storage::Persistent(it) => Some((volume.container_path.as_str(), it)),
            Storage::Host(_)
            | Storage::External(_)
            | Storage::Named(_)
            | Storage::Files(_)
            | Storage::Copy(_) => None,
        })
    }

    /// The volumes of Docker's drivers.
    pub fn external_volumes(&self) -> impl Iterator<Item = &External> {
        self.volumes().filter_map(|volume| match &volume.storage {
            Storage::External(it) => Some(it),
            Storage::Host(_)
            | Storage::Persistent(_)
            | Storage::Named(_)
            | Storage::Files(_)
            | Storage::Copy(_) => None,
        })
    }

    /// The files and folders of the agent, with their paths there.
    pub fn host_volumes(&self) -> impl Iterator<Item = (&str, &Volume)> {
        self.volumes().filter_map(|volume| match &volume.storage {
            Storage::Host(path) => Some((path.as_str(), volume)),
            Storage::Persistent(_)
            | Storage::External(_)
            | Storage::Named(_)
            | Storage::Files(_)
            | Storage::Copy(_) => None,
        })
    }

    /// Whether it runs as under Docker where Marathon differs.
    pub fn has_docker_defaults(&self) -> bool {
        self.service().is_some_and(|it| it.docker_defaults)
            || self.labels().get(OwnLabel::DockerDefaults.key()).is_some_and(|it| it == "true")
    }

    /// Whether its instances stay on the agents of their persistent volumes.
    pub fn is_resident(&self) -> bool {
        self.persistent_volumes().next().is_some()
    }

    /// Whether an instance has to end before its successor can have its data.
    pub fn has_exclusive_data(&self) -> bool {
        // No agent runs two instances of an app that is on every agent.
        let has_own = self.has_own_copies() && !self.is_on_every_agent();
        has_own
            || self.is_resident()
            || self.has_mounts()
            || self.external_volumes().any(|it| !it.is_shared)
    }

    /// A folder of the agent to which the app writes, although its instances may restart on another agent.
    pub fn movable_host_path(&self) -> Option<&str> {
        let is_pinned = self.constraints().iter().any(|it| match &it.operator {
            _ if it.field.trim_start_matches('@') != "hostname" => false,
            Operator::Cluster(Some(_)) | Operator::Is(_) => true,
            Operator::Like(pattern) => {
                !pattern.as_str().contains(['*', '+', '?', '|', '[', '{'])
                    && !pattern.as_str().contains("\\d")
            }
            Operator::Cluster(None)
            | Operator::Unique
            | Operator::GroupBy(_)
            | Operator::Unlike(_)
            | Operator::MaxPer(_) => false,
        });
        let may_move = self.labels().get(MAY_MOVE_LABEL).is_some_and(|it| it == "true");
        let holds_data =
            |path: &Path| path.is_absolute() && !NO_DATA.iter().any(|it| path.starts_with(it));
        let (path, _) =
            self.host_volumes().find(|(path, it)| it.is_writable && holds_data(Path::new(path)))?;
        (!self.is_resident() && !self.has_mounts() && !is_pinned && !may_move && !self.stays())
            .then_some(path)
    }

    /// Whether its instances can run `new` with the volumes that they have. `least` says how far the size of the volume
    /// with some name may be lowered.
    pub fn keeps_volumes_in(&self, new: &Self, least: impl Fn(&str) -> Scalar) -> bool {
        let [old, new] = [self, new].map(|it| it.persistent_volumes().collect::<BTreeMap<_, _>>());
        old.keys().eq(new.keys())
            && old.iter().zip(new.values()).all(|((name, old), new)| {
                let may_differ = || {
                    !matches!(old.disk, Disk::Mount { .. })
                        && (new.size > old.size || Scalar::from_units(new.size) >= least(name))
                };
                (old.disk, &old.constraints) == (new.disk, &new.constraints)
                    && (old.size == new.size || may_differ())
            })
    }

    /// The error for an update that does not keep its volumes.
    pub fn changed_volumes(&self) -> InvalidDefinition {
        InvalidDefinition::rule("/", Message::changed_volumes(self.id()))
    }

    /// The disk that the persistent volumes of one instance take together.
    pub fn volume_size(&self) -> Scalar {
        let sizes = self.persistent_volumes().map(|(_, it)| Scalar::from_units(it.size));
        sizes.fold(Scalar::ZERO, Scalar::saturating_add)
    }
}
