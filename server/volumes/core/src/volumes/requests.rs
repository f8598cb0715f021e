//! What clients do with volumes: wipe them, give them to an app, delete them, and get them back by a rollback.

use std::sync::Arc;

use model::{AppId, InstanceId, Scalar, Timestamp};
use run_spec::RunSpec;
use wire::volumes::Reason;

use crate::{
    Effect, Lifecycle, LocalVolume, Refusal, VolumeChange, VolumeRefusal, VolumeSet, Volumes,
    records,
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
            None => VolumeSet { turn: self.turn, ..kept.clone() },
        };
        let instance = self.entropy.instance_id(&app, self.wall);
        tracing::info!("giving the volumes of {} on {} to {instance}", kept.instance, kept.host);
        // In this order, a failover in between cannot leave the app with neither.
        self.store(VolumeSet {
            app,
            instance,
            volumes,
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
            let held = VolumeSet { lifecycle: Lifecycle::Held, ..VolumeSet::clone(kept) };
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
