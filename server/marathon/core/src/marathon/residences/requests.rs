//! What clients do with volumes: wipe them, give them to an app, delete them, and get them back by a rollback.

use std::sync::Arc;

use model::{AppId, Scalar, Timestamp};
use wire::volumes::Reason;

use crate::command::VolumeChange;
use crate::effect::{Refusal, VolumeRefusal};
use crate::identity::new_instance_id;
use crate::instance::Instance;
use crate::marathon::Marathon;
use crate::records::extensions;
use crate::residence::{LocalVolume, Residence, Standing};
use crate::run_spec::RunSpec;

impl Marathon {
    pub(in crate::marathon) fn change_volume(
        &mut self,
        uuid: &str,
        change: VolumeChange,
    ) -> Result<(), Refusal> {
        let home = self.state.residence_with(uuid).cloned();
        let home = home.ok_or_else(|| VolumeRefusal::Unknown(uuid.to_owned()))?;
        match (change, home.standing) {
            (_, Standing::Incoming) => Err(VolumeRefusal::Unknown(uuid.to_owned()))?,
            (VolumeChange::Copy(change), _) => self.change_copy(&home, change)?,
            (VolumeChange::Wipe, _) => self.wipe(&home.stopped_instance()),
            // A repeated request completes what a failover has interrupted.
            (VolumeChange::Give { app, replace: Some(other) }, Standing::Held)
                if app == home.app =>
            {
                let other = self
                    .state
                    .residence_with(&other)
                    .filter(|it| it.app == app && it.label != home.label);
                let other = other.cloned().ok_or(VolumeRefusal::Held(app))?;
                if other.is_held() {
                    self.keep(&other, Reason::Replaced);
                }
            }
            (_, Standing::Held) => Err(VolumeRefusal::Held(home.app.clone()))?,
            (VolumeChange::Delete, _) => self.delete_residence(&home),
            (VolumeChange::Give { .. }, Standing::Deleting { .. }) => Err(VolumeRefusal::Deleting)?,
            (VolumeChange::Give { app, replace }, Standing::Kept { .. }) => {
                self.give(&home, app, replace)?
            }
        }
        Ok(())
    }

    /// Ends an instance for good.
    pub(in crate::marathon) fn wipe(&mut self, instance: &Instance) {
        if let Some(home) = self.state.residence_of(instance).filter(|it| it.is_held()).cloned() {
            self.keep(&home, Reason::Wiped);
        }
        self.decommission(&instance.id);
    }

    fn give(
        &mut self,
        kept: &Residence,
        app: AppId,
        replace: Option<String>,
    ) -> Result<(), Refusal> {
        let spec = &self.state.tree.get(&app).ok_or_else(|| Refusal::AppUnknown(app.clone()))?.spec;
        let volumes = renamed(kept, spec)?;
        if self.state.tenant(kept).is_some() {
            return Err(VolumeRefusal::Stopping.into());
        }
        let replaced = match replace {
            Some(uuid) => {
                let found =
                    self.state.residence_with(&uuid).filter(|it| it.app == app && it.is_held());
                Some(Arc::clone(found.ok_or_else(|| VolumeRefusal::NotOwn(app.clone(), uuid))?))
            }
            None if self.state.has_vacancy(spec) => None,
            None => return Err(VolumeRefusal::NoVacancy(app).into()),
        };
        let suspended = replaced.as_ref().filter(|it| self.state.tenant(it).is_none());
        let Residence { turn, was_running, created_at, .. } = match suspended {
            Some(suspended) => Residence::clone(suspended),
            None => Residence { turn: self.register.turn, ..kept.clone() },
        };
        let instance = new_instance_id(&app, self.wall(), &mut self.entropy);
        tracing::info!("giving the volumes of {} on {} to {instance}", kept.instance, kept.host);
        // In this order, a failover in between cannot leave the app with neither.
        self.store_residence(Residence {
            app,
            instance,
            volumes,
            turn,
            was_running,
            created_at,
            standing: Standing::Held,
            ..kept.clone()
        });
        if let Some(replaced) = replaced {
            self.keep(&replaced, Reason::Replaced);
        }
        Ok(())
    }

    /// Gives a destroyed app its volumes back when a rollback restores its `version`. A namesake that has come and gone
    /// before or since has left other ones.
    pub(in crate::marathon) fn reclaim(&mut self, spec: &RunSpec, version: Timestamp) {
        let later = self.state.changes.range(version..).map(|(_, it)| it);
        let Some(end) = super::destruction(later, spec.id()) else { return };
        let destroyed_at = |it: &Residence| match it.standing {
            Standing::Kept { reason: Reason::Destroyed, since, .. }
                if since >= end && it.suits(spec) =>
            {
                Some(since)
            }
            Standing::Incoming
            | Standing::Held
            | Standing::Kept { .. }
            | Standing::Deleting { .. } => None,
        };
        let all: Vec<_> = self.state.residences_of(spec.id()).cloned().collect();
        let own = all.iter().filter(|it| it.created_at <= end);
        let Some(first) = own.filter_map(|it| destroyed_at(it)).min() else { return };
        for kept in all.iter().filter(|it| destroyed_at(it) == Some(first)) {
            let held = Residence { standing: Standing::Held, ..Residence::clone(kept) };
            // If the change is then not committed, the next leader finds no app and keeps them again.
            self.persist_ahead(extensions::put_residence(&held));
            self.list_residence(held);
        }
    }
}

/// The volumes under the names that `spec` has for them.
fn renamed(kept: &Residence, spec: &RunSpec) -> Result<Vec<LocalVolume>, VolumeRefusal> {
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
