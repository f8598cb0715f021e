//! The volumes whose folders are paths of machines, and which of them a service goes by.
//!
//! Such a volume is a named one of the service's group. Its agent keeps its description beside an empty folder, so it is
//! found, doubted and succeeded like any other. No definition names it: a service uses those that overlap its paths.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use imbl::OrdMap;
use model::{AppId, Attributes, PathId, VolumePath};
use run_spec::RunSpec;
use run_spec::service::{ENGINE_VOLUMES, SOCKET, holds_data};
use serde::{Deserialize, Serialize};

use crate::{Inventory, Owner, Site, VolumeRefusal, VolumeSet};

/// What is reserved for such a volume, in MiB. Its files are not on the agent's disk for volumes.
pub(crate) const SIZE: u32 = 1;

/// The system empties these by itself.
const TEMPORARY: [&str; 2] = ["/tmp", "/var/tmp"];

/// Whether a program can count on finding at `path` what it has written there.
pub(crate) fn has_lasting_files(path: &Path) -> bool {
    holds_data(path) && !TEMPORARY.iter().any(|it| path.starts_with(it))
}

/// The folder of such a volume. It is stored, also in the volume's description.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostFolder {
    pub path: PathBuf,
    /// Those of its machine as they were, so that only a change of a service's constraints can rule the volume out.
    pub attributes: Arc<Attributes>,
    /// The services that have written there, which may have been destroyed. Several machines can have this path.
    pub writers: BTreeSet<AppId>,
}

impl HostFolder {
    /// Whether it may have files that would be of use on another machine.
    pub fn holds_data(&self) -> bool {
        holds_data(&self.path)
    }

    /// Whether its services have to wait if it is gone. The engine would make an empty folder in its place.
    pub(crate) fn must_exist(&self) -> bool {
        has_lasting_files(&self.path)
    }

    /// Whether its path only stands for a volume of the Docker Engine.
    pub(crate) fn is_of_engine(&self) -> bool {
        self.path.starts_with(ENGINE_VOLUMES)
    }
}

/// The present set of such a volume, or the request for its first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostVolume {
    pub name: VolumePath,
    pub host: Arc<str>,
    pub folder: HostFolder,
}

impl HostVolume {
    pub(crate) fn site(&self) -> Site {
        Site { host: Arc::clone(&self.host), attributes: Arc::clone(&self.folder.attributes) }
    }

    pub(crate) fn suits(&self, spec: &RunSpec) -> bool {
        matching::admit(spec, &self.host, &self.folder.attributes)
    }

    /// Whether a service that writes to `path` on its machine needs no further volume for that.
    pub(crate) fn covers(&self, path: &Path) -> bool {
        path == self.folder.path
            || (self.folder.holds_data() && path.starts_with(&self.folder.path))
    }

    /// Whether `spec`, which writes to `path`, would miss something on any other machine.
    fn binds(&self, spec: &RunSpec, path: &Path) -> bool {
        self.covers(path) && (self.folder.holds_data() || self.folder.writers.contains(spec.id()))
    }
}

/// In this order, the paths within one follow it directly.
type ByPath = OrdMap<(PathBuf, String), Arc<HostVolume>>;

/// All such volumes. A copy is cheap.
#[derive(Debug, Clone, Default)]
pub(crate) struct HostVolumes {
    by_name: OrdMap<VolumePath, Arc<HostVolume>>,
    by_group: OrdMap<PathId, ByPath>,
}

impl HostVolumes {
    pub(crate) fn get(&self, name: &VolumePath) -> Option<&Arc<HostVolume>> {
        self.by_name.get(name)
    }

    /// Returns whether that was news.
    pub(crate) fn set(&mut self, name: &VolumePath, new: Option<HostVolume>) -> bool {
        if self.get(name).map(|it| &**it) == new.as_ref() {
            return false;
        }
        let key = |volume: &HostVolume| (volume.folder.path.clone(), name.name().to_owned());
        let group = self.by_group.entry(name.group().clone()).or_default();
        if let Some(old) = self.by_name.remove(name) {
            group.remove(&key(&old));
        }
        if let Some(new) = new.map(Arc::new) {
            group.insert(key(&new), Arc::clone(&new));
            self.by_name.insert(name.clone(), new);
        }
        if group.is_empty() {
            self.by_group.remove(name.group());
        }
        true
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Arc<HostVolume>> {
        self.by_name.values()
    }

    /// Those of `group` at, around or within `path`, on any machine.
    pub(crate) fn overlapping(&self, group: &PathId, path: &Path) -> Vec<&Arc<HostVolume>> {
        let Some(all) = self.by_group.get(group) else { return Vec::new() };
        let from = |path: &Path| all.range((path.to_owned(), String::new())..).map(|(_, it)| it);
        let around = (path.ancestors().skip(1))
            .flat_map(|outer| from(outer).take_while(move |it| it.folder.path == outer));
        from(path).take_while(|it| it.folder.path.starts_with(path)).chain(around).collect()
    }

    /// The same for all other groups. Every machine has a socket and a root, so those bring no groups together.
    pub(crate) fn foreign(&self, group: &PathId, path: &Path) -> Vec<&Arc<HostVolume>> {
        let is_specific = |path: &Path| !Path::new(SOCKET).starts_with(path);
        let others = self.by_group.keys().take_while(|_| is_specific(path));
        let all = others.filter(|it| *it != group).flat_map(|it| self.overlapping(it, path));
        all.filter(|it| is_specific(&it.folder.path)).collect()
    }

    /// The one with what `spec` has written to `path`, although its constraints rule that out. Only a change of the
    /// definition lets go of it, and restored masters may have the constraints from before a move.
    pub(crate) fn ruled_out(&self, spec: &RunSpec, path: &Path) -> Option<&Arc<HostVolume>> {
        let mut all = self.overlapping(&spec.id().parent()?, path).into_iter();
        all.find(|it| {
            it.folder.writers.contains(spec.id())
                && it.folder.must_exist()
                && it.covers(path)
                && !it.suits(spec)
        })
    }

    /// Those of the group of `spec` that overlap `path`, and that its constraints allow or that have its files.
    fn candidates(&self, spec: &RunSpec, path: &Path) -> Vec<&Arc<HostVolume>> {
        let mut all = spec.id().parent().map(|it| self.overlapping(&it, path)).unwrap_or_default();
        all.retain(|it| it.suits(spec));
        if !all.iter().any(|it| it.covers(path)) {
            all.extend(self.ruled_out(spec, path));
        }
        all
    }

    /// The volume in which `spec` would find the files of `path`.
    pub(crate) fn with_files_of(&self, spec: &RunSpec, path: &Path) -> Option<&Arc<HostVolume>> {
        let all =
            self.candidates(spec, path).into_iter().filter(|it| it.covers(path) && it.suits(spec));
        all.min_by_key(|it| (!it.folder.writers.contains(spec.id()), Reverse(&it.folder.path)))
    }

    /// The volume that has what `spec` writes to `path`, if that runs on `host`. It is elsewhere only if `spec` must not
    /// start without it.
    pub(crate) fn of_writer(
        &self,
        spec: &RunSpec,
        path: &Path,
        host: &str,
    ) -> Option<&Arc<HostVolume>> {
        let mut all = self.candidates(spec, path);
        all.retain(|it| if *it.host == *host { it.covers(path) } else { it.binds(spec, path) });
        all.into_iter().min_by_key(|it| (*it.host != *host, !it.folder.writers.contains(spec.id())))
    }

    /// All that `spec` uses if it runs on `host`.
    pub(crate) fn used_by(&self, spec: &RunSpec, host: &str) -> Vec<&Arc<HostVolume>> {
        let mounted = if spec.stays() { spec.machine_paths() } else { BTreeSet::new() };
        let mut all = Vec::from_iter(mounted.iter().flat_map(|it| self.candidates(spec, it)));
        all.retain(|it| *it.host == *host);
        all.extend(spec.tying_paths().iter().filter_map(|it| self.of_writer(spec, it, host)));
        all.sort_by_key(|it| &it.name);
        all.dedup_by_key(|it| &it.name);
        all
    }
}

impl Inventory {
    /// The volume with this name, if its folder is a path of a machine.
    pub fn host_volume(&self, name: &VolumePath) -> Option<&Arc<HostVolume>> {
        self.internal.host_volumes.get(name)
    }

    /// Whether the present volume of `owner` is such a one.
    pub fn is_host_path(&self, owner: &Owner) -> bool {
        owner.path().is_some_and(|it| self.host_volume(it).is_some())
    }

    /// What [`Self::host_volume`] should be by the records.
    pub(crate) fn recorded_host_volume(&self, name: &VolumePath) -> Option<HostVolume> {
        let (host, folder) = match self.held_by(name) {
            Some(set) => (Arc::clone(&set.host), set.folder.clone()?),
            None => {
                let wanted = self.requested.get(name)?;
                (wanted.host.as_deref()?.into(), wanted.folder.clone()?)
            }
        };
        Some(HostVolume { name: name.clone(), host, folder })
    }

    /// The volume of its group that decides on which machine `spec` runs. A change of its constraints outranks it.
    pub fn anchor_of(&self, spec: &RunSpec) -> Option<&Arc<HostVolume>> {
        let mounted = spec.stays().then(|| spec.machine_paths())?;
        let (id, written) = (spec.id(), spec.tying_paths());
        let present = self.affinity_of(id).and_then(|it| it.host());
        let all = mounted.iter().flat_map(|it| self.internal.host_volumes.candidates(spec, it));
        all.min_by_key(|it| {
            let has_its_data = it.folder.holds_data() && written.iter().any(|path| it.covers(path));
            (!has_its_data, !it.folder.writers.contains(id), Some(&*it.host) != present, &it.name)
        })
    }

    /// The present sets of those that `user` uses.
    pub fn host_sets_of(&self, user: &AppId) -> Vec<&Arc<VolumeSet>> {
        let mounts = self.users.get(user).into_iter().flat_map(|it| &it.host_paths);
        mounts.filter_map(|it| self.held_by(&it.path(user)?)).collect()
    }

    /// The volumes of the Docker Engine to which the services within `group` have written, also before it was taken down.
    pub fn engine_ties(&self, group: &PathId) -> Vec<wire::content::Tie> {
        let all = self.internal.host_volumes.all().filter(|it| it.folder.is_of_engine());
        let uses =
            all.flat_map(|volume| volume.folder.writers.iter().map(move |app| (app, volume)));
        let own = uses.filter(|(app, _)| app.is_within(group));
        own.map(|(app, volume)| wire::content::Tie {
            app: app.to_string(),
            host: volume.host.to_string(),
            volume: Some(volume.folder.path.display().to_string()),
            folder: None,
        })
        .collect()
    }

    /// Checks that all volumes of `spec` are on the machine of its paths.
    pub(crate) fn check_host_paths(&self, spec: &RunSpec) -> Result<(), VolumeRefusal> {
        let Some(anchor) = self.anchor_of(spec).filter(|it| it.suits(spec)) else { return Ok(()) };
        let named = self.sets_named_in(spec).into_iter().map(|it| (it.owner.to_string(), &it.host));
        let paths = self.internal.host_volumes.used_by(spec, &anchor.host).into_iter();
        let mut all = named.chain(paths.map(|it| (it.name.to_string(), &it.host)));
        let Some((name, host)) = all.find(|(_, host)| **host != anchor.host) else { return Ok(()) };
        let path = (format!("the path {}", anchor.folder.path.display()), anchor.host.to_string());
        Err(VolumeRefusal::Apart(Box::new([(name, host.to_string()), path])))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Each is its path and its host.
    fn volumes(all: &[(&str, &str)]) -> HostVolumes {
        let (mut volumes, group) = (HostVolumes::default(), PathId::parse("/shop").unwrap());
        for &(path, host) in all {
            let mut names = VolumePath::for_host_path(&group, path.as_ref());
            let name = names.find(|it| volumes.get(it).is_none()).unwrap();
            let folder = HostFolder {
                path: path.into(),
                attributes: Arc::default(),
                writers: BTreeSet::new(),
            };
            assert!(
                volumes.set(&name.clone(), Some(HostVolume { name, host: host.into(), folder }))
            );
        }
        volumes
    }

    fn used(volumes: &HostVolumes, (path, mode): (&str, &str), host: &str) -> Vec<String> {
        let mounts = json!([{"containerPath": "/data", "hostPath": path, "mode": mode}]);
        let app = json!({"id": "/shop/a", "container": {"docker": {"image": "i"}, "volumes": mounts}, "service": {"machine": {"stays": true}}});
        let spec = RunSpec::parse(serde_json::from_value(app).unwrap()).unwrap();
        volumes.used_by(&spec, host).iter().map(|it| it.name.name().to_owned()).collect()
    }

    #[test]
    fn a_service_uses_the_volumes_at_around_and_within_its_paths_on_its_machine() {
        let all = volumes(&[
            ("/srv", "a"),
            ("/srv/db", "a"),
            ("/srv/db/log", "a"),
            ("/srv/db-old", "a"),
            ("/srv/db", "b"),
        ]);
        assert_eq!(used(&all, ("/srv/db", "RO"), "a"), ["@srv", "@srv-db", "@srv-db-log"]);
        assert_eq!(used(&all, ("/srv/db", "RW"), "b"), ["@srv-db.2"]);
    }

    #[test]
    fn only_data_that_a_service_writes_binds_it_to_a_volume_on_another_machine() {
        let all = volumes(&[("/srv/db", "a"), (SOCKET, "a"), ("/", "a")]);
        assert_eq!(used(&all, ("/srv/db/main", "RW"), "b"), ["@srv-db"]);
        for free in [("/srv/db", "RO"), (SOCKET, "RW"), ("/var/lib/x", "RW")] {
            assert_eq!(used(&all, free, "b"), [""; 0], "{free:?}");
        }
    }

    #[test]
    fn other_groups_share_only_paths_that_not_every_machine_has() {
        let (all, other) = (volumes(&[("/srv/db", "a"), (SOCKET, "a")]), PathId::root());
        let found = |path: &str| all.foreign(&other, path.as_ref()).len();
        assert_eq!([found("/srv"), found("/"), found(SOCKET)], [1, 0, 0]);
    }
}
