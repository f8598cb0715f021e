//! Finds the places at which a change would start a program empty, although the data that it has had still exists.
//!
//! Data is found by its name, so this happens when a service, a project, a volume or a folder gets another. What stays the
//! same in each of these cases is the path in the container.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use model::content::Digest;
use model::{AppId, PathId, VolumePath};
use volumes_core::{Owner, Rename};
use wire::volumes::{self as json, DataTransfer};

use crate::deployment::Intent;
use crate::project::ProjectChange;
use crate::run_spec::{RunSpec, Storage};
use crate::snapshot::Snapshot;

/// An app or a job before and after a change.
pub type Pair<'a> = (Option<&'a RunSpec>, Option<&'a RunSpec>);

/// See [`json::LeftBehind`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeftBehind {
    pub app: AppId,
    pub path: String,
    /// What would have to happen for the data to come along.
    pub rename: Rename,
    pub transfer: DataTransfer,
}

impl LeftBehind {
    pub fn json(&self) -> json::LeftBehind {
        json::LeftBehind {
            app: self.app.to_string(),
            path: self.path.clone(),
            from: self.rename.from.to_string(),
            transfer: self.transfer,
        }
    }
}

/// The name under which the cluster finds some data.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Data {
    Volume(VolumePath),
    /// The own copies with this name.
    Copies(AppId, String),
    /// The persistent volumes of an app's instances.
    Persistent(AppId),
}

/// Where a definition has some data.
#[derive(Debug, Clone)]
struct Place<'a> {
    spec: &'a RunSpec,
    path: String,
    data: Data,
    /// Whether a deploy fills it with the user's files.
    is_folder: bool,
}

impl Data {
    fn owner(&self) -> Owner {
        match self {
            Self::Volume(path) => path.into(),
            Self::Copies(app, _) | Self::Persistent(app) => app.into(),
        }
    }
}

impl Place<'_> {
    /// Whether the name of its volume only follows from that of its service, so that nobody has chosen it.
    fn is_of_image(&self) -> bool {
        let own = format!("{}.", self.spec.id().name().unwrap_or_default());
        matches!(&self.data, Data::Volume(path) if path.name().starts_with(&own))
    }

    fn overlaps(&self, other: &Self) -> bool {
        let (own, other) = (Path::new(&self.path), Path::new(&other.path));
        own.starts_with(other) || other.starts_with(own)
    }
}

/// The apps and jobs that a planned change concerns.
pub(crate) fn pairs<'a>(intents: &'a [Intent], project: &'a ProjectChange) -> Vec<Pair<'a>> {
    let apps = intents.iter().map(|Intent { original, target, .. }| {
        (original.as_ref().map(|old| &old.spec), target.as_ref().map(|new| &new.spec))
    });
    let jobs = project.jobs.values().map(|job| {
        (job.before.as_ref().map(|old| old.spec()), job.after.as_ref().map(|new| new.spec()))
    });
    apps.chain(jobs).collect()
}

impl Snapshot {
    /// What these changes would leave behind, if they were made together.
    pub fn left_behind(&self, changes: &[Pair<'_>]) -> Vec<LeftBehind> {
        let mut removed = BTreeMap::<_, Vec<_>>::new();
        for old in changes.iter().filter_map(|(old, new)| old.filter(|_| new.is_none())) {
            for place in self.places(old) {
                removed.entry((old.id().parent(), place.path.clone())).or_default().push(place);
            }
        }
        let (mut unused, mut found) = (None, Vec::new());
        for &(old, new) in changes {
            let before = old.map(|old| self.places(old)).unwrap_or_default();
            let after = new.map(|new| self.places(new)).unwrap_or_default();
            let has = |places: &[Place<'_>], data: &Data| places.iter().any(|it| it.data == *data);
            for fresh in after.iter().filter(|it| !has(&before, &it.data) && self.is_new(&it.data))
            {
                let group = fresh.spec.id().parent();
                let sources = if old.is_some() {
                    let dropped = before.iter().filter(|it| !has(&after, &it.data));
                    Vec::from_iter(dropped.filter(|it| it.overlaps(fresh)).cloned())
                } else if let Some(places) = removed.get(&(group, fresh.path.clone())) {
                    places.clone()
                } else {
                    self.in_removed_projects(
                        fresh,
                        unused.get_or_insert_with(|| self.unused_volumes()),
                    )
                };
                found.extend(sources.into_iter().map(|source| (source, fresh.clone())));
            }
        }
        found.retain(|(source, fresh)| self.has_data(&source.data) && self.matters(source, fresh));
        if found.is_empty() { Vec::new() } else { self.judge(&found, changes) }
    }

    /// Decides which of the data in `found` can go to its new place.
    fn judge(&self, found: &[(Place<'_>, Place<'_>)], changes: &[Pair<'_>]) -> Vec<LeftBehind> {
        let specs = changes.iter().flat_map(|(old, new)| old.iter().chain(new));
        let changed = BTreeSet::from_iter(specs.map(|spec| spec.id()));
        let targets = changes.iter().filter_map(|(_, new)| *new).flat_map(|new| self.places(new));
        let mounted = BTreeSet::from_iter(targets.map(|place| place.data));
        let stays_in_use = |data: &Data| {
            let mut users = self.volumes.users_of(&data.owner()).into_iter();
            mounted.contains(data)
                || users.any(|(id, user)| user.definition.is_some() && !changed.contains(id))
        };
        // Several services may share the volume, and then all have to agree.
        let mut partners = BTreeMap::<&Data, BTreeSet<&Data>>::new();
        for (source, fresh) in found {
            partners.entry(&source.data).or_default().insert(&fresh.data);
            partners.entry(&fresh.data).or_default().insert(&source.data);
        }
        let judge = |(source, fresh): &(Place<'_>, Place<'_>)| {
            let rename = Rename { from: source.data.owner(), to: fresh.data.owner() };
            let is_alike = matches!(
                (&source.data, &fresh.data),
                (Data::Volume(_), Data::Volume(_)) | (Data::Persistent(_), Data::Persistent(_))
            );
            let is_possible = is_alike
                && source.path == fresh.path
                && [source, fresh].iter().all(|it| partners[&it.data].len() == 1)
                && !stays_in_use(&source.data)
                && self.volumes.can_rename(&rename);
            let transfer = match (is_possible, self.is_unwritten(&source.data)) {
                (false, true) => return None,
                (false, false) => DataTransfer::Impossible,
                (true, true) => DataTransfer::Automatic,
                _ if self.was_renamed(&rename.to) || is_renamed_service(source, fresh) => {
                    DataTransfer::Automatic
                }
                _ => DataTransfer::OnRequest,
            };
            Some(LeftBehind {
                app: fresh.spec.id().clone(),
                path: fresh.path.clone(),
                rename,
                transfer,
            })
        };
        found.iter().filter_map(judge).collect()
    }

    /// Whether some change that can still be rolled back has given the data of `owner` another name.
    pub(crate) fn was_renamed(&self, owner: &Owner) -> bool {
        let mut renames = self.changes.values().flat_map(|change| &change.project.renames);
        renames.any(|rename| rename.from == *owner)
    }

    fn places<'a>(&self, spec: &'a RunSpec) -> Vec<Place<'a>> {
        let id = spec.id();
        let mounted = spec.volumes().filter_map(|volume| {
            let (data, tree) = match &volume.storage {
                Storage::Named(mount) => {
                    (Data::Volume(self.volumes.owner_of(id, mount)?.path()?.clone()), mount.tree)
                }
                Storage::Copy(copy) => (Data::Copies(id.clone(), copy.name.clone()), copy.tree),
                Storage::Host(_)
                | Storage::Persistent(_)
                | Storage::External(_)
                | Storage::Files(_) => return None,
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

    /// Whether a program would start empty on it. A volume that a person has created is meant to be as it is.
    fn is_new(&self, data: &Data) -> bool {
        match data {
            Data::Volume(path) => {
                self.volumes.held_by(path).is_none() && !self.volumes.requested.contains_key(path)
            }
            Data::Persistent(app) => self.volumes.held_by(app).is_none(),
            Data::Copies(..) => true,
        }
    }

    fn has_data(&self, data: &Data) -> bool {
        match data {
            Data::Volume(_) | Data::Persistent(_) => {
                self.volumes.of(data.owner()).any(|set| set.is_held() && set.incarnation > 0)
            }
            Data::Copies(app, _) => self.content.copies.contains_key(app),
        }
    }

    /// A folder without known writes may have got its first since its agent's last report. So it comes along to another
    /// folder of its project, where it follows the new files if it has none.
    fn matters(&self, source: &Place<'_>, fresh: &Place<'_>) -> bool {
        !self.is_unwritten(&source.data)
            || (fresh.is_folder && source.spec.id().parent() == fresh.spec.id().parent())
    }

    fn is_unwritten(&self, data: &Data) -> bool {
        let Data::Volume(path) = data else { return false };
        self.volumes.held_by(path).is_some_and(|set| {
            set.volumes.iter().all(|volume| self.content.is_unwritten(&set.agent, &volume.id))
        })
    }

    /// The groups of the named volumes that nothing mounts, by the volumes' names.
    fn unused_volumes(&self) -> BTreeMap<&str, Vec<&PathId>> {
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for owner in self.volumes.sets.keys() {
            let is_unused =
                || self.volumes.users_of(owner).iter().all(|(_, it)| it.definition.is_none());
            if let Some(path) = owner.path().filter(|_| is_unused()) {
                all.entry(path.name()).or_default().push(path.group());
            }
        }
        all
    }

    /// The same place of the same service in the projects that have been taken down beside this new one.
    fn in_removed_projects<'a>(
        &'a self,
        fresh: &Place<'_>,
        unused: &BTreeMap<&str, Vec<&PathId>>,
    ) -> Vec<Place<'a>> {
        let Data::Volume(path) = &fresh.data else { return Vec::new() };
        let is_empty = |group: &PathId| self.tree.apps_within(group).next().is_none();
        let groups = unused.get(path.name()).into_iter().flatten().filter(|group| {
            group.parent() == path.group().parent() && is_empty(group) && is_empty(path.group())
        });
        let services = groups.filter_map(|group| {
            let id = PathId::resolve(fresh.spec.id().name()?, group).ok()?;
            let version = self.changes.values().rev().find_map(|it| it.apps.get(&id)?.before)?;
            Some(&self.version_of(&id, version)?.spec)
        });
        let places =
            services.filter(|old| runs_the_same(old, fresh.spec)).flat_map(|old| self.places(old));
        places.filter(|place| place.path == fresh.path).collect()
    }
}

fn is_renamed_service(source: &Place<'_>, fresh: &Place<'_>) -> bool {
    source.is_of_image()
        && fresh.is_of_image()
        && source.spec.id().parent() == fresh.spec.id().parent()
        && image_of(source.spec) == image_of(fresh.spec)
}

fn runs_the_same(old: &RunSpec, new: &RunSpec) -> bool {
    image_of(old) == image_of(new) && old.workload().command == new.workload().command
}

/// The last part of the image's name, with its tag. That of a built image begins with its group.
fn image_of(spec: &RunSpec) -> Option<&str> {
    Digest::split(&spec.workload().image()?.image).0.rsplit('/').next()
}
