//! Commands: the inputs to the agent's state machine. They are events from the connection to the master, from the
//! container engine, and from timers.

use model::{ContainerId, Timestamp};
use proto::link::MasterFrame;

use crate::check::{CheckKind, Outcome};
use crate::container::{Exit, FoundContainer, Inspection};
use crate::task::TaskKey;

/// Identifies a connection to a master; later connections have higher numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConnectionId(pub u64);

/// An event that the driver reports.
#[derive(Debug, Clone, PartialEq)]
pub enum Command {
    /// A connection has opened to the leader of a cluster of this generation. Any previous connection is closed and
    /// will deliver no more frames.
    LinkOpened(ConnectionId, u64),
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
    /// The container of a failed or cancelled launch has been removed, so the engine can no longer start it.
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
    /// The containers found on the machine that belong to this agent's command tasks (tasks without an image).
    ProcessesFound(Vec<FoundContainer>),
    /// The exit time of the named container; `None` if the engine does not know it.
    ExitTimeFound(String, Option<Timestamp>),
    /// The disk that holds the work directory has become full, or has free space again.
    DiskChanged {
        /// Whether there is too little free space for another task's sandbox and journal records.
        is_full: bool,
    },
    /// A timer fired.
    TimerFired(Timer),
}

impl Command {
    /// The name of the variant, for logging. The payload is omitted because task definitions and inspect output may
    /// contain secrets.
    pub fn name(&self) -> &'static str {
        match self {
            Self::LinkOpened(..) => "LinkOpened",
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
            Self::ExitTimeFound(..) => "ExitTimeFound",
            Self::DiskChanged { .. } => "DiskChanged",
            Self::TimerFired(_) => "TimerFired",
        }
    }
}

/// Why a launch failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LaunchFailure {
    /// The launch was cancelled before the container was started.
    Cancelled,
    /// The engine, the file system, a file server or the agent itself returned an error. Unless the engine is
    /// unresponsive, the agent removes a partly created container before it reports the failure.
    Failed(String),
    /// The engine did not answer, and may still carry out the request.
    NoResponse(String),
}

/// What a timer is for. If a timer fires when it is no longer needed, nothing happens.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Resend an update if it is still unacknowledged. The fields are the task, the update's UUID and its send count.
    ResendUpdate(TaskKey, Vec<u8>, u32),
    /// Timeout for the master's answer to the registration.
    AwaitAdmission(ConnectionId),
    /// Timeout for the master's next ping.
    AwaitPing(ConnectionId),
    /// Timeout for the engine to list its containers. The agent waits for that list before it registers on this
    /// connection.
    AwaitRecovery(ConnectionId),
    /// List the engine's containers and compare them with the tasks.
    RescanContainers,
    /// List the containers of command tasks and compare them with the agent's tasks.
    RescanProcesses,
    /// A check of a task is due.
    Check(TaskKey, ContainerId, CheckKind),
    /// A task has reached its time limit.
    Deadline(TaskKey, ContainerId),
    /// Try again to stop a container that the engine failed to stop.
    RetryStop(TaskKey, ContainerId),
    /// Remove an ended container.
    RemoveContainer(String),
}
