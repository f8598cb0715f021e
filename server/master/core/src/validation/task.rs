//! Checks a task that a framework wants to launch on an offer.

use model::v1::resources_from_v1;
use model::{AgentId, InvalidId, InvalidResource, Resources, TaskId};
use prost::Message as _;
use proto::link::MAX_FRAME;
use proto::mesos::v1 as pb;
use proto::mesos::v1::{TaskInfo, health_check};

use crate::frameworks::Framework;
use crate::validation::{InvalidExecutor, MAX_BYTES, RunBy, executor};

/// The most bytes of a task, or of a message to an executor. The rest of a frame is for the `FrameworkInfo` and ids.
/// A larger frame would break the agent's link.
pub(crate) const MAX_PAYLOAD: usize = MAX_FRAME - (2 << 20);
const _: () = assert!(MAX_PAYLOAD + 2 * MAX_BYTES < MAX_FRAME);

/// A task that may be launched.
#[derive(Debug)]
pub(crate) struct ValidTask {
    pub(crate) id: TaskId,
    /// The resources that the task will hold.
    pub(crate) resources: Resources,
    pub(crate) run_by: RunBy,
    /// What the launch takes from the offers: the resources of the task, and those of its executor if that is new.
    pub(crate) total: Resources,
}

/// Why a task is rejected with TASK_ERROR. The messages match those of Mesos wherever Mesos has an equivalent.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub(crate) enum InvalidTask {
    /// The id is not valid as the name of a folder.
    #[error("Invalid TaskID: {0}")]
    Id(#[from] InvalidId),
    /// The framework already has a task with this id.
    #[error("Task has duplicate ID: {0}")]
    Duplicate(String),
    /// The framework has a task with this id on an unreachable agent.
    #[error("Task reuses the ID of an unreachable task: {0}")]
    Unreachable(String),
    /// The task and the offer name different agents.
    #[error("Task uses invalid agent {named} while agent {offered} is expected")]
    Agent {
        /// Agent named by the task.
        named: String,
        /// Agent that made the offer.
        offered: AgentId,
    },
    /// The task must have either a command or an executor.
    #[error("Task should have at least one (but not both) of CommandInfo or ExecutorInfo present")]
    CommandOrExecutor,
    /// The task cannot run on its executor.
    #[error(transparent)]
    Executor(#[from] InvalidExecutor),
    /// The task does not fit into a frame of the agent's link.
    #[error("Task has {0} bytes, but at most {MAX_PAYLOAD} can be sent to an agent")]
    TooLarge(usize),
    /// A resource is invalid.
    #[error("Task uses invalid resources: {0}")]
    Resources(#[from] InvalidResource),
    /// The task or its executor asks for a part of a GPU.
    #[error("Task uses invalid resources: The 'gpus' resource must be an unsigned integer")]
    PartOfGpu,
    /// The task has no resources.
    #[error("Task uses no resources")]
    NoResources,
    /// The task uses more than the offers have left.
    #[error("Task uses more resources {requested} than available {available}")]
    InsufficientResources {
        /// Resources that the task asks for.
        requested: Resources,
        /// Resources remaining in the offers.
        available: Resources,
    },
    /// The task limits a resource other than CPU and memory.
    #[error("Task sets a limit on '{0}', but only 'cpus' and 'mem' can have limits")]
    Limit(String),
    /// A limit is below the task's request, or not a number.
    #[error("Task's '{resource}' limit of {limit} is below its request of {request}")]
    LimitTooLow {
        /// Name of the resource.
        resource: String,
        /// Limit of the resource.
        limit: f64,
        /// Requested amount.
        request: f64,
    },
    /// The grace period is negative.
    #[error("Task's 'kill_policy.grace_period' must be non-negative")]
    GracePeriod,
    /// The maximum completion time is negative.
    #[error("Task's 'max_completion_time' must be non-negative")]
    CompletionTime,
    /// The health check is invalid.
    #[error("Task uses invalid health check: {0}")]
    HealthCheck(&'static str),
    /// The container is invalid.
    #[error("Task's `ContainerInfo` is invalid: {0}")]
    Container(&'static str),
    /// An environment variable lacks its value, or has an unknown type.
    #[error("Task's `CommandInfo` is invalid: Environment variable '{0}' {1}")]
    Environment(String, &'static str),
}

/// Validates a task against its framework, the offered agent and the resources remaining in the offers.
///
/// # Errors
/// Returns the first problem found.
pub(crate) fn task(
    info: &TaskInfo,
    framework: &Framework,
    agent: &AgentId,
    available: &Resources,
) -> Result<ValidTask, InvalidTask> {
    let id = TaskId::parse(&info.task_id.value)?;
    if framework.tasks.contains_key(&id) {
        return Err(InvalidTask::Duplicate(id.to_string()));
    }
    if framework.unreachable_tasks.contains_key(&id) {
        return Err(InvalidTask::Unreachable(id.to_string()));
    }
    if info.agent_id.value != agent.as_str() {
        let (named, offered) = (info.agent_id.value.clone(), agent.clone());
        return Err(InvalidTask::Agent { named, offered });
    }
    if info.encoded_len() > MAX_PAYLOAD {
        return Err(InvalidTask::TooLarge(info.encoded_len()));
    }
    check_command(info)?;
    check_times(info)?;
    if let Some(check) = &info.health_check {
        check_health(check).map_err(InvalidTask::HealthCheck)?;
    }
    if let Some(container) = &info.container {
        check_container(container).map_err(InvalidTask::Container)?;
    }
    let requested = resources_from_v1(&info.resources)?;
    if requested.is_empty() {
        return Err(InvalidTask::NoResources);
    }
    check_limits(info, &requested)?;
    check_gpus(&requested)?;
    if !available.contains(&requested) {
        // An offer can have thousands of volumes and labelled reservations, which would bury the reason.
        let available = available.filter(|kind| kind.is_fungible() || requested.has_kind(kind));
        return Err(InvalidTask::InsufficientResources { requested, available });
    }
    let run_by = executor::of_task(info, framework, agent)?;
    let total = run_by.total(&requested, available)?;
    check_gpus(&total)?;
    Ok(ValidTask { id, resources: requested, run_by, total })
}

pub(super) fn check_gpus(resources: &Resources) -> Result<(), InvalidTask> {
    (resources.gpus().thousandths() % 1_000 == 0).then_some(()).ok_or(InvalidTask::PartOfGpu)
}

fn check_command(info: &TaskInfo) -> Result<(), InvalidTask> {
    if info.executor.is_some() == info.command.is_some() {
        return Err(InvalidTask::CommandOrExecutor);
    }
    let checked = info.command.as_ref().map_or(Ok(()), check_environment);
    checked.map_err(|(name, problem)| InvalidTask::Environment(name, problem))
}

/// Fails with the name of the first invalid variable, and what is wrong with it.
pub(super) fn check_environment(command: &pb::CommandInfo) -> Result<(), (String, &'static str)> {
    let variables = command.environment.iter().flat_map(|environment| &environment.variables);
    for variable in variables {
        let problem = match variable.r#type() {
            pb::environment::variable::Type::Secret if variable.secret.is_none() => {
                "of type 'SECRET' must have a secret set"
            }
            pb::environment::variable::Type::Value if variable.value.is_none() => {
                "of type 'VALUE' must have a value set"
            }
            pb::environment::variable::Type::Unknown => "of type 'UNKNOWN' is not allowed",
            pb::environment::variable::Type::Secret | pb::environment::variable::Type::Value => {
                continue;
            }
        };
        return Err((variable.name.clone(), problem));
    }
    Ok(())
}

/// Checks that the task limits only `cpus` and `mem`, and that each limit is at least the requested amount. An infinite
/// limit means no limit.
fn check_limits(info: &TaskInfo, requested: &Resources) -> Result<(), InvalidTask> {
    for (resource, limit) in &info.limits {
        let request = match resource.as_str() {
            "cpus" => requested.cpus().to_f64(),
            "mem" => requested.mem().to_f64(),
            _ => return Err(InvalidTask::Limit(resource.clone())),
        };
        // Test with `>=` and negate the result, instead of testing with `<`. Both comparisons are false for NaN, so
        // only this form rejects a NaN limit.
        let is_enough = limit.value >= request;
        if !is_enough {
            let (resource, limit) = (resource.clone(), limit.value);
            return Err(InvalidTask::LimitTooLow { resource, limit, request });
        }
    }
    Ok(())
}

fn check_times(info: &TaskInfo) -> Result<(), InvalidTask> {
    let grace = info.kill_policy.as_ref().and_then(|policy| policy.grace_period.as_ref());
    if grace.is_some_and(|grace| grace.nanoseconds < 0) {
        return Err(InvalidTask::GracePeriod);
    }
    if info.max_completion_time.as_ref().is_some_and(|time| time.nanoseconds < 0) {
        return Err(InvalidTask::CompletionTime);
    }
    Ok(())
}

fn check_health(check: &pb::HealthCheck) -> Result<(), &'static str> {
    let is_port = |port: u32| (1..=65_535).contains(&port);
    match check.r#type() {
        health_check::Type::Command => {
            let command = check.command.as_ref();
            let command =
                command.ok_or("Expecting 'command' to be set for COMMAND health check")?;
            if command.value.is_none() {
                return Err("Command health check must contain 'shell command' or 'executable'");
            }
        }
        health_check::Type::Http => {
            let http = check.http.as_ref();
            let http = http.ok_or("Expecting 'http' to be set for HTTP health check")?;
            if !is_port(http.port) {
                return Err("HTTP health check has an invalid port");
            }
            if http.path.as_ref().is_some_and(|path| !path.starts_with('/')) {
                return Err("The path of HTTP health check must start with '/'");
            }
        }
        health_check::Type::Tcp => {
            let tcp = check.tcp.as_ref();
            let tcp = tcp.ok_or("Expecting 'tcp' to be set for TCP health check")?;
            if !is_port(tcp.port) {
                return Err("TCP health check has an invalid port");
            }
        }
        health_check::Type::Unknown => return Err("HealthCheck must specify 'type'"),
    }
    let times = [
        check.delay_seconds,
        check.interval_seconds,
        check.timeout_seconds,
        check.grace_period_seconds,
    ];
    if times.into_iter().flatten().any(|seconds| !(seconds >= 0.0 && seconds.is_finite())) {
        return Err("Expecting times to be non-negative");
    }
    Ok(())
}

pub(super) fn check_container(container: &pb::ContainerInfo) -> Result<(), &'static str> {
    for volume in &container.volumes {
        let sources = [volume.host_path.is_some(), volume.image.is_some(), volume.source.is_some()];
        if sources.into_iter().filter(|is_set| *is_set).count() != 1 {
            return Err("Only one of them should be set: 'host_path', 'image' and 'source'");
        }
    }
    if container.r#type == i32::from(pb::container_info::Type::Docker) {
        let docker = container.docker.as_ref();
        let docker =
            docker.ok_or("DockerInfo 'docker' is not set for DOCKER typed ContainerInfo")?;
        // Compat: Mesos also refuses this parameter, because Mesos chooses the container's name.
        if docker.parameters.iter().any(|parameter| parameter.key == "name") {
            return Err("Parameter in DockerInfo must not be 'name'");
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
