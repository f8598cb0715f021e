//! Jobs and runs in the JSON of our own API.

use model::cause::EndCause;
use model::{TaskState, Timestamp};
use run_spec::Command;
use wire::hidden::{masked_line, masked_text};
use wire::jobs::{self as json, State};
use wording::Lang;
use wording::format::clipped;

use crate::{Attempt, Job, Outcome, Phase, Run, Trigger};

/// How many runs a job has in a list.
const LISTED_RUNS: usize = 20;

/// A job with its definition and all runs that are kept.
pub fn whole(job: &Job) -> json::Job {
    let runs = job.runs.values().rev().map(|it| run(job, it)).collect();
    json::Job { runs, definition: Some(job.definition.json.clone()), ..summary(job) }
}

/// A job in a list.
pub fn summary(job: &Job) -> json::Job {
    let definition = &job.definition;
    json::Job {
        id: job.id().to_string(),
        version: job.version().to_string(),
        command: command(job),
        schedules: definition
            .schedules
            .iter()
            .filter(|it| it.is_enabled())
            .map(|it| it.json.clone())
            .collect(),
        after: definition.after.iter().map(ToString::to_string).collect(),
        paused: definition.is_paused(),
        rescheduled: definition.is_rescheduled(),
        one_off: definition.is_one_off(),
        next_run_ms: job.next_due.map(millis),
        active: job.active().count(),
        successes: job.ledger.successes.count,
        failures: job.ledger.failures.count,
        runs: job.runs.values().rev().take(LISTED_RUNS).map(|it| brief(job, it)).collect(),
        definition: None,
    }
}

/// The beginning of a job's command, or else its image.
pub fn command(job: &Job) -> String {
    let workload = job.definition.spec().workload();
    match &workload.command {
        Command::Shell(line) => clipped(&masked_text(line), 200),
        Command::Arguments(words) | Command::Program(words) => clipped(&masked_line(words), 200),
        Command::ImageDefault => workload.image().map(|it| it.image.clone()).unwrap_or_default(),
    }
}

/// A run with its attempts.
pub fn run(job: &Job, run: &Run) -> json::Run {
    let attempt = |it: &Attempt| json::Attempt {
        agent: it.end.is_none().then(|| it.agent.to_string()),
        number: it.number,
        task: it.task.to_string(),
        host: it.host.to_string(),
        launched_ms: millis(it.launched_at),
        ended_ms: it.end.as_ref().map(|end| millis(end.at)),
        message: it.end.as_ref().map(|end| end.message.clone()),
    };
    json::Run { attempts: run.attempts.iter().map(attempt).collect(), ..brief(job, run) }
}

fn brief(job: &Job, run: &Run) -> json::Run {
    let (trigger, by) = match &run.trigger {
        Trigger::Schedule { .. } => (json::Trigger::Schedule, None),
        Trigger::User { name, .. } => (json::Trigger::User, name.clone()),
        Trigger::Job(id) => (json::Trigger::Job, Some(id.to_string())),
        Trigger::Deployment(id) => (json::Trigger::Deployment, Some(id.clone())),
    };
    json::Run {
        number: run.number,
        id: run.id.clone(),
        trigger,
        by,
        state: state(run),
        due_ms: millis(run.due_at),
        started_ms: run.started_at.map(millis),
        ended_ms: run.end().map(|(_, at)| millis(at)),
        obstacle: obstacle(job, run).map(str::to_owned),
        reason: reason(job, run),
        exit_status: if let Some(EndCause::Exited(status)) = run.cause() {
            Some(status)
        } else {
            None
        },
        attempts: Vec::new(),
    }
}

pub(crate) fn state(run: &Run) -> State {
    match run.phase {
        Phase::InDoubt | Phase::Queued => State::Queued,
        Phase::Waiting => State::Waiting,
        Phase::Launched if run.live_attempt().is_some_and(|it| it.has_started) => State::Running,
        Phase::Launched => State::Starting,
        Phase::Resting(_) => State::Retrying,
        Phase::Stopping(_) => State::Stopping,
        Phase::Ended(Outcome::Succeeded, _) => State::Succeeded,
        Phase::Ended(Outcome::Failed, _) => State::Failed,
        Phase::Ended(Outcome::TimedOut, _) => State::TimedOut,
        Phase::Ended(Outcome::Missed, _) => State::Missed,
        Phase::Ended(Outcome::Skipped, _) => State::Skipped,
        Phase::Ended(Outcome::Stopped, _) => State::Stopped,
    }
}

/// Why a run waits, or has not succeeded.
pub fn reason(job: &Job, run: &Run) -> Option<String> {
    if matches!(state(run), State::Retrying | State::Failed) {
        let end = run.attempts.last()?.end.as_ref()?;
        // The agent's message gives the status with which the reboot has left the task.
        let is_cut_off =
            end.cause == Some(EndCause::MachineLost) && end.state == TaskState::Failed.name();
        return Some(if is_cut_off {
            "Its machine was lost or rebooted".to_owned()
        } else {
            end.message.clone()
        });
    }
    wording::jobs::reason(Lang::En, state(run), obstacle(job, run))
}

fn obstacle(job: &Job, run: &Run) -> Option<&'static str> {
    match run.live_attempt() {
        Some(attempt) => attempt.unreachable_since.map(|_| json::UNREACHABLE),
        None => job.obstacles.last().filter(|_| run.phase == Phase::Waiting).map(|it| it.name()),
    }
}

fn millis(time: Timestamp) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(0)
}
