//! Carries out what a change does beside apps: its jobs and documents at once, and its last step after the apps.
//!
//! **Invariant:** a mark is stored ahead of the change, and deleted after the last of those writes. A leader that finds
//! it beside a committed change repeats them; nothing can have been written since.

use std::collections::BTreeSet;
use std::sync::Arc;

use jobs_core::JobId;
use model::Timestamp;
use volumes_core::VolumeChange;

use super::Marathon;
use crate::change::{Change, Outcome};
use crate::deployment::{Deployment, Intent};
use crate::left_behind::pairs;
use crate::records::Path;
use crate::run_spec::{RunSpec, VersionedRunSpec};

impl Marathon {
    /// Runs after the writes that commit `change` have been queued.
    pub(super) fn apply_project(&mut self, change: &Change) {
        let Change { project, version, .. } = change;
        self.note_left_data(change);
        if project.is_empty() {
            return;
        }
        self.persist_ahead(Path::Unapplied(*version).put(&model::stored::Mark {}));
        for rename in &project.renames {
            self.with_volumes(|it| it.rename(rename));
        }
        for (key, it) in &project.documents {
            match &it.after {
                Some(value) => self.write_document(key.clone(), value.0.clone()),
                None => self.delete_document(key),
            }
        }
        let batch = project.jobs.iter().map(|(id, it)| (id.clone(), it.after.clone())).collect();
        // The writes of jobs reach us later, in their own order, so the end of the mark has to travel with them.
        self.jobs.impose(&batch, Path::Unapplied(*version).delete());
        self.state.jobs = self.jobs.snapshot().clone();
        for id in project.jobs.keys() {
            self.copy_dependencies(id);
            self.review_mounts(id);
        }
    }

    /// If a crash comes before these writes, the services wait for their earlier machines until somebody releases them.
    fn note_left_data(&mut self, change: &Change) {
        let spec =
            |id, version: Option<Timestamp>| Some(&self.state.version_of(id, version?)?.spec);
        let apps = change.apps.iter().map(|(id, it)| (spec(id, it.before), spec(id, it.after)));
        let has_data = |it: &&RunSpec| it.has_mounts() || it.follows_paths();
        let all = apps.chain(pairs(&[], &change.project)).map(|(old, new)| [old, new]);
        let all = all.filter(|pair| pair.iter().flatten().any(has_data));
        let all = Vec::from_iter(all.map(|pair| pair.map(Option::<&RunSpec>::cloned)));
        if !all.is_empty() {
            self.with_volumes(|it| it.note_change(&all));
        }
    }

    /// Completes the changes that a crash has interrupted. Runs before any deployment looks at its jobs.
    pub(super) fn redo_projects(&mut self, unapplied: BTreeSet<Timestamp>) {
        for version in unapplied {
            let Some(change) = self.state.changes.get(&version).cloned() else {
                self.persist_ahead(Path::Unapplied(version).delete());
                continue;
            };
            for id in self.state.rivals_of(&[], &change.project) {
                if self.state.deployments.get(&id).is_some_and(|it| it.plan.version < version) {
                    self.drop_deployment(&id, Outcome::Superseded);
                }
            }
            self.apply_project(&change);
        }
    }

    /// The last step has no app, so the records of a deployment do not have it.
    pub(super) fn restore_last_steps(&mut self) {
        for (id, deployment) in self.state.deployments.clone() {
            let has_it = self.state.project_of(&deployment).is_some_and(|it| it.has_last_step());
            if has_it || deployment.step().is_none() {
                self.update_deployment(&id, |it| it.plan = Arc::new(it.plan.with_last_step()));
            }
        }
    }

    /// The jobs of a deployment that is at its last step, in their order.
    pub(super) fn last_jobs(&self, deployment: &Deployment) -> Vec<JobId> {
        let project = self.state.project_of(deployment).filter(|_| deployment.is_after_apps());
        let runs = project.into_iter().flat_map(|it| &it.runs);
        runs.filter(|it| self.state.jobs.jobs.contains_key(*it)).cloned().collect()
    }

    /// Begins the days of grace of the volumes that a deployment, which has succeeded, was to delete.
    pub(super) fn delete_volumes_of(&mut self, deployment: &Deployment) {
        let paths = self.state.project_of(deployment).map(|it| it.volumes.clone());
        for path in paths.unwrap_or_default() {
            let outcome =
                self.with_volumes(|it| it.change(&path.to_string(), VolumeChange::Delete));
            if let Err(refusal) = outcome {
                tracing::warn!("the volume {path} is not deleted with its project: {refusal}");
            }
        }
    }

    /// Gives a new app of a project the volumes that it had when that was taken down.
    pub(super) fn reclaim_after_down(&mut self, Intent { app, target, .. }: &Intent) {
        let Some(new) = target else { return };
        let mut earlier = self.state.changes.range(..new.version).map(|(_, it)| it);
        let last = earlier.rfind(|it| it.apps.contains_key(app)).filter(|it| it.project.keeps_data);
        if let Some(version) = last.and_then(|it| it.apps.get(app)?.before) {
            self.reclaim(&VersionedRunSpec::new(new.spec.clone(), version));
        }
    }
}
