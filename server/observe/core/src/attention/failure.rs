//! Reads the cause of a task's end from its last status update.
//!
//! Marathon's record of a failure and the history keep only the state and the message, so the message is what is read.
//! That also serves for records of earlier versions, and for the tasks of an Apache Mesos agent.

use console_data::with_short_digests;
use model::TaskState;
use wire::attention::Cause;

/// What registries say about an image that they do not have. Some deny access rather than admit that.
const NO_IMAGE: [&str; 5] =
    ["manifest unknown", "name unknown", "not found", "does not exist", "no such image"];
/// What Marathon tells an agent about an image that the cluster's store has lost.
const NO_HOLDER: &str = "no agent that can be reached holds";

/// Why a task ended; `None` if it did not fail by itself, but was stopped or lost with its agent. `limit` is its memory
/// limit in MiB.
pub fn cause(state: &str, message: &str, limit: Option<f64>) -> Option<Cause> {
    let is = |known: TaskState| state == known.name();
    if is(TaskState::Finished) {
        return Some(Cause::EndedWithZero);
    }
    if let Some(finding) =
        message.strip_prefix("Task was killed since health check failed. Reason: ")
    {
        return Some(Cause::CheckFailing {
            check: None,
            finding: finding.to_owned(),
            instances: 0,
        });
    }
    if is(TaskState::Error) {
        return Some(Cause::LaunchFailed);
    }
    is(TaskState::Failed).then(|| of_failure(message, limit))
}

fn of_failure(message: &str, limit: Option<f64>) -> Cause {
    if message.starts_with("Memory limit exceeded")
        || message.ends_with("it needed more memory than its limit")
    {
        return Cause::OutOfMemory { limit };
    }
    let launch = message.strip_prefix("Failed to launch container: ");
    let quoted_after = |words: &str| launch.unwrap_or(message).strip_prefix(words)?.split_once('`');
    if let Some((uri, _)) = quoted_after("Failed to fetch `") {
        return Cause::FetchFailed { uri: with_short_digests(uri) };
    }
    if let Some((image, why)) = quoted_after("failed to pull image `") {
        let (image, why) = (with_short_digests(image), why.to_lowercase());
        let is_missing =
            why.contains(NO_HOLDER) || NO_IMAGE.iter().any(|words| why.contains(words));
        return if is_missing {
            Cause::ImageNotFound { image }
        } else {
            Cause::PullFailed { image }
        };
    }
    if launch.is_some() {
        return Cause::LaunchFailed;
    }
    // The exit status of such a task only says that the agent has stopped it.
    if message.contains("The container that held the task's network has ended") {
        return Cause::Failed;
    }
    let clause = message.split([':', ';']).next().unwrap_or_default();
    if let Some((_, signal)) = clause.split_once(" terminated with signal ") {
        return Cause::Signal { signal: signal.to_owned() };
    }
    let status = clause.split_once(" exited with status ").and_then(|(_, it)| it.parse().ok());
    status.map_or(Cause::Failed, |status| Cause::ExitStatus { status })
}

/// Whether a task with this cause has run. If not, its sandbox only repeats the message.
pub fn has_run(cause: &Cause) -> bool {
    match cause {
        Cause::RolledBack { because } => because.as_deref().is_some_and(has_run),
        Cause::CheckFailing { instances, .. } => *instances == 0,
        cause => matches!(
            cause,
            Cause::OutOfMemory { .. }
                | Cause::ExitStatus { .. }
                | Cause::Signal { .. }
                | Cause::EndedWithZero
                | Cause::TimedOut
                | Cause::Failed
        ),
    }
}
