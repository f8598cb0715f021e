//! The runs that deployments wait for. A run names its deployment, so a new leader does not create a second one.

use super::Jobs;
use crate::{Context, Job, JobId, Outcome, Run, Trigger};

impl Job {
    /// The run that `deployment` has asked for.
    pub fn run_for(&self, deployment: &str) -> Option<&Run> {
        let mut newest_first = self.runs.values().rev().map(|run| &**run);
        newest_first.find(|run| matches!(&run.trigger, Trigger::Deployment(id) if id == deployment))
    }
}

impl Jobs {
    /// Keeps the runs of `deployment` until it is released.
    pub fn hold(&mut self, deployment: &str) {
        self.awaited.insert(deployment.to_owned());
    }

    /// Runs a job for `deployment`, unless that has been done.
    pub fn run_for(&mut self, cx: &mut Context, deployment: &str, job: &JobId) {
        let Some(present) = self.job(job).filter(|known| known.run_for(deployment).is_none())
        else {
            return;
        };
        // Compose replaces a changed service even while it runs. Otherwise a run that hangs would block the fix for it.
        if present.definition.spec().service().is_some_and(|service| service.docker_defaults) {
            for run in present.active() {
                if run.due_at < present.version() && self.is_abandoned(run) {
                    self.stop_run(cx, job, run, Outcome::Stopped);
                }
            }
        }
        self.start_run(cx, job, Trigger::Deployment(deployment.to_owned()));
    }

    /// The deployment has ended while it was waiting for `jobs`. A task that runs is left alone, since half a migration is
    /// worse than a whole one.
    pub fn release<'a>(
        &mut self,
        cx: &mut Context,
        deployment: &str,
        jobs: impl IntoIterator<Item = &'a JobId>,
    ) {
        self.awaited.remove(deployment);
        for id in jobs {
            let run = self.job(id).and_then(|job| job.run_for(deployment).cloned());
            if let Some(run) = run
                && run.end().is_none()
                && run.live_attempt().is_none()
            {
                self.end_run(cx, id, run, Outcome::Stopped);
            }
        }
    }

    pub(super) fn is_awaited(&self, run: &Run) -> bool {
        matches!(&run.trigger, Trigger::Deployment(id) if self.awaited.contains(id))
    }

    /// Whether it was for a deployment that has ended, and so gets no further attempt.
    pub(super) fn is_abandoned(&self, run: &Run) -> bool {
        matches!(run.trigger, Trigger::Deployment(_)) && !self.is_awaited(run)
    }
}
