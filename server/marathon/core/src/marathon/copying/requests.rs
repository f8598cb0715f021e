//! What clients ask for: snapshots, restores, moves, and the protection of an app.

use model::AppId;
use wire::volumes::Protection;

use crate::command::{CopyChange, Restore};
use crate::copies::{Lease, Purpose};
use crate::effect::{CopyRefusal, Refusal, VolumeRefusal};
use crate::marathon::Marathon;
use crate::records::extensions::{self, Path};
use crate::residence::Residence;
use crate::snapshot::Snapshot;

impl Marathon {
    pub(in crate::marathon) fn set_protection(
        &mut self,
        app: &AppId,
        protection: Protection,
    ) -> Result<(), Refusal> {
        let spec = &self.state.tree.get(app).ok_or_else(|| Refusal::AppUnknown(app.clone()))?.spec;
        if !spec.is_resident() && protection != Protection::default() {
            return Err(CopyRefusal::NoVolumes(app.clone()).into());
        }
        self.store_protection(app, protection);
        self.pending.touch(app);
        Ok(())
    }

    pub(in crate::marathon) fn store_protection(&mut self, app: &AppId, protection: Protection) {
        if protection != Protection::default() {
            self.persist(extensions::put_protection(app, &protection));
            self.state.protections.insert(app.clone(), protection);
        } else if self.state.protections.remove(app).is_some() {
            self.persist(Path::Protection(app.clone()).delete());
        }
    }

    pub(in crate::marathon) fn change_copy(
        &mut self,
        home: &Residence,
        change: CopyChange,
    ) -> Result<(), Refusal> {
        match change {
            CopyChange::Snapshot { user } => {
                self.state.check_usable(home)?;
                if home.copies.series.as_ref().is_some_and(|it| it.wanted.is_some()) {
                    return Err(CopyRefusal::Taking.into());
                }
                self.wish(home, true, user);
            }
            CopyChange::Move { host } => {
                self.state.check_usable(home)?;
                if host.as_deref() == Some(&home.host) {
                    return Err(CopyRefusal::SameHost(home.host.to_string()).into());
                }
                self.begin_transfer(home, Purpose::Move, home.app.clone(), host);
            }
            CopyChange::Restore(restore) => self.restore_snapshot(home, restore)?,
            CopyChange::Cancel => {
                match home.copies.transfer.as_ref().ok_or(CopyRefusal::NoTransfer)?.purpose {
                    Purpose::Rescue { .. } => Err(CopyRefusal::Automatic("restore_on_loss"))?,
                    Purpose::Move if self.needs_move(home) => {
                        Err(CopyRefusal::Automatic("move_on_drain"))?
                    }
                    Purpose::Move | Purpose::Restore { .. } | Purpose::Copy { .. } => {
                        self.abandon(home, None)
                    }
                }
            }
        }
        Ok(())
    }

    fn restore_snapshot(&mut self, home: &Residence, restore: Restore) -> Result<(), Refusal> {
        let purpose = self.state.plan_restore(home, &restore)?;
        let app = restore.app.unwrap_or_else(|| home.app.clone());
        let spec = &self.state.tree.get(&app).ok_or_else(|| Refusal::AppUnknown(app.clone()))?.spec;
        if !home.can_serve(spec) {
            let names: Vec<_> = home.volumes.iter().map(|it| format!("`{}`", it.name)).collect();
            return Err(VolumeRefusal::Unsuitable(app, names.join(", ")).into());
        }
        let stays = matches!(purpose, Purpose::Restore { .. }) && !self.state.is_lost(home);
        let host = restore.host.or_else(|| stays.then(|| home.host.to_string()));
        // A person's choice goes before a rescue.
        self.abandon(home, None);
        if let Some(home) = self.residence(&home.label) {
            self.begin_transfer(&home, purpose, app, host);
        }
        Ok(())
    }
}

impl Snapshot {
    /// Checks all of a restore but its app, which may have yet to be created.
    ///
    /// # Errors
    /// If it would be refused.
    pub fn plan_restore(
        &self,
        home: &Residence,
        restore: &Restore,
    ) -> Result<Purpose, CopyRefusal> {
        let unknown =
            || restore.snapshot.map_or(CopyRefusal::NoSnapshots, CopyRefusal::SnapshotUnknown);
        let snapshot = self.restorable(home, restore.snapshot).ok_or_else(unknown)?.wish.id;
        if home
            .copies
            .transfer
            .as_ref()
            .is_some_and(|it| !matches!(it.purpose, Purpose::Rescue { .. }))
        {
            return Err(CopyRefusal::Busy);
        }
        match &restore.app {
            Some(app) if *app != home.app || !home.is_held() => Ok(Purpose::Copy { snapshot }),
            None if !home.is_held() => Err(CopyRefusal::NeedsApp),
            _ if self.is_lost(home)
                && home.copies.lease != Lease::On
                && !restore.machine_is_off =>
            {
                Err(CopyRefusal::MayBeRunning(home.host.to_string()))
            }
            Some(_) | None => {
                Ok(Purpose::Restore { snapshot, machine_is_off: restore.machine_is_off })
            }
        }
    }

    /// Checks that the agent of a residence can be asked to read it.
    fn check_usable(&self, home: &Residence) -> Result<(), CopyRefusal> {
        match &home.copies.transfer {
            _ if !home.is_held() => Err(CopyRefusal::NotHeld),
            _ if !home.is_confirmed => Err(CopyRefusal::NotMade),
            _ if self.is_lost(home) => Err(CopyRefusal::Lost(home.host.to_string())),
            Some(_) => Err(CopyRefusal::Busy),
            None => Ok(()),
        }
    }
}
