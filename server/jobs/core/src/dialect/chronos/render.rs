//! Chronos' replies.

use model::Timestamp;
use run_spec::Command;
use serde_json::{Value, json};
use wire::jobs::Overlap;

use super::{OWNER, OWNER_NAME, name};
use crate::dialect::{dotted, items, lean};
use crate::{Job, Outcome, Snapshot};

/// Stands for a schedule that Chronos cannot express, and for none.
const ON_DEMAND: &str = "R0//PT24H";

/// A job.
pub fn job(state: &Snapshot, job: &Job) -> Value {
    let (own, spec, ledger) = (&job.definition.json, job.definition.spec(), &job.ledger);
    let (app, workload) = (run_spec::render::json(spec), spec.workload());
    let (is_shell, words) = match &workload.command {
        Command::Shell(line) => (true, std::slice::from_ref(line)),
        Command::Arguments(words) | Command::Program(words) => (false, &words[..]),
        Command::ImageDefault => (false, &[][..]),
    };
    let text = |it: Option<&String>| it.cloned().unwrap_or_default();
    let time = |it: Option<Timestamp>| it.map(|it| it.to_string()).unwrap_or_default();
    let variables = workload.env.iter().map(|(name, value)| json!({"name": name, "value": value}));
    let constraints = items(&app["constraints"]).map(|it| {
        json!([it[0], it[1].as_str().filter(|it| it.ends_with("LIKE")).unwrap_or("EQUALS"), it[2]])
    });
    let mut json = json!({
        "name": name(&job.definition), "description": text(own.description.as_ref()),
        "owner": text(own.labels.get(OWNER)), "ownerName": text(own.labels.get(OWNER_NAME)),
        "command": text(words.first()), "arguments": words.get(1..).unwrap_or_default(), "shell": is_shell,
        "cpus": app["cpus"], "mem": app["mem"], "disk": app["disk"], "runAsUser": text(workload.user.as_ref()),
        "environmentVariables": Vec::from_iter(variables), "constraints": Vec::from_iter(constraints),
        "fetch": Vec::from_iter(items(&app["fetch"])), "uris": [], "executor": "", "executorFlags": "",
        "retries": own.retries.unwrap_or(0), "maxCompletionTime": own.deadline_seconds.unwrap_or(0),
        "disabled": job.definition.is_paused(), "concurrent": own.overlap == Some(Overlap::Allow),
        "softError": own.soft_error == Some(true), "highPriority": own.high_priority == Some(true),
        "successCount": ledger.successes.count, "lastSuccess": time(ledger.successes.last_at),
        "errorCount": ledger.failures.count, "lastError": time(ledger.failures.last_at),
        "errorsSinceLastSuccess": ledger.failures_in_a_row,
    });
    if app["container"].is_object() {
        json["container"] = container(&app);
    }
    if job.definition.after.is_empty() {
        add_schedule(&mut json, job);
    } else {
        json["parents"] = parents(state, job).collect();
    }
    json
}

fn container(app: &Value) -> Value {
    let (container, docker, network) =
        (&app["container"], &app["container"]["docker"], &app["networks"][0]);
    let mode = match network["mode"].as_str() {
        Some("container") => "USER",
        Some("container/bridge") => "BRIDGE",
        Some(_) | None => "HOST",
    };
    lean(json!({
        "type": container["type"], "image": docker["image"], "network": mode, "networkName": network["name"],
        "volumes": container["volumes"], "parameters": docker["parameters"], "forcePullImage": docker["forcePullImage"],
    }))
}

fn add_schedule(json: &mut Value, job: &Job) {
    let found = job.definition.schedules.iter().find_map(|it| Some((it.to_iso()?, &it.json)));
    json["schedule"] = found.as_ref().map_or(ON_DEMAND, |(text, _)| text).into();
    json["scheduleTimeZone"] =
        found.as_ref().and_then(|(_, it)| it.timezone.as_deref()).unwrap_or_default().into();
    if let Some(seconds) = found.and_then(|(_, it)| it.starting_deadline_seconds) {
        json["epsilon"] = format!("PT{seconds}S").into();
    }
}

fn parents(state: &Snapshot, job: &Job) -> impl Iterator<Item = String> {
    job.definition
        .after
        .iter()
        .map(|id| state.jobs.get(id).map_or_else(|| dotted(id), |it| name(&it.definition)))
}

/// How its last run has ended, and what it is doing.
fn standing(job: &Job) -> (&'static str, &'static str) {
    let last = match (job.ledger.failures_in_a_row, job.ledger.successes.count) {
        (0, 0) => "fresh",
        (0, _) => "success",
        _ => "failure",
    };
    let now = match job.active().map(|it| it.live_attempt().is_some()).max() {
        Some(true) => "running",
        Some(false) => "queued",
        None => "idle",
    };
    (last, now)
}

/// All jobs in brief.
pub fn summary(state: &Snapshot) -> Value {
    let jobs = state.jobs.values().map(|it| {
        let (whole, (status, now)) = (job(state, it), standing(it));
        json!({
            "name": whole["name"], "status": status, "state": now, "disabled": whole["disabled"],
            "schedule": whole["schedule"].as_str().unwrap_or_default(), "parents": Vec::from_iter(parents(state, it)),
        })
    });
    json!({"jobs": Vec::from_iter(jobs)})
}

/// The graph of jobs, with a line for each node and each link.
pub fn csv(state: &Snapshot) -> String {
    let nodes = state.jobs.values().map(|it| {
        let (last, now) = standing(it);
        format!("node,{},{last},{now}\n", name(&it.definition))
    });
    nodes.chain(links(state).map(|(parent, child)| format!("link,{parent},{child}\n"))).collect()
}

/// The same for Graphviz.
pub fn dot(state: &Snapshot) -> String {
    let nodes = state.jobs.values().map(|it| format!("  {:?};\n", name(&it.definition)));
    let lines: String = nodes
        .chain(links(state).map(|(parent, child)| format!("  {parent:?} -> {child:?};\n")))
        .collect();
    format!("digraph G {{\n{lines}}}\n")
}

fn links(state: &Snapshot) -> impl Iterator<Item = (String, String)> {
    state
        .jobs
        .values()
        .flat_map(|job| parents(state, job).map(|parent| (parent, name(&job.definition))))
}

/// How long the successful runs that are kept took, in milliseconds, and the latest tasks.
pub fn statistics(job: &Job) -> Value {
    let took = job.runs.values().filter_map(|run| {
        let (_, end) = run.end().filter(|(outcome, _)| *outcome == Outcome::Succeeded)?;
        usize::try_from(end.as_millis() - run.started_at?.as_millis()).ok()
    });
    let mut took = Vec::from_iter(took);
    took.sort_unstable();
    let percentile = |percent: usize| took.get(took.len() * percent / 100).copied().unwrap_or(0);
    let attempts = job.runs.values().rev().flat_map(|it| it.attempts.iter().rev());
    let tasks = attempts.take(5).map(|it| {
        let status = it.end.as_ref().map_or("Running", |end| if end.state == "TASK_FINISHED" { "Success" } else { "Fail" });
        json!({
            "taskId": it.task, "jobName": name(&job.definition), "slaveId": it.agent, "status": status,
            "startTime": it.launched_at.to_string(), "endTime": it.end.as_ref().map(|end| end.at.to_string()),
        })
    });
    json!({
        "histogram": {
            "count": took.len(), "mean": took.iter().sum::<usize>() / took.len().max(1), "median": percentile(50),
            "75thPercentile": percentile(75), "95thPercentile": percentile(95),
            "98thPercentile": percentile(98), "99thPercentile": percentile(99),
        },
        "taskStatHistory": Vec::from_iter(tasks),
    })
}
