//! Checks the executor of a task that a framework wants to launch.

use std::sync::Arc;

use model::v1::resources_from_v1;
use model::{AgentId, ExecutorId, FrameworkId, InvalidId, InvalidResource, Resources};
use prost::Message;
use proto::mesos::v1::{ExecutorInfo, TaskInfo, container_info, executor_info};

use crate::convert::allocated_role;
use crate::executors::Executor;
use crate::frameworks::Framework;
use crate::validation::task::{check_container, check_environment};

/// Why a task cannot run on its executor.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub(crate) enum InvalidExecutor {
    #[error("Invalid ExecutorID: {0}")]
    Id(#[from] InvalidId),
    #[error("ExecutorInfo has an invalid FrameworkID (Actual: {named} vs Expected: {expected})")]
    Framework { named: String, expected: FrameworkId },
    #[error("'ExecutorInfo.type' must be 'CUSTOM'")]
    Type,
    #[error("'ExecutorInfo.command' must be set")]
    NoCommand,
    #[error("ExecutorInfo's 'shutdown_grace_period' must be non-negative")]
    GracePeriod,
    #[error("Executor's `CommandInfo` is invalid: Environment variable '{0}' {1}")]
    Environment(String, &'static str),
    #[error("Executor's `ContainerInfo` is invalid: {0}")]
    Container(&'static str),
    #[error(
        "A task with an executor runs in the executor's container; move its DOCKER container to \
         'ExecutorInfo.container'"
    )]
    DockerTask,
    #[error("Executor uses invalid resources: {0}")]
    Resources(#[from] InvalidResource),
    #[error("Task and its executor use the same ports or items: {task} and {executor}")]
    Overlap { task: Resources, executor: Resources },
    #[error(
        "Total resources {total} required by task and its executor is more than available {available}"
    )]
    InsufficientResources { total: Resources, available: Resources },
    #[error(
        "ExecutorInfo is not compatible with existing ExecutorInfo with same ExecutorID: executor '{0}' runs \
         with a different '{1}'; send the same ExecutorInfo, or choose another ExecutorID"
    )]
    Incompatible(ExecutorId, &'static str),
    #[error(
        "ExecutorID '{0}' is in use by the built-in executor of the task with that ID on this agent; \
         choose another ExecutorID"
    )]
    IdOfTask(ExecutorId),
    #[error(
        "TaskID '{0}' is the ID of a custom executor on this agent, and a task's built-in executor has the \
         task's ID; choose another TaskID"
    )]
    IdOfExecutor(ExecutorId),
}

/// The executor that will run a task.
#[derive(Debug)]
pub(crate) enum RunBy {
    /// The agent's own, which has the task's id.
    BuiltIn,
    /// A custom executor that starts with this task, and the resources that it will hold.
    New(ExecutorId, Resources),
    /// The custom executor that this earlier launch started.
    Running(Arc<str>),
}

impl RunBy {
    /// Adds the resources of a new executor to those of its first task, and checks that they are available.
    pub(super) fn total(
        &self,
        task: &Resources,
        available: &Resources,
    ) -> Result<Resources, InvalidExecutor> {
        let Self::New(_, executor) = self else { return Ok(task.clone()) };
        let overlap =
            || InvalidExecutor::Overlap { task: task.clone(), executor: executor.clone() };
        let total = task.checked_add(executor).ok_or_else(overlap)?;
        if !available.contains(&total) {
            return Err(InvalidExecutor::InsufficientResources {
                total,
                available: available.clone(),
            });
        }
        Ok(total)
    }
}

/// Finds the executor of a task whose own id is valid.
pub(super) fn of_task(
    task: &TaskInfo,
    framework: &Framework,
    agent: &AgentId,
) -> Result<RunBy, InvalidExecutor> {
    let Some(info) = task.executor.as_deref() else {
        let id = ExecutorId::parse(&task.task_id.value)?;
        let is_taken = framework.executor(agent, &id).is_some();
        return if is_taken { Err(InvalidExecutor::IdOfExecutor(id)) } else { Ok(RunBy::BuiltIn) };
    };
    let id = ExecutorId::parse(&info.executor_id.value)?;
    if task.container.as_ref().is_some_and(|it| it.r#type() == container_info::Type::Docker) {
        return Err(InvalidExecutor::DockerTask);
    }
    if info.r#type.is_some() && info.r#type() != executor_info::Type::Custom {
        return Err(InvalidExecutor::Type);
    }
    find(id, info, framework, agent)
}

/// Finds a custom or default executor, or finds that it is new.
pub(super) fn find(
    id: ExecutorId,
    info: &ExecutorInfo,
    framework: &Framework,
    agent: &AgentId,
) -> Result<RunBy, InvalidExecutor> {
    let running = framework.executor(agent, &id);
    // This is the usual case, and it needs neither a copy nor the checks that the first task has passed.
    if let Some(running) = running.filter(|running| *running.info == *info) {
        return Ok(RunBy::Running(Arc::clone(&running.launch_id)));
    }
    let resources = check(info, &framework.id)?;
    match running {
        Some(running) => match difference(running, info, &resources) {
            Some(field) => Err(InvalidExecutor::Incompatible(id, field)),
            None => Ok(RunBy::Running(Arc::clone(&running.launch_id))),
        },
        None if framework.built_in_task(agent, &id).is_some() => Err(InvalidExecutor::IdOfTask(id)),
        None => Ok(RunBy::New(id, resources)),
    }
}

/// Checks an executor by itself, and returns its resources.
fn check(info: &ExecutorInfo, framework: &FrameworkId) -> Result<Resources, InvalidExecutor> {
    if let Some(named) = info.framework_id.as_ref().filter(|id| id.value != framework.as_str()) {
        let (named, expected) = (named.value.clone(), framework.clone());
        return Err(InvalidExecutor::Framework { named, expected });
    }
    if info.r#type() != executor_info::Type::Default {
        let command = info.command.as_ref().ok_or(InvalidExecutor::NoCommand)?;
        check_environment(command)
            .map_err(|(name, problem)| InvalidExecutor::Environment(name, problem))?;
    }
    if let Some(container) = &info.container {
        check_container(container).map_err(InvalidExecutor::Container)?;
    }
    if info.shutdown_grace_period.is_some_and(|period| period.nanoseconds < 0) {
        return Err(InvalidExecutor::GracePeriod);
    }
    Ok(resources_from_v1(&info.resources)?)
}

/// Names a field in which `info` differs from the running executor. It never shows a value, since that may be private.
/// The values of secrets are not compared, because the master does not keep them.
fn difference(
    running: &Executor,
    info: &ExecutorInfo,
    resources: &Resources,
) -> Option<&'static str> {
    let is_same_role = resources.is_empty() || allocated_role(&info.resources) == running.role;
    let (old, new) = (normalized(&running.info), normalized(info));
    let fields = [
        ("resources", running.resources == *resources),
        ("resources.allocation_info.role", is_same_role),
        ("command", old.command == new.command),
        ("container", old.container == new.container),
        ("data", old.data() == new.data()),
        ("name", old.name() == new.name()),
        ("source", old.source == new.source),
        ("discovery", old.discovery == new.discovery),
        ("labels", old.labels == new.labels),
        ("shutdown_grace_period", old.shutdown_grace_period == new.shutdown_grace_period),
    ];
    fields.into_iter().find_map(|(field, is_same)| (!is_same).then_some(field))
}

/// Compat: Mesos ignores the order of these lists, and frameworks fill them from hash maps.
fn normalized(info: &ExecutorInfo) -> ExecutorInfo {
    fn sort(list: &mut [impl Message]) {
        list.sort_by_cached_key(Message::encode_to_vec);
    }
    let mut info = info.without_secret_values();
    sort(&mut info.labels.get_or_insert_default().labels);
    if let Some(command) = &mut info.command {
        command.shell = Some(command.shell());
        sort(&mut command.uris);
        sort(&mut command.environment.get_or_insert_default().variables);
    }
    if let Some(container) = &mut info.container {
        sort(&mut container.volumes);
        if let Some(docker) = &mut container.docker {
            sort(&mut docker.parameters);
            sort(&mut docker.port_mappings);
        }
    }
    info
}
