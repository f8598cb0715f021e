//! Carries out the parts of a project's change that are not apps: its jobs, secrets and volumes.
//!
//! **Invariant:** a mark is stored ahead of the change, and deleted after the last of these writes. A new leader that finds the
//! mark beside a committed change repeats the writes. That is safe, since nothing can have been written after them.

use std::sync::Arc;

use jobs_core::JobId;
use model::Timestamp;

use crate::apps::Event;
use crate::apps::handlers::DeploymentHandler;
use crate::change::{Change, Outcome};
use crate::deployment::{Deployment, Intent};
use crate::left_behind::pairs;
use crate::records::Path;
use crate::run_spec::{RunSpec, VersionedRunSpec};

impl DeploymentHandler<'_> {
    /// Runs after the writes that commit `change` have been queued.
    pub(crate) fn apply_project(&mut self, change: &Change) {
        let Change { project, version, .. } = change;
        self.note_left_data(change);
        if project.is_empty() {
            return;
        }
        self.cx.persist_ahead(Path::Unapplied(*version).put(&model::stored::Mark {}));
        self.cx.emit_all(project.renames.iter().cloned().map(Event::VolumeRenamed));
        for (key, it) in &project.documents {
            match &it.after {
                Some(value) => self.documents().write_document(key.clone(), value.0.clone()),
                None => self.documents().delete_document(key),
            }
        }
        let batch = project.jobs.iter().map(|(id, it)| (id.clone(), it.after.clone())).collect();
        // The mark may be deleted only after the records of the jobs have been written.
        self.cx.emit(Event::JobsChanged(batch, Path::Unapplied(*version).delete()));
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
            self.cx.emit(Event::DataUsersChanged(all));
        }
    }

    /// Completes a change that a crash has interrupted. Runs before any deployment looks at its jobs.
    pub(crate) fn redo_project(&mut self, version: Timestamp) {
        let Some(change) = self.state.changes.get(&version).cloned() else {
            return self.cx.persist_ahead(Path::Unapplied(version).delete());
        };
        for id in self.state.rivals_of(&[], &change.project) {
            if self.state.deployments.get(&id).is_some_and(|it| it.plan.version < version) {
                self.drop_deployment(&id, Outcome::Superseded);
            }
        }
        self.apply_project(&change);
    }

    /// The last step has no app, so the records of a deployment do not have it.
    pub(crate) fn restore_last_steps(&mut self) {
        for (id, deployment) in self.state.deployments.clone() {
            let has_it = self.state.project_of(&deployment).is_some_and(|it| it.has_last_step());
            if has_it || deployment.step().is_none() {
                self.state
                    .update_deployment(&id, |it| it.plan = Arc::new(it.plan.with_last_step()));
            }
        }
    }

    /// The jobs of a deployment that is at its last step, in their order.
    pub(crate) fn last_jobs(&self, deployment: &Deployment) -> Vec<JobId> {
        let project = self.state.project_of(deployment).filter(|_| deployment.is_after_apps());
        let runs = project.into_iter().flat_map(|it| &it.runs);
        runs.filter(|it| self.state.jobs.jobs.contains_key(*it)).cloned().collect()
    }

    /// Has the volumes deleted that a deployment, which has succeeded, takes down with its project.
    pub(crate) fn delete_volumes_of(&mut self, deployment: &Deployment) {
        let project = self.state.project_of(deployment);
        self.cx.emit_all(project.map(|it| Event::VolumesDropped(it.volumes.clone())));
    }

    /// Gives a new app of a project the volumes that it had when that was taken down.
    pub(crate) fn reclaim_after_down(&mut self, Intent { app, target, .. }: &Intent) {
        let Some(new) = target else { return };
        let mut earlier = self.state.changes.range(..new.version).map(|(_, it)| it);
        let last = earlier.rfind(|it| it.apps.contains_key(app)).filter(|it| it.project.keeps_data);
        if let Some(version) = last.and_then(|it| it.apps.get(app)?.before) {
            self.reclaim(&VersionedRunSpec::new(new.spec.clone(), version));
        }
    }

    /// Gives a destroyed app its volumes back when a rollback restores `definition`.
    pub(crate) fn reclaim(&mut self, definition: &VersionedRunSpec) {
        let mut later = self.state.changes.range(definition.version..);
        if let Some((&end, _)) = later.find(|(_, change)| change.removes(definition.spec.id())) {
            self.cx.emit(Event::Recreated(Box::new(definition.spec.clone()), end));
        }
    }
}
