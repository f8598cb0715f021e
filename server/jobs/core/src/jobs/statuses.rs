//! Applies the status updates of tasks to their attempts and runs.

use std::net::IpAddr;

use model::cause::EndCause;
use model::{AgentId, TaskId, TaskState};

use super::Jobs;
use crate::run::Period;
use crate::{Attempt, Context, End, JobId, Outcome, Phase, Run};

const MAX_MESSAGE_CHARS: usize = 1_000;

/// What Mesos says about a task.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Update {
    pub task: TaskId,
    pub agent: Option<AgentId>,
    pub state: TaskState,
    pub message: String,
    /// Why it has ended, if that is known.
    pub cause: Option<EndCause>,
    pub addresses: Vec<IpAddr>,
    /// Otherwise it comes from the master.
    pub is_from_agent: bool,
}

impl Jobs {
    /// Takes an update. The scheduler acknowledges it once the resulting writes have been committed.
    pub fn updated(&mut self, cx: &mut Context, update: &Update) {
        let Update { task, state, .. } = update;
        let is_over = state.is_terminal() || *state == TaskState::Unknown;
        let is_unreachable = *state == TaskState::Unreachable;
        self.subscription.task_updated(task, is_over || is_unreachable);
        self.record_end_cause(cx, update);
        let Some((job, run, attempt)) =
            self.state.attempt(task).filter(|(.., attempt)| attempt.end.is_none())
        else {
            if !is_over && !is_unreachable {
                self.subscription.kill(cx, task, update.agent.as_ref());
            }
            return;
        };
        let (id, mut run, old) = (job.id().clone(), run.clone(), attempt.clone());
        // An agent keeps a task until its end has been acknowledged. So one that it does not know has never reached it.
        let was_never_delivered = matches!(state, TaskState::Dropped | TaskState::Gone)
            && !update.is_from_agent
            && !old.has_arrived;
        if was_never_delivered {
            return self.discard_attempt(cx, &id, run);
        }
        if is_over {
            return self.end_attempt(cx, &id, run, *state, (&update.message, update.cause.clone()));
        }
        if is_unreachable {
            // If the task has never arrived, the agent's return is not reported.
            self.subscription.confirm_later(cx, &old);
        }
        let new = Attempt {
            has_arrived: old.has_arrived
                || !matches!(state, TaskState::Staging | TaskState::Unreachable),
            has_started: old.has_started || *state == TaskState::Running,
            unreachable_since: is_unreachable.then(|| old.unreachable_since.unwrap_or(cx.wall)),
            addresses: if update.addresses.is_empty() { &old.addresses } else { &update.addresses }
                .clone(),
            ..old.clone()
        };
        if new != old {
            run.attempts.pop();
            run.attempts.push(new);
            self.put_run(cx, &id, run);
        }
    }

    /// The master's answer to a reconciliation may overtake the agent's update, which alone says why the task has ended.
    fn record_end_cause(&mut self, cx: &mut Context, update: &Update) {
        let Some((job, run, _)) = self
            .state
            .attempt(&update.task)
            .filter(|(.., attempt)| update.is_from_agent && attempt.end.is_some())
        else {
            return;
        };
        let (id, mut run) = (job.id().clone(), run.clone());
        let end = run
            .attempts
            .iter_mut()
            .find(|attempt| attempt.task == update.task)
            .and_then(|attempt| attempt.end.as_mut());
        if let Some(end) = end.filter(|end| end.state == update.state.name()) {
            end.message = update.message.chars().take(MAX_MESSAGE_CHARS).collect();
            end.cause.clone_from(&update.cause);
            self.put_run(cx, &id, run);
        }
    }

    /// Takes back a launch that has never reached its agent, so that it does not count as an attempt.
    fn discard_attempt(&mut self, cx: &mut Context, id: &JobId, mut run: Run) {
        run.attempts.pop();
        run.started_at = run.started_at.filter(|_| !run.attempts.is_empty());
        // Without a start, the deadline has not begun.
        if let Phase::Stopping(outcome) = run.phase
            && (outcome != Outcome::TimedOut || run.started_at.is_some())
        {
            self.end_run(cx, id, run, outcome);
        } else {
            self.put_run(cx, id, Run { phase: Phase::Waiting, ..run });
        }
    }

    /// Records the end of the current attempt, and then ends the run or schedules its retry.
    pub(super) fn end_attempt(
        &mut self,
        cx: &mut Context,
        id: &JobId,
        mut run: Run,
        state: TaskState,
        (message, cause): (&str, Option<EndCause>),
    ) {
        let (Some(job), Some(attempt), now) = (self.job(id), run.attempts.last_mut(), cx.wall)
        else {
            return;
        };
        let message = message.chars().take(MAX_MESSAGE_CHARS).collect();
        attempt.end = Some(End { at: now, state: state.name().to_owned(), message, cause });
        let delay = job.definition.retry_delay(attempt.number);
        match (run.phase, delay.filter(|_| !self.is_abandoned(&run))) {
            _ if state == TaskState::Finished => self.end_run(cx, id, run, Outcome::Succeeded),
            (Phase::Stopping(outcome), _) => self.end_run(cx, id, run, outcome),
            (_, Some(seconds)) => self.put_run(
                cx,
                id,
                Run { phase: Phase::Resting(Period { since: now, seconds }), ..run },
            ),
            (_, None) => self.end_run(cx, id, run, Outcome::Failed),
        }
    }
}
