//! The definition of a job, once it has been checked. Its `task` is checked as that of an app.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::content::{Digest, ImageName};
use model::{PathId, Role, Timestamp};
use run_spec::{
    InvalidDefinition, RunSpec, VersionedRunSpec, Violations, invalid_id_message, name_networks,
    read,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wire::jobs::{self as json, UNLIMITED};
use wire::marathon::PostedApp;
use wording::unknown::{dropped, members, unknown};

use crate::dialect::chronos;
use crate::{JobId, Schedule};

/// The members of an app that mean something for a job.
pub(crate) const TASK_MEMBERS: [&str; 23] = [
    "cmd",
    "args",
    "container",
    "cpus",
    "mem",
    "disk",
    "gpus",
    "resourceLimits",
    "env",
    "secrets",
    "configFiles",
    "filePermissions",
    "service",
    "fetch",
    "networks",
    "portDefinitions",
    "requirePorts",
    "constraints",
    "role",
    "acceptedResourceRoles",
    "user",
    "tty",
    "taskKillGracePeriodSeconds",
];
/// A record can have 1 MiB.
const MAX_BYTES: usize = 1_000_000;
const MAX_SCHEDULES: usize = 32;
/// For `after`, and for `dependencies`.
const MAX_LISTED: usize = 1_000;
const RETRY_DELAY_SECONDS: u32 = 10;

/// What a task gets where it says nothing. It is stored with the definition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Defaults {
    pub role: Role,
    /// `--default_network_name`.
    pub network: Option<String>,
}

/// A definition that has been checked.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Definition {
    /// As it was sent, with an absolute id.
    pub json: json::Definition,
    pub task: Arc<VersionedRunSpec>,
    pub schedules: Vec<Schedule>,
    pub after: BTreeSet<JobId>,
    pub dependencies: BTreeSet<PathId>,
    pub(crate) defaults: Defaults,
    /// The size of `json`.
    pub(crate) bytes: usize,
    pub(crate) is_rescheduled: bool,
}

impl Definition {
    /// Checks all that does not depend on the time or on other jobs.
    ///
    /// # Errors
    /// With the path of each member that is wrong.
    pub fn parse(
        mut json: json::Definition,
        defaults: Defaults,
        version: Timestamp,
    ) -> Result<Self, InvalidDefinition> {
        let id = Self::parse_id(&json.id)?;
        (json.id, json.paused) = (id.to_string(), json.paused.filter(|it| *it));
        let bytes = json!(json).to_string().len();
        check_numbers(&json, bytes)?;
        let mut errors = Violations::default();
        let schedules = schedules(&json, &mut errors);
        let after = ids("after", &json.after, &id, &mut errors);
        let dependencies = ids("dependencies", &json.dependencies, &id, &mut errors);
        crate::one_off::check(&json, &id, &mut errors);
        errors.or_invalid()?;
        let in_task = |path: &str| {
            let is_own = path == "/id" || path.starts_with("/labels");
            if is_own { path.to_owned() } else { format!("/task{}", path.trim_end_matches('/')) }
        };
        let spec = task(&json, &defaults).map_err(|it| it.renamed(in_task))?;
        let task = Arc::new(VersionedRunSpec::new(spec, version));
        Ok(Self {
            json,
            task,
            schedules,
            after,
            dependencies,
            defaults,
            bytes,
            is_rescheduled: false,
        })
    }

    /// Like [`Self::parse`], for a client, which does not know the cluster's defaults.
    pub fn of_client(json: json::Definition) -> Option<Self> {
        let defaults = Defaults { role: Role::any(), network: Some("default".to_owned()) };
        Self::parse(json, defaults, Timestamp::default()).ok()
    }

    /// Whether an upgrade has changed the times at which it is due. Storing it again ends that.
    pub fn is_rescheduled(&self) -> bool {
        self.is_rescheduled
    }

    /// The same job with its image pinned, as by [`RunSpec::pin_images`]; `None` if that changes nothing.
    pub fn pinned(&self, pushed: impl Fn(&ImageName) -> Option<Digest>) -> Option<Self> {
        self.spec().stored_images().find(|it| it.digest.is_none())?;
        let (mut spec, mut json) = (self.spec().clone(), self.json.clone());
        spec.pin_images(pushed);
        let image = spec.workload().image().filter(|_| spec != *self.spec())?.image.clone();
        *json.task.get_mut("container")?.pointer_mut("/docker/image")? = image.into();
        Self::parse(json, self.defaults.clone(), self.task.version).ok()
    }

    /// Reads the id of a job.
    ///
    /// # Errors
    /// If no app could have it, or if it has a dot, which Metronome and Chronos write for a slash.
    pub fn parse_id(text: &str) -> Result<JobId, InvalidDefinition> {
        let id = PathId::parse(text).ok().filter(|it| !it.is_root() && !it.as_str().contains('.'));
        let wanted = "must be lower-case letters, digits and inner `-`, with `/` between groups";
        id.ok_or_else(|| InvalidDefinition::rule("/id", format!("{wanted}, got `{text}`")))
    }

    pub fn id(&self) -> &JobId {
        self.spec().id()
    }

    pub fn spec(&self) -> &RunSpec {
        &self.task.spec
    }

    /// Whether it runs once, for a client that waits. See [`crate::one_off`].
    pub fn is_one_off(&self) -> bool {
        self.json.one_off.is_some()
    }

    pub fn is_paused(&self) -> bool {
        self.json.paused == Some(true)
    }

    /// The seconds between so many failed attempts and the next; `None` if there is no next.
    pub(crate) fn retry_delay(&self, failures: u64) -> Option<u32> {
        let retries = u64::try_from(self.json.retries.unwrap_or(0)).unwrap_or(u64::MAX);
        let first = self.json.retry_delay_seconds.unwrap_or(RETRY_DELAY_SECONDS);
        let doubled = first.saturating_mul(1 << (failures - 1).min(31));
        (failures <= retries)
            .then(|| doubled.min(self.json.max_retry_delay_seconds.unwrap_or(first)))
    }
}

fn check_numbers(json: &json::Definition, bytes: usize) -> Result<(), InvalidDefinition> {
    let mut errors = Violations::default();
    for (path, count, limit, unit) in [
        ("/", bytes, MAX_BYTES, "bytes"),
        ("/schedules", json.schedules.len(), MAX_SCHEDULES, "entries"),
        ("/after", json.after.len(), MAX_LISTED, "entries"),
        ("/dependencies", json.dependencies.len(), MAX_LISTED, "entries"),
    ] {
        errors.forbid(
            count > limit,
            path,
            format!("must have at most {limit} {unit}, got {count}"),
        );
    }
    for (path, seconds) in [
        ("/retryDelaySeconds", json.retry_delay_seconds),
        ("/maxRetryDelaySeconds", json.max_retry_delay_seconds),
        ("/deadlineSeconds", json.deadline_seconds),
    ] {
        errors.forbid(seconds == Some(0), path, "must be at least 1, got 0; or leave it out");
    }
    let retries = json.retries.unwrap_or(0);
    errors.forbid(
        retries < UNLIMITED,
        "/retries",
        format!("must be 0 or more, or -1 for no limit, got {retries}"),
    );
    errors.or_invalid()
}

fn schedules(json: &json::Definition, errors: &mut Violations) -> Vec<Schedule> {
    let mut all = Vec::<Schedule>::new();
    for (at, posted) in json.schedules.iter().enumerate() {
        match Schedule::parse(posted, at) {
            Ok(new) if all.iter().any(|it| it.id == new.id) => {
                errors.add(
                    format!("/schedules({at})/id"),
                    format!("must be unique, got `{}` twice", new.id),
                );
            }
            Ok(new) => {
                let late = chronos::late_start(json).filter(|_| at == 0);
                all.push(late.and_then(|it| new.starting_late(it)).unwrap_or(new));
            }
            Err((member, error)) => errors.add(format!("/schedules({at})/{member}"), error),
        }
    }
    all
}

/// Relative ids start from the job's group.
fn ids(member: &str, texts: &[String], job: &JobId, errors: &mut Violations) -> BTreeSet<PathId> {
    let group = job.parent().unwrap_or_else(PathId::root);
    let resolved = texts.iter().enumerate().filter_map(|(at, text)| {
        PathId::resolve(text, &group)
            .map_err(|_| errors.add(format!("/{member}({at})"), invalid_id_message()))
            .ok()
    });
    resolved.collect()
}

fn task(job: &json::Definition, defaults: &Defaults) -> Result<RunSpec, InvalidDefinition> {
    let json = Value::Object(job.task.clone());
    check_members(&json)?;
    let mut app: PostedApp = read(json.to_string().as_bytes())?;
    (app.id, app.labels) = (Some(job.id.clone()), Some(job.labels.clone()));
    app.role.get_or_insert_with(|| defaults.role.to_string());
    defaults.network.iter().for_each(|name| name_networks(&mut app, name));
    let spec = RunSpec::parse(app)?;

    let mut errors = Violations::default();
    errors.forbid(
        spec.is_resident(),
        "/container/volumes",
        "a job has no persistent volumes; use a named, a host or an external volume",
    );
    errors.forbid(
        spec.has_own_copies(),
        "/container/volumes",
        "a job has no `copy:` folders; use a named volume, `volume:NAME@sha256:…`",
    );
    errors.forbid(
        spec.lifetime().is_some_and(|it| it.restart.is_some()),
        "/service/lifetime/restart",
        "a job is not restarted; give it `retries`",
    );
    errors.forbid(spec.vips().next().is_some(), "/", "a job has no VIPs; remove their labels");
    for (at, it) in spec.constraints().iter().enumerate() {
        let error = format!(
            "must be LIKE, UNLIKE, IS or CLUSTER with a value, got {}; a run has only one task",
            it.operator.name()
        );
        errors.forbid(it.operator.counts(), format!("/constraints({at})"), error);
    }
    errors.or_invalid()?;
    // An app that declares no ports gets one.
    let lists = ["/portDefinitions", "/container/portMappings", "/container/docker/portMappings"];
    Ok(if lists.iter().any(|it| json.pointer(it).is_some()) { spec } else { spec.without_ports() })
}

/// Refuses what Marathon would ignore, and what only an app can have.
fn check_members(task: &Value) -> Result<(), InvalidDefinition> {
    let (mut errors, unknown) = (Violations::default(), unknown(task, members));
    for it in &unknown {
        let meant = it.meant.map(|it| format!("; did you mean `{it}`?")).unwrap_or_default();
        errors.add(format!("/{}", it.path.replace('.', "/")), format!("is unknown{meant}"));
    }
    for (name, _) in members(task)
        .into_iter()
        .filter(|(name, _)| unknown.is_empty() && !TASK_MEMBERS.contains(name))
    {
        errors.add(
            format!("/{name}"),
            format!("is not for the task of a job, which has {}", TASK_MEMBERS.join(", ")),
        );
    }
    errors.forbid(
        task["service"]["ports"]["published"].as_array().is_some_and(|it| !it.is_empty()),
        "/service/ports",
        "is only for apps; a job publishes no ports",
    );
    for name in dropped(&task["container"]) {
        errors.add(
            format!("/container/docker/{name}"),
            "has no effect in a container of type MESOS; use DOCKER",
        );
    }
    errors.or_invalid()
}
