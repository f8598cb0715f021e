//! What clients ask for: snapshots, restores, moves, and the protection of an app.

use std::sync::Arc;

use super::transfer_groups::Member;
use crate::copies::{Lease, Purpose, Reading, SnapshotRequest, Transfer};
use crate::volumes::handlers::CopyHandler;
use crate::{
    CopyChange, CopyRefusal, HostFolder, Inventory, Owner, Refusal, Restore, VolumeRefusal,
    VolumeSet,
};

impl CopyHandler<'_> {
    pub(in crate::volumes) fn change_copy(
        &mut self,
        set: &VolumeSet,
        uuid: &str,
        change: CopyChange,
    ) -> Result<(), Refusal> {
        match change {
            CopyChange::Snapshot { .. } | CopyChange::Renew { .. }
                if self.inventory.only_reads(set) =>
            {
                Err(CopyRefusal::Rehearsal)?
            }
            CopyChange::Snapshot { user } => {
                self.inventory.check_usable(set)?;
                let request =
                    SnapshotRequest { is_manual: true, user, ..SnapshotRequest::default() };
                self.snapshots().request_snapshots(set, |_| request.clone());
            }
            CopyChange::Renew { user } => {
                self.inventory.check_usable(set)?;
                if set.copies.is_busy() {
                    return Err(CopyRefusal::Taking.into());
                }
                let mut renewed = set.clone();
                let copies = Arc::make_mut(&mut renewed.copies);
                copies.former = copies.series.take();
                let id = self.cx.wall.as_millis();
                self.snapshots().request_snapshot(
                    &renewed,
                    SnapshotRequest { id, is_manual: true, user, ..SnapshotRequest::default() },
                );
            }
            CopyChange::Verify => self.verify(set)?,
            CopyChange::Move { host } => {
                self.inventory.check_usable(set)?;
                if host.as_deref() == Some(&set.host) {
                    return Err(CopyRefusal::SameHost(set.host.to_string()).into());
                }
                if host.is_none() && self.inventory.is_of_its_machine(&set.owner) {
                    return Err(CopyRefusal::OfItsMachine(set.host.to_string()).into());
                }
                self.begin_group(set, Purpose::Move, &self.inventory.moving_with(set)?, host);
            }
            CopyChange::Restore(restore) => self.restore_snapshot(set, restore)?,
            CopyChange::Import(stream) => self.import(set, stream)?,
            CopyChange::Export(stream) => self.export(set, uuid, stream)?,
            CopyChange::Cancel => {
                match set.copies.transfer.as_ref().ok_or(CopyRefusal::NoTransfer)?.purpose {
                    Purpose::Rescue { .. } => Err(CopyRefusal::Automatic("restore_on_loss"))?,
                    Purpose::Move if self.needs_move(set) => {
                        Err(CopyRefusal::Automatic("move_on_drain"))?
                    }
                    Purpose::Move
                    | Purpose::Restore { .. }
                    | Purpose::Copy { .. }
                    | Purpose::Import => self.abort_transfer(set, None),
                }
            }
        }
        Ok(())
    }

    fn verify(&mut self, set: &VolumeSet) -> Result<(), CopyRefusal> {
        self.inventory.check_usable(set)?;
        let series = set.copies.series.as_ref().filter(|it| !it.taken.is_empty());
        match series.ok_or(CopyRefusal::NoSnapshots)?.reading {
            Some(Reading::Verify) => {}
            Some(Reading::List | Reading::Check) | None => {
                self.snapshots().begin_check(set, Reading::Verify)
            }
        }
        Ok(())
    }

    fn restore_snapshot(&mut self, set: &VolumeSet, restore: Restore) -> Result<(), Refusal> {
        let purpose = self.inventory.plan_restore(set, &restore)?;
        let owner = restore.to.clone().unwrap_or_else(|| set.owner.clone());
        match &owner {
            _ if self.view().can_take(&owner, set) => {}
            Owner::Name(_) => Err(CopyRefusal::Several)?,
            Owner::App(app) if self.apps.get(app).is_none() => {
                Err(Refusal::AppUnknown(app.clone()))?
            }
            Owner::App(app) => {
                let names: Vec<_> = set.volumes.iter().map(|it| format!("`{}`", it.name)).collect();
                Err(VolumeRefusal::Unsuitable(app.clone(), names.join(", ")))?;
            }
        }
        let others = if let Purpose::Restore { snapshot, .. } = purpose {
            Some(self.inventory.restored_with(set, snapshot, &restore)?)
        } else {
            None
        };
        // A copy under a name stays near too, so that it can be mounted beside the original or beside other copies.
        let stays = (others.is_some() || owner.is_name()) && !self.inventory.is_lost(set);
        let host = restore.host.or_else(|| stays.then(|| set.host.to_string()));
        // A person's choice goes before a rescue.
        for label in others.iter().flatten().map(|(it, _)| &it.label).chain([&set.label]) {
            self.sets.get(label).cloned().iter().for_each(|it| self.abort_transfer(it, None));
        }
        if let Some(others) = others {
            self.begin_group(set, purpose, &others, host);
        } else {
            let transfer = Transfer { owner, ..self.new_transfer(set, purpose, host) };
            self.begin_transfer(set, transfer);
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
        let snapshot = self.restorable(set, restore.snapshot).ok_or_else(unknown)?.request.id;
        if set
            .copies
            .transfer
            .as_ref()
            .is_some_and(|it| !matches!(it.purpose, Purpose::Rescue { .. }))
        {
            return Err(CopyRefusal::Busy);
        }
        match &restore.to {
            Some(to) if *to != set.owner || !set.is_held() => Ok(Purpose::Copy { snapshot }),
            None if !set.is_held() => Err(CopyRefusal::NeedsApp),
            _ if self.is_lost(set)
                && restore.host.is_none()
                && self.is_of_its_machine(&set.owner) =>
            {
                Err(CopyRefusal::OfItsMachine(set.host.to_string()))
            }
            _ if self.is_lost(set) && set.copies.lease != Lease::On && !restore.machine_is_off => {
                Err(CopyRefusal::MayBeRunning(set.host.to_string()))
            }
            Some(_) | None => {
                Ok(Purpose::Restore { snapshot, machine_is_off: restore.machine_is_off })
            }
        }
    }

    /// The linked volumes that go along with a move of `set`.
    pub(super) fn moving_with(&self, set: &VolumeSet) -> Result<Vec<Member>, CopyRefusal> {
        let member = |it: Arc<VolumeSet>| match self.check_usable(&it) {
            _ if it.folder.is_some() && set.folder.is_none() => {
                Err(CopyRefusal::WithHostPath(it.owner.clone()))
            }
            Ok(()) => Ok((it, Purpose::Move)),
            Err(refusal) => Err(CopyRefusal::Linked(it.owner.clone(), refusal.into())),
        };
        self.neighbours(set).into_iter().map(member).collect()
    }

    /// The linked volumes that a restore of `set` to `snapshot` concerns.
    fn restored_with(
        &self,
        set: &VolumeSet,
        snapshot: i64,
        restore: &Restore,
    ) -> Result<Vec<Member>, CopyRefusal> {
        let (is_lost, leaves) =
            (self.is_lost(set), restore.host.as_ref().is_some_and(|it| **it != *set.host));
        let mut members = Vec::new();
        for other in self
            .neighbours(set)
            .into_iter()
            .filter(|it| it.folder.is_none() || set.folder.is_some())
        {
            let same = other.copies.snapshot(Some(snapshot)).map(|_| snapshot);
            let wanted = Restore {
                snapshot: same.filter(|_| restore.together || restore.snapshot.is_some()),
                to: None,
                ..restore.clone()
            };
            let purpose = match self.plan_restore(&other, &wanted) {
                // It stays behind, and its users wait until a person decides.
                Err(CopyRefusal::NoSnapshots) if is_lost => continue,
                planned if is_lost || (restore.together && same.is_some()) => planned,
                _ if restore.together => Err(CopyRefusal::OutOfStep),
                _ if leaves => self.check_usable(&other).map(|()| Purpose::Move),
                _ => continue,
            };
            let purpose =
                purpose.map_err(|it| CopyRefusal::Linked(other.owner.clone(), it.into()))?;
            members.push((other, purpose));
        }
        Ok(members)
    }

    /// Checks that the agent of a set can be asked to read it.
    pub(super) fn check_usable(&self, set: &VolumeSet) -> Result<(), CopyRefusal> {
        match &set.copies.transfer {
            _ if !set.is_held() => Err(CopyRefusal::NotHeld),
            _ if !set.is_confirmed => Err(CopyRefusal::NotMade),
            _ if set.folder.as_ref().is_some_and(HostFolder::is_of_engine) => {
                Err(CopyRefusal::OfEngine)
            }
            _ if self.is_lost(set) => Err(CopyRefusal::Lost(set.host.to_string())),
            _ if set.doubt().is_some() => Err(CopyRefusal::Doubted),
            Some(_) => Err(CopyRefusal::Busy),
            None => Ok(()),
        }
    }
}
