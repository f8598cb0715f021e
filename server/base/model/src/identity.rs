//! The ids of Marathon's instances and tasks.
//!
//! An instance id is `<safe path>.instance-<uuid>`, and a task id is `<instance id>.<container>.<incarnation>`. Path
//! segments never contain an underscore, so the id of the app or pod can be recovered from either kind of id. The run of a job
//! is like an instance, with the id `<safe path>.job-<time and tag>`.

use crate::{AppId, ExecutorId, InstanceId, TaskId};

/// The placeholder container name in task ids, since an app has only one container.
const ANONYMOUS_CONTAINER: &str = "_app";

/// The id of the task that is the `incarnation`-th run of an app's `instance`.
pub fn task_of(instance: &InstanceId, incarnation: u64) -> TaskId {
    task_of_container(instance, ANONYMOUS_CONTAINER, incarnation)
}

/// The id of one container's task in the `incarnation`-th run of a pod's `instance`.
pub fn task_of_container(instance: &InstanceId, container: &str, incarnation: u64) -> TaskId {
    TaskId::generate(format_args!("{instance}.{container}.{incarnation}"))
}

/// The name of the pod's container that a task runs; `None` for the task of an app, and for any other id.
pub fn container_of(task: &TaskId) -> Option<&str> {
    parts(task).map(|(_, container, _)| container).filter(|name| *name != ANONYMOUS_CONTAINER)
}

/// The id of the task that a custom executor is named after. Marathon calls its executors `marathon-<task id>`.
pub fn task_of_executor(executor: &ExecutorId) -> &str {
    executor.as_str().trim_prefix("marathon-")
}

/// Whether it is the run of a job.
pub fn is_run(instance: &InstanceId) -> bool {
    instance.as_str().rsplit_once('.').is_some_and(|(_, last)| last.starts_with("job-"))
}

/// The app or job that the instance belongs to; `None` if the text is not an instance id.
pub fn app_of(instance: &InstanceId) -> Option<AppId> {
    let (path, uuid) = instance.as_str().rsplit_once('.')?;
    if !(uuid.starts_with("instance-") || uuid.starts_with("marathon-") || is_run(instance)) {
        return None;
    }
    AppId::parse(&format!("/{}", path.replace('_', "/"))).ok()
}

/// Parses a task id into its instance id and incarnation. An id without an incarnation counts as the first run.
///
/// Understands the formats of Marathon 1.5 and later; older ids do not name an instance.
pub fn instance_of(task: &TaskId) -> Option<(InstanceId, u64)> {
    parts(task).map(|(instance, _, incarnation)| (instance, incarnation))
}

fn parts(task: &TaskId) -> Option<(InstanceId, &str, u64)> {
    let text = task.as_str();
    let (rest, incarnation) = match text.rsplit_once('.') {
        Some((rest, number)) if number.bytes().all(|b| b.is_ascii_digit()) => {
            (rest, Some(number.parse().ok()?))
        }
        Some(_) | None => (text, None),
    };
    let (instance, container) = match rest.strip_suffix(ANONYMOUS_CONTAINER) {
        Some(instance) => (instance.strip_suffix(['.', '_'])?, ANONYMOUS_CONTAINER),
        None => {
            rest.rsplit_once('.').filter(|(_, name)| !name.is_empty() && incarnation.is_some())?
        }
    };
    let instance = InstanceId::named(instance)?;
    app_of(&instance)?;
    Some((instance, container, incarnation.unwrap_or(1)))
}
