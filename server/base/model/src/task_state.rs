//! The states of a Mesos task.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The state of a task. Numbers and names match the protobuf enum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum TaskState {
    /// Accepted by the master, but not yet received by an executor.
    Staging,
    /// Received by the executor; for a Docker task, the container is being created.
    Starting,
    /// Running.
    Running,
    /// Being killed.
    Killing,
    /// Exited with code 0.
    Finished,
    /// Exited with a non-zero code, or failed to start.
    Failed,
    /// Killed on request.
    Killed,
    /// The task description was invalid.
    Error,
    /// Frameworks that are not partition-aware receive this state in place of the five states below.
    Lost,
    /// The task was never launched because of a temporary problem.
    Dropped,
    /// The agent cannot be reached; the task may come back.
    Unreachable,
    /// Was on an agent and is no longer there.
    Gone,
    /// An operator marked the agent as gone.
    GoneByOperator,
    /// Neither the task nor its agent is known (only sent in answers to reconciliation).
    Unknown,
}

impl TaskState {
    /// All states.
    pub const ALL: [Self; 14] = [
        Self::Staging,
        Self::Starting,
        Self::Running,
        Self::Killing,
        Self::Finished,
        Self::Failed,
        Self::Killed,
        Self::Error,
        Self::Lost,
        Self::Dropped,
        Self::Unreachable,
        Self::Gone,
        Self::GoneByOperator,
        Self::Unknown,
    ];

    /// The name used on the wire, such as `TASK_RUNNING`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Staging => "TASK_STAGING",
            Self::Starting => "TASK_STARTING",
            Self::Running => "TASK_RUNNING",
            Self::Killing => "TASK_KILLING",
            Self::Finished => "TASK_FINISHED",
            Self::Failed => "TASK_FAILED",
            Self::Killed => "TASK_KILLED",
            Self::Error => "TASK_ERROR",
            Self::Lost => "TASK_LOST",
            Self::Dropped => "TASK_DROPPED",
            Self::Unreachable => "TASK_UNREACHABLE",
            Self::Gone => "TASK_GONE",
            Self::GoneByOperator => "TASK_GONE_BY_OPERATOR",
            Self::Unknown => "TASK_UNKNOWN",
        }
    }

    /// The state with the given wire name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.name() == name)
    }

    /// The number in the protobuf enum.
    pub const fn number(self) -> i32 {
        match self {
            Self::Starting => 0,
            Self::Running => 1,
            Self::Finished => 2,
            Self::Failed => 3,
            Self::Killed => 4,
            Self::Lost => 5,
            Self::Staging => 6,
            Self::Error => 7,
            Self::Killing => 8,
            Self::Dropped => 9,
            Self::Unreachable => 10,
            Self::Gone => 11,
            Self::GoneByOperator => 12,
            Self::Unknown => 13,
        }
    }

    /// The state with the given protobuf number.
    pub fn from_number(number: i32) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.number() == number)
    }

    /// Whether the task has ended for good and holds no resources.
    pub const fn is_terminal(self) -> bool {
        match self {
            Self::Finished
            | Self::Failed
            | Self::Killed
            | Self::Error
            | Self::Lost
            | Self::Dropped
            | Self::Gone
            | Self::GoneByOperator => true,
            Self::Staging
            | Self::Starting
            | Self::Running
            | Self::Killing
            | Self::Unreachable
            | Self::Unknown => false,
        }
    }

    /// The state reported to a framework that is not partition-aware.
    #[must_use]
    pub const fn without_partition_awareness(self) -> Self {
        match self {
            Self::Dropped
            | Self::Unreachable
            | Self::Gone
            | Self::GoneByOperator
            | Self::Unknown => Self::Lost,
            Self::Staging
            | Self::Starting
            | Self::Running
            | Self::Killing
            | Self::Finished
            | Self::Failed
            | Self::Killed
            | Self::Error
            | Self::Lost => self,
        }
    }
}

impl fmt::Display for TaskState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_round_trip_through_names_and_numbers() {
        for state in TaskState::ALL {
            assert_eq!(TaskState::from_name(state.name()), Some(state));
            assert_eq!(TaskState::from_number(state.number()), Some(state));
        }
        assert_eq!(TaskState::from_number(14), None);
    }

    #[test]
    fn unreachable_is_not_terminal_and_maps_to_lost() {
        assert!(!TaskState::Unreachable.is_terminal());
        assert_eq!(TaskState::Unreachable.without_partition_awareness(), TaskState::Lost);
    }
}
