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
                if !before.as_ref().is_some_and(|it| it.definition.is_same_as(&definition)) {
                    self.put(cx, &definition, before.as_deref());
                }
            }
            Request::Remove { .. } => self.remove(cx, &id),
            Request::Run { user, arguments, .. } => {
                self.start_run(cx, &id, Trigger::User { name: user, arguments });
            }
            Request::Stop { run, .. } => {
                let active = before.iter().flat_map(|it| it.active());
                for it in active.filter(|it| run.is_none_or(|number| number == it.number)) {
                    self.stop_run(cx, &id, it, Outcome::Stopped);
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

    /// Carries out a batch that the host has checked and committed, and has `receipt` written after it. The runs of a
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
        // What was due during a pause is not made up for.
        let cursor = |new: &Schedule| {
            let kept =
                old.and_then(|it| it.schedules_in_force().find(|(it, _)| it.has_times_of(new)));
            let is_resumed = old.is_some_and(|it| it.definition.schedules.contains(new));
            let start = if is_resumed { cx.wall } else { new.beginning(cx.wall) };
            kept.map_or(start, |(_, cursor)| cursor)
        };
        let cursors = definition.schedules.iter().map(cursor).collect();
        let mut job = Job::new(Arc::clone(definition));
        if let Some(old) = old {
            self.unlink(&old.definition);
            (job.runs, job.ledger) = (old.runs.clone(), old.ledger.clone());
        }
        self.state.jobs.insert(id.clone(), Arc::new(job));
        self.store(cx, &Record::of(definition));
        self.book(cx, id, |it| (it.cursors, it.ready) = (cursors, &it.ready & &definition.after));
        self.link(definition);
        self.plan(cx, id);
        self.want_offers(definition.spec().role());
        if definition.is_one_off() {
            self.start_run(cx, id, Trigger::User { name: None, arguments: None });
        }
    }

    pub(super) fn remove(&mut self, cx: &mut Context, id: &JobId) {
        let Some(job) = self.state.jobs.remove(id) else { return };
        for run in job.runs.values() {
            run.live_attempt().iter().for_each(|it| self.kill(cx, &it.task, Some(&it.agent)));
            self.unwatch(cx, id, run.number);
            self.erase(cx, &Record::Run(id.clone(), Arc::clone(run)));
        }
        self.erase(cx, &Record::Ledger(id.clone(), job.ledger.clone()));
        self.erase(cx, &Record::of(&job.definition));
        self.unlink(&job.definition);
        if self.children.get(id).is_some_and(|it| it.is_empty()) {
            self.children.remove(id);
        }
        self.plan(cx, id);
    }

    pub(super) fn link(&mut self, child: &Definition) {
        for parent in &child.after {
            self.children.entry(parent.clone()).or_default().insert(child.id().clone());
        }
    }

    fn unlink(&mut self, child: &Definition) {
        for parent in &child.after {
            self.children.entry(parent.clone()).or_default().remove(child.id());
        }
    }
}
