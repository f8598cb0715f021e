//! Reads the jobs and schedules of Metronome 0.6.

mod render;

use model::Timestamp;
use run_spec::{InvalidDefinition, Violations};
use serde::Deserialize;
use serde_json::{Value, json};
use wire::jobs::{self as json, Overlap, UNLIMITED};
use wording::schedules::{Days, Fields};

pub use self::render::{job, queue, run, schedule, schedules};
use super::{Result, lean, merged, typed};
use crate::{Definition, Job, JobId};

const MAX_LAUNCH_DELAY: u32 = 3_600;
/// What a reply can have beside the definition.
const EMBEDDED: [&str; 4] = ["activeRuns", "schedules", "history", "historySummary"];

/// The members that are a plain [`Value`] are checked as those of an app.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Posted {
    id: String,
    description: Option<String>,
    labels: Value,
    dependencies: Vec<Dependency>,
    run: Run,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Dependency {
    id: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
struct Run {
    cpus: Option<f64>,
    mem: Option<f64>,
    disk: Option<f64>,
    gpus: u32,
    cmd: Option<String>,
    args: Value,
    env: Value,
    user: Value,
    artifacts: Value,
    docker: Option<Value>,
    ucr: Option<Ucr>,
    volumes: Vec<Value>,
    networks: Value,
    secrets: Value,
    max_launch_delay: Option<u32>,
    task_kill_grace_period_seconds: Value,
    placement: Placement,
    restart: Restart,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Ucr {
    image: Image,
    privileged: Option<bool>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Image {
    id: String,
    kind: Option<String>,
    force_pull: Option<bool>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Placement {
    constraints: Vec<Constraint>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Constraint {
    attribute: String,
    operator: String,
    value: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
struct Restart {
    policy: Option<Policy>,
    active_deadline_seconds: Option<u32>,
}

#[derive(PartialEq, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum Policy {
    Never,
    OnFailure,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Schedule {
    id: String,
    cron: String,
    #[serde(alias = "timeZone")]
    timezone: Option<String>,
    starting_deadline_seconds: Option<u32>,
    concurrency_policy: Option<Concurrency>,
    enabled: Option<bool>,
    #[serde(rename = "nextRunAt")]
    _next_run_at: Option<String>,
}

#[derive(PartialEq, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum Concurrency {
    Allow,
    Forbid,
}

/// Our id for one of Metronome's.
///
/// # Errors
/// If Metronome would not take it.
pub fn id(text: &str) -> Result<JobId> {
    let id =
        Definition::parse_id(&text.replace('.', "/")).ok().filter(|it| super::dotted(it) == text);
    let wanted = "must be lower-case letters, digits and inner `-`, with `.` between groups";
    id.ok_or_else(|| InvalidDefinition::rule("/id", format!("{wanted}, got `{text}`")))
}

/// The definition that results from a posted job. If that has `schedules`, they replace those of `old` that have `cron`.
///
/// # Errors
/// If it is not a job of Metronome.
pub fn read_job(posted: &Value, old: Option<&Job>) -> Result<json::Definition> {
    let sent = translate(posted)?;
    let shown = old
        .map(|it| translate(&job(it, &[], Timestamp::default())))
        .transpose()?
        .unwrap_or_default();
    let mut errors = Violations::default();
    for (name, least) in [("cpus", 0.01), ("mem", 32.0), ("disk", 0.0)] {
        let (path, amount) = (format!("/run/{name}"), &sent["task"][name]);
        match amount.as_f64() {
            None => errors.add(path, "is missing"),
            Some(it) => errors.forbid(
                it < least && *amount != shown["task"][name],
                path,
                format!("must be at least {least}, got {it}"),
            ),
        }
    }
    errors.or_invalid()?;
    let mut definition =
        old.map_or_else(|| typed(&sent), |it| merged(&it.definition.json, &shown, &sent))?;
    if let Some(list) = posted.get("schedules") {
        let list = list
            .as_array()
            .ok_or_else(|| InvalidDefinition::rule("/schedules", "must be a list […]"))?;
        let read = list.iter().enumerate().map(|(at, it)| {
            read_schedule(it, old)
                .map_err(|error| error.renamed(|path| format!("/schedules({at}){path}")))
        });
        let others = old.into_iter().flat_map(named_schedules).filter(|it| it.cron.is_none());
        definition.schedules = read.chain(others.map(Ok)).collect::<Result<_>>()?;
    }
    Ok(definition)
}

/// The schedules of a job, with ids that do not depend on their places.
pub fn named_schedules(job: &Job) -> Vec<json::Schedule> {
    job.definition
        .schedules
        .iter()
        .map(|it| json::Schedule { id: Some(it.id.clone()), ..it.json.clone() })
        .collect()
}

/// Reads a posted schedule of `job`.
///
/// # Errors
/// If it is not a schedule of Metronome.
pub fn read_schedule(posted: &Value, job: Option<&Job>) -> Result<json::Schedule> {
    let Schedule {
        id, cron, timezone, starting_deadline_seconds, concurrency_policy, enabled, ..
    } = typed(posted)?;
    let stored = job.and_then(|job| job.definition.schedules.iter().find(|it| it.id == id));
    let before = stored.zip(job).map(|(it, job)| it.overlap(&job.definition.json));
    let is_written_back = stored.is_some_and(|it| it.json.cron.as_ref() == Some(&cron));
    let cron = if is_written_back { cron } else { our_line(&cron) };
    let overlap = match concurrency_policy {
        // `queue` and `replace` are shown as FORBID too.
        Some(Concurrency::Forbid) => {
            before.filter(|it| *it != Overlap::Allow).unwrap_or(Overlap::Skip)
        }
        Some(Concurrency::Allow) | None => Overlap::Allow,
    };
    Ok(json::Schedule {
        id: Some(id),
        cron: Some(cron),
        timezone,
        starting_deadline_seconds,
        overlap: Some(overlap),
        enabled,
        ..json::Schedule::default()
    })
}

/// Compat: Metronome needs both the day and the weekday to fit. Our lines say that with `+`.
fn our_line(line: &str) -> String {
    if Fields::of(line).is_none_or(|it| it.days() != Days::Either) {
        return line.to_owned();
    }
    let fields = Vec::from_iter(line.split_whitespace());
    format!("{} +{}", fields[..4].join(" "), fields[4..].join(" "))
}

/// An error about our definition, with Metronome's names.
pub fn renamed(error: InvalidDefinition) -> InvalidDefinition {
    let paths = [
        ("/task/container", "/run"),
        ("/task/fetch", "/run/artifacts"),
        ("/task/constraints", "/run/placement/constraints"),
        ("/task", "/run"),
        ("/after", "/dependencies"),
        ("/maxRetryDelaySeconds", "/run/maxLaunchDelay"),
    ];
    super::renamed(error, &paths)
}

fn translate(posted: &Value) -> Result<Value> {
    let mut own = posted.clone();
    own.as_object_mut()
        .into_iter()
        .for_each(|all| all.retain(|name, _| !EMBEDDED.contains(&name.as_str())));
    let Posted { id: name, description, labels, dependencies, run } = typed(&own)?;
    let after = dependencies
        .iter()
        .map(|it| id(&it.id).map_err(|error| error.renamed(|_| "/dependencies".to_owned())));
    let constraints = run.placement.constraints.iter().map(|it| {
        json!([it.attribute, if it.operator == "EQ" { "CLUSTER" } else { &it.operator }, it.value])
    });
    let retries = run.restart.policy == Some(Policy::OnFailure);
    let longest = run.max_launch_delay.unwrap_or(MAX_LAUNCH_DELAY);
    let task = lean(json!({
        "cmd": run.cmd.as_ref().filter(|it| !it.is_empty()), "args": run.args, "env": run.env, "user": run.user,
        "cpus": run.cpus, "mem": run.mem, "disk": run.disk.unwrap_or(0.0), "gpus": (run.gpus > 0).then_some(run.gpus),
        "container": container(&run)?, "networks": run.networks, "secrets": run.secrets, "fetch": run.artifacts,
        "constraints": Vec::from_iter(constraints), "taskKillGracePeriodSeconds": run.task_kill_grace_period_seconds,
    }));
    Ok(lean(json!({
        "id": id(&name)?, "description": description, "labels": labels, "task": task, "overlap": Overlap::Allow,
        "after": after.collect::<Result<Vec<_>>>()?,
        "retries": retries.then_some(UNLIMITED), "retryDelaySeconds": retries.then_some(1),
        "maxRetryDelaySeconds": (retries || longest != MAX_LAUNCH_DELAY).then_some(longest),
        "deadlineSeconds": run.restart.active_deadline_seconds.filter(|it| *it > 0),
    })))
}

fn container(run: &Run) -> Result<Value> {
    let (kind, docker) = match (&run.docker, &run.ucr) {
        (Some(_), Some(_)) => {
            return Err(InvalidDefinition::rule("/run", "has both `docker` and `ucr`; remove one"));
        }
        (Some(docker), None) => ("DOCKER", docker.clone()),
        (None, Some(Ucr { image, privileged })) => {
            if let Some(kind) = image.kind.as_ref().filter(|it| *it != "docker") {
                return Err(InvalidDefinition::rule(
                    "/run/ucr/image/kind",
                    format!("must be docker, got `{kind}`"),
                ));
            }
            (
                "MESOS",
                json!({"image": image.id, "forcePullImage": image.force_pull, "privileged": privileged}),
            )
        }
        (None, None) if run.volumes.is_empty() => return Ok(Value::Null),
        (None, None) => ("MESOS", Value::Null),
    };
    Ok(lean(json!({"type": kind, "docker": lean(docker), "volumes": run.volumes})))
}
