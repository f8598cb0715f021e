//! Finds the places at which a change would start a program empty or on older data, although its own still exists.
//!
//! Data is found by its name, so this happens when a service, a project, a volume or a folder gets another, and when
//! constraints rule out the machine of a path. What stays the same in each of these cases is the path in the container.

mod places;
mod sources;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use model::content::Digest;
use model::{AgentId, AppId, PathId, VolumeId, VolumePath};
use run_spec::RunSpec;
use wire::volumes::{self as json, DataTransfer, Obstacle};

use self::places::{Data, Place};
use self::sources::Sources;
use crate::{Inventory, Owner, Rename, VolumeRefusal};

/// What the scheduler knows of the apps, their past and their folders.
pub trait Apps {
    /// Whether `group` has no apps.
    fn is_vacant(&self, group: &PathId) -> bool;
    /// The last definitions of the apps that are gone.
    fn departed(&self) -> BTreeMap<&AppId, &RunSpec>;
    /// The stored definitions of `app`, also those from before it was taken down.
    fn versions(&self, app: &AppId) -> Vec<&RunSpec>;
    /// Those of the changes that can still be rolled back.
    fn renames(&self) -> Vec<&Rename>;
    /// Whether agents have folders of its instances that have yet to become volumes.
    fn awaits_adoption(&self, app: &AppId) -> bool;
    fn is_unwritten(&self, agent: &AgentId, volume: &VolumeId) -> bool;
}

/// Compares changes with the data that exists.
#[derive(Clone, Copy)]
pub struct Finder<'a> {
    pub volumes: &'a Inventory,
    pub apps: &'a dyn Apps,
}

impl fmt::Debug for Finder<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Finder").finish_non_exhaustive()
    }
}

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

impl Finder<'_> {
    /// The renames that go with `changes`. Without a choice, data only returns to a name that it has had, or goes back with a
    /// rollback: that, or an earlier version through `/v2`, would otherwise start empty.
    ///
    /// # Errors
    /// If a `chosen` rename, or one that a rollback needs, cannot be made now.
    pub fn renames(
        &self,
        chosen: Option<&[Rename]>,
        changes: &[Pair<'_>],
        is_rollback: bool,
    ) -> Result<Vec<Rename>, VolumeRefusal> {
        let refusal =
            |Rename { from, to }: &Rename| VolumeRefusal::NotRenamed(from.clone(), to.clone());
        if let Some(chosen) = chosen {
            let outdated = chosen.iter().find(|rename| !self.volumes.can_rename(rename));
            return outdated.map_or_else(|| Ok(chosen.to_vec()), |rename| Err(refusal(rename)));
        }
        let mut targets = changes.iter().filter_map(|(_, new)| *new);
        if !targets.any(|new| {
            new.has_mounts() || new.has_own_copies() || new.is_resident() || new.follows_paths()
        }) || (self.apps.renames().is_empty() && !is_rollback)
        {
            return Ok(Vec::new());
        }
        let mut returns = BTreeSet::new();
        for data in self.left_behind(changes) {
            // A change that has found no data has renamed none, and the data has come since.
            let was_renamed = self.was_renamed(&data.rename.to);
            if !matches!(data.transfer, DataTransfer::Impossible(_))
                && is_within_one_group(&data.rename)
                && (was_renamed || is_rollback)
            {
                returns.insert(data.rename);
            } else if data.transfer == DataTransfer::Impossible(Obstacle::Occupied) {
                // A failed deployment must get back to the data that it has left. A person's rollback asks first.
            } else if was_renamed && is_rollback {
                return Err(refusal(&data.rename));
            } else if is_rollback && self.leaves_path_for_nothing(&data) {
                return Err(VolumeRefusal::RollbackLeavesPath(data.app, data.rename.from));
            }
        }
        Ok(Vec::from_iter(returns))
    }

    /// A rollback may return to the data that its app had before, but not start it on a place that has none, as after a move.
    fn leaves_path_for_nothing(&self, data: &LeftBehind) -> bool {
        data.transfer == DataTransfer::Impossible(Obstacle::HostPath)
            && self.volumes.held_by(&data.rename.to).is_none()
            && self.volumes.own_sets(&data.app).is_empty()
    }

    /// What these changes would leave behind, if they were made together.
    pub fn left_behind(&self, changes: &[Pair<'_>]) -> Vec<LeftBehind> {
        let (sources, mut found) = (Sources::new(self, changes), Vec::new());
        let mut all = Vec::new();
        for (old, new) in changes.iter().filter_map(|&(old, new)| Some((old, new?))) {
            let (before, after) =
                (old.map(|old| self.places(old)).unwrap_or_default(), self.places(new));
            all.extend(old.into_iter().flat_map(|old| self.left_in_containers(old, new, &after)));
            for fresh in after.iter().filter(|place| !has(&before, &place.data)) {
                if self.is_new(&fresh.data) || self.was_mounted(fresh) {
                    let all = sources.of(fresh, old, &after);
                    found.extend(all.into_iter().map(|source| (source, fresh.clone())));
                } else {
                    // No volume that exists has got what was written to a path of the machine.
                    let paths =
                        before.iter().filter(|it| it.data.is_of_machine() && it.overlaps(fresh));
                    let dropped = paths.filter(|it| !has(&after, &it.data));
                    found.extend(dropped.map(|source| (source.clone(), fresh.clone())));
                }
            }
        }
        found.retain(|(source, fresh)| {
            source.data != fresh.data
                && self.has_data(&source.data)
                && self.matters(source, fresh)
                && !self.is_same_folder(source, fresh)
        });
        if !found.is_empty() {
            all.extend(self.judge(&found, changes));
        }
        all
    }

    /// `/v2` can take an app off the volumes for its image's `VOLUME`s. Its containers have newer data from then on.
    fn left_in_containers(
        &self,
        old: &RunSpec,
        new: &RunSpec,
        places: &[Place<'_>],
    ) -> Vec<LeftBehind> {
        let returning = new.image_volumes_since(old);
        let is_older = |place: &&Place<'_>| {
            returning.iter().any(|it| it.container_path == place.path) && self.has_data(&place.data)
        };
        let left = |place: &Place<'_>| LeftBehind {
            app: new.id().clone(),
            path: place.path.clone(),
            rename: Rename { from: old.id().into(), to: place.data.owner() },
            transfer: DataTransfer::Impossible(Obstacle::Occupied),
        };
        places.iter().filter(is_older).map(left).collect()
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
        let judge = |source: &Place<'_>, fresh: &Place<'_>, rename: Option<Rename>| {
            let is_possible = rename.is_some();
            let rename = rename
                .unwrap_or_else(|| Rename { from: source.data.owner(), to: fresh.data.owner() });
            let is_adopting =
                matches!(&source.data, Data::Copies(app, _) if self.apps.awaits_adoption(app));
            let obstacle = [
                (matches!(fresh.data, Data::Files(..)), Obstacle::ReadOnly),
                (source.data.is_of_machine() || fresh.data.is_of_machine(), Obstacle::HostPath),
                (is_adopting, Obstacle::Busy),
                (!is_possible, Obstacle::OwnCopies),
                (source.path != fresh.path, Obstacle::OtherPath),
                (
                    [source, fresh].iter().any(|place| partners[&place.data].len() > 1),
                    Obstacle::Ambiguous,
                ),
                (stays_in_use(&source.data), Obstacle::StillMounted),
                (
                    !self.is_new(&fresh.data) || self.volumes.held_by(&rename.to).is_some(),
                    Obstacle::Occupied,
                ),
                (!self.volumes.can_rename(&rename), Obstacle::Busy),
            ];
            let obstacle =
                obstacle.into_iter().find_map(|(applies, obstacle)| applies.then_some(obstacle));
            // A service that has left its running project earlier may have nothing to do with a new one.
            let has_just_left = changed.contains(source.spec.id())
                || source.spec.id().parent().is_some_and(|group| self.apps.is_vacant(&group));
            let is_evident = is_within_one_group(&rename)
                && (self.was_renamed(&rename.to)
                    || (source.spec.id(), source.data.name())
                        == (fresh.spec.id(), fresh.data.name())
                    || (has_just_left && is_renamed_service(source, fresh)));
            let transfer = match (obstacle, self.is_unwritten(&source.data)) {
                // The first write may be newer than the agent's last report, and would give way to older ones.
                (Some(Obstacle::Occupied), true) if !self.is_unwritten(&fresh.data) => {
                    DataTransfer::Impossible(Obstacle::Occupied)
                }
                (Some(_), true) => return None,
                (Some(obstacle), false) => DataTransfer::Impossible(obstacle),
                (None, is_unwritten) if is_unwritten || is_evident => DataTransfer::Automatic,
                (None, _) => DataTransfer::OnRequest,
            };
            Some(LeftBehind {
                app: fresh.spec.id().clone(),
                path: fresh.path.clone(),
                rename,
                transfer,
            })
        };
        let mut all = Vec::new();
        for (source, fresh) in found {
            let renames = self.renames_between(source, fresh);
            let none = renames.is_empty().then_some(None);
            all.extend(
                renames.into_iter().map(Some).chain(none).filter_map(|it| judge(source, fresh, it)),
            );
        }
        all
    }

    /// What would bring all data of `source` to `fresh`; nothing if that cannot be done. Between one volume for all and one
    /// for each instance, the data is that of the first instance.
    fn renames_between(&self, source: &Place<'_>, fresh: &Place<'_>) -> Vec<Rename> {
        let own =
            |app, number, name: &str| VolumePath::of_instance(app, number, name).map(Owner::Name);
        let (from, to) = (source.data.owner(), fresh.data.owner());
        match (&source.data, &fresh.data) {
            (Data::Volume(_), Data::Volume(_)) | (Data::Persistent(_), Data::Persistent(_)) => {
                vec![Rename { from, to }]
            }
            (Data::Volume(_), Data::Copies(app, name)) => {
                Vec::from_iter(own(app, 1, name).map(|to| Rename { from, to }))
            }
            (Data::Copies(old, old_name), Data::Copies(app, name)) => {
                let sets = self.volumes.own_sets_named(old, old_name).into_iter();
                sets.filter_map(|(number, set)| {
                    Some(Rename { from: set.owner.clone(), to: own(app, number, name)? })
                })
                .collect()
            }
            (Data::Copies(app, name), Data::Volume(_)) => {
                let (first, others): (Vec<_>, Vec<_>) =
                    self.volumes.own_sets_named(app, name).into_iter().partition(|it| it.0 == 1);
                let is_alone = fresh.spec.instances() <= 1
                    || !others.iter().any(|(_, set)| self.is_written(set));
                Vec::from_iter(
                    first
                        .first()
                        .filter(|_| is_alone)
                        .map(|(_, set)| Rename { from: set.owner.clone(), to }),
                )
            }
            _ => Vec::new(),
        }
    }

    /// Whether some change that can still be rolled back has given the data of `owner` another name.
    fn was_renamed(&self, owner: &Owner) -> bool {
        self.apps.renames().iter().any(|rename| rename.from == *owner)
    }

    /// Whether its app has had this data earlier, so that it is older than what the app has had since.
    fn was_mounted(&self, place: &Place<'_>) -> bool {
        let mut earlier = self.apps.versions(place.spec.id()).into_iter().rev();
        earlier.any(|old| has(&self.places(old), &place.data))
    }

    /// A folder without known writes may have got its first since its agent's last report. So it comes along to another
    /// folder of its project, where it follows the new files if it has none.
    fn matters(&self, source: &Place<'_>, fresh: &Place<'_>) -> bool {
        !self.is_unwritten(&source.data)
            || (fresh.is_folder && group_of(&source.data.owner()) == group_of(&fresh.data.owner()))
    }
}

fn has(places: &[Place<'_>], data: &Data) -> bool {
    places.iter().any(|place| place.data == *data)
}

/// Data changes its group only on request, since another group may have other deployers.
fn is_within_one_group(Rename { from, to }: &Rename) -> bool {
    group_of(from) == group_of(to)
}

fn group_of(owner: &Owner) -> Option<PathId> {
    owner.app().map_or_else(|| Some(owner.place().clone()), PathId::parent)
}

fn is_renamed_service(source: &Place<'_>, fresh: &Place<'_>) -> bool {
    source.is_of_image() && fresh.is_of_image() && has_same_image(source.spec, fresh.spec)
}

/// An image that a deploy has uploaded has the name of its service, so its digest counts too.
fn has_same_image(old: &RunSpec, new: &RunSpec) -> bool {
    let digest = |spec: &RunSpec| Digest::split(&spec.workload().image()?.image).1;
    image_of(old) == image_of(new) || digest(old).is_some_and(|it| digest(new) == Some(it))
}

/// The last part of the image's name, with its tag. That of a built image begins with its group.
fn image_of(spec: &RunSpec) -> Option<&str> {
    Digest::split(&spec.workload().image()?.image).0.rsplit('/').next()
}
