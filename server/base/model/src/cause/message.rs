//! Reads the cause of a task's end from its message.
//!
//! Compat: this is only for Apache's agents, custom executors, and the agents and records of versions before 0.29.0. A
//! new message needs nothing here.

use super::EndCause;
use crate::TaskState;

/// What registries say about an image that they do not have. Some deny access rather than admit that.
const NO_IMAGE: [&str; 5] =
    ["manifest unknown", "name unknown", "not found", "does not exist", "no such image"];
/// What Marathon tells an agent about an image that the cluster's store has lost.
const NO_HOLDER: &str = "no agent that can be reached holds";

/// Whether this answer of a registry to a pull says that it does not have the image.
pub fn is_missing_image(answer: &str) -> bool {
    let answer = answer.to_lowercase();
    NO_IMAGE.iter().any(|words| answer.contains(words))
}

/// Whether it says that this client has pulled too often. The two image stores word that differently.
pub fn is_rate_limit(answer: &str) -> bool {
    let answer = answer.to_lowercase();
    answer.contains("toomanyrequests") || answer.contains("429 too many requests")
}

impl EndCause {
    /// `None` if the task was killed on request, or if only the master has reported on it.
    pub fn from_message(state: TaskState, message: &str) -> Option<Self> {
        let finding = message.strip_prefix("Task was killed since health check failed. Reason: ");
        match (state, finding) {
            (TaskState::Finished, _) => Some(Self::Exited(0)),
            (_, Some(finding)) => Some(Self::Unhealthy(finding.to_owned())),
            (TaskState::Error, None) => Some(Self::LaunchFailed),
            (TaskState::Failed, None) => Some(of_failure(message)),
            (_, None) => None,
        }
    }
}

fn of_failure(message: &str) -> EndCause {
    if message.starts_with("Memory limit exceeded")
        || message.ends_with("it needed more memory than its limit")
    {
        return EndCause::OutOfMemory;
    }
    let launch = message.strip_prefix("Failed to launch container: ");
    let text = launch.unwrap_or(message);
    if text.starts_with("The machine was rebooted")
        || text.starts_with("Killed because its lease had ended")
    {
        return EndCause::MachineLost;
    }
    let quoted_after = |words: &str| text.strip_prefix(words)?.split_once('`');
    if let Some((uri, _)) = quoted_after("Failed to fetch `") {
        return EndCause::FetchFailed(uri.to_owned());
    }
    if let Some((image, why)) = quoted_after("failed to pull image `") {
        return if why.contains(NO_HOLDER) || is_missing_image(why) {
            EndCause::ImageNotFound(image.to_owned())
        } else {
            EndCause::PullFailed(image.to_owned())
        };
    }
    if launch.is_some() {
        return EndCause::LaunchFailed;
    }
    // The exit status of such a task only says that the agent has stopped it.
    if message.contains("The container that held the task's network has ended") {
        return EndCause::Other;
    }
    let clause = message.split([':', ';']).next().unwrap_or_default();
    if let Some((_, signal)) = clause.split_once(" terminated with signal ") {
        return EndCause::Signaled(signal.to_owned());
    }
    let status = clause.split_once(" exited with status ").and_then(|(_, it)| it.parse().ok());
    status.map_or(EndCause::Other, EndCause::Exited)
}
