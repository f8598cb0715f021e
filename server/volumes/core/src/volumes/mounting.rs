//! Follows the users of volumes, and says when a task of one may start.
//!
//! **Invariant:** no user starts while a transfer has halted one of its volumes, and those that run are killed then. The
//! agent copies the rest only after every container with the volume has ended, so no write is left behind.

use std::collections::BTreeSet;
use std::sync::Arc;

use matching::Mounted;
use model::{AgentId, AppId, Scalar, TaskId, VolumePath};
use run_spec::{Mount, RunSpec};

use crate::parts::app_of_task;
use crate::volumes::handlers::{UserHandler, View};
use crate::{Context, LocalVolume, Presence, User, VolumeSet, own};

impl UserHandler<'_> {
    /// See [`crate::Volumes::note_user`].
    pub(super) fn note_user(&mut self, id: &AppId, user: User) {
        let user = User { host_paths: self.affinities.host_paths_of(id), ..user };
        let old = self.inventory.users.get(id).cloned().unwrap_or_default();
        let is_redefined = (&old.definition, &old.earlier, &old.synced)
            != (&user.definition, &user.earlier, &user.synced);
        self.note_instances(id, &user, is_redefined);
        if old.replicas.awaits_adoption != user.replicas.awaits_adoption {
            self.pending.names.extend(self.inventory.own_paths(id));
        }
        if *old != user {
            self.change_user(id, &old, user);
        }
    }

    pub(super) fn change_user(&mut self, id: &AppId, old: &User, user: User) {
        for mount in user.mounts() {
            let is_named_there = |app: &AppId| {
                self.apps.get(app).is_some_and(|it| it.spec.mounts_by_name(&mount.name))
            };
            if let Some(app) = mount.app(id).filter(is_named_there) {
                self.store().put_alias(&app);
            }
        }
        let mounts = old.mounts().chain(user.mounts());
        let owners = BTreeSet::from_iter(mounts.filter_map(|it| self.inventory.owner_of(id, it)));
        let sets = owners.iter().filter_map(|it| self.inventory.held_by(it).cloned());
        let sets = Vec::from_iter(sets.map(|it| (self.inventory.has_task(&it), it)));
        let is_new_wait = user.waiting > old.waiting
            || (user.waiting > 0
                && (&user.definition, &user.host_paths) != (&old.definition, &old.host_paths));
        let has_lost_task = user.tasks.len() < old.tasks.len();
        if has_lost_task && self.view().has_renamed_volume(id, old) {
            self.cx.want_offers();
        }
        // To a new leader every user is new, which does not count as adding a mount.
        let present = user
            .definition
            .iter()
            .filter(|_| old.definition.is_some() && user.own.is_none())
            .flat_map(|it| it.spec.mounts());
        let added = present.filter(|new| old.mounts().all(|it| it.name != new.name));
        let added = Vec::from_iter(added.filter_map(|it| self.inventory.owner_of(id, it)));
        let synced = user.newly_synced(old);
        match user.number() {
            Some(number) => self.index_instance(id, number, user),
            None => self.index_user(id, old, user),
        }
        self.pending.names.extend(owners.iter().filter_map(|it| it.path().cloned()));
        for (had_task, set) in sets {
            self.copying.wake(set.label.clone());
            if is_new_wait {
                self.inspections.request(self.copying, self.cx.now, &set.agent, Some(&set.label));
            }
            if has_lost_task && self.inventory.is_awaited(&set) {
                self.cx.want_offers();
            }
            if has_lost_task && set.owner.is_name() && set.footprint != [Scalar::ZERO; 3] {
                // What was reserved for the task from before the conversion can be given back.
                self.pending.scan_offers(self.cx);
            }
            if !had_task && self.inventory.has_task(&set) {
                self.store()
                    .put(VolumeSet { incarnation: set.incarnation + 1, ..VolumeSet::clone(&set) });
            }
        }
        added.iter().for_each(|it| self.store().protect_like_linked(it));
        synced.iter().for_each(|it| self.snapshots().save_before_sync(it));
    }

    fn index_user(&mut self, id: &AppId, old: &User, new: User) {
        let by_name = &mut self.inventory.internal.by_name;
        for path in old.mounts().filter_map(|it| it.path(id)) {
            if by_name.get_mut(&path).is_some_and(|it| it.remove(id).is_some() && it.is_empty()) {
                by_name.remove(&path);
            }
        }
        for path in new.mounts().filter_map(|it| it.path(id)) {
            by_name.entry(path).or_default().insert(id.clone());
        }
        self.apps.ending.note_user(id, new.definition.is_none() && !new.tasks.is_empty());
        if new.has_mounts() || new.specs().any(|it| it.has_own_copies() || it.follows_paths()) {
            self.inventory.users.insert(id.clone(), Arc::new(new));
        } else {
            self.inventory.users.remove(id);
        }
    }

    /// See [`crate::Volumes::note_stray`].
    pub(super) fn note_stray(&mut self, task: &TaskId, agent: Option<&AgentId>) {
        if let Some(agent) = agent {
            self.apps.ending.add_stray(task, agent);
        } else if self
            .apps
            .ending
            .remove_stray(task)
            .is_some_and(|it| !self.view().awaiting(&it).is_empty() || self.has_host_affinity(task))
        {
            self.cx.want_offers();
        }
    }

    fn has_host_affinity(&self, task: &TaskId) -> bool {
        app_of_task(task).is_some_and(|it| self.inventory.tied_host(&it).is_some())
    }
}

impl View<'_> {
    /// See [`crate::Volumes::mounted_for`].
    pub(super) fn mounted_for(
        &self,
        cx: &Context,
        spec: &RunSpec,
        number: Option<u32>,
        agent: &AgentId,
    ) -> Option<Mounted> {
        let volume = |name: String, mount: &Mount| {
            let set = self.inventory.held_by(self.inventory.owner_of(spec.id(), mount)?)?;
            let path = set.owner.path();
            let is_usable = set.agent == *agent
                && set.folder.is_none()
                && set.is_mountable()
                && self.is_ready(cx, set)
                && !self.has_predecessor(spec, set);
            let found = set
                .volume(path.map_or(mount.name.as_str(), VolumePath::name))
                .filter(|_| is_usable)?;
            // The volumes of two groups can have one name, so each goes by what the definition calls it.
            Some(LocalVolume { name, ..found.clone() })
        };
        let mut volumes: Vec<_> =
            spec.mounts().map(|it| volume(it.name.clone(), it)).collect::<Option<_>>()?;
        if spec.has_own_copies() {
            for (key, mount) in own::mounts_of(spec.id(), spec, number?) {
                volumes.push(volume(key, &mount)?);
            }
        }
        (!volumes.is_empty()).then(|| Mounted { agent: agent.clone(), volumes })
    }

    /// Whether a task is still ending that a new one of `spec` may be meant to replace. Two databases on one folder would
    /// damage it. An app that starts first may have a successor for each, and its agent looks for writes.
    fn has_predecessor(&self, spec: &RunSpec, set: &VolumeSet) -> bool {
        let is_in_the_way = |(id, user): &(&AppId, &Arc<User>)| {
            let alive = user.tasks_on(&set.agent).filter(|it| *it != Presence::Unreachable).count();
            alive > 0
                && user.definition.as_ref().is_none_or(|it| {
                    let most = if user.own.is_some() {
                        1
                    } else {
                        let overlaps = user
                            .earlier
                            .iter()
                            .all(|old| spec.starts_first_after(&old.spec).is_some());
                        it.spec.instances().max(spec.instances())
                            * if overlaps && spec.starts_first().is_some() { 2 } else { 1 }
                    };
                    *id == spec.id() && !user.is_job && alive >= most as usize
                })
        };
        let had_old_name = |(id, user): (&AppId, &Arc<User>)| {
            self.inventory.instances_of(id).chain([user]).any(|user| {
                user.tasks_on(&set.agent).any(|task| task != Presence::Unreachable)
                    && self.has_renamed_volume(id, user)
            })
        };
        let mut destroyed = self
            .apps
            .ending
            .destroyed_users()
            .iter()
            .filter_map(|id| self.inventory.users.get_key_value(id));
        self.inventory.users_of(&set.owner).iter().any(is_in_the_way)
            || destroyed.any(had_old_name)
            || self.apps.ending.strays_on(&set.agent).any(|app| app.parent() == spec.id().parent())
    }

    /// Whether a destroyed user has mounted a name that has no volume any more, since that goes by another name now.
    fn has_renamed_volume(&self, id: &AppId, user: &User) -> bool {
        let mut owners = user.mounts().filter_map(|mount| self.inventory.owner_of(id, mount));
        user.definition.is_none() && owners.any(|owner| self.inventory.held_by(owner).is_none())
    }

    /// See [`crate::Volumes::awaiting`].
    pub(super) fn awaiting(&self, agent: &AgentId) -> Vec<AppId> {
        let users = self.users_on(agent).into_iter();
        users.filter(|(_, it)| it.waiting > 0).map(|((id, _), _)| id).collect()
    }
}
