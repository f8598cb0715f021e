//! The time-outs of a run. A leader measures them by its monotonic clock, and only the next one needs the wall clock.

use model::TaskState;
use model::cause::EndCause;

use super::{Jobs, Timer};
use crate::run::Period;
use crate::{Context, JobId, Outcome, Phase, Run, Trigger};

/// How long an agent may be out of reach. Its task may well be running, and a retry would run beside it.
const UNREACHABLE_SECONDS: u32 = 300;
/// How long a one-off container waits for an agent. Nobody knows whether its client is still there.
const ONE_OFF_START_SECONDS: u32 = 120;
/// How long an ended one stays, so that its client can read why it has not started.
const ONE_OFF_KEPT_SECONDS: u32 = 10;

/// What a run can wait for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Wait {
    StartingDeadline,
    Deadline,
    Retry,
    Agent,
    /// It is being stopped, but its agent is out of reach.
    Kill,
    /// It was that of a one-off container, whose job goes with it.
    Removal,
}

impl Wait {
    const ALL: [Self; 6] = [
        Self::StartingDeadline,
        Self::Deadline,
        Self::Retry,
        Self::Agent,
        Self::Kill,
        Self::Removal,
    ];

    fn of(self, run: &Run, is_one_off: bool) -> Option<Period> {
        let lost_at = || run.live_attempt()?.unreachable_since;
        let (since, seconds) = match (self, run.phase, &run.trigger) {
            (Self::Removal, Phase::Ended(_, at), _) if is_one_off => (at, ONE_OFF_KEPT_SECONDS),
            (Self::StartingDeadline, Phase::Waiting, _) if is_one_off => {
                (run.due_at, ONE_OFF_START_SECONDS)
            }
            (_, Phase::Ended(..), _) | (Self::Deadline, Phase::Stopping(_), _) => return None,
            (Self::StartingDeadline, _, Trigger::Schedule { starting_deadline_seconds })
                if run.attempts.is_empty() =>
            {
                (run.due_at, *starting_deadline_seconds)
            }
            (Self::Deadline, ..) => (run.started_at?, run.deadline_seconds?),
            (Self::Retry, Phase::Resting(period), _) => return Some(period),
            (Self::Agent, ..) => (lost_at()?, UNREACHABLE_SECONDS),
            (Self::Kill, Phase::Stopping(_), _) => (lost_at()?, 0),
            _ => return None,
        };
        Some(Period { since, seconds })
    }
}

impl Jobs {
    /// Makes the timers of a run match its state.
    pub(super) fn watch(&mut self, cx: &mut Context, job: &JobId, run: &Run) {
        let is_one_off = self.job(job).is_some_and(|it| it.definition.is_one_off());
        for wait in Wait::ALL {
            let timer = Timer::Run(job.clone(), run.number, wait);
            match wait.of(run, is_one_off) {
                None => cx.timers.disarm(&timer),
                Some(_) if cx.timers.contains(&timer) => {}
                Some(period) => cx.timers.arm(cx.now + period.left(cx.wall), timer),
            }
        }
    }

    pub(super) fn unwatch(&mut self, cx: &mut Context, job: &JobId, number: u64) {
        Wait::ALL
            .into_iter()
            .for_each(|wait| cx.timers.disarm(&Timer::Run(job.clone(), number, wait)));
    }

    pub(super) fn end_wait(&mut self, cx: &mut Context, id: &JobId, number: u64, wait: Wait) {
        let Some(run) = self.job(id).and_then(|it| Some(Run::clone(it.runs.get(&number)?))) else {
            return;
        };
        match wait {
            Wait::StartingDeadline if run.phase == Phase::InDoubt => {
                self.end_run(cx, id, run, Outcome::Skipped)
            }
            Wait::StartingDeadline => self.end_run(cx, id, run, Outcome::Missed),
            Wait::Deadline => self.stop_run(cx, id, &run, Outcome::TimedOut),
            Wait::Removal => self.remove(cx, id),
            Wait::Retry => self.put_run(cx, id, Run { phase: Phase::Waiting, ..run }),
            Wait::Agent | Wait::Kill => {
                let why = ("The agent cannot be reached", Some(EndCause::MachineLost));
                self.end_attempt(cx, id, run, TaskState::Unreachable, why)
            }
        }
    }
}
