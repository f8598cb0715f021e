//! Repairs changes that a crash interrupted between two durable writes.
//!
//! A change is committed once its deployment record is written. If that record exists, the remaining writes (the apps'
//! current-version pointers, and deletions) are redone. If it does not, the definitions that were written in advance
//! are deleted. Afterwards the records look as if every change had been atomic.

use std::collections::{BTreeMap, BTreeSet};

use model::{AppId, Timestamp};

use crate::apps::handlers::AppsHandler;
use crate::apps::recovery::Records;
use crate::records::{self, Path};

impl AppsHandler<'_> {
    /// Repairs `records` and the stored app versions during recovery, so that they match the changes that were
    /// committed.
    pub(crate) fn redo(&mut self, records: &mut Records) {
        self.drop_superseded(records);
        for deployment in records.deployments.values() {
            for (app, _, target) in &deployment.intents {
                // If the pointer to the app's current version is missing or is older than the deployment, write the
                // pointer again. The deployment locks the app, so there can be no later change that this write would
                // overwrite.
                let pointer = records.pointers.get(app);
                if pointer.is_none_or(|written| *written < deployment.version) {
                    self.redo_pointer(&mut records.pointers, app, *target);
                }
            }
            if self.state.root_version < deployment.version {
                self.deployments().persist_root_version(deployment.version);
            }
        }
        self.drop_failures_of_removed_apps(records);
        self.drop_uncommitted_versions(records);
    }

    /// Drops deployments that were superseded by a forced change. A crash can leave their records behind, because the
    /// forced change writes its own record before it deletes the superseded records.
    fn drop_superseded(&mut self, records: &mut Records) {
        let mut taken = BTreeSet::new();
        let mut dropped = Vec::new();
        for (key, deployment) in records.deployments.iter().rev() {
            let apps = || deployment.intents.iter().map(|(app, _, _)| app);
            if apps().any(|app| taken.contains(app)) {
                dropped.push(key.clone());
            } else {
                taken.extend(apps().cloned());
            }
        }
        for key in dropped {
            records.deployments.remove(&key);
            self.deployments().delete_deployment(&key.1);
        }
    }

    fn redo_pointer(
        &mut self,
        pointers: &mut BTreeMap<AppId, Timestamp>,
        app: &AppId,
        target: Option<Timestamp>,
    ) {
        match target {
            Some(version) => {
                pointers.insert(app.clone(), version);
                self.cx.persist(records::put_pointer(app, version));
            }
            None if pointers.remove(app).is_some() => {
                self.cx.persist(Path::Pointer(app.clone()).delete());
            }
            None => {}
        }
    }

    fn drop_failures_of_removed_apps(&mut self, records: &mut Records) {
        let failures = std::mem::take(&mut records.failures);
        for (app, failure) in failures {
            if records.pointers.contains_key(&app) {
                records.failures.insert(app, failure);
            } else {
                self.cx.persist(Path::Failure(app).delete());
            }
        }
    }

    /// Deletes versions newer than the current one: they belong to changes that were never committed.
    fn drop_uncommitted_versions(&mut self, records: &Records) {
        let mut uncommitted = Vec::new();
        for (app, versions) in &self.state.versions {
            // A removed app has no pointer to its current version, but its versions may have been kept for a rollback.
            // For such an app, treat the root group's version as the current version.
            let current = records.pointers.get(app).unwrap_or(&self.state.root_version);
            let newer = versions.iter().filter(|(version, _)| *version > current);
            uncommitted.extend(newer.map(|(version, _)| (app.clone(), *version)));
        }
        for (app, version) in uncommitted {
            self.state.versions.get_mut(&app).map(|versions| versions.remove(&version));
            self.cx.persist(Path::Version(app, version).delete());
        }
    }
}
