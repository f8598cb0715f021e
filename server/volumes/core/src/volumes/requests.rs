//! What clients do with volumes: wipe them, give them to an app, delete them, and get them back by a rollback.

use std::sync::Arc;

use model::copying::Stamp;
use model::{AppId, InstanceId, Scalar, Timestamp};
use run_spec::RunSpec;
use wire::volumes::{Doubt, Reason};

use crate::{
    Descent, Disk, Effect, Lifecycle, LocalVolume, Refusal, VolumeChange, VolumeRefusal, VolumeSet,
    Volumes, records,
};

impl Volumes {
    /// Changes the volume with this uuid, and the others of its set.
    ///
    /// # Errors
    /// If that is refused; nothing has changed then.
    pub fn change(&mut self, uuid: &str, change: VolumeChange) -> Result<(), Refusal> {
        let set = self.inventory.with_uuid(uuid).cloned();
        let set = set.ok_or_else(|| VolumeRefusal::Unknown(uuid.to_owned()))?;
        match (change, set.lifecycle) {
            (_, Lifecycle::Incoming) => Err(VolumeRefusal::Unknown(uuid.to_owned()))?,
            (VolumeChange::Copy(change), _) => self.change_copy(&set, change)?,
            (VolumeChange::Accept, _) => self.accept(&set)?,
            (VolumeChange::Wipe, _) => self.wipe(&set.instance),
            // A repeated request completes what a failover has interrupted.
            (VolumeChange::Give { app, replace: Some(other) }, Lifecycle::Held)
                if app == set.app =>
            {
                let other = self
                    .inventory
                    .with_uuid(&other)
                    .filter(|it| it.app == app && it.label != set.label);
                let other = other.cloned().ok_or(VolumeRefusal::Held(app))?;
                if other.is_held() {
                    self.keep(&other, Reason::Replaced);
                }
            }
            (_, Lifecycle::Held) => Err(VolumeRefusal::Held(set.app.clone()))?,
            (VolumeChange::Delete, _) => self.delete(&set),
            (VolumeChange::Give { .. }, Lifecycle::Deleting { .. }) => {
                Err(VolumeRefusal::Deleting)?
            }
            (VolumeChange::Give { app, replace }, Lifecycle::Kept { .. }) => {
                self.give(&set, app, replace)?
            }
        }
        Ok(())
    }

    /// Ends an instance for good, and keeps its volumes.
    pub fn wipe(&mut self, instance: &InstanceId) {
        if let Some(set) = self.set_of(instance).filter(|it| it.is_held()) {
            self.keep(&set, Reason::Wiped);
        }
        self.decommission(instance);
    }

    fn accept(&mut self, set: &VolumeSet) -> Result<(), VolumeRefusal> {
        let has_only_twin = set.disk.twin.is_some()
            && (set.disk.fault.is_some() || !self.inspections.agents.contains_key(&set.agent));
        let is_behind = matches!(set.doubt(), Some(Doubt::Outdated | Doubt::Superseded));
        if !(set.is_held() && (is_behind || has_only_twin)) {
            return Err(VolumeRefusal::NothingToAccept);
        }
        tracing::warn!(
            "{} goes on with data that may not be its newest, as it was told",
            set.instance
        );
        let disk = Disk { written: Stamp::ZERO, dissent: None, ..set.disk.clone() };
        self.store(VolumeSet { descent: self.successor_of(set), disk, ..set.clone() });
        Ok(())
    }

    /// A set that comes back to its app goes on in its line. One that is used beside that line begins a new one.
    fn descent_of_gift(
        &self,
        kept: &VolumeSet,
        (app, instance): (&AppId, &InstanceId),
        replaced: Option<&VolumeSet>,
    ) -> Descent {
        let mut descent = self.successor_of(replaced.unwrap_or(kept));
        // The set's own snapshots must not look like those of a later one.
        descent.generation = descent.generation.max(self.successor_of(kept).generation);
        let goes_on = *app == kept.app
            && !self.inventory.of(app).any(|it| it.is_held() && it.line() == kept.line());
        if replaced.is_none() && !goes_on {
            descent.line = Some(instance.clone());
        }
        descent
    }

    fn give(
        &mut self,
        kept: &VolumeSet,
        app: AppId,
        replace: Option<String>,
    ) -> Result<(), Refusal> {
        let spec =
            &self.definitions.get(&app).ok_or_else(|| Refusal::AppUnknown(app.clone()))?.spec;
        let volumes = renamed(kept, spec)?;
        if self.inventory.attachment(kept).is_some() {
            return Err(VolumeRefusal::Stopping.into());
        }
        let replaced = match replace {
            Some(uuid) => {
                let found =
                    self.inventory.with_uuid(&uuid).filter(|it| it.app == app && it.is_held());
                Some(Arc::clone(found.ok_or_else(|| VolumeRefusal::NotOwn(app.clone(), uuid))?))
            }
            None if self.inventory.has_vacancy(spec) => None,
            None => return Err(VolumeRefusal::NoVacancy(app).into()),
        };
        let suspended = replaced.as_ref().filter(|it| self.inventory.attachment(it).is_none());
        let VolumeSet { turn, was_running, created_at, .. } = match suspended {
            Some(suspended) => VolumeSet::clone(suspended),
            None => VolumeSet { turn: self.turn, ..replaced.as_deref().unwrap_or(kept).clone() },
        };
        let instance = self.entropy.instance_id(&app, self.wall);
        tracing::info!("giving the volumes of {} on {} to {instance}", kept.instance, kept.host);
        let descent = self.descent_of_gift(kept, (&app, &instance), replaced.as_deref());
        // In this order, a failover in between cannot leave the app with neither.
        self.store(VolumeSet {
            app,
            instance,
            volumes,
            descent,
            turn,
            was_running,
            created_at,
            lifecycle: Lifecycle::Held,
            ..kept.clone()
        });
        if let Some(replaced) = replaced {
            self.keep(&replaced, Reason::Replaced);
        }
        Ok(())
    }

    /// Gives an app its volumes back when a rollback undoes its destruction at `end`. A namesake that has come and gone
    /// before or since has left other ones.
    pub fn reclaim(&mut self, spec: &RunSpec, end: Timestamp) {
        let destroyed_at = |it: &VolumeSet| match it.lifecycle {
            Lifecycle::Kept { reason: Reason::Destroyed, since, .. }
                if since >= end && it.suits(spec) =>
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
            self.revise(&mut held);
            // If the change is then not committed, the next leader finds no app and keeps them again.
            self.effects.push(Effect::PersistAhead(records::put_set(&held)));
            self.list(held);
        }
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
