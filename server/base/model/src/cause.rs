//! Why a task has ended, as a value that travels with its last status update and is kept with its records.
//!
//! Labels and records hold a cause as a short text, such as `exited:3`. A reader that does not know the text, or finds
//! none, reads the [message](EndCause::from_message) instead.
//!
//! **Invariant:** the text of a cause never changes.

mod message;

use std::fmt;

use proto::mesos::v1;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub use self::message::{is_missing_image, is_rate_limit};
use crate::TaskState;
use crate::protocol::OwnLabel;

/// Why a task has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EndCause {
    /// Its program exited with this status.
    Exited(i32),
    /// The signal with this description ended its program.
    Signaled(String),
    /// It needed more memory than its limit.
    OutOfMemory,
    /// Its registry or the cluster's store does not have this image.
    ImageNotFound(String),
    /// This image could not be pulled for another reason.
    PullFailed(String),
    /// This URI could not be fetched.
    FetchFailed(String),
    /// It could not be started for another reason.
    LaunchFailed,
    /// It was killed because a health check found this.
    Unhealthy(String),
    /// It reached its time limit.
    TimedOut,
    /// Its machine was lost, cut off or rebooted. That says nothing about its program.
    MachineLost,
    /// It failed in a way that has no kind of its own.
    Other,
}

impl EndCause {
    /// Reads what [`Display`](fmt::Display) writes; `None` for a cause of a later version.
    pub fn parse(text: &str) -> Option<Self> {
        let (kind, value) = text.split_once(':').unwrap_or((text, ""));
        Some(match kind {
            "exited" => Self::Exited(value.parse().ok()?),
            "signaled" => Self::Signaled(value.to_owned()),
            "out_of_memory" => Self::OutOfMemory,
            "image_not_found" => Self::ImageNotFound(value.to_owned()),
            "pull_failed" => Self::PullFailed(value.to_owned()),
            "fetch_failed" => Self::FetchFailed(value.to_owned()),
            "launch_failed" => Self::LaunchFailed,
            "unhealthy" => Self::Unhealthy(value.to_owned()),
            "timed_out" => Self::TimedOut,
            "machine_lost" => Self::MachineLost,
            "other" => Self::Other,
            _ => return None,
        })
    }

    /// The cause that an update names in its label.
    pub fn named_in(status: &v1::TaskStatus) -> Option<Self> {
        Self::parse(OwnLabel::Cause.value_in(status.labels.as_ref())?)
    }

    /// The cause in a record, which has only a message if it is from an earlier version.
    pub fn recorded(text: Option<&str>, state: &str, message: &str) -> Option<Self> {
        text.and_then(Self::parse)
            .or_else(|| Self::from_message(TaskState::from_name(state)?, message))
    }

    /// The state that people are shown. An agent reports what a reboot has ended by the status of its process.
    pub fn shown_state(&self, reported: TaskState) -> TaskState {
        let is_of_process =
            matches!(reported, TaskState::Failed | TaskState::Finished | TaskState::Killed);
        if *self == Self::MachineLost && is_of_process { TaskState::Lost } else { reported }
    }

    /// Whether the task's program has ended by itself.
    pub fn is_exit(&self) -> bool {
        matches!(self, Self::Exited(_) | Self::Signaled(_) | Self::OutOfMemory)
    }
}

impl fmt::Display for EndCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exited(status) => write!(f, "exited:{status}"),
            Self::Signaled(signal) => write!(f, "signaled:{signal}"),
            Self::OutOfMemory => f.write_str("out_of_memory"),
            Self::ImageNotFound(image) => write!(f, "image_not_found:{image}"),
            Self::PullFailed(image) => write!(f, "pull_failed:{image}"),
            Self::FetchFailed(uri) => write!(f, "fetch_failed:{uri}"),
            Self::LaunchFailed => f.write_str("launch_failed"),
            Self::Unhealthy(finding) => write!(f, "unhealthy:{finding}"),
            Self::TimedOut => f.write_str("timed_out"),
            Self::MachineLost => f.write_str("machine_lost"),
            Self::Other => f.write_str("other"),
        }
    }
}

impl Serialize for EndCause {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for EndCause {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Ok(Self::parse(&String::deserialize(from)?).unwrap_or(Self::Other))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_cause_keeps_its_text() {
        let own = str::to_owned;
        for (cause, text) in [
            (EndCause::Exited(-1), "exited:-1"),
            (EndCause::Signaled(own("Bus error")), "signaled:Bus error"),
            (EndCause::OutOfMemory, "out_of_memory"),
            (EndCause::ImageNotFound(own("a:1")), "image_not_found:a:1"),
            (EndCause::PullFailed(own("a:1")), "pull_failed:a:1"),
            (EndCause::FetchFailed(own("http://a/b")), "fetch_failed:http://a/b"),
            (EndCause::LaunchFailed, "launch_failed"),
            (EndCause::Unhealthy(own("")), "unhealthy:"),
            (EndCause::TimedOut, "timed_out"),
            (EndCause::MachineLost, "machine_lost"),
            (EndCause::Other, "other"),
        ] {
            assert_eq!(cause.to_string(), text);
            assert_eq!(EndCause::parse(text), Some(cause));
        }
    }

    #[test]
    fn the_message_is_read_only_where_no_known_cause_is_named() {
        let read =
            |text| EndCause::recorded(text, "TASK_FAILED", "Container exited with status 137");
        assert_eq!(read(Some("machine_lost")), Some(EndCause::MachineLost));
        for unnamed in [None, Some(""), Some("of_a_later_version:1")] {
            assert_eq!(read(unnamed), Some(EndCause::Exited(137)));
        }
    }
}
