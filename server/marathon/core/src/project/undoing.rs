//! What a rollback does to jobs, secrets and the records of projects.
//!
//! A rollback is never refused for their sake. What cannot go back stays.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jobs_core::JobId;
use model::{PathId, Timestamp};

use super::{ProjectChange, ProjectEdit, place_of};
use crate::change::Transition;
use crate::command::AppChange;
use crate::deployment::Deployment;
use crate::document::Collection;
use crate::edit::Edit;
use crate::snapshot::Snapshot;
use crate::tree::within;

impl ProjectEdit {
    /// Takes back what a running deployment has brought. It locks only its apps, so what a later change has set stays.
    pub(crate) fn reverting(state: &Snapshot, deployment: &Deployment) -> Self {
        // An app that it has inherited goes back to before the deployments that it has replaced, and so do their jobs.
        let mut versions = BTreeSet::new();
        for intent in &deployment.plan.intents {
            let before = |at: &Timestamp| state.changes.get(at)?.apps.get(&intent.app)?.before;
            let all = std::iter::successors(Some(deployment.plan.version), before);
            versions.extend(all.take_while(|it| Some(*it) > intent.versions().before));
        }
        versions.insert(deployment.plan.version);
        let own = versions.iter().filter_map(|it| Some(&state.changes.get(it)?.project));
        let mut edit = Self::undoing(state, &PathId::root(), own);
        for later in state.changes.values().filter(|it| it.version > deployment.plan.version) {
            edit.jobs.retain(|id, _| !later.project.jobs.contains_key(id));
            edit.documents.retain(|key, _| !later.project.documents.contains_key(key));
        }
        edit
    }

    /// Takes back what `changes`, oldest first, have done within `scope`.
    pub(crate) fn undoing<'a>(
        state: &Snapshot,
        scope: &PathId,
        changes: impl Iterator<Item = &'a ProjectChange>,
    ) -> Self {
        let (mut jobs, mut documents) = (BTreeMap::new(), BTreeMap::new());
        for change in changes {
            within(&change.jobs, scope).for_each(|(id, it)| join(&mut jobs, id, it));
            let all = change.documents.iter();
            let own = all.filter(|(key, _)| place_of(key).is_some_and(|it| it.is_within(scope)));
            own.for_each(|(key, it)| join(&mut documents, key, it));
        }
        let mut edit = Self::default();
        // The container of `ekiden run` belongs to a session, which has ended with it.
        jobs.retain(|_, it| it.before.is_none_or(|old| !old.is_one_off()));
        for (id, Transition { before, after }) in jobs {
            // A pause that no change has brought is somebody's answer to trouble, and stays.
            let present = state.jobs.jobs.get(id).map(|it| it.definition.is_paused());
            let by_hand = present.filter(|it| after.is_some_and(|new| new.is_paused() != *it));
            let old = before.map(|old| by_hand.map_or(Arc::clone(old), |it| old.paused(it).into()));
            // The client of a one-off container has left with it.
            edit.jobs.insert(id.clone(), old.filter(|it| !it.is_one_off()));
        }
        for (key, Transition { before, after }) in documents {
            let present = state.documents.get(key).map(|it| &it.value);
            // Data may have been locked with a new secret, and one that was set since is meant as it is.
            let stays = before.is_none() || present != after.map(|it| &it.0);
            if key.collection != Collection::Secrets || !stays {
                edit.documents.insert(key.clone(), before.map(|it| it.0.clone()));
            }
        }
        edit
    }
}

/// Makes one transition of several.
fn join<'a, K: Ord, T>(
    all: &mut BTreeMap<&'a K, Transition<&'a T>>,
    key: &'a K,
    next: &'a Transition<T>,
) {
    let first = Transition { before: next.before.as_ref(), after: None };
    all.entry(key).or_insert(first).after = next.after.as_ref();
}

impl Edit {
    /// Leaves out of a rollback the jobs whose ids stay those of apps, and the removal of those that are still waited for.
    pub(crate) fn spare_jobs(&mut self, state: &Snapshot) {
        if self.project.jobs.is_empty() {
            return;
        }
        let apps = BTreeMap::from_iter(self.apps.iter().map(|it| (it.app(), it)));
        let spec = |id: &PathId| match apps.get(id) {
            Some(change) => AppChange::spec(change),
            None => state.tree.get(id).map(|it| &it.spec),
        };
        let batch = &mut self.project.jobs;
        batch.retain(|id, it| it.is_none() || spec(id).is_none());
        let of_apps = state.apps.keys().filter_map(spec).flat_map(|it| it.dependencies());
        let others = state.jobs.jobs.values().filter(|it| !batch.contains_key(it.id()));
        let of_jobs = others.flat_map(|it| &it.definition.after | &it.definition.dependencies);
        let mut needed: Vec<JobId> = of_apps.cloned().chain(of_jobs).collect();
        while let Some(id) = needed.pop() {
            if matches!(batch.get(&id), Some(None)) && spec(&id).is_none() {
                batch.remove(&id);
                let kept = state.jobs.jobs.get(&id).map(|it| &it.definition);
                needed.extend(kept.into_iter().flat_map(|it| &it.after | &it.dependencies));
            }
        }
    }

    /// After the failure of `job`, keeps what tells why, if there is nothing earlier to go back to: the job with its
    /// output, and the project's files.
    pub(crate) fn keep_evidence(&mut self, state: &Snapshot, job: &JobId) {
        let definition = state.jobs.jobs.get(job).map(|it| &it.definition);
        let is_idle = definition.is_some_and(|it| it.schedules.is_empty() && it.after.is_empty());
        let was_app = self.apps.iter().any(|it| it.app() == job);
        if is_idle && !was_app && matches!(self.project.jobs.get(job), Some(None)) {
            self.project.jobs.remove(job);
        }
        self.project.documents.retain(|_, it| it.is_some());
    }
}
