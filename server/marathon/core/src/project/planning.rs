//! Checks what an edit does beside apps, and finds the deployments in its way and the jobs that it has to run.

use std::collections::BTreeSet;
use std::sync::Arc;

use jobs_core::{Job, JobId, Outcome, Trigger};
use model::{AppId, PathId, Timestamp};

use super::{ProjectChange, ProjectEdit, Value};
use crate::change::Transition;
use crate::deployment::{Deployment, Intent};
use crate::document::{Collection, MAX_NAME_BYTES, MAX_PER_COLLECTION, MAX_VALUE_BYTES};
use crate::effect::Refusal;
use crate::identity::DeploymentId;
use crate::plan::{self, CyclicDependencies};
use crate::records;
use crate::snapshot::Snapshot;
use crate::tree::Tree;

/// They are written twice, and the definitions of apps must fit beside them.
const MAX_BYTES: usize = 10_000_000;
/// A deployment that has not got its instances ready in this time counts as failing.
const PATIENCE_MS: i64 = 60_000;

impl ProjectEdit {
    /// What really changes. Unless it is a rollback, a changed job gets `version`.
    pub(crate) fn change(&self, state: &Snapshot, version: Option<Timestamp>) -> ProjectChange {
        let jobs = self.jobs.iter().filter_map(|(id, new)| {
            let before = state.jobs.jobs.get(id).map(|it| Arc::clone(&it.definition));
            let is_same = match (&before, new) {
                (Some(old), Some(new)) => Arc::ptr_eq(old, new) || old.is_same_as(new),
                (old, new) => old.is_none() && new.is_none(),
            };
            let after =
                new.as_ref().map(|it| version.map_or(Arc::clone(it), |at| it.at(at).into()));
            (!is_same).then(|| (id.clone(), Transition { before, after }))
        });
        let documents = self.documents.iter().filter_map(|(key, new)| {
            let before = state.documents.get(key).map(|it| Value(it.value.clone()));
            let after = new.clone().map(Value);
            (before != after).then(|| (key.clone(), Transition { before, after }))
        });
        ProjectChange {
            jobs: jobs.collect(),
            documents: documents.collect(),
            runs: Vec::new(),
            volumes: self.volumes.clone(),
            keeps_data: self.keeps_data,
            renames: Vec::new(),
        }
    }

    /// `tree` is the new one, and the deployments in `replaced` end.
    pub(crate) fn check(
        &self,
        state: &Snapshot,
        change: &ProjectChange,
        (tree, replaced): (&Tree, &[DeploymentId]),
    ) -> Result<(), Refusal> {
        check_documents(state, change)?;
        if change.jobs.is_empty() {
            return Ok(());
        }
        let batch = change.jobs.iter().map(|(id, it)| (id.clone(), it.after.clone()));
        state.jobs.check_batch(&batch.collect(), self.now)?;
        for (id, Transition { before, after }) in &change.jobs {
            let Some(new) = after else {
                // An app that takes its place is waited for instead.
                match tree.first_waiting_for(id).filter(|_| tree.get(id).is_none()) {
                    Some(other) => Err(jobs_core::Refusal::Needed(id.clone(), other.clone()))?,
                    None => continue,
                }
            };
            let is_locked = state.locks.get(id).is_some_and(|it| !replaced.contains(it));
            if tree.get(id).is_some() || is_locked {
                return Err(jobs_core::Refusal::IsApp(id.clone()).into());
            }
            state.check_secrets_of(new.spec(), self)?;
            state.check_task_of_job(before.as_deref(), new)?;
        }
        plan::check_groups(change.jobs.keys(), tree)
            .map_err(|CyclicDependencies(all)| Refusal::CyclicDependencies(all))
    }

    /// Those of the jobs to run that have not succeeded with their definitions, and that nothing else is going to run.
    /// A migration with Docker's behaviour runs each time, as at each `docker compose up`. `tree` is the new one.
    pub(crate) fn runs(
        &self,
        state: &Snapshot,
        change: &ProjectChange,
        (tree, replaced): (&Tree, &[DeploymentId]),
    ) -> Vec<JobId> {
        if self.run.is_empty() {
            return Vec::new();
        }
        let others = state.deployments.values().filter(|it| !replaced.contains(&it.plan.id));
        let planned = BTreeSet::from_iter(others.flat_map(|it| state.jobs_ahead(it)));
        let is_due = |job: &Job| {
            let repeats = job.definition.spec().service().is_some_and(|it| it.docker_defaults)
                && tree.first_waiting_for(job.id()).is_some();
            !has_run(state, job, replaced, repeats)
        };
        let is_open = |id: &&JobId| match state.jobs.jobs.get(*id) {
            _ if change.jobs.contains_key(*id) => true,
            job => !planned.contains(*id) && job.is_some_and(|it| is_due(it)),
        };
        self.run.iter().filter(is_open).cloned().collect()
    }
}

/// For a job that `repeats`, only a run counts that is under way.
fn has_run(state: &Snapshot, job: &Job, replaced: &[DeploymentId], repeats: bool) -> bool {
    let is_for = |trigger: &Trigger, deployment: &DeploymentId| matches!(trigger, Trigger::Deployment(id) if id == deployment.as_str());
    // A version can be ahead of the clock.
    let origin = state.changes.get(&job.version()).map(|it| &it.deployment);
    let mut since = job.runs.values().filter(|run| {
        run.due_at >= job.version() || origin.is_some_and(|it| is_for(&run.trigger, it))
    });
    since.any(|run| match run.outcome() {
        Some(outcome) => !repeats && outcome == Outcome::Succeeded,
        // It ends with its deployment, unless its task runs.
        None => run.live_attempt().is_some() || !replaced.iter().any(|it| is_for(&run.trigger, it)),
    })
}

fn check_documents(state: &Snapshot, change: &ProjectChange) -> Result<(), Refusal> {
    for collection in [Collection::Secrets, Collection::Projects] {
        let own = change.documents.iter().filter(|(key, _)| key.collection == collection);
        let mut added = 0;
        for (key, Transition { before, after }) in own {
            let bytes = after.as_ref().map_or(0, |it| it.0.len());
            Refusal::check_size("The name", key.name.len(), MAX_NAME_BYTES)?;
            Refusal::check_size(format_args!("'{}'", key.name), bytes, MAX_VALUE_BYTES)?;
            added += usize::from(before.is_none());
        }
        if added > 0 && state.documents_in(collection).count() + added > MAX_PER_COLLECTION {
            return Err(Refusal::TooManyDocuments(MAX_PER_COLLECTION));
        }
    }
    Ok(())
}

impl ProjectChange {
    /// Refuses a change that is too large for the raft log.
    pub(crate) fn check_size(&self) -> Result<(), Refusal> {
        let writes = records::project::put(Timestamp::default(), self);
        let bytes = writes.iter().filter_map(|it| it.value.as_ref()).map(|it| it.len()).sum();
        Refusal::check_size("The change of jobs and secrets", bytes, MAX_BYTES)
    }

    /// The apps in `tree` that use a secret which gets another value.
    pub(crate) fn users_in(&self, tree: &Tree) -> BTreeSet<AppId> {
        let places = BTreeSet::from_iter(self.documents.keys().filter_map(super::place_of));
        let apps = places.iter().flat_map(|it| tree.apps_within(it));
        let users = apps.filter(|(_, it)| it.spec.secret_paths().any(|path| self.replaces(path)));
        users.map(|(id, _)| id.clone()).collect()
    }
}

impl Snapshot {
    /// The jobs that a deployment runs, from its present step on.
    fn jobs_ahead(&self, deployment: &Deployment) -> BTreeSet<JobId> {
        let waiting = deployment.plan.intents.iter().filter(|it| deployment.holds(&it.app));
        let mut all = self.tree.jobs_before(waiting);
        all.extend(self.project_of(deployment).into_iter().flat_map(|it| it.runs.iter().cloned()));
        all
    }

    /// The running deployments that a change would replace: those that lock one of its apps, that are going to run one of
    /// its jobs, or that are going to delete the volumes of its group.
    pub(crate) fn rivals_of(
        &self,
        intents: &[Intent],
        change: &ProjectChange,
    ) -> Vec<DeploymentId> {
        let locks = intents.iter().filter_map(|it| self.locks.get(&it.app));
        let is_rival = |other: &&Arc<Deployment>| {
            let mut doomed = self.project_of(other).into_iter().flat_map(|it| &it.volumes);
            self.jobs_ahead(other).iter().any(|it| change.jobs.contains_key(it))
                || doomed.any(|it| change.places().any(|place| place.is_within(it.group())))
        };
        let others = self.deployments.values().filter(|_| !change.is_empty()).filter(is_rival);
        let all = BTreeSet::from_iter(locks.chain(others.map(|it| &it.plan.id)));
        all.into_iter().cloned().collect()
    }

    /// Whether a deployment is in trouble or has only jobs left to run, and concerns nothing outside `group`.
    pub(crate) fn gives_way(&self, id: &DeploymentId, group: &PathId, now: Timestamp) -> bool {
        let Some(deployment) = self.deployments.get(id) else { return true };
        let (plan, project) = (&deployment.plan, self.project_of(deployment));
        let is_own = plan.intents.iter().all(|it| it.app.is_within(group))
            && project.into_iter().flat_map(ProjectChange::places).all(|it| it.is_within(group));
        let actions = deployment.step().map_or(&[][..], |it| &it.actions);
        let mut awaited = deployment.awaited_jobs.iter().filter_map(|it| self.jobs.jobs.get(it));
        let is_stuck = |job: &Arc<Job>| {
            job.run_for(id.as_str()).is_some_and(|run| {
                run.attempts.iter().any(|it| it.end.is_some())
                    || (run.attempts.is_empty() && !job.obstacles.is_empty())
            })
        };
        let is_failing = awaited.any(is_stuck)
            || actions.iter().any(|it| self.is_failing_since(&it.app, plan.version, now));
        is_own && !deployment.is_paused && (actions.is_empty() || is_failing)
    }

    /// Whether an instance of `version` or later has failed, is unhealthy, fits nowhere, or does not get ready.
    fn is_failing_since(&self, id: &AppId, version: Timestamp, now: Timestamp) -> bool {
        let Some(app) = self.apps.get(id) else { return false };
        let is_late = now.as_millis() - version.as_millis() > PATIENCE_MS;
        let has_no_room = self.instances_of(id).any(|it| it.waits_for_launch())
            && self.queue.get(id).is_some_and(|it| it.offers.last_unused_at >= Some(version));
        let mut new = self.instances_of(id).filter(|it| it.version >= version && it.is_wanted());
        app.last_failure
            .iter()
            .chain(&app.setbacks)
            .any(|it| it.version >= version && !it.is_loss())
            || has_no_room
            || new.any(|it| it.healthy == Some(false) || (is_late && !it.is_ready()))
    }
}
