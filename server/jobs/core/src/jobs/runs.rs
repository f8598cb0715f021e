//! The life of a run, from its admission until it is forgotten.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use model::{InstanceId, Timestamp};
use wire::jobs::Overlap;

use super::Jobs;
use crate::job::Tally;
use crate::records::Record;
use crate::request::MAX_ACTIVE;
use crate::{Context, Job, JobId, Outcome, Phase, Run, Trigger};

/// How many ended runs of a job are kept.
const KEPT: usize = 50;
/// How many of those may be skipped ones, of which a single long run can cause any number.
const KEPT_SKIPPED: usize = 10;

impl Jobs {
    /// Numbers a run, which the caller then admits or ends. `None` if a schedule has created it before.
    pub(super) fn new_run(
        &mut self,
        cx: &mut Context,
        job: &JobId,
        trigger: Trigger,
        due_at: Timestamp,
    ) -> Option<Run> {
        let time: String =
            due_at.to_string().chars().filter(char::is_ascii_digit).take(14).collect();
        let tagged = format!("{time}{:010x}", self.entropy.below(1 << 40));
        let instance = InstanceId::generate(format_args!("{}.job-{tagged}", job.safe_path()));
        let id = if matches!(trigger, Trigger::Schedule { .. }) { time } else { tagged };
        if self.job(job)?.runs.values().any(|run| run.id == id) {
            return None;
        }
        let number = self.update_ledger(cx, job, |ledger| {
            ledger.last_number += 1;
            ledger.last_number
        })?;
        Some(Run {
            number,
            id,
            instance,
            trigger,
            due_at,
            phase: Phase::Waiting,
            started_at: None,
            attempts: Vec::new(),
            launches: 0,
            deadline_seconds: None,
        })
    }

    /// Creates a run that is due now.
    pub(super) fn start_run(&mut self, cx: &mut Context, id: &JobId, trigger: Trigger) {
        let own = self.job(id).and_then(|job| job.definition.json.overlap).unwrap_or_default();
        // The run of a deployment must not be skipped, and must not stop another run.
        let must_wait = matches!(trigger, Trigger::Deployment(_)) && own != Overlap::Allow;
        if let Some(run) = self.new_run(cx, id, trigger, cx.wall) {
            self.admit(cx, id, run, if must_wait { Overlap::Queue } else { own });
        }
    }

    /// Stores a new run in the phase that `overlap` asks for, given the job's other active runs.
    pub(super) fn admit(&mut self, cx: &mut Context, id: &JobId, run: Run, overlap: Overlap) {
        let others: Vec<_> = self.job(id).iter().flat_map(|job| job.active()).cloned().collect();
        let phase = match overlap {
            _ if others.len() >= MAX_ACTIVE => return self.end_run(cx, id, run, Outcome::Skipped),
            _ if others.is_empty() => Phase::Waiting,
            Overlap::Allow => Phase::Waiting,
            Overlap::Skip => Phase::InDoubt,
            Overlap::Queue => Phase::Queued,
            Overlap::Replace => {
                others.iter().for_each(|other| self.stop_run(cx, id, other, Outcome::Stopped));
                Phase::Queued
            }
        };
        self.put_run(cx, id, Run { phase, ..run });
        self.invalidate_successes(cx, id);
    }

    /// `first` runs again, so its children no longer count its last success. The same goes for every job that will run
    /// again only because of that.
    fn invalidate_successes(&mut self, cx: &mut Context, first: &JobId) {
        let (mut pending, mut rerunning) = (vec![first.clone()], BTreeSet::new());
        while let Some(parent) = pending.pop() {
            rerunning.insert(parent.clone());
            for id in self.children.get(&parent).cloned().unwrap_or_default() {
                let Some(child) = self.job(&id) else { continue };
                if child.ledger.ready.contains(&parent) {
                    self.update_ledger(cx, &id, |ledger| ledger.ready.remove(&parent));
                }
                if !child.definition.is_paused() && child.definition.after.is_subset(&rerunning) {
                    pending.push(id);
                }
            }
        }
    }

    pub(super) fn put_run(&mut self, cx: &mut Context, id: &JobId, run: Run) {
        if let Some(job) = self.job(id).filter(|_| run.phase == Phase::Waiting) {
            self.subscription.want_offers(job.definition.spec().role());
        }
        let run = Arc::new(run);
        self.arm_timeouts(cx, id, &run);
        cx.persist(Record::Run(id.clone(), Arc::clone(&run)).put());
        self.change(id, |job| job.runs.insert(run.number, run));
    }

    /// Kills the task of an active run, if it has one. The run ends with `outcome` once the task has ended.
    pub(super) fn stop_run(&mut self, cx: &mut Context, id: &JobId, run: &Run, outcome: Outcome) {
        match run.live_attempt() {
            None => self.end_run(cx, id, run.clone(), outcome),
            Some(_) if matches!(run.phase, Phase::Stopping(_)) => {}
            Some(attempt) => {
                self.subscription.kill(cx, &attempt.task, Some(&attempt.agent));
                self.put_run(cx, id, Run { phase: Phase::Stopping(outcome), ..run.clone() });
            }
        }
    }

    pub(super) fn end_run(&mut self, cx: &mut Context, id: &JobId, run: Run, outcome: Outcome) {
        let now = cx.wall;
        tracing::info!(job.id = %id, run.id, "run #{} of job `{id}` has ended: {outcome:?}", run.number);
        self.put_run(cx, id, Run { phase: Phase::Ended(outcome, now), ..run });
        let one_more = |tally: Tally| Tally { count: tally.count + 1, last_at: Some(now) };
        if outcome == Outcome::Succeeded {
            self.update_ledger(cx, id, |ledger| {
                ledger.successes = one_more(ledger.successes);
                ledger.failures_in_a_row = 0;
            });
        } else if outcome.is_failure() {
            self.update_ledger(cx, id, |ledger| {
                ledger.failures = one_more(ledger.failures);
                ledger.failures_in_a_row += 1;
            });
        }
        let is_soft = self.job(id).is_some_and(|job| job.definition.json.soft_error == Some(true));
        if outcome == Outcome::Succeeded
            || (is_soft && matches!(outcome, Outcome::Failed | Outcome::TimedOut))
        {
            self.start_children(cx, id);
        }
    }

    fn start_children(&mut self, cx: &mut Context, parent: &JobId) {
        for id in self.children.get(parent).cloned().unwrap_or_default() {
            let Some(child) = self.job(&id).filter(|child| !child.definition.is_paused()) else {
                continue;
            };
            let has_succeeded = |job: &JobId| job == parent || child.ledger.ready.contains(job);
            if child.definition.after.iter().all(has_succeeded) {
                self.update_ledger(cx, &id, |ledger| ledger.ready.clear());
                self.start_run(cx, &id, Trigger::Job(parent.clone()));
            } else {
                self.update_ledger(cx, &id, |ledger| ledger.ready.insert(parent.clone()));
            }
        }
    }

    /// Lets the oldest queued run of a job start, skips those that overlap for certain, and forgets old ones.
    pub(super) fn advance_runs(&mut self, cx: &mut Context, id: &JobId) {
        for (place, run) in self.job(id).iter().flat_map(|job| job.active()).enumerate() {
            if place == 0 && matches!(run.phase, Phase::Queued | Phase::InDoubt) {
                self.put_run(cx, id, Run { phase: Phase::Waiting, ..Run::clone(run) });
            } else if run.phase == Phase::InDoubt && self.subscription.is_caught_up() {
                self.end_run(cx, id, Run::clone(run), Outcome::Skipped);
            }
        }
        self.update_turn(id);
        if let Some(job) = self.job(id) {
            self.forget_old_runs(cx, &job);
        }
    }

    fn forget_old_runs(&mut self, cx: &mut Context, job: &Job) {
        let mut ended: Vec<_> =
            job.runs.values().filter_map(|run| Some((run.end()?, run))).collect();
        // A long run must not be forgotten as soon as it ends. Ends in the future come from a wrong clock.
        ended.sort_by_key(|((_, at), run)| {
            let ended_at = (*at <= cx.wall).then_some(*at);
            Reverse((ended_at, run.number))
        });
        let (mut kept, mut skipped) = (0, 0);
        for ((outcome, _), run) in ended {
            skipped += usize::from(outcome == Outcome::Skipped);
            let has_room = kept < KEPT && (outcome != Outcome::Skipped || skipped <= KEPT_SKIPPED);
            if has_room || self.is_awaited(run) {
                kept += 1;
            } else {
                cx.persist(Record::Run(job.id().clone(), Arc::clone(run)).delete());
                self.change(job.id(), |job| job.runs.remove(&run.number));
            }
        }
    }
}
