//! Commands: the inputs to the agent's state machine. They are events from the connection to the master, from the
//! container engine, from executors, and from timers.

use bytes::Bytes;
use model::cause::EndCause;
use model::{FrameworkId, RequestId, Timestamp};
use overlay::messages::{Condition, Report};
use proto::link::{MasterFrame, UseReport};

use crate::check::{CheckKind, Outcome};
use crate::container::{ContainerName, Exit, FoundContainer, Inspection, Kind};
use crate::errand::{ErrandId, News};
use crate::executor_api::ExecutorCall;
use crate::holdings::Folder;
use crate::launch::Step;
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
    /// Progress of fetching a container's files or pulling its image.
    LaunchProgress(ContainerName, String),
    /// A step of a launch has succeeded.
    StepTaken(ContainerName, Step),
    /// A step of a launch has failed, or was cancelled.
    LaunchFailed(ContainerName, LaunchFailure),
    /// The container is running.
    ContainerLaunched(ContainerName, Inspection),
    /// The container has ended.
    ContainerEnded(ContainerName, Exit),
    /// The container of a failed or cancelled launch has been removed, so the engine can no longer start it.
    ContainerDiscarded(ContainerName),
    /// The container of a failed or cancelled launch could not be removed yet because the engine is unresponsive.
    DiscardDelayed(ContainerName),
    /// The engine failed to stop the container.
    StopFailed(ContainerName, String),
    /// The engine has changed a container's limits, or has refused to.
    Resized(ContainerName, Result<(), String>),
    /// A custom executor has made a call. The id is new, and also stands for the stream that a subscription opens.
    ExecutorCalled(RequestId, Box<ExecutorCall>),
    /// An executor's event stream has ended.
    StreamClosed(RequestId),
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
    /// The containers that one containerizer holds for this agent.
    ContainersFound(Kind, Vec<FoundContainer>),
    /// The exit time of the named container; `None` if the engine does not know it.
    ExitTimeFound(ContainerName, Option<Timestamp>),
    /// The folder of a destroyed volume is gone.
    FolderDeleted(Folder),
    /// A framework's inspection has ended.
    Inspected(FrameworkId, model::copying::Findings),
    /// An errand has got on.
    ErrandNews(ErrandId, News),
    /// The guard knows of the lease on a volume, or else why it cannot enforce it.
    Guarded(Folder, Result<(), String>),
    /// The disk that holds the work directory has become full, or has free space again.
    DiskChanged {
        /// Whether there is too little free space for another task's sandbox and journal records.
        is_full: bool,
    },
    /// The disk that holds the work directory has been measured.
    DiskMeasured {
        /// How much of it is in use.
        used_percent: u32,
    },
    /// The containers have been measured.
    UseMeasured(UseReport),
    /// The engine has a network with the name of the cluster's, which this launch is to use instead. It comes before
    /// the answer to [`Step::Prepare`].
    NamesakeFound(ContainerName),
    /// The set-up of the cluster's network has ended.
    NetworkSetUp(Condition, overlay::encryption::Tunnel),
    /// Its rules have refused these connections.
    ConnectionsRefused(Vec<overlay::refusals::Refusal>),
    /// The ports that a framework has asked about have been tried.
    PortsTried(FrameworkId, overlay::ports::Answer),
    /// A probe for Marathon has ended.
    ProbeRelayed(Report),
    /// The content store has a report for a framework.
    FromStore(FrameworkId, Bytes),
    /// A running container has a folder that has become a volume.
    FolderAdopted(ContainerName, Folder),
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
            Self::LaunchProgress(..) => "LaunchProgress",
            Self::StepTaken(..) => "StepTaken",
            Self::ContainerLaunched(..) => "ContainerLaunched",
            Self::LaunchFailed(..) => "LaunchFailed",
            Self::ContainerEnded(..) => "ContainerEnded",
            Self::ContainerDiscarded(..) => "ContainerDiscarded",
            Self::DiscardDelayed(..) => "DiscardDelayed",
            Self::StopFailed(..) => "StopFailed",
            Self::Resized(..) => "Resized",
            Self::ExecutorCalled(..) => "ExecutorCalled",
            Self::StreamClosed(_) => "StreamClosed",
            Self::Probed { .. } => "Probed",
            Self::ContainersFound(..) => "ContainersFound",
            Self::ExitTimeFound(..) => "ExitTimeFound",
            Self::DiskChanged { .. } => "DiskChanged",
            Self::DiskMeasured { .. } => "DiskMeasured",
            Self::UseMeasured(_) => "UseMeasured",
            Self::FolderDeleted(_) => "FolderDeleted",
            Self::Inspected(..) => "Inspected",
            Self::ErrandNews(..) => "ErrandNews",
            Self::Guarded(..) => "Guarded",
            Self::NamesakeFound(_) => "NamesakeFound",
            Self::NetworkSetUp(..) => "NetworkSetUp",
            Self::ConnectionsRefused(_) => "ConnectionsRefused",
            Self::PortsTried(..) => "PortsTried",
            Self::ProbeRelayed(_) => "ProbeRelayed",
            Self::FromStore(..) => "FromStore",
            Self::FolderAdopted(..) => "FolderAdopted",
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
    /// The same, with a cause that says more than [`EndCause::LaunchFailed`].
    Because(EndCause, String),
    /// The container could not be created, because its image has been removed since the pull.
    ImageGone(String),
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
    /// List the containers of one kind, and compare them with the executors.
    Rescan(Kind),
    /// A check of the task in this container is due.
    Check(ContainerName, CheckKind),
    /// The task in this container has reached its time limit.
    Deadline(ContainerName),
    /// Try again to stop a container that the engine failed to stop.
    RetryStop(ContainerName),
    /// Timeout for a custom executor to subscribe.
    AwaitExecutor(ContainerName),
    /// The grace period of a custom executor's shutdown is over.
    KillExecutor(ContainerName),
    /// The custom executor in this container should have killed this task by now.
    EnforceKill(ContainerName, TaskKey),
    /// Lower the limits of a custom executor's container to what its tasks need now.
    Shrink(ContainerName),
    /// Work out when the volumes that were destroyed before this start are to be deleted.
    PlanDeletions,
    /// A destroyed volume has been kept long enough.
    DeleteFolder(Folder),
    /// Check the set-up of the cluster's network.
    ReviewNetwork,
    /// That network should be ready for this container by now.
    AwaitNetwork(ContainerName),
    /// Remove an ended container.
    RemoveContainer(ContainerName),
}
