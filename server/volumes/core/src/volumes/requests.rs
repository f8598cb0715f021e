//! What clients do with volumes: wipe them, give them to an app, delete them, and get them back by a rollback.

use std::sync::Arc;

use model::copying::Stamp;
use model::{InstanceId, Scalar, Timestamp, VolumePath};
use run_spec::RunSpec;
use wire::volumes::{Doubt, Reason};

use super::creation::lacks;
use crate::set::new_label;
use crate::volumes::handlers::OwnershipHandler;
use crate::{
    CopyRefusal, Disk, Lifecycle, Lineage, LocalVolume, NewVolume, Owner, Refusal, VolumeChange,
    VolumeRefusal, VolumeSet, records,
};

impl OwnershipHandler<'_> {
    /// See [`crate::Volumes::change`].
    pub(super) fn change(&mut self, uuid: &str, change: VolumeChange) -> Result<(), Refusal> {
        let (unknown, path) =
            (|| VolumeRefusal::Unknown(uuid.to_owned()), VolumePath::parse(uuid).ok());
        let Some(set) = self.inventory.with_uuid(uuid).cloned() else {
            return self.change_unplaced(&path.ok_or_else(unknown)?, change);
        };
        if let Some(name) = set.owner.path().filter(|_| set.is_held()) {
            self.check_host_change(name, &change)?;
        }
        match (change, set.lifecycle) {
            (_, Lifecycle::Incoming) => Err(unknown())?,
            (VolumeChange::Create(wanted), _) => {
                self.request_volume(&path.ok_or_else(unknown)?, wanted)?
            }
            (VolumeChange::Protect(protection), _) => {
                self.store().protect_owner(&set.owner, protection)
            }
            (VolumeChange::Copy(change), _) => self.copies().change_copy(&set, uuid, change)?,
            (VolumeChange::Accept, _) => self.accept(&set)?,
            (VolumeChange::Wipe, Lifecycle::Held) if set.folder.is_some() => {
                self.wipe_host_volume(&set)
            }
            (VolumeChange::Wipe, Lifecycle::Held) if set.owner.instance().is_some() => {
                self.store().keep(&set, Reason::Wiped)
            }
            (VolumeChange::Wipe, Lifecycle::Held) if let Some(path) = set.owner.path() => {
                let (size, role) = (set.whole_size(), set.role.clone());
                self.store().put_request(path, Some(NewVolume::new(size, None, role)));
                self.store().keep(&set, Reason::Wiped);
            }
            (VolumeChange::Wipe, _) => self.wipe(&set.instance),
            (VolumeChange::Delete, Lifecycle::Held) if let Some(path) = set.owner.path() => {
                self.withdraw(path)?;
                self.store().keep(&set, Reason::Destroyed);
            }
            // A repeated request completes what a failover has interrupted.
            (VolumeChange::Give { to, replace: Some(other) }, Lifecycle::Held)
                if to == set.owner =>
            {
                let other = self
                    .inventory
                    .with_uuid(&other)
                    .filter(|it| it.owner == to && it.label != set.label);
                let other = other.cloned().ok_or_else(|| held(&to))?;
                if other.is_held() {
                    self.store().keep(&other, Reason::Replaced);
                }
            }
            (_, Lifecycle::Held) => Err(held(&set.owner))?,
            (VolumeChange::Delete, _) => self.store().delete(&set),
            (VolumeChange::Give { .. }, Lifecycle::Deleting { .. }) => {
                Err(VolumeRefusal::Deleting)?
            }
            (VolumeChange::Give { to, replace }, Lifecycle::Kept { .. }) => {
                self.give(set, uuid, to, replace)?
            }
        }
        Ok(())
    }

    fn change_unplaced(&mut self, path: &VolumePath, change: VolumeChange) -> Result<(), Refusal> {
        self.check_host_change(path, &change)?;
        match change {
            VolumeChange::Create(wanted) => self.request_volume(path, wanted)?,
            _ if !self.inventory.has_name(path) => Err(VolumeRefusal::Unknown(path.to_string()))?,
            VolumeChange::Protect(protection) => {
                self.store().protect_owner(&path.into(), protection)
            }
            VolumeChange::Delete => self.withdraw(path)?,
            VolumeChange::Wipe
            | VolumeChange::Give { .. }
            | VolumeChange::Accept
            | VolumeChange::Copy(_) => Err(VolumeRefusal::Unplaced(path.clone()))?,
        }
        Ok(())
    }

    /// Sees to it that nothing makes a named volume again.
    fn withdraw(&mut self, path: &VolumePath) -> Result<(), VolumeRefusal> {
        let users =
            Vec::from_iter(self.inventory.users_of(&path.into()).iter().map(|(it, _)| it.as_str()));
        if !users.is_empty() {
            return Err(VolumeRefusal::Mounted(path.clone(), users.join(", ")));
        }
        self.store().put_request(path, None);
        Ok(())
    }

    /// See [`crate::Volumes::wipe`].
    pub(super) fn wipe(&mut self, instance: &InstanceId) {
        if let Some(set) = self.inventory.set_of(instance).filter(|it| it.is_held()) {
            self.store().keep(&set, Reason::Wiped);
        }
        self.store().decommission(instance);
    }

    fn accept(&mut self, set: &VolumeSet) -> Result<(), VolumeRefusal> {
        let has_only_twin = set.disk.twin.is_some()
            && (set.disk.fault.is_some() || !self.inspections.agents.contains_key(&set.agent));
        let is_behind = matches!(set.doubt(), Some(Doubt::Outdated | Doubt::Superseded))
            || (set.disk.awaits_agents && !set.disk.is_unverified);
        if !(set.is_held() && (is_behind || has_only_twin)) {
            return Err(VolumeRefusal::NothingToAccept);
        }
        tracing::warn!(
            "{} goes on with data that may not be its newest, as it was told",
            set.instance
        );
        let disk =
            Disk { written: Stamp::ZERO, conflict: None, awaits_agents: false, ..set.disk.clone() };
        let lineage = self.view().successor_of(set);
        self.store().put(VolumeSet { lineage, disk, ..set.clone() });
        Ok(())
    }

    /// A set that comes back to its app goes on in its line. One that is used beside that line begins a new one.
    fn lineage_after_giving(
        &self,
        kept: &VolumeSet,
        (owner, instance): (&Owner, &InstanceId),
        replaced: Option<&VolumeSet>,
    ) -> Lineage {
        let mut lineage = self.view().successor_of(replaced.unwrap_or(kept));
        // The set's own snapshots must not look like those of a later one.
        lineage.generation = lineage.generation.max(self.view().successor_of(kept).generation);
        let goes_on = *owner == kept.owner
            && !self.inventory.of(owner).any(|it| it.is_held() && it.line() == kept.line());
        if replaced.is_none() && !goes_on {
            lineage.line = Some(instance.clone());
        }
        lineage
    }

    fn give(
        &mut self,
        mut kept: Arc<VolumeSet>,
        uuid: &str,
        owner: Owner,
        replace: Option<String>,
    ) -> Result<(), Refusal> {
        let is_return = kept.folder.is_some() && owner == kept.owner;
        let of_path = kept
            .folder
            .as_ref()
            .and(kept.owner.path())
            .or(owner.path().filter(|_| self.inventory.is_host_path(&owner)));
        if let Some(name) = of_path.filter(|_| !is_return) {
            let why = "only an earlier volume of that name can take its place; for a named volume with its data, restore a snapshot with `--to`";
            return Err(VolumeRefusal::HostPath(name.clone(), why).into());
        }
        let volumes = match &owner {
            Owner::App(app) => renamed(
                &kept,
                &self.apps.get(app).ok_or_else(|| Refusal::AppUnknown(app.clone()))?.spec,
            )?,
            Owner::Name(path) => {
                let chosen = kept.volumes.iter().filter(|it| it.uuid() == uuid);
                chosen
                    .map(|it| LocalVolume { name: path.name().to_owned(), ..it.clone() })
                    .collect()
            }
        };
        if self.inventory.attachment(&kept).is_some() {
            return Err(VolumeRefusal::Stopping.into());
        }
        let replaced = match replace {
            Some(uuid) => {
                let found =
                    self.inventory.with_uuid(&uuid).filter(|it| it.owner == owner && it.is_held());
                Some(Arc::clone(found.ok_or_else(|| VolumeRefusal::NotOwn(owner.clone(), uuid))?))
            }
            None if self.view().has_vacancy(&owner) => None,
            None => return Err(VolumeRefusal::NoVacancy(owner).into()),
        };
        if volumes.len() < kept.volumes.len() {
            self.split(&kept);
            kept = Arc::clone(
                self.inventory
                    .with_uuid(uuid)
                    .filter(|it| it.volumes.len() == 1)
                    .ok_or(CopyRefusal::Several)?,
            );
        }
        let kept = &*kept;
        if owner.is_name() && !self.inventory.protections.contains_key(&owner) {
            let protection = self.inventory.protection_of(&kept.owner);
            self.store().put_protection(&owner, protection);
        }
        let suspended = replaced.as_ref().filter(|it| self.inventory.attachment(it).is_none());
        let VolumeSet { turn, was_running, created_at, .. } = match suspended {
            Some(suspended) => VolumeSet::clone(suspended),
            None => {
                VolumeSet { turn: self.sets.turn(), ..replaced.as_deref().unwrap_or(kept).clone() }
            }
        };
        let instance = new_label(self.entropy, self.cx.wall, &owner);
        tracing::info!("giving the volumes of {} on {} to {instance}", kept.instance, kept.host);
        let lineage = self.lineage_after_giving(kept, (&owner, &instance), replaced.as_deref());
        // In this order, a failover in between cannot leave the app with neither.
        self.store().put(VolumeSet {
            owner,
            instance,
            volumes,
            lineage,
            turn,
            was_running,
            created_at,
            lifecycle: Lifecycle::Held,
            ..kept.clone()
        });
        if let Some(replaced) = replaced {
            self.store().keep(&replaced, Reason::Replaced);
        }
        Ok(())
    }

    /// See [`crate::Volumes::reclaim`].
    pub(super) fn reclaim(&mut self, spec: &RunSpec, end: Timestamp) {
        let destroyed_at = |it: &VolumeSet| match it.lifecycle {
            Lifecycle::Kept { reason, since, .. }
                if reason.is_removal() && since >= end && it.suits(spec) =>
            {
                Some(since)
            }
            Lifecycle::Incoming
            | Lifecycle::Held
            | Lifecycle::Kept { .. }
            | Lifecycle::Deleting { .. } => None,
        };
        let all: Vec<_> = self.inventory.of(spec.id()).cloned().collect();
        let own = all.iter().filter(|it| it.created_at <= end);
        let Some(first) = own.filter_map(|it| destroyed_at(it)).min() else { return };
        for kept in all.iter().filter(|it| destroyed_at(it) == Some(first)) {
            let mut held = VolumeSet { lifecycle: Lifecycle::Held, ..VolumeSet::clone(kept) };
            self.view().revise(&mut held);
            // If the change is then not committed, the next leader finds no app and keeps them again.
            self.cx.persist_ahead(records::put_set(&held));
            self.store().insert(held);
        }
    }

    /// A person wants a volume made, or grown.
    fn request_volume(
        &mut self,
        path: &VolumePath,
        wanted: NewVolume,
    ) -> Result<(), VolumeRefusal> {
        if let Some(set) = self.inventory.held_by(path) {
            let size = Scalar::from_units(wanted.size);
            let is_possible = size == set.size() || lacks(set, wanted.size);
            if !is_possible || wanted.host.as_ref().is_some_and(|it| **it != *set.host) {
                return Err(VolumeRefusal::Exists(
                    path.clone(),
                    format!("{} MiB on {}", set.size(), set.host),
                ));
            }
        }
        if self.inventory.requested.get(path).is_some_and(|it| it.adopts.is_some()) {
            return Err(VolumeRefusal::Unplaced(path.clone()));
        }
        self.store().put_request(path, Some(wanted));
        Ok(())
    }
}

fn held(owner: &Owner) -> VolumeRefusal {
    match owner.clone() {
        Owner::App(app) => VolumeRefusal::Held(app),
        Owner::Name(path) => VolumeRefusal::Named(path),
    }
}

/// The volumes under the names that `spec` has for them.
fn renamed(kept: &VolumeSet, spec: &RunSpec) -> Result<Vec<LocalVolume>, VolumeRefusal> {
    let volumes = spec.persistent_volumes().map(|(name, wanted)| {
        let volume = kept.volume(name).or(kept.volumes.first())?;
        let can_grow = volume.source.as_ref().is_none_or(|it| !it.is_mount);
        let is_enough = can_grow || volume.size >= Scalar::from_units(wanted.size);
        is_enough.then(|| LocalVolume { name: name.to_owned(), ..volume.clone() })
    });
    volumes.collect::<Option<_>>().filter(|_| kept.can_serve(spec)).ok_or_else(|| {
        let all: Vec<_> =
            kept.volumes.iter().map(|it| format!("`{}` of {} MiB", it.name, it.size)).collect();
        VolumeRefusal::Unsuitable(spec.id().clone(), all.join(", "))
    })
}
