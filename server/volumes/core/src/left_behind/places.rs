//! The places at which a definition has data, and what is known of that data.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use model::{AppId, VolumePath};
use run_spec::service::machine_path;
use run_spec::{RunSpec, Storage, Volume};

use super::Finder;
use crate::host_paths::has_lasting_files;
use crate::{Owner, VolumeSet};

/// The name under which the cluster finds some data.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Data {
    Volume(VolumePath),
    /// The own volumes with this name of all instances of an app.
    Copies(AppId, String),
    /// The persistent volumes of an app's instances.
    Persistent(AppId),
    /// The deployed files that an app has at this path. They may replace data, but never are any.
    Files(AppId, String),
    /// The volume whose folder is a path of a machine, or has that path within it.
    HostPath(VolumePath),
    /// A path that is in no volume on the machines that the app may run on.
    NewHostPath(AppId, PathBuf),
}

/// Where a definition has some data.
#[derive(Debug, Clone)]
pub(super) struct Place<'a> {
    pub(super) spec: &'a RunSpec,
    pub(super) path: String,
    pub(super) data: Data,
    /// Whether a deploy fills it with the user's files.
    pub(super) is_folder: bool,
}

impl Data {
    /// What definitions call it.
    pub(super) fn name(&self) -> Option<&str> {
        match self {
            Self::Volume(path) => Some(path.name()),
            Self::Copies(_, name) => Some(name),
            Self::Persistent(_) | Self::Files(..) | Self::HostPath(_) | Self::NewHostPath(..) => {
                None
            }
        }
    }

    pub(super) fn owner(&self) -> Owner {
        match self {
            Self::Volume(path) | Self::HostPath(path) => path.into(),
            Self::Copies(app, _)
            | Self::Persistent(app)
            | Self::Files(app, _)
            | Self::NewHostPath(app, _) => app.into(),
        }
    }

    pub(super) fn is_of_machine(&self) -> bool {
        matches!(self, Self::HostPath(_) | Self::NewHostPath(..))
    }
}

impl Place<'_> {
    /// Whether the name of its volume only follows from that of its service, so that nobody has chosen it.
    pub(super) fn is_of_image(&self) -> bool {
        let own = format!("{}.", self.spec.id().name().unwrap_or_default());
        self.data.name().is_some_and(|name| name.starts_with(&own))
    }

    pub(super) fn overlaps(&self, other: &Self) -> bool {
        let (own, other) = (Path::new(&self.path), Path::new(&other.path));
        own.starts_with(other) || other.starts_with(own)
    }
}

impl Finder<'_> {
    pub(super) fn places<'a>(&self, spec: &'a RunSpec) -> Vec<Place<'a>> {
        let id = spec.id();
        let mounted = spec.volumes().filter_map(|volume| {
            let (data, tree) = match &volume.storage {
                Storage::Named(mount) => {
                    (Data::Volume(self.volumes.owner_of(id, mount)?.path()?.clone()), mount.tree)
                }
                Storage::Copy(copy) => (Data::Copies(id.clone(), copy.name.clone()), copy.tree),
                Storage::Files(_) => (Data::Files(id.clone(), volume.container_path.clone()), None),
                Storage::Host(_) => (self.host_data(spec, volume)?, None),
                Storage::Persistent(_) | Storage::External(_) => return None,
            };
            Some(Place {
                spec,
                path: volume.container_path.clone(),
                data,
                is_folder: tree.is_some(),
            })
        });
        // The persistent volumes of an instance go only together, and only to an app with the same names for them.
        let names = BTreeSet::from_iter(spec.persistent_volumes().map(|(name, _)| name));
        let persistent = (!names.is_empty()).then(|| Place {
            spec,
            path: Vec::from_iter(names).join(", "),
            data: Data::Persistent(id.clone()),
            is_folder: false,
        });
        mounted.chain(persistent).collect()
    }

    fn host_data(&self, spec: &RunSpec, volume: &Volume) -> Option<Data> {
        let Storage::Host(path) = &volume.storage else { return None };
        let path = machine_path(path)
            .filter(|it| volume.is_writable && spec.stays() && has_lasting_files(it))?;
        Some(match self.volumes.internal.host_volumes.with_files_of(spec, &path) {
            Some(known) => Data::HostPath(known.name.clone()),
            None => Data::NewHostPath(spec.id().clone(), path),
        })
    }

    /// Whether `fresh` is the same folder of the same machine as `source`, as after a service or a project was renamed.
    pub(super) fn is_same_folder(&self, source: &Place<'_>, fresh: &Place<'_>) -> bool {
        match (&source.data, &fresh.data) {
            (Data::HostPath(old), Data::HostPath(new)) => old == new,
            (Data::HostPath(old), Data::NewHostPath(_, path)) => self
                .volumes
                .host_volume(old)
                .is_some_and(|it| it.covers(path) && it.suits(fresh.spec)),
            _ => false,
        }
    }

    /// Whether a program would start empty on it. A volume that a person has created is meant to be as it is.
    pub(super) fn is_new(&self, data: &Data) -> bool {
        match data {
            Data::Volume(path) => {
                self.volumes.held_by(path).is_none() && !self.volumes.requested.contains_key(path)
            }
            Data::Persistent(app) => self.volumes.held_by(app).is_none(),
            Data::Copies(..) | Data::Files(..) | Data::HostPath(_) | Data::NewHostPath(..) => true,
        }
    }

    pub(super) fn has_data(&self, data: &Data) -> bool {
        match data {
            Data::Volume(_) | Data::Persistent(_) | Data::HostPath(_) => {
                self.volumes.of(data.owner()).any(|set| set.is_held() && set.incarnation > 0)
            }
            Data::Copies(app, name) => {
                self.apps.awaits_adoption(app)
                    || self
                        .volumes
                        .own_sets_named(app, name)
                        .iter()
                        .any(|(_, set)| self.is_written(set))
            }
            Data::Files(..) | Data::NewHostPath(..) => false,
        }
    }

    pub(super) fn is_written(&self, set: &VolumeSet) -> bool {
        set.incarnation > 0
            && !set.volumes.iter().all(|volume| self.apps.is_unwritten(&set.agent, &volume.id))
    }

    pub(super) fn is_unwritten(&self, data: &Data) -> bool {
        let Data::Volume(path) = data else { return false };
        self.volumes.held_by(path).is_some_and(|set| {
            set.volumes.iter().all(|volume| self.apps.is_unwritten(&set.agent, &volume.id))
        })
    }
}
