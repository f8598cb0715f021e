//! Who mounts which volume by name, and which volumes that links.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{AgentId, AppId, PathId, VolumePath};
use run_spec::{Disk, Folder, Mount, Persistent, RunSpec, VersionedRunSpec};

use crate::{Attachment, Inventory, Lifecycle, Own, Owner, Presence, Replicas, VolumeSet};

/// An app, a pod or a job with mounts; or one instance with volumes of its own.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct User {
    /// `None` while the tasks of a destroyed app end.
    pub definition: Option<Arc<VersionedRunSpec>>,
    /// The earlier definitions with which tasks still run, or may start.
    pub earlier: Vec<Arc<VersionedRunSpec>>,
    pub is_job: bool,
    /// The paths in its container at which a launch may change files although a program has written there.
    pub synced: BTreeSet<String>,
    /// How many tasks wait to be launched.
    pub waiting: usize,
    pub tasks: Vec<(AgentId, Presence)>,
    pub replicas: Replicas,
    /// Only this core sets it.
    pub own: Option<Own>,
    /// The volumes that it uses through paths of its machine. Only this core sets them.
    pub host_paths: Vec<Mount>,
}

impl User {
    pub(crate) fn mounts(&self) -> impl Iterator<Item = &Mount> {
        self.mounts_by_name().chain(&self.host_paths)
    }

    fn mounts_by_name(&self) -> impl Iterator<Item = &Mount> {
        let named = self.specs().filter(|_| self.own.is_none()).flat_map(RunSpec::mounts);
        named.chain(self.own.iter().flat_map(|it| &it.mounts))
    }

    /// For an app, whether it names volumes that all its instances share.
    pub fn has_mounts(&self) -> bool {
        self.mounts_by_name().next().is_some()
    }

    pub(crate) fn tasks_on(&self, agent: &AgentId) -> impl Iterator<Item = Presence> {
        self.tasks.iter().filter(move |(at, _)| at == agent).map(|(_, it)| *it)
    }

    /// The named volumes into which its next launch brings other files than one of `old` would have.
    pub(crate) fn newly_synced(&self, old: &Self) -> Vec<VolumePath> {
        let (Some(new), Some(old)) = (&self.definition, &old.definition) else { return Vec::new() };
        let synced = Folder::all_of(&new.spec).filter(|it| self.synced.contains(it.container_path));
        let changed = synced.filter(|new| {
            Folder::all_of(&old.spec).all(|it| (&it.folder, it.tree) != (&new.folder, new.tree))
        });
        let path = |folder| match (folder, self.number()) {
            (Folder::Volume(path), None) => Some(path),
            (Folder::Copies(app, name), Some(number)) => {
                VolumePath::of_instance(&app, number, &name)
            }
            (Folder::Volume(_), Some(_)) | (Folder::Copies(..), None) => None,
        };
        changed.filter_map(|it| path(it.folder)).collect()
    }

    /// Whether it needs its volumes now.
    pub(crate) fn is_active(&self) -> bool {
        self.definition.is_some() && (self.waiting > 0 || !self.tasks.is_empty())
    }
}

impl Inventory {
    /// What `mount` names in a definition of `user`.
    pub fn owner_of(&self, user: &AppId, mount: &Mount) -> Option<Owner> {
        let app = mount.app(user).filter(|it| !self.is_alias(it));
        app.map(Owner::App).or_else(|| mount.path(user).map(Owner::Name))
    }

    /// Whether the volumes that `app` is said to have are named ones.
    pub fn is_alias(&self, app: &AppId) -> bool {
        self.internal.aliases.contains(app) && self.held_by(app).is_none()
    }

    /// What the mounts of `spec` name.
    pub fn named_in(&self, spec: &RunSpec) -> BTreeSet<Owner> {
        spec.mounts().filter_map(|it| self.owner_of(spec.id(), it)).collect()
    }

    /// The present sets of those, as far as they have been made.
    pub fn sets_named_in(&self, spec: &RunSpec) -> Vec<&Arc<VolumeSet>> {
        self.named_in(spec).into_iter().filter_map(|it| self.held_by(it)).collect()
    }

    /// What any task of `user` mounts.
    pub fn used_by(&self, user: &AppId) -> BTreeSet<Owner> {
        let mounts = self
            .users
            .get(user)
            .into_iter()
            .chain(self.instances_of(user))
            .flat_map(|it| it.mounts());
        mounts.filter_map(|it| self.owner_of(user, it)).collect()
    }

    /// The sets that `app` holds or mounts.
    pub fn data_of(&self, app: &AppId) -> Vec<&Arc<VolumeSet>> {
        let mounted = self.used_by(app).into_iter().filter_map(|it| self.held_by(it));
        self.of(app).filter(|it| it.is_held()).chain(mounted).collect()
    }

    /// The users of what `owner` holds, in the order of their ids. The instance that has it as its own comes last.
    pub fn users_of(&self, owner: &Owner) -> Vec<(&AppId, &Arc<User>)> {
        let paths = match owner {
            _ if self.users.is_empty() => Vec::new(),
            Owner::Name(path) => vec![path.clone()],
            Owner::App(app) => {
                let volumes =
                    self.of(app).find(|it| it.is_held()).into_iter().flat_map(|it| &it.volumes);
                volumes.filter_map(|it| VolumePath::new(app.parent()?, &it.name).ok()).collect()
            }
        };
        let ids = BTreeSet::from_iter(
            paths.iter().filter_map(|it| self.internal.by_name.get(it)).flatten(),
        );
        let users = ids.into_iter().filter_map(|it| self.users.get_key_value(it));
        users
            .filter(|(id, it)| it.mounts().any(|it| self.owner_of(id, it).as_ref() == Some(owner)))
            .chain(owner.path().and_then(|it| self.instance_user(it)))
            .collect()
    }

    /// The app under which a volume is shown: for a named one an app that writes to it, or else its group.
    pub fn shown_under<'a>(&'a self, owner: &'a Owner) -> &'a AppId {
        let Owner::Name(path) = owner else { return owner.place() };
        let rank = |spec: &RunSpec| {
            let mut writable = spec.volumes().filter(|it| it.is_writable).map(|it| &it.storage);
            let writes = writable
                .any(|it| matches!(it, run_spec::Storage::Named(it) if it.name == path.name()));
            let writes = writes
                || self.host_volume(path).is_some_and(|it| it.folder.writers.contains(spec.id()));
            (!spec.mounts_by_name(path.name()), !writes)
        };
        let users = self.users_of(owner).into_iter();
        let apps =
            users.filter(|(id, it)| !it.is_job && id.parent().as_ref() == Some(path.group()));
        let ranked = apps.filter_map(|(id, it)| Some((rank(&it.definition.as_ref()?.spec), id)));
        ranked.min().map_or(path.group(), |(_, id)| id)
    }

    /// `owner`, and all named volumes that have to be on its agent.
    pub fn linked(&self, owner: &Owner) -> BTreeSet<Owner> {
        let (mut found, mut seen) = (BTreeSet::from([owner.clone()]), BTreeSet::new());
        let mut open = Vec::from_iter(owner.is_name().then(|| owner.clone()));
        while let Some(next) = open.pop() {
            for (id, user) in self.users_of(&next) {
                // The instances of an app run together if they share any volume.
                let whole = self.users.get(id).filter(|it| it.mounts().next().is_some());
                let mounted = match whole {
                    _ if !seen.insert((id, user.number().filter(|_| whole.is_none()))) => continue,
                    Some(_) => self.used_by(id),
                    None => user.mounts().filter_map(|it| self.owner_of(id, it)).collect(),
                };
                open.extend(
                    mounted.into_iter().filter(|it| it.is_name() && found.insert(it.clone())),
                );
            }
        }
        found
    }

    /// The present sets of the other volumes that are linked with `owner`.
    pub fn linked_sets(&self, owner: &Owner) -> Vec<Arc<VolumeSet>> {
        let others = self.linked(owner).into_iter().filter(|it| it != owner);
        others.filter_map(|it| self.held_by(it).cloned()).collect()
    }

    /// Those of them that are on the agent of `set`.
    pub fn neighbours(&self, set: &VolumeSet) -> Vec<Arc<VolumeSet>> {
        let mut all = self.linked_sets(&set.owner);
        all.retain(|it| set.is_held() && it.agent == set.agent);
        all
    }

    /// The disk that a person or a definition has asked for. The largest size counts.
    pub fn demand(&self, path: &VolumePath) -> Option<Persistent> {
        let definitions =
            self.users_of(&path.into()).into_iter().flat_map(|(_, it)| &it.definition);
        // A user in another group may have a volume of the same name there.
        let own = definitions.filter(|it| it.spec.id().parent().as_ref() == Some(path.group()));
        let of_instance = self.instance_user(path).into_iter().flat_map(|(_, it)| it.mounts());
        let mounts = own
            .flat_map(|it| it.spec.mounts())
            .chain(of_instance)
            .filter(|it| it.name == path.name());
        let largest = mounts.filter_map(|it| it.demand.as_ref()).max_by_key(|it| it.size);
        let size = largest.map(|it| it.size).max(self.requested.get(path).map(|it| it.size))?;
        let (disk, constraints) =
            largest.map_or((Disk::Root, Vec::new()), |it| (it.disk, it.constraints.clone()));
        Some(Persistent { size, disk, constraints })
    }

    /// Whether a named volume has been made, or will be when it is needed.
    pub fn has_name(&self, path: &VolumePath) -> bool {
        self.held_by(path).is_some() || self.demand(path).is_some()
    }

    /// The named volumes that have been made or will be, and those of `group` that are only kept.
    pub fn names_for(&self, group: &PathId) -> Vec<VolumePath> {
        let sets = self.all().filter(|it| {
            it.is_held()
                || (it.owner.place() == group
                    && !matches!(it.lifecycle, Lifecycle::Deleting { .. }))
        });
        let made = sets.filter(|it| it.folder.is_none()).filter_map(|it| it.owner.path());
        let unplaced =
            self.unplaced().map(|(it, _)| it).filter(|it| self.host_volume(it).is_none());
        made.chain(unplaced).cloned().collect()
    }

    /// Whether a volume has to outlast the projects within `group`: something else mounts it, or they call it external.
    pub fn outlasts(&self, path: &VolumePath, group: &PathId) -> bool {
        let id = path.to_string();
        self.users_of(&path.into()).iter().any(|(user, it)| {
            let is_external =
                it.mounts().any(|it| it.name == id) && user.parent().as_ref() == Some(path.group());
            is_external || !user.is_within(group)
        })
    }

    /// The named volumes that have no agent yet, with their sizes.
    pub fn unplaced(&self) -> impl Iterator<Item = (&VolumePath, u32)> {
        let paths = BTreeSet::from_iter(self.requested.keys().chain(self.internal.by_name.keys()));
        paths
            .into_iter()
            .filter(|it| self.held_by(*it).is_none())
            .filter_map(|it| Some((it, self.demand(it)?.size)))
    }

    /// Whether a task waits to start on `set`.
    pub(crate) fn is_awaited(&self, set: &VolumeSet) -> bool {
        self.internal.attachments.get(&set.instance).is_some_and(|it| it.waits_for_launch())
            || (set.is_held() && self.users_of(&set.owner).iter().any(|(_, it)| it.waiting > 0))
    }

    pub(crate) fn attachment_of_users(&self, set: &VolumeSet) -> Option<Attachment> {
        let users = set.is_held().then(|| self.users_of(&set.owner))?;
        let task = users.iter().flat_map(|(_, it)| it.tasks_on(&set.agent)).max();
        let waiting = users.iter().any(|(_, it)| it.waiting > 0).then_some(Presence::Absent);
        Some(Attachment {
            is_wanted: users.iter().any(|(_, it)| it.is_active()),
            task: task.or(waiting)?,
        })
    }
}
