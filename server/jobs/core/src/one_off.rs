//! One-off containers, as `ekiden run` starts them: a job that is made from the definition of an app or of another job.
//!
//! Such a job gets its only run when it is stored, and is removed when that has ended. Its agent starts the container
//! when a client has attached, and kills it when the client leaves.
//!
//! **Invariant:** it has what gives its origin access to data and to others, and nothing that would bring it traffic.

use model::PathId;
use model::docker::VOLUME_PREFIX;
use model::protocol::OwnLabel;
use run_spec::service::{Machine, Service};
use run_spec::{Command, Containerizer, RunSpec, Storage, Tree, Violations, Volume, render};
use serde_json::{Map, Value, json};
use wire::jobs as json;
use wire::sessions::OneOff;

use crate::definition::TASK_MEMBERS;
use crate::{JobId, Refusal, Request, Snapshot};

/// With `-run-` and its tag, a name must still be a label of DNS.
const MAX_NAME: usize = 50;
/// Docker's options that make a container a server, or that the agent decides for a one-off container. Labels are among
/// them, because proxies such as Traefik send traffic to whatever has them.
const DROPPED_PARAMETERS: [&str; 19] = [
    "cidfile",
    "interactive",
    "ip",
    "ip6",
    "label",
    "label-file",
    "link-local-ip",
    "log-driver",
    "log-opt",
    "mac-address",
    "name",
    "net-alias",
    "network-alias",
    "no-healthcheck",
    "publish",
    "publish-all",
    "restart",
    "rm",
    "tty",
];

/// Why there can be no one-off container of a definition.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Unfit {
    #[error(
        "'{0}' is a pod, but a one-off container is made from an app or a job; use `ekiden exec`"
    )]
    Pod(PathId),
    #[error(
        "'{0}' has no image, or a custom executor, so it has no container to copy; use `ekiden exec`"
    )]
    NoImage(PathId),
    #[error(
        "each of the {1} instances of '{0}' has volumes of its own, so none are the app's; use `ekiden exec --instance`"
    )]
    SeveralVolumes(PathId, u32),
    #[error(
        "a one-off container is a job, whose groups can have no dot, but '{0}' has one; use `ekiden exec`"
    )]
    Dot(PathId),
}

/// What a one-off container is made from.
#[derive(Debug, Clone, Copy)]
pub struct Origin<'a> {
    /// The definition of the app, or the task of the job.
    pub spec: &'a RunSpec,
    /// The machine that it stays on, or else where it runs or has run last.
    pub host: Option<&'a str>,
}

impl Origin<'_> {
    /// The job of a one-off container. `tag` tells it from the others of this origin.
    ///
    /// # Errors
    /// If the origin has no container to make another of.
    pub fn job(self, wishes: &OneOff, tag: u32) -> Result<json::Definition, Unfit> {
        let (spec, id) = (self.spec, self.spec.id());
        let group = id.parent().unwrap_or_else(PathId::root);
        if spec.is_pod() {
            return Err(Unfit::Pod(id.clone()));
        } else if spec.workload().image().is_none() || spec.executor().is_some() {
            return Err(Unfit::NoImage(id.clone()));
        } else if spec.is_resident() && spec.instances() > 1 {
            return Err(Unfit::SeveralVolumes(id.clone(), spec.instances()));
        } else if group.as_str().contains('.') {
            return Err(Unfit::Dot(id.clone()));
        }
        let name: String =
            id.name().unwrap_or_default().replace('.', "-").chars().take(MAX_NAME).collect();
        let mut labels = spec.labels().clone();
        labels.retain(|name, _| name == OwnLabel::DockerDefaults.key());
        Ok(json::Definition {
            id: format!("{}/{name}-run-{tag:08x}", group.as_str().trim_end_matches('/')),
            one_off: Some(id.to_string()),
            labels,
            task: self.task(wishes),
            ..json::Definition::default()
        })
    }

    fn task(self, wishes: &OneOff) -> Map<String, Value> {
        let (spec, mut task) = (self.spec, json!(render::whole_definition(self.spec)));
        for (name, value) in &wishes.env {
            task["env"][name] = json!(value);
        }
        task["tty"] = wishes.tty.into();
        task["constraints"] = self.constraints(&task["constraints"]);
        let volumes = volumes(spec, &task["container"]["volumes"]);
        task["service"] = json!(spec.service().map(|it| service(it, spec.stays(), &volumes)));
        task["container"]["volumes"] = volumes.into();
        let container = spec.workload().container.as_ref();
        if container.is_some_and(|it| it.containerizer == Containerizer::Docker) {
            set_docker_program(&mut task, spec, wishes);
        } else {
            set_mesos_program(&mut task, spec, wishes);
        }
        task["container"].as_object_mut().and_then(|it| it.remove("portMappings"));
        let Value::Object(mut task) = task else { unreachable!("an app is an object") };
        task.retain(|name, value| {
            TASK_MEMBERS.contains(&name.as_str())
                && !matches!(name.as_str(), "portDefinitions" | "requirePorts")
                && !value.is_null()
        });
        // Without the empty list it would get a port, which a container in the network of another cannot have.
        task.extend(spec.network_of().map(|_| ("portDefinitions".to_owned(), json!([]))));
        task
    }

    /// Named volumes and host affinities place their users themselves. Nothing else would lead to the other data of a machine.
    fn constraints(self, rendered: &Value) -> Value {
        let all = self.spec.constraints().iter().zip(rendered.as_array().into_iter().flatten());
        let kept = all.filter(|(it, _)| !it.operator.counts()).map(|(_, json)| json.clone());
        let is_placed = self.spec.has_mounts()
            || self.spec.is_resident()
            || !self.spec.tying_paths().is_empty();
        let has_data = self.spec.host_volumes().next().is_some()
            || self.spec.external_volumes().next().is_some();
        let host = self.host.filter(|_| has_data && !is_placed);
        kept.chain(host.map(|it| json!(["hostname", "CLUSTER", it]))).collect()
    }
}

fn service(own: &Service, stays: bool, volumes: &[Value]) -> Service {
    // Without its subpath, it would get a whole volume.
    let mut mounts = own.mounts.clone();
    mounts.retain(|path, _| volumes.iter().any(|it| it["containerPath"] == *path));
    Service {
        docker_defaults: own.docker_defaults,
        mounts,
        // A single container of a service that is on several machines must not bind its paths to one.
        machine: Machine { stays, ..own.machine.clone() },
        network: own.network.without_names(),
        ..Service::default()
    }
}

/// The volumes as a job can have them. `rendered` has the files of secrets after those of `spec`.
fn volumes(spec: &RunSpec, rendered: &Value) -> Vec<Value> {
    let lent =
        |name: &str| format!("{VOLUME_PREFIX}{}/{name}", spec.id().name().unwrap_or_default());
    let is_persistent = |path: &str| spec.persistent_volumes().any(|(name, _)| name == path);
    let convert = |own: &Volume, json: &Value| {
        let (path, is_writable) = match &own.storage {
            Storage::Persistent(_) => (lent(&own.container_path), own.is_writable),
            Storage::Host(path) if is_persistent(path) => (lent(path), own.is_writable),
            // The copy of an instance is not to be had, and one more would stay on the agent for good.
            Storage::Copy(it) => {
                (Tree { name: it.name.clone(), root: it.tree? }.host_path(), false)
            }
            Storage::Host(_) | Storage::External(_) | Storage::Named(_) | Storage::Files(_) => {
                return Some(json.clone());
            }
        };
        let mode = if is_writable { "RW" } else { "RO" };
        Some(json!({"containerPath": own.container_path, "hostPath": path, "mode": mode}))
    };
    let mut own = spec.volumes();
    let all = rendered.as_array().into_iter().flatten();
    all.filter_map(|json| own.next().map_or(Some(json.clone()), |it| convert(it, json))).collect()
}

fn set_docker_program(task: &mut Value, spec: &RunSpec, wishes: &OneOff) {
    let own = spec.workload().image().into_iter().flat_map(|it| &it.parameters);
    let mut all = Vec::from_iter(own.map(|it| (it.key.as_str(), it.value.clone())));
    all.retain(|(key, value)| {
        let variable = value.split('=').next().filter(|_| *key == "env");
        let is_replaced = variable.is_some_and(|it| wishes.env.contains_key(it));
        !(DROPPED_PARAMETERS.contains(key) || key.starts_with("health-") || is_replaced)
    });
    let mut program = None;
    if wishes.entrypoint.is_some() || !wishes.command.is_empty() {
        let entrypoint = wishes.entrypoint.clone().or_else(|| entrypoint_of(spec));
        let mut words = entrypoint.iter().flatten().chain(&wishes.command);
        // The engine's option takes one word, and an empty one leaves the choice to the arguments.
        program = entrypoint.as_ref().map(|_| words.next().cloned().unwrap_or_default());
        (task["cmd"], task["args"]) = (Value::Null, json!(Vec::from_iter(words)));
    }
    for (key, value) in [
        ("entrypoint", program),
        // As a parameter it is only what the container calls itself, and leads nobody to it.
        ("hostname", spec.service().and_then(|it| it.identity.hostname.clone())),
        ("user", wishes.user.clone()),
        ("workdir", wishes.workdir.clone()),
        ("no-healthcheck", Some("true".to_owned())),
    ] {
        all.retain(|it| it.0 != key || value.is_none());
        all.extend(value.map(|it| (key, it)));
    }
    task["container"]["docker"]["parameters"] =
        all.iter().map(|(key, value)| json!({"key": key, "value": value})).collect();
}

/// All words of the entry point; `None` if it is the image's.
fn entrypoint_of(spec: &RunSpec) -> Option<Vec<String>> {
    let first = spec.workload().image()?.parameters.iter().rfind(|it| it.key == "entrypoint")?;
    let words = [&first.value].into_iter().chain(arguments_of(spec));
    let count = spec.service().and_then(|it| it.entrypoint_words).unwrap_or(1);
    Some(words.take(count).skip_while(|it| it.is_empty()).cloned().collect())
}

fn arguments_of(spec: &RunSpec) -> &[String] {
    match &spec.workload().command {
        Command::Arguments(words) | Command::Program(words) => words,
        Command::Shell(_) | Command::ImageDefault => &[],
    }
}

/// A container of the type MESOS has no options, and only a shell can replace its image's program.
fn set_mesos_program(task: &mut Value, spec: &RunSpec, wishes: &OneOff) {
    let quoted = |word: &String| format!("'{}'", word.replace('\'', r"'\''"));
    let words =
        Vec::from_iter(wishes.entrypoint.iter().flatten().chain(&wishes.command).map(quoted));
    let line = match &spec.workload().command {
        _ if !words.is_empty() => Some(format!("exec {}", words.join(" "))),
        Command::Shell(line) => Some(line.clone()),
        // The shell then fails with this, since the program that the image would start is unknown here.
        Command::Arguments(_) | Command::Program(_) | Command::ImageDefault => wishes
            .workdir
            .as_ref()
            .map(|_| "echo 'give a command with --workdir' >&2; exit 1".to_owned()),
    };
    if let Some(line) = line {
        let first = wishes.workdir.as_ref().map(|it| format!("cd {} || exit; ", quoted(it)));
        (task["cmd"], task["args"]) = ((first.unwrap_or_default() + &line).into(), Value::Null);
    }
    if let Some(user) = &wishes.user {
        task["user"] = json!(user);
    }
}

/// Refuses what would make a one-off container run again.
pub(crate) fn check(job: &json::Definition, id: &JobId, errors: &mut Violations) {
    let Some(origin) = &job.one_off else { return };
    let is_sibling = PathId::parse(origin).is_ok_and(|it| it.parent() == id.parent());
    errors.forbid(
        !is_sibling,
        "/oneOff",
        format!("must be an id in the job's group, got `{origin}`"),
    );
    let repeats =
        !(job.schedules.is_empty() && job.after.is_empty() && job.dependencies.is_empty())
            || job.retries.is_some_and(|it| it != 0);
    let error = "runs once, at once; remove `schedules`, `after`, `dependencies` and `retries`";
    errors.forbid(repeats, "/oneOff", error);
}

impl Snapshot {
    pub(crate) fn check_one_off(&self, request: &Request) -> Result<(), Refusal> {
        let is_one_off =
            |id: &&JobId| self.jobs.get(*id).is_some_and(|it| it.definition.is_one_off());
        let misused = match request {
            Request::Put { definition: new, .. } if new.is_one_off() && self.is_held => {
                return Err(Refusal::Held);
            }
            Request::Put { definition: new, .. } if new.is_one_off() => {
                Some(new.id()).filter(|it| self.jobs.contains_key(*it))
            }
            Request::Put { definition: new, .. } => {
                new.after.iter().chain([new.id()]).find(is_one_off)
            }
            Request::Run { job, .. } | Request::MarkSucceeded { job, .. } => {
                Some(job).filter(is_one_off)
            }
            Request::Remove { .. } | Request::Stop { .. } => None,
        };
        misused.map_or(Ok(()), |it| Err(Refusal::OneOff(it.clone())))
    }
}

#[cfg(test)]
mod tests;
