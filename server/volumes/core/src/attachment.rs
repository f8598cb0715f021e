//! What the core knows of the instance that has a set.

/// An instance that uses its set or waits to. A suspended instance has no attachment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Attachment {
    /// Whether the instance should run. If not, it is being stopped.
    pub is_wanted: bool,
    pub task: Presence,
}

/// Whether an instance has a task. Of several tasks on one agent, the greatest speaks for all.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Presence {
    /// It has none.
    Absent,
    /// The task is starting or being killed.
    Changing,
    /// The task's agent does not answer.
    Unreachable,
    Running,
}

impl Attachment {
    pub(crate) fn waits_for_launch(self) -> bool {
        self.is_wanted && self.task == Presence::Absent
    }

    /// Whether a task may have the volumes mounted.
    pub(crate) fn has_task(self) -> bool {
        self.task != Presence::Absent
    }

    pub(crate) fn is_unreachable(self) -> bool {
        self.task == Presence::Unreachable
    }
}
