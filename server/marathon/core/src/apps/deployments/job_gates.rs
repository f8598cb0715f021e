//! Holds a step of a deployment until the jobs that its apps depend on, such as migrations, have succeeded.
//!
//! Each deployment gets its own run of such a job. The last step of a project waits in the same way for the jobs that run after
//! its apps.

use jobs_core::{JobId, render};
use wire::changes::{Failure, FailureKind};

use crate::apps::Event;
use crate::apps::handlers::DeploymentHandler;
use crate::change::{Kind, Outcome};
use crate::deployment::{Deployment, Intent};
use crate::edit::Edit;
use crate::identity::DeploymentId;

impl DeploymentHandler<'_> {
    /// Works out which jobs the current step still waits for, and starts those whose turn it is.
    pub(crate) fn review_gate(&mut self, id: &DeploymentId) {
        let Some(deployment) = self.state.deployments.get(id).cloned() else { return };
        let Deployment { plan, .. } = &*deployment;
        let is_rollback =
            self.state.changes.get(&plan.version).is_some_and(|it| it.kind == Kind::Rollback);
        // A rollback can also inherit the upgrades of other apps.
        let goes_back = |it: &Intent| {
            is_rollback
                && it.target.iter().any(|new| new.info.last_config_change_at == plan.version)
        };
        let apps = deployment.step().into_iter().flat_map(|it| &it.actions).map(|it| &it.app);
        let is_now =
            |app| plan.action_of(app).is_some_and(|(step, _)| step == deployment.current_step);
        let intents =
            Vec::from_iter(apps.filter(|it| is_now(it)).filter_map(|it| plan.intent_of(it)));
        let mut awaited =
            self.state.tree.jobs_before(intents.iter().copied().filter(|it| !goes_back(it)));
        // A job that runs anyway also goes before the dependants that start again without a change.
        if let Some(project) = self.state.project_of(&deployment).filter(|it| !it.runs.is_empty()) {
            let anew = Vec::from_iter(
                intents.iter().map(|it| Intent { original: None, ..Intent::clone(it) }),
            );
            let needed = self.state.tree.jobs_before(anew.iter());
            awaited.extend(needed.into_iter().filter(|it| project.runs.contains(it)));
        }
        let last = self.last_jobs(&deployment);
        awaited.extend(last.iter().cloned());
        let outcome = |job: &JobId| self.state.jobs.jobs.get(job)?.run_for(id.as_str())?.outcome();
        awaited.retain(|it| outcome(it) != Some(jobs_core::Outcome::Succeeded));
        let is_due = |job: &&JobId| {
            let earlier = self.state.tree.jobs.get(*job).filter(|_| awaited.contains(*job));
            !deployment.is_paused && earlier.is_some_and(|it| it.is_disjoint(&awaited))
        };
        let due = match deployment.is_after_apps() {
            true => Vec::from_iter(last.iter().find(is_due)),
            false => Vec::from_iter(awaited.iter().filter(is_due)),
        };
        self.cx.emit(Event::RunsDue(id.clone(), due.into_iter().cloned().collect()));
        if deployment.is_after_apps() && awaited.is_empty() {
            self.await_step(&deployment);
        }
        if awaited != deployment.awaited_jobs {
            deployment
                .step()
                .into_iter()
                .flat_map(|it| &it.actions)
                .for_each(|it| self.tracking.pending.touch(&it.app));
            self.state.update_deployment(id, |it| it.awaited_jobs = awaited);
        }
    }

    /// Lets the deployments that wait for `job` go on, or stops them.
    pub(crate) fn review_gates_with(&mut self, job: &JobId) {
        let waiting = self.state.deployments.values().filter(|it| it.awaited_jobs.contains(job));
        for deployment in Vec::from_iter(waiting.cloned()) {
            let id = &deployment.plan.id;
            match self.failure_of_job(job, &deployment) {
                // The apps run in their new versions, so the jobs keep theirs too.
                Some(outcome) if deployment.is_after_apps() => self.drop_deployment(id, outcome),
                Some(outcome) => {
                    let edit = Edit::stopping(self.state, &deployment, (job, outcome));
                    self.revert(&deployment, &edit);
                }
                None => self.review_gate(id),
            }
        }
    }

    fn failure_of_job(&self, id: &JobId, deployment: &Deployment) -> Option<Outcome> {
        let job = self.state.jobs.jobs.get(id)?;
        let run = job.run_for(deployment.plan.id.as_str()).filter(|it| it.end().is_some())?;
        let (kind, when) = match deployment.is_after_apps() {
            true => (FailureKind::JobAfterApps, " after the apps,"),
            false => (FailureKind::Job, ""),
        };
        let (number, why) = (run.number, render::reason(job, run)?);
        let task_cause = run.cause().map(|it| it.to_string());
        let cause = Failure { run: Some(number), task_cause, ..Failure::new(kind, id.as_str()) };
        let reason = format!("the job {id} did not succeed{when} in run #{number}: {why}");
        Some(Outcome::Failed(reason, Some(Box::new(cause))))
    }
}
