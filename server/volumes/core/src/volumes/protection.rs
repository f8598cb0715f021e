//! Stores how the volumes of each owner are protected, and chooses the protection of new ones.

use std::sync::Arc;

use model::{AppId, VolumePath};
use wire::volumes::Protection;

use crate::records::{self, Path};
use crate::volumes::handlers::StoreHandler;
use crate::{CopyRefusal, Owner, Refusal};

impl StoreHandler<'_> {
    /// See [`crate::Volumes::protect`].
    pub(super) fn protect(&mut self, app: &AppId, protection: Protection) -> Result<(), Refusal> {
        if app.is_root() {
            self.cx.persist(records::put_default_protection(&protection));
            self.inventory.default_protection = protection;
            return Ok(());
        }
        let spec = &self.apps.get(app).ok_or_else(|| Refusal::AppUnknown(app.clone()))?.spec;
        let mut owners = self.inventory.named_in(spec);
        owners.retain(Owner::is_name);
        owners.extend(self.inventory.own_paths(app).into_iter().map(Owner::Name));
        if owners.is_empty() && !spec.is_resident() && protection != Protection::default() {
            return Err(CopyRefusal::NoVolumes(app.clone()).into());
        }
        owners.extend(owners.is_empty().then(|| app.into()));
        owners.iter().for_each(|it| self.protect_owner(it, protection));
        Ok(())
    }

    pub(super) fn protect_owner(&mut self, owner: &Owner, protection: Protection) {
        self.put_protection(owner, protection);
        for set in Vec::from_iter(self.inventory.of(owner).filter(|it| it.is_held()).cloned()) {
            self.copying.wake(set.label.clone());
            self.renew_description(Arc::unwrap_or_clone(set));
        }
        self.notify_users(owner);
    }

    /// See [`crate::Volumes::forget_owner`].
    pub(super) fn forget_owner(&mut self, owner: &Owner) {
        if !self.inventory.sets.contains_key(owner) {
            self.put_protection(owner, Protection::default());
        }
    }

    /// Runs before volumes are made. An owner that holds some already may have been left unprotected on purpose.
    ///
    /// A rescue needs all volumes of a task, so a further one is protected like the others. So is that of a further instance.
    pub(super) fn protect_by_default(&mut self, owner: &Owner) {
        if !self.inventory.protections.contains_key(owner)
            && self.inventory.held_by(owner).is_none()
        {
            let of_path = Protection { manual_only: true, ..Protection::default() };
            let linked = (self.inventory.is_host_path(owner).then_some(of_path))
                .or_else(|| self.protection_of_first_instance(owner))
                .or_else(|| self.protection_of_linked(owner));
            self.put_protection(owner, linked.unwrap_or(self.inventory.default_protection));
        }
    }

    /// The same for a volume that was made on its own, and has now got its only user.
    pub(super) fn protect_like_linked(&mut self, owner: &Owner) {
        if !self.inventory.protections.contains_key(owner)
            && self.inventory.held_by(owner).is_some()
            && self.inventory.users_of(owner).len() == 1
            && let Some(protection) = self.protection_of_linked(owner)
        {
            self.protect_owner(owner, protection);
        }
    }

    fn protection_of_first_instance(&self, owner: &Owner) -> Option<Protection> {
        let (app, _, name) = owner.path()?.instance()?;
        self.inventory
            .protections
            .get(&Owner::Name(VolumePath::of_instance(&app, 1, name)?))
            .copied()
    }

    /// The choice to go without snapshots, or without those off site, is made for each volume alone.
    fn protection_of_linked(&self, owner: &Owner) -> Option<Protection> {
        let linked = self.inventory.linked_sets(owner);
        let stored = linked
            .iter()
            .filter(|it| it.folder.is_none())
            .filter_map(|it| self.inventory.protections.get(&it.owner));
        stored.map(|it| Protection { onsite_only: false, ..*it }).find(|it| !it.manual_only)
    }

    pub(super) fn put_protection(&mut self, owner: &Owner, protection: Protection) {
        if protection != Protection::default() {
            self.cx.persist(records::put_protection(owner, &protection));
            self.inventory.protections.insert(owner.clone(), protection);
        } else if self.inventory.protections.remove(owner).is_some() {
            self.cx.persist(Path::Protection(owner.clone()).delete());
        }
    }
}
