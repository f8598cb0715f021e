//! Reads the jobs of Chronos 2 and 3.

mod render;

use std::collections::BTreeMap;

use jiff::SpanRelativeTo;
use model::Timestamp;
use run_spec::{InvalidDefinition, Violations};
use serde::Deserialize;
use serde_json::{Value, json};
use wire::jobs::{self as json, Overlap};

pub use self::render::{csv, dot, job, statistics, summary};
use super::{Result, dotted, lean, merged, metronome, typed};
use crate::{Attempt, Definition, Job, JobId, Run, Snapshot};

/// The labels that keep what only Chronos has. Its names may have capitals and underscores.
const NAME: &str = "chronos.name";
const OWNER: &str = "chronos.owner";
const OWNER_NAME: &str = "chronos.ownerName";

/// What a reply has beside the definition.
const COUNTERS: [&str; 6] = [
    "successCount",
    "errorCount",
    "lastSuccess",
    "lastError",
    "errorsSinceLastSuccess",
    "lastHost",
];
/// These are taken only if they are empty or false.
const UNSUPPORTED: [&str; 5] =
    ["executor", "executorFlags", "taskInfoData", "async", "dataProcessingJobType"];
/// Compat: Chronos reads numbers and booleans in quotes too, and its manual writes some that way.
const QUOTED: [&str; 11] = [
    "cpus",
    "mem",
    "disk",
    "retries",
    "maxCompletionTime",
    "shell",
    "disabled",
    "concurrent",
    "softError",
    "highPriority",
    "async",
];

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
struct Posted {
    name: String,
    description: Option<String>,
    owner: Option<String>,
    owner_name: Option<String>,
    command: Option<String>,
    shell: Option<bool>,
    arguments: Vec<String>,
    cpus: Option<f64>,
    mem: Option<f64>,
    disk: Option<f64>,
    run_as_user: Option<String>,
    environment_variables: Vec<Variable>,
    fetch: Vec<Value>,
    uris: Vec<String>,
    constraints: Vec<[String; 3]>,
    container: Option<Container>,
    schedule: Option<String>,
    schedule_time_zone: Option<String>,
    epsilon: Option<String>,
    parents: Vec<String>,
    retries: Option<i64>,
    max_completion_time: u32,
    disabled: bool,
    concurrent: bool,
    soft_error: bool,
    high_priority: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Variable {
    name: String,
    value: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
struct Container {
    r#type: Option<String>,
    image: Value,
    network: Option<String>,
    network_name: Option<String>,
    network_infos: Vec<Value>,
    volumes: Vec<serde_json::Map<String, Value>>,
    parameters: Value,
    force_pull_image: Value,
}

/// Our id for a name.
///
/// # Errors
/// If Chronos would not take it.
pub fn id(name: &str) -> Result<JobId> {
    let plain = name.to_ascii_lowercase().replace(['_', ' '], "-");
    let segments =
        Vec::from_iter(plain.split('.').map(|it| it.trim_matches('-')).filter(|it| !it.is_empty()));
    metronome::id(&segments.join(".")).map_err(|_| {
        InvalidDefinition::rule(
            "/name",
            format!("must be letters, digits, `_`, `-` and `.`, got `{name}`"),
        )
    })
}

/// What Chronos calls a job.
pub fn name(job: &Definition) -> String {
    let own = job.json.labels.get(NAME).filter(|it| id(it).as_ref() == Ok(job.id()));
    own.cloned().unwrap_or_else(|| dotted(job.id()))
}

/// The definition that results from a job that is posted at `now`.
///
/// # Errors
/// If it is not a job of Chronos, or has another name than `old`.
pub fn read_job(posted: &Value, old: Option<&Job>, now: Timestamp) -> Result<json::Definition> {
    let sent = translate(posted, now)?;
    let Some(old) = old else { return typed(&sent) };
    let taken = name(&old.definition);
    if posted["name"] != taken {
        return Err(InvalidDefinition::rule(
            "/name",
            format!("has the same id as the job `{taken}`, '{}'; choose another", old.id()),
        ));
    }
    let mut definition =
        merged(&old.definition.json, &translate(&job(&Snapshot::default(), old), now)?, &sent)?;
    definition.paused.get_or_insert(false);
    Ok(definition)
}

/// An error about our definition, with Chronos' names.
pub fn renamed(error: InvalidDefinition) -> InvalidDefinition {
    let paths = [
        ("/id", "/name"),
        ("/after", "/parents"),
        ("/schedules(0)/timezone", "/scheduleTimeZone"),
        ("/schedules(0)", "/schedule"),
        ("/task/cmd", "/command"),
        ("/task/env", "/environmentVariables"),
        ("/task/container/docker", "/container"),
        ("/task", ""),
    ];
    super::renamed(error, &paths)
}

/// The variables that a job gets if it has come through Chronos' API.
pub(crate) fn variables(
    job: &Definition,
    run: &Run,
    attempt: &Attempt,
) -> Vec<(&'static str, String)> {
    let (Some(name), spec) = (job.json.labels.get(NAME), job.spec()) else { return Vec::new() };
    let amount = |it: model::Scalar| format!("{:?}", it.to_f64());
    vec![
        ("CHRONOS_JOB_NAME", name.clone()),
        ("CHRONOS_JOB_OWNER", job.json.labels.get(OWNER).cloned().unwrap_or_default()),
        ("CHRONOS_JOB_RUN_TIME", run.due_at.as_millis().to_string()),
        ("CHRONOS_JOB_RUN_ATTEMPT", (attempt.number - 1).to_string()),
        ("CHRONOS_RESOURCE_CPU", amount(spec.cpus())),
        ("CHRONOS_RESOURCE_MEM", amount(spec.mem())),
        ("CHRONOS_RESOURCE_DISK", amount(spec.disk())),
        ("mesos_task_id", attempt.task.to_string()),
    ]
}

fn read(posted: &Value) -> Result<Posted> {
    let (mut json, mut errors) = (posted.clone(), Violations::default());
    let mut is_kept = |name: &str, value: &mut Value| {
        if let Some(plain) =
            value.as_str().filter(|_| QUOTED.contains(&name)).and_then(|it| it.parse().ok())
        {
            *value = plain;
        }
        let is_set = !value.is_null() && *value != "";
        let is_unsupported = UNSUPPORTED.contains(&name);
        errors.forbid(
            is_unsupported && is_set && *value != false,
            format!("/{name}"),
            "is not supported; leave it out",
        );
        is_set && !is_unsupported && !COUNTERS.contains(&name)
    };
    json.as_object_mut().into_iter().for_each(|all| all.retain(|name, value| is_kept(name, value)));
    errors.or_invalid()?;
    typed(&json)
}

fn translate(posted: &Value, now: Timestamp) -> Result<Value> {
    let it = read(posted)?;
    let after = it
        .parents
        .iter()
        .map(|name| id(name).map_err(|error| error.renamed(|_| "/parents".to_owned())));
    Ok(lean(json!({
        "id": id(&it.name)?, "description": it.description, "task": task(&it)?,
        "labels": lean(json!({NAME: it.name, OWNER: it.owner, OWNER_NAME: it.owner_name})),
        "schedules": Vec::from_iter(schedule(&it, now)?), "after": after.collect::<Result<Vec<_>>>()?,
        "paused": it.disabled, "overlap": it.concurrent.then_some(Overlap::Allow),
        "retries": it.retries.unwrap_or(2), "retryDelaySeconds": 60,
        "deadlineSeconds": (it.max_completion_time > 0).then_some(it.max_completion_time),
        "softError": it.soft_error, "highPriority": it.high_priority,
    })))
}

fn schedule(job: &Posted, now: Timestamp) -> Result<Option<json::Schedule>> {
    let text = match (&job.schedule, job.parents.is_empty()) {
        (Some(text), true) => text,
        (None, true) => "R1//PT24H",
        (None, false) => return Ok(None),
        (Some(_), false) => {
            return Err(InvalidDefinition::rule(
                "/parents",
                "does not go with `schedule`; remove one",
            ));
        }
    };
    let invalid = || {
        InvalidDefinition::rule(
            "/schedule",
            format!("must be like R5/2030-01-01T00:00:00Z/PT1H, got `{text}`"),
        )
    };
    let [repeats, start, period] = Vec::from_iter(text.split('/'))[..] else {
        return Err(invalid());
    };
    let times = Some(repeats.strip_prefix('R').ok_or_else(invalid)?).filter(|it| !it.is_empty());
    let at = match (start.split_once('T'), &job.schedule_time_zone) {
        _ if start.is_empty() => now.to_string(),
        (Some((day, time)), Some(_)) => {
            format!("{day}T{}", time.split(['Z', '+', '-']).next().unwrap_or(time))
        }
        _ => start.to_owned(),
    };
    Ok(Some(json::Schedule {
        at: Some(at),
        every: Some(period.to_owned()),
        times: times.map(str::parse).transpose().map_err(|_| invalid())?,
        timezone: job.schedule_time_zone.as_deref().map(zone),
        starting_deadline_seconds: job.epsilon.as_deref().map(seconds).transpose()?,
        ..json::Schedule::default()
    }))
}

/// Compat: Java has some names of its own. The database counts the hours of `Etc/GMT` westwards.
fn zone(name: &str) -> String {
    match name.strip_prefix("GMT").and_then(|it| it.trim_end_matches(":00").parse::<i16>().ok()) {
        Some(hours) => format!("Etc/GMT{:+}", -i32::from(hours)),
        None if name == "PST" => "America/Los_Angeles".to_owned(),
        None => name.to_owned(),
    }
}

fn seconds(epsilon: &str) -> Result<u32> {
    let duration = epsilon
        .parse()
        .and_then(|it: jiff::Span| it.to_duration(SpanRelativeTo::days_are_24_hours()));
    let seconds = duration.ok().and_then(|it| it.as_secs().try_into().ok());
    seconds.ok_or_else(|| {
        InvalidDefinition::rule(
            "/epsilon",
            format!("must be a period such as PT15M, got `{epsilon}`"),
        )
    })
}

fn task(job: &Posted) -> Result<Value> {
    let words = Vec::from_iter(job.command.iter().chain(&job.arguments).map(String::as_str));
    let is_shell = job.shell != Some(false) && job.command.is_some();
    let env = BTreeMap::from_iter(job.environment_variables.iter().map(|it| (&it.name, &it.value)));
    let mut fetch = Vec::from_iter(
        job.fetch.iter().cloned().chain(job.uris.iter().map(|it| json!({"uri": it}))),
    );
    fetch
        .iter_mut()
        .filter_map(Value::as_object_mut)
        .for_each(|it| it.retain(|_, value| *value != ""));
    let constraints = job.constraints.iter().map(|[name, operator, value]| {
        [name.as_str(), if operator == "EQUALS" { "CLUSTER" } else { operator }, value]
    });
    let or = |amount: Option<f64>, default: f64| amount.filter(|it| *it != 0.0).unwrap_or(default);
    let mut task = lean(json!({
        "cmd": is_shell.then(|| words.join(" ")), "args": (!is_shell).then_some(&words), "user": job.run_as_user,
        "cpus": or(job.cpus, 0.1), "mem": or(job.mem, 128.0), "disk": or(job.disk, 256.0),
        "fetch": fetch, "constraints": Vec::from_iter(constraints),
        "container": job.container.as_ref().map(container), "networks": job.container.as_ref().map(networks).transpose()?,
    }));
    // Even if it is empty, so that a merge keeps the variables that are secrets.
    task["env"] = json!(env);
    Ok(task)
}

fn container(it: &Container) -> Value {
    let mut volumes = it.volumes.clone();
    for volume in volumes.iter_mut().filter(|it| !it.contains_key("secret")) {
        volume.entry("mode").or_insert("RW".into());
    }
    lean(json!({
        "type": it.r#type.as_deref().unwrap_or("DOCKER").to_uppercase(), "volumes": volumes,
        "docker": lean(json!({"image": it.image, "parameters": it.parameters, "forcePullImage": it.force_pull_image})),
    }))
}

fn networks(it: &Container) -> Result<Vec<Value>> {
    if !it.network_infos.is_empty() {
        return Err(InvalidDefinition::rule(
            "/container/networkInfos",
            "is not supported; use `networkName`",
        ));
    }
    match (it.network.as_deref().unwrap_or("HOST").to_uppercase().as_str(), &it.network_name) {
        ("USER", name) | ("HOST", name @ Some(_)) => {
            Ok(vec![lean(json!({"mode": "container", "name": name}))])
        }
        ("HOST", None) => Ok(Vec::new()),
        ("BRIDGE", None) => Ok(vec![json!({"mode": "container/bridge"})]),
        (other, _) => Err(InvalidDefinition::rule(
            "/container/network",
            format!("must be HOST or BRIDGE, or USER with a `networkName`, got `{other}`"),
        )),
    }
}
