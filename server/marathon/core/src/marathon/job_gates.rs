//! Holds the step of a deployment until the jobs that its apps depend on have succeeded, each in a run of its own.

use jobs_core::{JobId, render};

use super::Marathon;
use crate::change::{Kind, Outcome};
use crate::deployment::{Deployment, Intent};
use crate::edit::Edit;
use crate::identity::DeploymentId;

impl Marathon {
    /// Works out which jobs the current step still waits for, and starts those whose turn it is.
    pub(super) fn review_gate(&mut self, id: &DeploymentId) {
        let Some(deployment) = self.state.deployments.get(id).cloned() else { return };
        let Deployment { plan, .. } = &*deployment;
        let is_rollback =
            self.state.changes.get(&plan.version).is_some_and(|it| it.kind == Kind::Rollback);
        // A rollback can also inherit the upgrades of other apps.
        let goes_back = |it: &Intent| {
            is_rollback
                && it.target.iter().any(|new| new.info.last_config_change_at == plan.version)
        };
        self.jobs.hold(id.as_str());
        let apps = deployment.step().into_iter().flat_map(|it| &it.actions).map(|it| &it.app);
        let is_now =
            |app| plan.action_of(app).is_some_and(|(step, _)| step == deployment.current_step);
        let mut awaited = self.state.tree.jobs_before(
            apps.filter(|it| is_now(it))
                .filter_map(|it| plan.intent_of(it))
                .filter(|it| !goes_back(it)),
        );
        let outcome = |job: &JobId| self.state.jobs.jobs.get(job)?.run_for(id.as_str())?.outcome();
        awaited.retain(|it| outcome(it) != Some(jobs_core::Outcome::Succeeded));
        for job in awaited.iter().filter(|_| !deployment.is_paused) {
            if self.state.tree.jobs.get(job).is_some_and(|earlier| earlier.is_disjoint(&awaited)) {
                self.jobs.run_for(id.as_str(), job);
            }
        }
        if awaited != deployment.awaited_jobs {
            deployment
                .step()
                .into_iter()
                .flat_map(|it| &it.actions)
                .for_each(|it| self.pending.touch(&it.app));
            self.update_deployment(id, |it| it.awaited_jobs = awaited);
        }
    }

    /// Lets the deployments that wait for `job` go on, or stops them.
    pub(super) fn review_gates_with(&mut self, job: &JobId) {
        let waiting = self.state.deployments.values().filter(|it| it.awaited_jobs.contains(job));
        for deployment in Vec::from_iter(waiting.cloned()) {
            match self.failure_of_job(job, &deployment.plan.id) {
                Some(reason) => self.stop_at_gate(&deployment, reason),
                None => self.review_gate(&deployment.plan.id),
            }
        }
    }

    fn failure_of_job(&self, id: &JobId, deployment: &DeploymentId) -> Option<String> {
        let job = self.state.jobs.jobs.get(id)?;
        let run = job.run_for(deployment.as_str()).filter(|it| it.end().is_some())?;
        Some(format!(
            "{}{id} did not succeed in run #{}: {}",
            Outcome::BY_JOB,
            run.number,
            render::reason(job, run)?
        ))
    }

    /// Takes back what has not begun. The finished steps stay, since a database may not survive a downgrade.
    fn stop_at_gate(&mut self, deployment: &Deployment, reason: String) {
        let mut edit = Edit::reverting(&self.state, deployment, Outcome::Failed(reason));
        edit.apps.retain(|it| deployment.holds(it.app()));
        edit.groups.clear();
        self.revert(deployment, &edit);
    }
}
