//! Deletes the change records and app versions that are no longer needed.
//!
//! Invariant: while a change record is kept, every app's definitions from just before and just after that change are
//! kept too.

use std::collections::BTreeSet;

use model::{AppId, Timestamp};

use crate::apps::Event;
use crate::apps::handlers::DeploymentHandler;
use crate::change::Kind;
use crate::deployment::Intent;
use crate::records::{self, Path};

impl DeploymentHandler<'_> {
    /// Deletes all but the newest change records. The limit applies separately to scaling changes and to all other
    /// changes.
    pub(crate) fn prune_changes(&mut self) {
        let limit = self.settings.kept_changes;
        let (mut scalings, mut others) = (0, 0);
        let mut expired = Vec::new();
        for change in self.state.changes.values().rev() {
            let is_scaling = change.kind == Kind::Scale;
            if is_scaling {
                scalings += 1
            } else {
                others += 1
            }
            // Past states are rebuilt by undoing changes, newest first. Once the record of a non-scaling change has
            // expired, that change cannot be undone, so no earlier state can be rebuilt. All older records are then
            // useless, and expire with it.
            if others > limit || (is_scaling && scalings > limit) {
                expired.push(change.version);
            }
        }
        for version in expired.into_iter().rev() {
            self.forget_change(version);
        }
    }

    pub(crate) fn forget_change(&mut self, version: Timestamp) {
        let Some(change) = self.state.changes.remove(&version) else { return };
        // If this change created an app, delete the unused versions of any earlier app with the same id. They cannot be
        // deleted later, because this change record is being removed, and nothing else shows which versions belong to
        // the earlier app.
        for (app, _) in change.apps.iter().filter(|(_, app)| app.before.is_none()) {
            let stored = self.state.versions.get(app).into_iter().flat_map(|all| all.keys());
            let earlier = stored.copied().filter(|stored| *stored < version).collect();
            self.delete_unused_versions(app, earlier);
        }
        records::delete_change(&change).for_each(|write| self.cx.persist(write));
        // If this change removed any apps, queue them for reconciliation. Reconciliation deletes their versions.
        for (app, _) in change.apps.iter().filter(|(_, app)| app.after.is_none()) {
            self.tracking.pending.touch(app);
        }
    }

    /// Deletes old versions, except those that an instance is running or that a rollback may need.
    pub(crate) fn prune_versions(&mut self, intent: &Intent) {
        let (app, original) = (&intent.app, intent.versions().before);
        let Some(versions) = self.state.versions.get(app) else { return };
        let Some(excess) = versions.len().checked_sub(self.settings.kept_versions) else { return };
        let periods = versions.keys().zip(versions.keys().skip(1)).take(excess);
        let unneeded = periods.filter(|(version, next)| {
            Some(**version) != original
                && self.state.changes.range(**version..=**next).next().is_none()
        });
        let unneeded = unneeded.map(|(version, _)| *version).collect();
        self.delete_unused_versions(app, unneeded);
    }

    fn delete_unused_versions(&mut self, app: &AppId, mut versions: BTreeSet<Timestamp>) {
        for instance in self.state.instances_of(app) {
            versions.remove(&instance.version);
        }
        for version in versions {
            self.state.versions.get_mut(app).map(|versions| versions.remove(&version));
            self.cx.persist(Path::Version(app.clone(), version).delete());
        }
    }

    /// Deletes what is left of a removed app. Its versions are kept as long as a change record refers to the app.
    pub(crate) fn forget_app(&mut self, app: &AppId) {
        self.store_strategy(app, Default::default());
        self.cx.emit(Event::Forgotten(app.clone()));
        if self.state.changes.values().any(|change| change.apps.contains_key(app)) {
            return;
        }
        for version in self.state.versions.remove(app).unwrap_or_default().keys() {
            self.cx.persist(Path::Version(app.clone(), *version).delete());
        }
    }
}
