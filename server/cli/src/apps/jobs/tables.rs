//! Jobs and runs as text. Times are in UTC.

use anstyle::Style;
use serde_json::json;
use wire::jobs::{Job, Run, State};
use wording::Lang::En;
use wording::format::{clipped, iso};
use wording::jobs::when;
use wording::phrases::duration;

use crate::apps::causes::now_ms;
use crate::apps::tables::plain;
use crate::output::{DIM, GREEN, RED, YELLOW};
use crate::table::styled;

pub(super) fn jobs(all: &[Job]) -> String {
    let row = |job: &Job| {
        let zone =
            job.schedules.first().and_then(|it| it.timezone.as_ref()).map(|it| format!(" ({it})"));
        [
            plain(&job.id),
            job.last_run().map_or_else(|| plain(""), state),
            plain(job.last_run().map(|it| time(it.due_ms)).unwrap_or_default()),
            plain(if job.paused {
                "paused".to_owned()
            } else {
                job.next_run_ms.map(time).unwrap_or_default()
            }),
            plain(when(En, job) + &zone.unwrap_or_default()),
        ]
    };
    styled(["ID", "STATE", "LAST", "NEXT", "SCHEDULE"], all.iter().map(row))
}

pub(super) fn runs(all: &[Run]) -> String {
    let row = |run: &Run| {
        [
            plain(run.number),
            state(run),
            plain(time(run.due_ms)),
            plain(json!(run.trigger).as_str().unwrap_or_default()),
            plain(run.attempts.last().map_or(0, |it| it.number)),
            plain(
                run.took_ms(now_ms())
                    .map(|it| duration(En, it).replace(' ', ""))
                    .unwrap_or_default(),
            ),
            plain(clipped(run.reason.as_deref().unwrap_or_default(), 200)),
        ]
    };
    styled(["RUN", "STATE", "DUE", "TRIGGER", "ATTEMPTS", "TOOK", "REASON"], all.iter().map(row))
}

/// "failed: Command exited with status 1"
pub(super) fn outcome(run: &Run) -> String {
    let reason = run.reason.as_ref().map(|it| format!(": {it}")).unwrap_or_default();
    wording::jobs::state(En, run.state).to_lowercase() + &reason
}

/// When a job runs next, as a sentence.
pub(in crate::apps) fn outlook(job @ Job { id, .. }: &Job) -> String {
    match job.next_run_ms {
        _ if job.paused => format!("{id} is paused."),
        Some(at) => format!("{id} runs next at {}.", time(at)),
        None if !job.after.is_empty() => format!("{id} runs after {}.", job.after.join(", ")),
        None => format!(
            "{id} runs for the deployments that depend on it, and with `ekiden job run {id}`."
        ),
    }
}

fn state(run: &Run) -> (Style, String) {
    let style = match run.state {
        State::Succeeded => GREEN,
        State::Skipped | State::Stopped => DIM,
        it if it.is_failure() => RED,
        _ => YELLOW,
    };
    (style, json!(run.state).as_str().unwrap_or_default().to_owned())
}

fn time(ms: u64) -> String {
    iso(ms - ms % 1_000).replace(".000", "")
}
