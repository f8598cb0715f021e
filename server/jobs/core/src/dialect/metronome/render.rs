//! Metronome's replies.
//!
//! Compat: its Python client refuses members that are younger than itself, so those appear only where a job uses them.

use model::Timestamp;
use serde_json::{Value, json};
use wire::jobs::{Overlap, State};

use super::MAX_LAUNCH_DELAY;
use crate::dialect::{dotted, items, lean};
use crate::{Definition, Job, Outcome, Phase, Run, Schedule, Snapshot, render};

/// A job, with what `embed` names.
pub fn job(job: &Job, embed: &[&str], now: Timestamp) -> Value {
    let definition = &job.definition;
    let after = Vec::from_iter(definition.after.iter().map(|it| json!({"id": dotted(it)})));
    let mut json = lean(json!({
        "id": dotted(job.id()), "description": definition.json.description, "dependencies": after, "run": run_spec(definition),
    }));
    json["labels"] = json!(definition.json.labels);
    for name in embed {
        json[name] = match *name {
            "activeRuns" => job.active().map(|it| run(job, it)).collect(),
            "schedules" => schedules(job, now),
            "historySummary" => summary(job),
            "history" => history(job),
            _ => continue,
        };
    }
    json
}

fn run_spec(definition: &Definition) -> Value {
    let (own, app) = (&definition.json, run_spec::render::json(definition.spec()));
    let (container, docker) = (&app["container"], &app["container"]["docker"]);
    let retries = own.retries.is_some_and(|it| it != 0);
    let restart = json!({"policy": if retries { "ON_FAILURE" } else { "NEVER" }, "activeDeadlineSeconds": own.deadline_seconds});
    let constraints = items(&app["constraints"]).map(|it| {
        json!({"attribute": it[0], "operator": if it[1] == "CLUSTER" { json!("EQ") } else { it[1].clone() }, "value": it[2]})
    });
    let mut json = lean(json!({
        "cpus": app["cpus"], "mem": app["mem"], "disk": app["disk"], "gpus": app["gpus"].as_u64().filter(|it| *it > 0),
        "cmd": app["cmd"], "args": app["args"], "user": app["user"], "secrets": app["secrets"],
        "networks": own.task.get("networks"), "taskKillGracePeriodSeconds": app["taskKillGracePeriodSeconds"],
        "placement": {"constraints": Vec::from_iter(constraints)}, "restart": lean(restart),
        "maxLaunchDelay": own.max_retry_delay_seconds.unwrap_or(MAX_LAUNCH_DELAY),
    }));
    json["env"] = app["env"].as_object().cloned().unwrap_or_default().into();
    json["artifacts"] = items(&app["fetch"]).cloned().collect();
    json["volumes"] = items(&container["volumes"]).cloned().collect();
    if container["type"] == "DOCKER" {
        let members = ["image", "forcePullImage", "privileged", "parameters"];
        json["docker"] =
            lean(members.into_iter().map(|name| (name, docker[name].clone())).collect());
    } else if docker.is_object() {
        json["ucr"] = json!({"image": {"id": docker["image"], "kind": "docker", "forcePull": docker["forcePullImage"]}});
    }
    json
}

/// The schedules that Metronome can express.
pub fn schedules(job: &Job, now: Timestamp) -> Value {
    job.definition
        .schedules
        .iter()
        .filter(|it| it.json.cron.is_some())
        .map(|it| schedule(job, it, now))
        .collect()
}

/// One of those.
pub fn schedule(job: &Job, it: &Schedule, now: Timestamp) -> Value {
    let policy =
        if it.overlap(&job.definition.json) == Overlap::Allow { "ALLOW" } else { "FORBID" };
    json!({
        "id": it.id, "cron": it.json.cron.as_ref().map(|line| line.replace('+', "")),
        "timezone": it.json.timezone.as_deref().unwrap_or("UTC"),
        "startingDeadlineSeconds": it.starting_deadline_seconds(), "concurrencyPolicy": policy,
        "enabled": it.is_enabled(), "nextRunAt": it.next_after(now).map(time),
    })
}

/// A run, with the task that has not ended.
pub fn run(job: &Job, run: &Run) -> Value {
    let status = match render::state(run) {
        State::Queued | State::Waiting => "INITIAL",
        State::Starting => "STARTING",
        State::Running | State::Retrying | State::Stopping => "ACTIVE",
        State::Succeeded => "SUCCESS",
        State::Failed | State::TimedOut | State::Missed | State::Skipped | State::Stopped => {
            "FAILED"
        }
    };
    let task = run.live_attempt().map(|it| {
        let status = if it.has_started { "TASK_RUNNING" } else { "TASK_STAGING" };
        json!({"id": it.task, "startedAt": time(it.launched_at), "status": status})
    });
    json!({
        "id": run.id, "jobId": dotted(job.id()), "status": status, "createdAt": time(run.due_at),
        "completedAt": run.end().map(|(_, at)| time(at)), "tasks": Vec::from_iter(task),
    })
}

/// The runs that wait for an offer.
pub fn queue(state: &Snapshot) -> Value {
    let entries = state.jobs.values().filter_map(|job| {
        let waiting = job.active().filter(|it| it.phase == Phase::Waiting);
        let runs = Vec::from_iter(waiting.map(|it| json!({"runId": it.id})));
        (!runs.is_empty()).then(|| json!({"jobId": dotted(job.id()), "runs": runs}))
    });
    entries.collect()
}

fn summary(job: &Job) -> Value {
    let (successes, failures) = (job.ledger.successes, job.ledger.failures);
    json!({
        "successCount": successes.count, "lastSuccessAt": successes.last_at.map(time),
        "failureCount": failures.count, "lastFailureAt": failures.last_at.map(time),
    })
}

fn history(job: &Job) -> Value {
    let ended = |is_wanted: fn(Outcome) -> bool| {
        let all = job.runs.values().rev().filter_map(|run| {
            let (_, at) = run.end().filter(|(outcome, _)| is_wanted(*outcome))?;
            let tasks = Vec::from_iter(run.attempts.iter().map(|it| &it.task));
            Some(json!({"id": run.id, "createdAt": time(run.due_at), "finishedAt": time(at), "tasks": tasks}))
        });
        all.collect()
    };
    let mut json = summary(job);
    json["successfulFinishedRuns"] = ended(|it| it == Outcome::Succeeded);
    json["failedFinishedRuns"] = ended(|it| !matches!(it, Outcome::Succeeded | Outcome::Skipped));
    json
}

fn time(at: Timestamp) -> String {
    at.to_string().replace('Z', "+0000")
}
