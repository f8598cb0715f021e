//! Carries out what clients ask for.

use std::sync::Arc;

use model::RecordWrite;

use super::Jobs;
use crate::records::Record;
use crate::{Batch, Context, Definition, Job, JobId, Outcome, Refusal, Request, Schedule, Trigger};

impl Jobs {
    /// Carries out a request, and returns its job as it is then, or was before its removal. A new run is the job's last.
    ///
    /// # Errors
    /// If it is refused. Nothing has changed then.
    pub fn request(&mut self, cx: &mut Context, request: Request) -> Result<Arc<Job>, Refusal> {
        self.state.check(&request, cx.wall)?;
        let id = request.job().clone();
        let before = self.job(&id);
        match request {
            Request::Put { definition, .. } => {
                if !before.as_ref().is_some_and(|job| job.definition.is_same_as(&definition)) {
                    self.put(cx, &definition, before.as_deref());
                }
            }
            Request::Remove { .. } => self.remove(cx, &id),
            Request::Run { user, arguments, .. } => {
                self.start_run(cx, &id, Trigger::User { name: user, arguments });
            }
            Request::Stop { run: only, .. } => {
                let active = before.iter().flat_map(|job| job.active());
                for run in active.filter(|run| only.is_none_or(|number| number == run.number)) {
                    self.stop_run(cx, &id, run, Outcome::Stopped);
                }
            }
            Request::MarkSucceeded { user, .. } => {
                if let Some(run) =
                    self.new_run(cx, &id, Trigger::User { name: user, arguments: None }, cx.wall)
                {
                    self.end_run(cx, &id, run, Outcome::Succeeded);
                }
            }
        }
        self.job(&id).or(before).ok_or(Refusal::Unknown(id))
    }

    /// Carries out a batch that the scheduler has checked and committed, and has `receipt` written after it. The runs of a
    /// removed job are stopped. Doing it again completes what a crash has interrupted.
    pub fn impose(&mut self, cx: &mut Context, batch: &Batch, receipt: RecordWrite) {
        for (id, definition) in batch {
            match definition {
                Some(new) => self.put(cx, new, self.job(id).as_deref()),
                None => self.remove(cx, id),
            }
        }
        cx.persist(receipt);
    }

    fn put(&mut self, cx: &mut Context, definition: &Arc<Definition>, old: Option<&Job>) {
        let id = definition.id();
        // A resumed schedule does not catch up on the runs of its pause.
        let cursor = |new: &Schedule| {
            let mut in_force = old.into_iter().flat_map(Job::schedules_in_force);
            let kept = in_force.find(|(schedule, _)| schedule.has_times_of(new));
            let is_resumed = old.is_some_and(|job| job.definition.schedules.contains(new));
            let start = if is_resumed { cx.wall } else { new.beginning(cx.wall) };
            kept.map_or(start, |(_, cursor)| cursor)
        };
        let cursors = definition.schedules.iter().map(cursor).collect();
        let mut job = Job::new(Arc::clone(definition));
        if let Some(old) = old {
            self.remove_dependencies(&old.definition);
            (job.runs, job.ledger) = (old.runs.clone(), old.ledger.clone());
        }
        self.state.jobs.insert(id.clone(), Arc::new(job));
        cx.persist(Record::of(definition).put());
        self.update_ledger(cx, id, |ledger| {
            ledger.cursors = cursors;
            ledger.ready.retain(|parent| definition.after.contains(parent));
        });
        self.add_dependencies(definition);
        self.schedule_next_run(cx, id);
        self.subscription.want_offers(definition.spec().role());
        if definition.is_one_off() {
            self.start_run(cx, id, Trigger::User { name: None, arguments: None });
        }
    }

    pub(super) fn remove(&mut self, cx: &mut Context, id: &JobId) {
        let Some(job) = self.state.jobs.remove(id) else { return };
        for run in job.runs.values() {
            if let Some(attempt) = run.live_attempt() {
                self.subscription.kill(cx, &attempt.task, Some(&attempt.agent));
            }
            self.disarm_timeouts(cx, id, run.number);
            cx.persist(Record::Run(id.clone(), Arc::clone(run)).delete());
        }
        cx.persist(Record::Ledger(id.clone(), job.ledger.clone()).delete());
        cx.persist(Record::of(&job.definition).delete());
        self.remove_dependencies(&job.definition);
        if self.children.get(id).is_some_and(|children| children.is_empty()) {
            self.children.remove(id);
        }
        self.schedule_next_run(cx, id);
    }

    pub(super) fn add_dependencies(&mut self, child: &Definition) {
        for parent in &child.after {
            self.children.entry(parent.clone()).or_default().insert(child.id().clone());
        }
    }

    fn remove_dependencies(&mut self, child: &Definition) {
        for parent in &child.after {
            self.children.entry(parent.clone()).or_default().remove(child.id());
        }
    }
}
