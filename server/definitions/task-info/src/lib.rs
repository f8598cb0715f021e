//! Builds the `TaskInfo` that describes a task to Mesos, and the group of them that a pod is.

#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm)]

mod check;
mod container;
mod discovery;
mod environment;
mod executor;
mod group;
mod health_check;
mod identity;
mod launch;
mod machine_ports;
mod mounts_and_hooks;

use std::collections::BTreeMap;

use model::protocol::OwnLabel;
use model::v1::resources_to_v1;
use model::{Resources, TaskId};
use proto::mesos::v1;
use run_spec::{Command, ExecCommand, Limit, SecretUse, Workload};

pub use self::group::task_group;
pub use self::launch::{Launch, custom_executor_of};

/// Builds the `TaskInfo` for the launch of an app; `None` for a pod. Secrets appear as
/// references, which are replaced with their values when the call is sent.
pub fn task_info(launch: &Launch) -> Option<v1::TaskInfo> {
    let spec = launch.spec();
    let task = (!spec.is_pod()).then_some(launch.lead())?;
    let info = of_workload(launch, (task, spec.workload()), &launch.resources);
    match spec.executor() {
        Some(executor) => executor::hand_over(info, executor, launch),
        None => Some(info),
    }
}

fn of_workload(
    launch: &Launch,
    (task, workload): (&TaskId, &Workload),
    resources: &Resources,
) -> v1::TaskInfo {
    let spec = launch.spec();
    let grace = workload.kill_grace_period.map(|grace| v1::KillPolicy {
        grace_period: Some(v1::DurationInfo {
            nanoseconds: i64::try_from(grace.as_nanos()).unwrap_or(i64::MAX),
        }),
    });
    let mut own_labels = spec.labels_of(workload);
    own_labels.retain(|key, _| OwnLabel::CHECKED.iter().all(|it| it.key() != key));
    mounts_and_hooks::label(spec, &mut own_labels);
    if !workload.file_permissions.is_empty() {
        let json = model::copying::encode(&workload.permissions());
        own_labels.insert(
            OwnLabel::FilePermissions.key().to_owned(),
            String::from_utf8_lossy(&json).into_owned(),
        );
    }
    own_labels.extend(
        identity::standing(launch).label().map(|it| (OwnLabel::Standing.key().to_owned(), it)),
    );
    if spec.has_docker_defaults() {
        own_labels.insert(OwnLabel::DockerDefaults.key().to_owned(), "true".to_owned());
    }
    if let Some(rules) = spec.lifetime().and_then(run_spec::service::Lifetime::rules) {
        let json = model::copying::encode(&rules);
        own_labels.insert(
            OwnLabel::Lifetime.key().to_owned(),
            String::from_utf8_lossy(&json).into_owned(),
        );
    }
    if !launch.synced.is_empty() {
        let json = model::copying::encode(&launch.synced);
        own_labels.insert(
            OwnLabel::SyncedFolders.key().to_owned(),
            String::from_utf8_lossy_owned(json.into()),
        );
    }
    if spec.is_on_every_agent() {
        own_labels.insert(OwnLabel::LeavesLast.key().to_owned(), "true".to_owned());
    }
    if launch.mounted.is_some()
        && spec.most_instances() == 1
        && !model::identity::is_run(&launch.instance)
    {
        let label = match spec.starts_first() {
            None => Some(OwnLabel::SoleWriter),
            Some(run_spec::service::StartsFirst::WhileUnwritten) => {
                Some(OwnLabel::SoleWriterOnceWritten)
            }
            Some(run_spec::service::StartsFirst::Always) => None,
        };
        own_labels.extend(label.map(|it| (it.key().to_owned(), "true".to_owned())));
    }
    v1::TaskInfo {
        name: workload.name.clone().unwrap_or_else(|| spec.id().hostname()),
        task_id: v1::TaskId { value: task.to_string() },
        agent_id: v1::AgentId { value: launch.agent.to_string() },
        resources: resources_to_v1(resources, Some(&launch.role)),
        command: Some(command(workload, environment::variables(launch, task, workload))),
        container: container::of_task(launch, workload),
        kill_policy: grace,
        health_check: health_check::of_task(launch, workload).map(Box::new),
        check: check::of_task(launch, workload).map(Box::new),
        labels: Some(labels(&own_labels)),
        limits: limits(workload),
        discovery: Some(discovery::of_task(launch, workload)),
        ..v1::TaskInfo::default()
    }
}

/// The part of `from`, the resources of a launch, that makes up the amounts `wanted`.
fn share(from: &Resources, wanted: &Resources) -> Option<Resources> {
    match from.volumes().next() {
        Some((volume, _)) => wanted.with_reservation(volume.reservations().last()),
        None => from.pick(wanted),
    }
}

fn limits(workload: &Workload) -> BTreeMap<String, v1::value::Scalar> {
    let limits = workload.resource_limits.unwrap_or_default();
    let scalar = |limit: Limit| v1::value::Scalar { value: limit.to_f64() };
    limits.named().map(|(name, limit)| (name.to_owned(), scalar(limit))).collect()
}

fn command(workload: &Workload, variables: BTreeMap<String, String>) -> v1::CommandInfo {
    let variables = variables.into_iter().map(|(name, value)| v1::environment::Variable {
        name,
        value: Some(value),
        ..Default::default()
    });
    let secrets = workload.secrets.variables.iter().map(secret_variable);
    let environment = Some(v1::Environment { variables: variables.chain(secrets).collect() });
    let (shell, value, arguments) = match &workload.command {
        Command::Shell(shell) => (true, Some(shell.clone()), Vec::new()),
        // With an image, all arguments go to its entrypoint.
        Command::Arguments(words) if workload.image().is_some() => (false, None, words.clone()),
        Command::Arguments(words) | Command::Program(words) => {
            (false, words.first().cloned(), words.clone())
        }
        Command::ImageDefault => (false, None, Vec::new()),
    };
    v1::CommandInfo {
        environment,
        shell: Some(shell),
        value,
        arguments,
        user: workload.user.clone(),
        uris: workload.fetch.iter().map(uri).collect(),
    }
}

fn check_command(exec: &ExecCommand) -> v1::CommandInfo {
    let (shell, value, arguments) = match exec {
        ExecCommand::Shell(line) => (true, Some(line.clone()), Vec::new()),
        ExecCommand::Argv(argv) => (false, argv.first().cloned(), argv.clone()),
    };
    v1::CommandInfo { shell: Some(shell), value, arguments, ..v1::CommandInfo::default() }
}

fn uri(fetch: &run_spec::Fetch) -> v1::command_info::Uri {
    v1::command_info::Uri {
        value: fetch.uri.clone(),
        executable: Some(fetch.executable),
        extract: Some(fetch.extract),
        cache: Some(fetch.cache),
        output_file: fetch.dest_path.clone(),
    }
}

fn secret_variable(used: &SecretUse) -> v1::environment::Variable {
    let secret = v1::Secret::of_reference(used.path.to_string());
    v1::environment::Variable::of_secret(used.target.clone(), secret)
}

fn labels(labels: &BTreeMap<String, String>) -> v1::Labels {
    let label = |(key, value): (&String, &String)| v1::Label {
        key: key.clone(),
        value: Some(value.clone()),
    };
    v1::Labels { labels: labels.iter().map(label).collect() }
}

#[cfg(test)]
mod tests;
