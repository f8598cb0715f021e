//! The rules for definitions that depend on the volumes that exist, and on other definitions.

use std::collections::BTreeSet;

use model::{AppId, Scalar, VolumePath};
use run_spec::RunSpec;
use wire::volumes::Reason;

use crate::{Inventory, Lifecycle, Owner, VolumeRefusal, VolumeSet};

impl Inventory {
    /// Compat: an old file or a rollback may bring the definition that an app had before its volumes got names. Returns
    /// what such a definition means now.
    pub fn converted(&self, spec: &RunSpec) -> Option<RunSpec> {
        self.is_alias(spec.id()).then(|| spec.with_named_volumes())?
    }

    /// Checks definitions that change together, each with the one that it replaces. `after` finds any app as it is then.
    ///
    /// # Errors
    /// If one could not have its volumes.
    pub fn check<'a>(
        &self,
        changes: &[(Option<&RunSpec>, &RunSpec)],
        after: &dyn Fn(&AppId) -> Option<&'a RunSpec>,
        is_rollback: bool,
    ) -> Result<(), VolumeRefusal> {
        let created = changes.iter().flat_map(|(_, new)| {
            new.mounts().filter(|it| it.demand.is_some()).filter_map(|it| it.path(new.id()))
        });
        let created = BTreeSet::from_iter(created);
        for &(old, new) in changes {
            let app = new.id();
            // After a rollback, a volume that has grown stays larger than its definition.
            let least = |name: &str| {
                if is_rollback { Scalar::ZERO } else { self.largest_volume(app, name) }
            };
            match old.filter(|old| !old.keeps_volumes_in(new, least)) {
                Some(old) if old.is_resident() && new.has_named_mounts() => {
                    Err(VolumeRefusal::Unnamed(app.clone()))?
                }
                Some(_) => Err(VolumeRefusal::Changed(app.clone()))?,
                None if is_rollback => continue,
                None => {}
            }
            if new.has_mounts() && old.is_none_or(|old| !old.mounts().eq(new.mounts())) {
                self.check_mounts(new, &created, after)?;
            }
            if old.is_none_or(|old| self.check_host_paths(old).is_ok()) {
                self.check_host_paths(new)?;
            }
            if new.is_resident() && new.instances() > 1 {
                self.check_unshared(new, after)?;
            }
            if old.is_none() && new.with_named_volumes().is_some() {
                let mut paths = new
                    .persistent_volumes()
                    .filter_map(|(name, _)| VolumePath::new(app.parent()?, name).ok());
                paths
                    .find(|it| self.has_name(it))
                    .map_or(Ok(()), |it| Err(VolumeRefusal::Shadowed(app.clone(), it)))?;
            }
        }
        Ok(())
    }

    /// The newest kept set that `spec` may be meant to have in place of an empty one: that of a destroyed app with the same
    /// id, or with a volume of the same name in the same group.
    pub fn kept_for(&self, spec: &RunSpec) -> Option<&VolumeSet> {
        let own = spec
            .persistent_volumes()
            .map(|(name, _)| name)
            .filter(|_| self.held_by(spec.id()).is_none());
        let new = spec
            .mounts()
            .filter(|it| self.owner_of(spec.id(), it).is_some_and(|it| self.held_by(it).is_none()));
        let names = Vec::from_iter(own.chain(new.map(|it| &*it.name)));
        let rank = |set: &VolumeSet| {
            let Lifecycle::Kept {
                reason: Reason::Destroyed | Reason::Omitted | Reason::Found,
                since,
                ..
            } = set.lifecycle
            else {
                return None;
            };
            let is_own = set.owner.app() == Some(spec.id());
            let group =
                set.owner.app().map_or_else(|| Some(set.owner.place().clone()), AppId::parent);
            (is_own
                || (group == spec.id().parent() && names.iter().any(|it| set.volume(it).is_some())))
            .then_some((is_own, since))
        };
        let all = self.all().take_while(|_| !names.is_empty());
        all.filter_map(|it| Some((rank(it)?, &**it))).max_by_key(|it| it.0).map(|it| it.1)
    }

    /// Checks that the named volumes of a job are on one agent. Those that are missing may come with a later change.
    ///
    /// # Errors
    /// If they are not.
    pub fn check_together(&self, spec: &RunSpec) -> Result<(), VolumeRefusal> {
        let mut sets = self.sets_named_in(spec);
        sets.sort_by_key(|it| it.size());
        let Some(largest) = sets.last() else { return Ok(()) };
        sets.iter().find(|it| it.agent != largest.agent).map_or(Ok(()), |it| {
            let [small, large] =
                [it, largest].map(|it| (it.owner.to_string(), it.host.to_string()));
            Err(VolumeRefusal::Apart(Box::new([small, large])))
        })
    }

    fn check_mounts<'a>(
        &self,
        spec: &RunSpec,
        created: &BTreeSet<VolumePath>,
        after: &dyn Fn(&AppId) -> Option<&'a RunSpec>,
    ) -> Result<(), VolumeRefusal> {
        let (user, mut owners) = (spec.id(), BTreeSet::new());
        for mount in spec.mounts() {
            let is_named_there = mount
                .app(user)
                .and_then(|it| after(&it))
                .is_some_and(|it| it.mounts_by_name(&mount.name));
            let owner = if is_named_there {
                mount.path(user).map(Owner::Name)
            } else {
                self.owner_of(user, mount)
            };
            match &owner {
                Some(Owner::Name(path)) if self.host_volume(path).is_some() => {
                    Err(VolumeRefusal::HostPath(
                        path.clone(),
                        "it is mounted by that path, and not by its name",
                    ))?
                }
                Some(Owner::Name(path))
                    if self.held_by(path).is_none()
                        && !self.requested.contains_key(path)
                        && !created.contains(path)
                        && !self.is_demanded(path, after) =>
                {
                    Err(VolumeRefusal::NoSuchName(user.clone(), path.clone()))?
                }
                Some(Owner::App(app)) => match after(app)
                    .filter(|it| it.persistent_volumes().any(|it| it.0 == mount.name))
                {
                    None => {
                        Err(VolumeRefusal::NotLent(user.clone(), app.clone(), mount.name.clone()))?
                    }
                    Some(it) if it.instances() > 1 => {
                        Err(VolumeRefusal::Lent(user.clone(), app.clone()))?
                    }
                    Some(_) => {}
                },
                Some(Owner::Name(_)) | None => {}
            }
            owners.extend(owner);
        }
        match owners.iter().find_map(Owner::app).filter(|_| owners.len() > 1) {
            Some(app) => Err(VolumeRefusal::Mixed(user.clone(), app.clone())),
            None => self.check_together(spec),
        }
    }

    /// The definitions of the users of `path` after a change.
    fn users_after<'a: 'b, 'b>(
        &'b self,
        path: &VolumePath,
        after: &dyn Fn(&AppId) -> Option<&'a RunSpec>,
    ) -> Vec<&'b RunSpec> {
        let job = |id| Some(&self.users.get(id).filter(|it| it.is_job)?.definition.as_ref()?.spec);
        self.internal
            .by_name
            .get(path)
            .into_iter()
            .flatten()
            .filter_map(|id| job(id).or(after(id)))
            .collect()
    }

    fn is_demanded<'a>(
        &self,
        path: &VolumePath,
        after: &dyn Fn(&AppId) -> Option<&'a RunSpec>,
    ) -> bool {
        self.users_after(path, after)
            .iter()
            .filter(|it| it.id().parent().as_ref() == Some(path.group()))
            .flat_map(|it| it.mounts())
            .any(|it| it.name == path.name() && it.demand.is_some())
    }

    /// Of several instances, none could be told to be the one whose volume is meant.
    fn check_unshared<'a>(
        &self,
        spec: &RunSpec,
        after: &dyn Fn(&AppId) -> Option<&'a RunSpec>,
    ) -> Result<(), VolumeRefusal> {
        let app = spec.id();
        let paths = spec
            .persistent_volumes()
            .filter_map(|(name, _)| VolumePath::new(app.parent()?, name).ok());
        let mut users = paths.flat_map(|it| self.users_after(&it, after));
        let user =
            users.find(|user| user.mounts().any(|it| it.app(user.id()).as_ref() == Some(app)));
        user.map_or(Ok(()), |it| Err(VolumeRefusal::Lent(it.id().clone(), app.clone())))
    }
}
