//! The runs that deployments wait for. A run names its deployment, so a new leader finds it and makes no second one.

use super::Jobs;
use crate::{Context, Job, JobId, Outcome, Run, Trigger};

impl Job {
    /// The run that `deployment` has asked for.
    pub fn run_for(&self, deployment: &str) -> Option<&Run> {
        let mut all = self.runs.values().rev().map(|it| &**it);
        all.find(|it| matches!(&it.trigger, Trigger::Deployment(id) if id == deployment))
    }
}

impl Jobs {
    /// Keeps the runs of `deployment` until it is released.
    pub fn hold(&mut self, deployment: &str) {
        self.awaited.insert(deployment.to_owned());
    }

    /// Runs a job for `deployment`, unless that has been done.
    pub fn run_for(&mut self, cx: &mut Context, deployment: &str, job: &JobId) {
        let Some(present) = self.job(job).filter(|it| it.run_for(deployment).is_none()) else {
            return;
        };
        // Compose replaces a changed service although it runs. Otherwise one that hangs would hold up its own correction.
        if present.definition.spec().service().is_some_and(|it| it.docker_defaults) {
            let is_outdated = |it: &Run| it.end().is_none() && it.due_at < present.version();
            for run in present.runs.values().filter(|it| is_outdated(it)) {
                if self.is_abandoned(run) {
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
            let run = self.job(id).and_then(|it| it.run_for(deployment).cloned());
            if let Some(run) = run.filter(|it| it.end().is_none() && it.live_attempt().is_none()) {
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
