//! The time-outs of a run. A leader measures them by its monotonic clock, and reads the wall clock only when it arms them.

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

/// The kinds of time-out that a run can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timeout {
    StartingDeadline,
    Deadline,
    Retry,
    Agent,
    /// It is being stopped, but its agent is out of reach.
    Kill,
    /// The run of a one-off container has ended, and its job is to be removed.
    Removal,
}

impl Timeout {
    const ALL: [Self; 6] = [
        Self::StartingDeadline,
        Self::Deadline,
        Self::Retry,
        Self::Agent,
        Self::Kill,
        Self::Removal,
    ];

    /// The period of this time-out, if it applies to `run` in its current phase.
    fn period(self, run: &Run, is_one_off: bool) -> Option<Period> {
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
    pub(super) fn arm_timeouts(&self, cx: &mut Context, job: &JobId, run: &Run) {
        let is_one_off = self.job(job).is_some_and(|job| job.definition.is_one_off());
        for timeout in Timeout::ALL {
            let timer = Timer::Run(job.clone(), run.number, timeout);
            match timeout.period(run, is_one_off) {
                None => cx.timers.disarm(&timer),
                Some(_) if cx.timers.contains(&timer) => {}
                Some(period) => cx.timers.arm(cx.now + period.left(cx.wall), timer),
            }
        }
    }

    pub(super) fn disarm_timeouts(&self, cx: &mut Context, job: &JobId, number: u64) {
        for timeout in Timeout::ALL {
            cx.timers.disarm(&Timer::Run(job.clone(), number, timeout));
        }
    }

    pub(super) fn timeout_expired(
        &mut self,
        cx: &mut Context,
        id: &JobId,
        number: u64,
        timeout: Timeout,
    ) {
        let Some(run) = self.job(id).and_then(|job| Some(Run::clone(job.runs.get(&number)?)))
        else {
            return;
        };
        match timeout {
            Timeout::StartingDeadline if run.phase == Phase::InDoubt => {
                self.end_run(cx, id, run, Outcome::Skipped)
            }
            Timeout::StartingDeadline => self.end_run(cx, id, run, Outcome::Missed),
            Timeout::Deadline => self.stop_run(cx, id, &run, Outcome::TimedOut),
            Timeout::Removal => self.remove(cx, id),
            Timeout::Retry => self.put_run(cx, id, Run { phase: Phase::Waiting, ..run }),
            Timeout::Agent | Timeout::Kill => {
                let why = ("The agent cannot be reached", Some(EndCause::MachineLost));
                self.end_attempt(cx, id, run, TaskState::Unreachable, why)
            }
        }
    }
}
