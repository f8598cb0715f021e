//! Checks a task group that a framework wants to launch on an offer. One problem refuses all of its tasks.
//!
//! Compat: Mesos also demands a least amount of resources for the executor, and `share_cgroups` to be false where a task
//! has limits. Neither is needed here, since the executor has no process and every task has limits of its own.

use std::collections::BTreeSet;

use model::{AgentId, ExecutorId, Resources};
use prost::Message as _;
use proto::mesos::v1::{ContainerInfo, ExecutorInfo, TaskInfo, container_info, executor_info};

use super::task::check_gpus;
use super::{InvalidExecutor, InvalidTask, MAX_PAYLOAD, RunBy, ValidTask, executor};
use crate::frameworks::Framework;

/// A group that may be launched.
#[derive(Debug)]
pub(crate) struct ValidGroup {
    pub(crate) tasks: Vec<ValidTask>,
    pub(crate) run_by: RunBy,
    /// What the launch takes from the offers: the resources of the tasks, and those of the executor if that is new.
    pub(crate) total: Resources,
}

/// Why the tasks of a group are rejected with TASK_ERROR.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub(crate) enum InvalidGroup {
    #[error("Task '{0}' is invalid: {1}")]
    Task(String, Box<InvalidTask>),
    #[error("Task '{0}' is invalid: Docker ContainerInfo is not supported on the task")]
    DockerTask(String),
    #[error(
        "Task '{0}' is invalid: Resource limits may only be set for tasks within a task group when the \
         'share_cgroups' field is set to 'false'."
    )]
    SharedLimits(String),
    #[error("The `ExecutorInfo` of task '{0}' is different from executor '{1}'")]
    OtherExecutor(String, ExecutorId),
    #[error("{0}")]
    Default(&'static str),
    #[error(transparent)]
    Executor(#[from] InvalidExecutor),
    #[error(
        "There are overlapping resources in the task group's task resources and/or executor resources: {0}"
    )]
    Overlap(Resources),
    #[error(
        "Total resources {total} required by task group and its executor are more than available {available}"
    )]
    InsufficientResources { total: Resources, available: Resources },
    #[error("Task group has {0} bytes, but at most {MAX_PAYLOAD} can be sent to an agent")]
    TooLarge(usize),
}

/// Validates a group against its framework, the offered agent and the resources remaining in the offers.
pub(crate) fn group(
    info: &ExecutorInfo,
    tasks: &[TaskInfo],
    framework: &Framework,
    agent: &AgentId,
    available: &Resources,
) -> Result<ValidGroup, InvalidGroup> {
    let id = ExecutorId::parse(&info.executor_id.value).map_err(InvalidExecutor::Id)?;
    check_default(info).map_err(InvalidGroup::Default)?;
    let bytes = info.encoded_len() + tasks.iter().map(|it| it.encoded_len() + 8).sum::<usize>();
    if bytes > MAX_PAYLOAD {
        return Err(InvalidGroup::TooLarge(bytes));
    }
    let run_by = executor::find(id.clone(), info, framework, agent)?;
    let mut total = match &run_by {
        RunBy::New(_, own) => own.clone(),
        RunBy::BuiltIn | RunBy::Running(_) => Resources::new(),
    };
    check_gpus(&total)
        .map_err(|_| InvalidGroup::Default("The 'gpus' resource must be an unsigned integer"))?;
    let (mut valid, mut ids) = (Vec::new(), BTreeSet::new());
    for task in tasks {
        let name = &task.task_id.value;
        let invalid = |problem| InvalidGroup::Task(name.clone(), Box::new(problem));
        if task.executor.as_deref().is_some_and(|own| own != info) {
            return Err(InvalidGroup::OtherExecutor(name.clone(), id));
        }
        check_member(task)?;
        if !ids.insert(name) {
            return Err(invalid(InvalidTask::Duplicate(name.clone())));
        }
        // Each task has a sandbox under its own id, as if it had a built-in executor.
        if name == id.as_str() {
            return Err(invalid(InvalidExecutor::IdOfExecutor(id).into()));
        }
        let alone = TaskInfo { executor: None, ..task.clone() };
        let task = super::task(&alone, framework, agent, available).map_err(invalid)?;
        let sum = total.checked_add(&task.resources);
        total = sum.ok_or_else(|| InvalidGroup::Overlap(task.resources.clone()))?;
        valid.push(task);
    }
    if !available.contains(&total) {
        let available = available.filter(|kind| kind.is_fungible() || total.has_kind(kind));
        return Err(InvalidGroup::InsufficientResources { total, available });
    }
    Ok(ValidGroup { tasks: valid, run_by, total })
}

fn check_default(info: &ExecutorInfo) -> Result<(), &'static str> {
    let container = info.container.as_ref();
    let problem = if info.r#type.is_none() {
        "'ExecutorInfo.type' must be set"
    } else if info.r#type() != executor_info::Type::Default {
        "Only an executor of type 'DEFAULT' can run a task group; send a custom executor its tasks with LAUNCH"
    } else if info.command.is_some() {
        "'ExecutorInfo.command' must not be set for 'DEFAULT' executor"
    } else if container.is_some_and(|it| it.r#type() != container_info::Type::Mesos) {
        "'ExecutorInfo.container.type' must be 'MESOS' for 'DEFAULT' executor"
    } else if container.is_some_and(|it| it.mesos.as_ref().is_some_and(|it| it.image.is_some())) {
        "'ExecutorInfo.container.mesos.image' must not be set for 'DEFAULT' executor"
    } else if container.is_some_and(shares_cgroups) {
        "The 'share_cgroups' field cannot be set to 'true' on executor containers"
    } else {
        return Ok(());
    };
    Err(problem)
}

fn check_member(task: &TaskInfo) -> Result<(), InvalidGroup> {
    let Some(container) = &task.container else { return Ok(()) };
    if container.r#type() == container_info::Type::Docker {
        return Err(InvalidGroup::DockerTask(task.task_id.value.clone()));
    }
    if shares_cgroups(container) && !task.limits.is_empty() {
        return Err(InvalidGroup::SharedLimits(task.task_id.value.clone()));
    }
    Ok(())
}

fn shares_cgroups(container: &ContainerInfo) -> bool {
    container.linux_info.as_ref().is_some_and(|it| it.share_cgroups == Some(true))
}
