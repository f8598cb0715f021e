//! The jobs whose latest run has failed, or waits in vain, and those whose schedule has a new meaning.

use jobs_core::{Job, Outcome, Phase, Run, render};
use model::Timestamp;
use wire::attention::{Cause, Concern, Fix, Severity, Subject, Witness};

use super::{failure, millis};

/// A shorter wait for room is normal when many runs are due at once.
const PATIENCE_MS: u64 = 60_000;

pub fn concern(job: &Job, now: Timestamp) -> Option<Concern> {
    let rescheduled = || {
        let subject = Subject::Job { id: job.id().to_string() };
        Concern {
            fixes: vec![Fix::Edit],
            ..Concern::new(Severity::Warning, subject, Cause::Rescheduled)
        }
    };
    of_runs(job, now).or_else(|| job.definition.is_rescheduled().then(rescheduled))
}

/// Pausing a job says that somebody knows.
fn of_runs(job: &Job, now: Timestamp) -> Option<Concern> {
    let is_stuck = |run: &Run| {
        let is_late = millis(run.due_at) + PATIENCE_MS < millis(now);
        (run.phase == Phase::Waiting && is_late)
            || run.attempts.iter().filter(|it| it.end.is_some()).count() >= 3
    };
    let failed =
        job.failure().filter(|it| !job.definition.is_paused() || it.due_at > job.version());
    let run = job.active().find(|it| is_stuck(it)).or(failed)?;
    let ended = run.attempts.iter().rev().find_map(|it| Some((it, it.end.as_ref()?)));
    let limit = job
        .definition
        .spec()
        .workload()
        .resource_limits
        .is_none()
        .then(|| job.definition.spec().mem().to_f64());
    let cause = match (run.outcome(), ended) {
        (Some(Outcome::TimedOut), _) => Cause::TimedOut,
        (Some(Outcome::Missed), _) => Cause::Missed,
        (_, Some((_, end))) => {
            end.cause.as_ref().and_then(|it| failure::cause(it, limit)).unwrap_or(Cause::Failed)
        }
        (_, None) => Cause::LaunchFailed,
    };
    let witness = ended.map(|(it, _)| Witness {
        id: it.task.to_string(),
        host: it.host.to_string(),
        attempt: it.number,
        next_attempt_ms: None,
        output: None,
    });
    Some(Concern {
        since_ms: Some(millis(run.end().map_or(run.due_at, |(_, at)| at))),
        fixes: vec![Fix::Edit],
        task: witness,
        raw: render::reason(job, run),
        ..Concern::new(Severity::Warning, Subject::Job { id: job.id().to_string() }, cause)
    })
}
