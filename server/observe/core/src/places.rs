//! Where the sandbox of a task is, from Marathon's snapshot.

use console_data::LogLocation;
use marathon_core::Snapshot;
use marathon_core::snapshot::TaskFailure;
use model::TaskId;

/// Where a task runs or ran, if its instance still exists.
pub fn place(snapshot: &Snapshot, task: &TaskId) -> Option<LogLocation> {
    let Some(instance) = snapshot.instance_of_task(task) else {
        return place_of_run(snapshot, task);
    };
    Some(LogLocation {
        agent: instance.agent()?.to_string(),
        framework: snapshot.framework.as_ref()?.to_string(),
        executor: snapshot.executor_of(task, instance.version),
    })
}

/// Where the task of a job runs or ran, if its run is still kept.
pub fn place_of_run(snapshot: &Snapshot, task: &TaskId) -> Option<LogLocation> {
    snapshot.jobs.attempt(task).map(|(.., it)| place_of_attempt(it))
}

pub fn place_of_attempt(it: &jobs_core::Attempt) -> LogLocation {
    LogLocation {
        agent: it.agent.to_string(),
        framework: it.framework.to_string(),
        executor: it.task.to_string(),
    }
}

/// Where a failed task ran.
pub fn location_of_failure(snapshot: &Snapshot, failure: &TaskFailure) -> Option<LogLocation> {
    Some(LogLocation {
        agent: failure.agent.as_ref()?.to_string(),
        framework: snapshot.framework.as_ref()?.to_string(),
        executor: snapshot.executor_of(&failure.task, failure.version),
    })
}
