//! Creates the runs that schedules ask for.

use std::collections::BTreeMap;
use std::time::Duration;

use model::Timestamp;
use wire::jobs::Overlap;

use super::{Jobs, Timer};
use crate::{Context, JobId, Outcome, Trigger};

/// How often the wall clock is read, since it may jump.
const CLOCK_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// A cursor that is further ahead comes from a wrong clock. Waiting for it could stall a job for years.
const MAX_AHEAD_MS: i64 = 86_400_000;
/// How many late runs of one schedule are still created.
const MAX_LATE_RUNS: usize = 100;

impl Jobs {
    /// Enters the job's next run in the calendar.
    pub(super) fn schedule_next_run(&mut self, cx: &mut Context, id: &JobId) {
        let now = cx.wall;
        let is_wrong = |cursor: &Timestamp| cursor.as_millis() > now.as_millis() + MAX_AHEAD_MS;
        if self.job(id).is_some_and(|job| job.ledger.cursors.iter().any(is_wrong)) {
            tracing::warn!(job.id = %id, "the clock has gone back by more than a day, so job `{id}` goes on from now");
            self.update_ledger(cx, id, |ledger| ledger.cursors.fill(now));
        }
        let next = self.change(id, |job| {
            job.next_due = job
                .schedules_in_force()
                .filter_map(|(schedule, cursor)| schedule.next_after(cursor))
                .min();
            job.next_due
        });
        match next.flatten().filter(|_| !self.state.is_held) {
            Some(at) => self.calendar.arm(at, id.clone()),
            None => self.calendar.disarm(id),
        }
    }

    pub(super) fn arm_calendar_timer(&mut self, cx: &mut Context) {
        let Some(due) = self.calendar.next() else { return };
        let left = u64::try_from(due.as_millis() - cx.wall.as_millis()).unwrap_or(0);
        cx.timers.arm_by(
            cx.now + Duration::from_millis(left).min(CLOCK_CHECK_INTERVAL),
            Timer::Calendar,
        );
    }

    /// `before` is the previous reading of the wall clock.
    pub(super) fn make_due_runs(&mut self, cx: &mut Context, before: Timestamp) {
        if before.as_millis() > cx.wall.as_millis() + MAX_AHEAD_MS {
            self.state.jobs.clone().keys().for_each(|id| self.schedule_next_run(cx, id));
        }
        while let Some(id) = self.calendar.take_due(cx.wall) {
            self.catch_up(cx, &id);
            self.schedule_next_run(cx, &id);
        }
    }

    /// Creates the runs that have become due since the job's cursors, and moves those to now.
    fn catch_up(&mut self, cx: &mut Context, id: &JobId) {
        let (Some(job), now) = (self.job(id), cx.wall) else { return };
        // Schedules that are due at the same time share a run. Of the times past a schedule's deadline, only the oldest is recorded as missed.
        let mut due = BTreeMap::new();
        for (schedule, cursor) in job.schedules_in_force() {
            let limit = now.as_millis() - i64::from(schedule.starting_deadline_seconds()) * 1_000;
            let times =
                schedule.due_between(cursor.max(Timestamp::from_millis(limit)), now, MAX_LATE_RUNS);
            if let Some(oldest) = schedule.next_after(cursor).filter(|at| *at <= now) {
                due.entry(oldest).or_insert((schedule, false));
            }
            due.extend(times.into_iter().map(|at| (at, (schedule, true))));
        }
        let newest = due.iter().rfind(|(_, (_, is_in_time))| *is_in_time).map(|(at, _)| *at);
        for (at, (schedule, is_in_time)) in due {
            let trigger = Trigger::Schedule {
                starting_deadline_seconds: schedule.starting_deadline_seconds(),
            };
            let Some(run) = self.new_run(cx, id, trigger, at) else { continue };
            let overlap = schedule.overlap(&job.definition.json);
            if !is_in_time {
                self.end_run(cx, id, run, Outcome::Missed);
            } else if matches!(overlap, Overlap::Skip | Overlap::Replace) && Some(at) != newest {
                self.end_run(cx, id, run, Outcome::Skipped);
            } else {
                self.admit(cx, id, run, overlap);
            }
        }
        self.update_ledger(cx, id, |ledger| {
            for cursor in &mut ledger.cursors {
                *cursor = now.max(*cursor);
            }
        });
    }
}
