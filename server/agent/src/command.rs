//! Commands: events that the link, the engine and the clock report to the agent.

use model::{ContainerId, Timestamp};
use wire::link::MasterFrame;

use crate::check::{CheckKind, Outcome};
use crate::container::{Exit, FoundContainer, Inspection};
use crate::task::TaskKey;

/// Identifies a connection to a master; later connections have higher numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConnectionId(pub u64);

/// An event that the driver reports.
#[derive(Debug, Clone, PartialEq)]
pub enum Command {
    /// A connection to a master is open. The previous one is closed, and no more of its frames will be delivered.
    LinkOpened(ConnectionId),
    /// The connection was closed.
    LinkClosed(ConnectionId),
    /// A frame arrived.
    FrameArrived(ConnectionId, Box<MasterFrame>),
    /// Progress of fetching the task's files or pulling its image.
    ImageProgress(TaskKey, ContainerId, String),
    /// The task's image is available; its container is about to be created.
    ImageReady(TaskKey, ContainerId),
    /// The task's container is running.
    ContainerLaunched(TaskKey, ContainerId, Inspection),
    /// The task's container could not be started, or its launch was cancelled.
    LaunchFailed(TaskKey, ContainerId, LaunchFailure),
    /// The task's container has ended.
    ContainerEnded(TaskKey, ContainerId, Exit),
    /// The container of a failed or cancelled launch is gone from the engine, which can no longer start it.
    ContainerDiscarded(TaskKey, ContainerId),
    /// The container of a failed or cancelled launch could not be removed yet because the engine is unresponsive.
    DiscardDelayed(TaskKey, ContainerId),
    /// The engine failed to stop the task's container.
    StopFailed(TaskKey, ContainerId, String),
    /// The outcome of a probe.
    Probed {
        /// The task that was probed.
        task: TaskKey,
        /// The check that the probe belongs to.
        kind: CheckKind,
        /// The number of the probe.
        number: u64,
        /// Its outcome.
        outcome: Outcome,
    },
    /// The containers that the engine holds for this agent.
    ContainersFound(Vec<FoundContainer>),
    /// The commands of this agent that exist on the machine.
    ProcessesFound(Vec<FoundContainer>),
    /// When a container ended, if the engine knows.
    EndFound(String, Option<Timestamp>),
    /// The disk of the work directory is full, or has free space again.
    DiskChanged {
        /// Whether there is too little free space for the sandbox and the records of another task.
        is_full: bool,
    },
    /// A timer fired.
    TimerFired(Timer),
}

impl Command {
    /// The name of the variant, for logging. Its contents are left out because definitions and inspections may hold
    /// secrets.
    pub fn name(&self) -> &'static str {
        match self {
            Self::LinkOpened(_) => "LinkOpened",
            Self::LinkClosed(_) => "LinkClosed",
            Self::FrameArrived(..) => "FrameArrived",
            Self::ImageProgress(..) => "ImageProgress",
            Self::ImageReady(..) => "ImageReady",
            Self::ContainerLaunched(..) => "ContainerLaunched",
            Self::LaunchFailed(..) => "LaunchFailed",
            Self::ContainerEnded(..) => "ContainerEnded",
            Self::ContainerDiscarded(..) => "ContainerDiscarded",
            Self::DiscardDelayed(..) => "DiscardDelayed",
            Self::StopFailed(..) => "StopFailed",
            Self::Probed { .. } => "Probed",
            Self::ContainersFound(_) => "ContainersFound",
            Self::ProcessesFound(_) => "ProcessesFound",
            Self::EndFound(..) => "EndFound",
            Self::DiskChanged { .. } => "DiskChanged",
            Self::TimerFired(_) => "TimerFired",
        }
    }
}

/// Why a launch failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LaunchFailure {
    /// It was cancelled before the container was started.
    Cancelled,
    /// The engine, the file system, a file server or the agent itself refused. Whatever was already created is removed
    /// before this is reported, unless the engine does not answer.
    Failed(String),
    /// The engine did not answer, and may still carry out the request.
    NoAnswer(String),
}

/// What a timer is for. A timer that is no longer needed has no effect.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Resend an update if it is still unacknowledged: the task, the update's UUID, and how often it had been sent.
    ResendUpdate(TaskKey, Vec<u8>, u32),
    /// The master should have answered the registration by now.
    AwaitAdmission(ConnectionId),
    /// The master should have sent a ping by now.
    AwaitPing(ConnectionId),
    /// The engine should have reported all containers by now; registration on this connection waits for that.
    AwaitRecovery(ConnectionId),
    /// List the engine's containers and compare them with the tasks.
    LookAgain,
    /// List the commands and compare them with the tasks.
    LookForProcesses,
    /// A check of a task is due.
    Check(TaskKey, ContainerId, CheckKind),
    /// A task has reached its time limit.
    Deadline(TaskKey, ContainerId),
    /// Try again to stop a container that the engine failed to stop.
    StopAgain(TaskKey, ContainerId),
    /// Remove an ended container.
    RemoveContainer(String),
}
