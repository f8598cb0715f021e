//! Reads the jobs of Chronos 2 and 3.

mod posted;
mod render;

use std::collections::BTreeMap;

use jiff::SpanRelativeTo;
use model::Timestamp;
use run_spec::InvalidDefinition;
use serde_json::{Value, json};
use wire::jobs::{self as json, Overlap};

use self::posted::{Container, Posted};
pub use self::render::{csv, dot, job, statistics, summary};
use super::{Result, dotted, lean, merged, metronome, typed};
use crate::{Attempt, Definition, Job, JobId, Run, Schedule, Snapshot};

/// The labels that keep what only Chronos has. Its names may have capitals and underscores.
const NAME: &str = "chronos.name";
const OWNER: &str = "chronos.owner";
const OWNER_NAME: &str = "chronos.ownerName";
const LATE_START: &str = "chronos.lateStart";

/// Compat: Java's own names for time zones.
const JAVA_ZONES: [(&str, &str); 25] = [
    ("ACT", "Australia/Darwin"),
    ("AET", "Australia/Sydney"),
    ("AGT", "America/Argentina/Buenos_Aires"),
    ("ART", "Africa/Cairo"),
    ("AST", "America/Anchorage"),
    ("BET", "America/Sao_Paulo"),
    ("BST", "Asia/Dhaka"),
    ("CAT", "Africa/Harare"),
    ("CNT", "America/St_Johns"),
    ("CST", "America/Chicago"),
    ("CTT", "Asia/Shanghai"),
    ("EAT", "Africa/Addis_Ababa"),
    ("ECT", "Europe/Paris"),
    ("IET", "America/Indiana/Indianapolis"),
    ("IST", "Asia/Kolkata"),
    ("JST", "Asia/Tokyo"),
    ("MIT", "Pacific/Apia"),
    ("NET", "Asia/Yerevan"),
    ("NST", "Pacific/Auckland"),
    ("PLT", "Asia/Karachi"),
    ("PNT", "America/Phoenix"),
    ("PRT", "America/Puerto_Rico"),
    ("PST", "America/Los_Angeles"),
    ("SST", "Pacific/Guadalcanal"),
    ("VST", "Asia/Ho_Chi_Minh"),
];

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
    let Some(old) = old else { return Ok(with_late_start(typed(&sent)?, None, now)) };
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
    Ok(with_late_start(definition, Some(old), now))
}

/// Compat: a job whose start has passed runs at once, and then keeps its rhythm. Here that happens once for each schedule,
/// so that sending the same file again starts nothing.
fn with_late_start(
    mut job: json::Definition,
    old: Option<&Job>,
    now: Timestamp,
) -> json::Definition {
    let schedule = job.schedules.first().and_then(|it| Schedule::parse(it, 0).ok());
    let old = old.filter(|it| !it.definition.is_paused() || it.ledger.last_number > 0);
    let before = old.and_then(|it| it.definition.schedules.first());
    if before.map(Schedule::to_iso) != schedule.as_ref().map(Schedule::to_iso) {
        job.labels.remove(LATE_START);
        if job.paused != Some(true) && schedule.is_some_and(|it| it.starting_late(now).is_some()) {
            job.labels.insert(LATE_START.to_owned(), now.to_string());
        }
    }
    job
}

pub(crate) fn late_start(job: &json::Definition) -> Option<Timestamp> {
    Timestamp::parse(job.labels.get(LATE_START)?).ok()
}

pub(super) fn warnings(job: &Value) -> Vec<String> {
    let ignored = posted::read(job).into_iter().flat_map(|(_, ignored)| ignored);
    ignored.map(|it| format!("`{it}` has no effect, as in Chronos")).collect()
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

fn translate(posted: &Value, now: Timestamp) -> Result<Value> {
    let (it, _) = posted::read(posted)?;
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
    // Compat: a period that is never used may be empty or zero.
    let is_unused =
        matches!(times, Some("0" | "1")) && !period.contains(|it| matches!(it, '1'..='9'));
    let period = if is_unused && period.starts_with('P') { "PT24H" } else { period };
    Ok(Some(json::Schedule {
        at: Some(at),
        every: Some(period.to_owned()),
        times: times.map(str::parse).transpose().map_err(|_| invalid())?,
        timezone: job.schedule_time_zone.as_deref().map(zone),
        starting_deadline_seconds: job.epsilon.as_deref().map(seconds).transpose()?,
        ..json::Schedule::default()
    }))
}

/// The database counts the hours of `Etc/GMT` westwards.
fn zone(name: &str) -> String {
    let hours =
        name.strip_prefix("GMT").map(|it| it.trim_end_matches(":00")).filter(|it| it.len() <= 3);
    match hours.and_then(|it| it.parse::<i8>().ok()) {
        Some(hours @ -12..=14) => format!("Etc/GMT{:+}", -hours),
        Some(_) | None => {
            JAVA_ZONES.iter().find(|it| it.0 == name).map_or(name, |it| it.1).to_owned()
        }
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
    let fetch = Vec::from_iter(
        job.fetch.iter().cloned().chain(job.uris.iter().map(|it| json!({"uri": it}))),
    );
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
