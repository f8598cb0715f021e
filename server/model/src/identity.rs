//! The ids of Marathon's instances and tasks.
//!
//! An instance id is `<safe path>.instance-<uuid>`, and a task id is `<instance id>._app.<incarnation>`. Path segments
//! never contain an underscore, so the app id can be recovered from either kind of id.

use crate::{AppId, ExecutorId, InstanceId, TaskId};

/// The placeholder container name in task ids, since an app has only one container.
const ANONYMOUS_CONTAINER: &str = "_app";

/// The id of the task that is the `incarnation`-th run of `instance`.
pub fn task_of(instance: &InstanceId, incarnation: u64) -> TaskId {
    TaskId::generate(format_args!("{instance}.{ANONYMOUS_CONTAINER}.{incarnation}"))
}

/// The id of the task that a custom executor is named after. Marathon calls its executors `marathon-<task id>`.
pub fn task_of_executor(executor: &ExecutorId) -> &str {
    executor.as_str().strip_prefix("marathon-").unwrap_or(executor.as_str())
}

/// The app that the instance belongs to; `None` if the text is not an instance id.
pub fn app_of(instance: &InstanceId) -> Option<AppId> {
    let (path, uuid) = instance.as_str().rsplit_once('.')?;
    if !(uuid.starts_with("instance-") || uuid.starts_with("marathon-")) {
        return None;
    }
    AppId::parse(&format!("/{}", path.replace('_', "/"))).ok()
}

/// Parses a task id into its instance id and incarnation. An id without an incarnation counts as the first run.
///
/// Understands the formats of Marathon 1.5 and later; older ids do not name an instance.
pub fn instance_of(task: &TaskId) -> Option<(InstanceId, u64)> {
    let text = task.as_str();
    let (rest, incarnation) = match text.rsplit_once('.') {
        Some((rest, number)) if number.bytes().all(|b| b.is_ascii_digit()) => {
            (rest, number.parse().ok()?)
        }
        Some(_) | None => (text, 1),
    };
    let instance =
        InstanceId::named(rest.strip_suffix(ANONYMOUS_CONTAINER)?.strip_suffix(['.', '_'])?)?;
    app_of(&instance)?;
    Some((instance, incarnation))
}
