//! What clients ask for: snapshots, restores, moves, and the protection of an app.

use std::sync::Arc;

use model::AppId;
use wire::volumes::Protection;

use crate::copies::{Lease, Purpose, Reading};
use crate::records::{self, Path};
use crate::{
    CopyChange, CopyRefusal, Effect, Inventory, Refusal, Restore, VolumeRefusal, VolumeSet, Volumes,
};

impl Volumes {
    /// Sets how the volumes of an app are protected. That of the root group is the default for new apps.
    ///
    /// # Errors
    /// If the app does not exist, or has no volumes.
    pub fn protect(&mut self, app: &AppId, protection: Protection) -> Result<(), Refusal> {
        if app.is_root() {
            self.persist(records::put_default_protection(&protection));
            self.inventory.default_protection = protection;
            return Ok(());
        }
        let spec = &self.definitions.get(app).ok_or_else(|| Refusal::AppUnknown(app.clone()))?.spec;
        if !spec.is_resident() && protection != Protection::default() {
            return Err(CopyRefusal::NoVolumes(app.clone()).into());
        }
        self.store_protection(app, protection);
        let held = Vec::from_iter(self.inventory.of(app).filter(|it| it.is_held()).cloned());
        held.into_iter().for_each(|it| self.describe_anew(Arc::unwrap_or_clone(it)));
        self.effects.push(Effect::Changed(app.clone()));
        Ok(())
    }

    /// Drops the protection of a destroyed app, unless a rollback could still bring its data back.
    pub fn forget_app(&mut self, app: &AppId) {
        if !self.inventory.sets.contains_key(app) {
            self.store_protection(app, Protection::default());
        }
    }

    /// Runs before a launch. An app that holds volumes already may have been left unprotected on purpose.
    pub(in crate::volumes) fn protect_by_default(&mut self, app: &AppId) {
        if !self.inventory.protections.contains_key(app)
            && !self.inventory.of(app).any(|it| it.is_held())
        {
            self.store_protection(app, self.inventory.default_protection);
        }
    }

    pub(in crate::volumes) fn store_protection(&mut self, app: &AppId, protection: Protection) {
        if protection != Protection::default() {
            self.persist(records::put_protection(app, &protection));
            self.inventory.protections.insert(app.clone(), protection);
        } else if self.inventory.protections.remove(app).is_some() {
            self.persist(Path::Protection(app.clone()).delete());
        }
    }

    pub(in crate::volumes) fn change_copy(
        &mut self,
        set: &VolumeSet,
        change: CopyChange,
    ) -> Result<(), Refusal> {
        match change {
            CopyChange::Snapshot { user } => {
                self.inventory.check_usable(set)?;
                self.wish(set, true, user);
            }
            CopyChange::Renew { user } => {
                self.inventory.check_usable(set)?;
                if set.copies.is_busy() {
                    return Err(CopyRefusal::Taking.into());
                }
                let mut renewed = set.clone();
                let copies = Arc::make_mut(&mut renewed.copies);
                copies.former = copies.series.take();
                self.wish(&renewed, true, user);
            }
            CopyChange::Verify => self.verify(set)?,
            CopyChange::Move { host } => {
                self.inventory.check_usable(set)?;
                if host.as_deref() == Some(&set.host) {
                    return Err(CopyRefusal::SameHost(set.host.to_string()).into());
                }
                self.begin_transfer(set, Purpose::Move, set.app.clone(), host);
            }
            CopyChange::Restore(restore) => self.restore_snapshot(set, restore)?,
            CopyChange::Cancel => {
                match set.copies.transfer.as_ref().ok_or(CopyRefusal::NoTransfer)?.purpose {
                    Purpose::Rescue { .. } => Err(CopyRefusal::Automatic("restore_on_loss"))?,
                    Purpose::Move if self.needs_move(set) => {
                        Err(CopyRefusal::Automatic("move_on_drain"))?
                    }
                    Purpose::Move | Purpose::Restore { .. } | Purpose::Copy { .. } => {
                        self.abandon(set, None)
                    }
                }
            }
        }
        Ok(())
    }

    fn verify(&mut self, set: &VolumeSet) -> Result<(), CopyRefusal> {
        self.inventory.check_usable(set)?;
        let series = set.copies.series.as_ref().filter(|it| !it.taken.is_empty());
        match series.ok_or(CopyRefusal::NoSnapshots)?.reading {
            _ if self.inspections.is_able(&set.agent) == Some(false) => {
                Err(CopyRefusal::OldAgent(set.host.to_string()))?
            }
            Some(Reading::Verify) => {}
            Some(Reading::List | Reading::Check) | None => self.begin_check(set, Reading::Verify),
        }
        Ok(())
    }

    fn restore_snapshot(&mut self, set: &VolumeSet, restore: Restore) -> Result<(), Refusal> {
        let purpose = self.inventory.plan_restore(set, &restore)?;
        let app = restore.app.unwrap_or_else(|| set.app.clone());
        let spec =
            &self.definitions.get(&app).ok_or_else(|| Refusal::AppUnknown(app.clone()))?.spec;
        if !set.can_serve(spec) {
            let names: Vec<_> = set.volumes.iter().map(|it| format!("`{}`", it.name)).collect();
            return Err(VolumeRefusal::Unsuitable(app, names.join(", ")).into());
        }
        let stays = matches!(purpose, Purpose::Restore { .. }) && !self.inventory.is_lost(set);
        let host = restore.host.or_else(|| stays.then(|| set.host.to_string()));
        // A person's choice goes before a rescue.
        self.abandon(set, None);
        if let Some(set) = self.set(&set.label) {
            self.begin_transfer(&set, purpose, app, host);
        }
        Ok(())
    }
}

impl Inventory {
    /// Checks all of a restore but its app, which may have yet to be created.
    ///
    /// # Errors
    /// If it would be refused.
    pub fn plan_restore(&self, set: &VolumeSet, restore: &Restore) -> Result<Purpose, CopyRefusal> {
        if restore.snapshot.is_none()
            && set.copies.series.as_ref().is_some_and(|it| it.may_have_newer())
        {
            return Err(CopyRefusal::Unlisted);
        }
        let unknown =
            || restore.snapshot.map_or(CopyRefusal::NoSnapshots, CopyRefusal::SnapshotUnknown);
        let snapshot = self.restorable(set, restore.snapshot).ok_or_else(unknown)?.wish.id;
        if set
            .copies
            .transfer
            .as_ref()
            .is_some_and(|it| !matches!(it.purpose, Purpose::Rescue { .. }))
        {
            return Err(CopyRefusal::Busy);
        }
        match &restore.app {
            Some(app) if *app != set.app || !set.is_held() => Ok(Purpose::Copy { snapshot }),
            None if !set.is_held() => Err(CopyRefusal::NeedsApp),
            _ if self.is_lost(set) && set.copies.lease != Lease::On && !restore.machine_is_off => {
                Err(CopyRefusal::MayBeRunning(set.host.to_string()))
            }
            Some(_) | None => {
                Ok(Purpose::Restore { snapshot, machine_is_off: restore.machine_is_off })
            }
        }
    }

    /// Checks that the agent of a set can be asked to read it.
    fn check_usable(&self, set: &VolumeSet) -> Result<(), CopyRefusal> {
        match &set.copies.transfer {
            _ if !set.is_held() => Err(CopyRefusal::NotHeld),
            _ if !set.is_confirmed => Err(CopyRefusal::NotMade),
            _ if self.is_lost(set) => Err(CopyRefusal::Lost(set.host.to_string())),
            _ if set.doubt().is_some() => Err(CopyRefusal::Doubted),
            Some(_) => Err(CopyRefusal::Busy),
            None => Ok(()),
        }
    }
}
