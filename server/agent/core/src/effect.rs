//! Effects: the actions that the agent's state machine asks the driver to carry out, in order.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::probe::ProbeRequest;
use model::{FrameworkId, Instant, RequestId};
use overlay::Plan;
use proto::link::AgentFrame;
use proto::mesos::v1::executor::Event;

use crate::check::Probe;
use crate::command::{ConnectionId, Timer};
use crate::container::{ContainerName, Kind, Limits};
use crate::errand::{Errand, ErrandId, Inspect};
use crate::executor_api::CallRefusal;
use crate::holdings::Folder;
use crate::launch::{Launch, Step};
use crate::record::Record;

/// An instruction to the driver.
///
/// Effects are carried out in order: a journal record is written before any later effect begins.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Append this record to the journal.
    Journal(Record),
    /// Send this frame if the connection is still open.
    Send(ConnectionId, Box<AgentFrame>),
    /// Close the connection and connect to the master again, but not before `retry_after`.
    CloseLink {
        /// The connection.
        connection: ConnectionId,
        /// The reason for closing the connection, for logging.
        reason: String,
        /// The delay that the master asked for.
        retry_after: Option<Duration>,
    },
    /// Take one step of a launch. The answer is `StepTaken` or `LaunchFailed`.
    Launch(Step, Arc<Launch>),
    /// Give up fetching or pulling for this launch, and release what is held for its next step. A step that is cut
    /// short answers with `LaunchFailed`.
    CancelLaunch(ContainerName),
    /// Inspect a container that has been started, retrying until the engine answers. The answer is `ContainerLaunched`,
    /// or `ContainerEnded` if it is gone.
    Describe(ContainerName),
    /// Copy the container's output to its sandbox, wait for the container to end, and report its exit.
    Watch {
        /// The container.
        name: ContainerName,
        /// Path of the sandbox on the host.
        sandbox: String,
    },
    /// Change the limits of a running container, retrying until the engine answers. The answer is `Resized`.
    Resize(ContainerName, Limits),
    /// Answer an executor's call.
    Answer(RequestId, Result<(), CallRefusal>),
    /// Send an event on an executor's stream, if that is still open.
    Notify(RequestId, Box<Event>),
    /// End an executor's stream.
    CloseStream(RequestId),
    /// Probe a running task and report the outcome exactly once, even if the probe is queued for a long time. The
    /// check's next probe is not requested until the outcome has been reported.
    Probe(Box<Probe>),
    /// Ask a container to stop, and kill it after the grace period. Only a failure is reported.
    Stop {
        /// The container.
        name: ContainerName,
        /// Time between the request to stop and the kill.
        grace: Duration,
    },
    /// Remove an ended container.
    Remove(ContainerName),
    /// Remove the container of a failed or cancelled launch, whatever state the container is in, and report the
    /// removal. The removal is needed because the agent may have sent a start request and then restarted. The engine
    /// could still act on that request for as long as the container exists.
    Discard(ContainerName),
    /// List this agent's containers of one kind, retrying until the engine answers, and report them.
    FindContainers(Kind),
    /// Ask the engine when this container ended, and report the answer.
    FindExitTime(ContainerName),
    /// Delete the folder of a destroyed volume. Only success is reported.
    DeleteFolder(Folder),
    /// Carry out an errand, and report its news.
    RunErrand(Arc<Errand>),
    /// Write notes beside volumes, and look at them. The answer is `Inspected`.
    Inspect(Box<Inspect>),
    /// Cut an errand short. Its end is still reported.
    CancelErrand(ErrandId),
    /// Have the users of a volume killed at `until`, even if the agent is gone by then. The answer is `Guarded`.
    Guard {
        /// The volume.
        folder: Folder,
        /// Replaces the earlier time.
        until: Instant,
        /// Whether a container runs on it, whose processes must then be within reach.
        is_in_use: bool,
    },
    /// Call that off.
    Unguard(Folder),
    /// Make the machine match the cluster's network. The answer is `NetworkSetUp`, and comes before the next of these.
    SetUpNetwork {
        /// `None` removes everything.
        plan: Option<Arc<Plan>>,
        /// Whether to look for what others have removed since the last time.
        is_review: bool,
    },
    /// Find out which of these ports of the machine are taken. The answer is `PortsTried`.
    TryPorts(FrameworkId, overlay::ports::Question),
    /// Probe a container for the leader of Marathon with this number. The answer is `ProbeRelayed`.
    RelayProbe(u64, ProbeRequest),
    /// Hand a framework's request to the content store, which answers with `FromStore`.
    ForStore(FrameworkId, Bytes),
    /// Deliver `timer` to the agent as a `TimerFired` command at time `at`.
    ArmTimer {
        /// When it fires.
        at: Instant,
        /// Identifies what the timer is for.
        timer: Timer,
    },
    /// Exit the agent's process; none of its tasks is running any more.
    Exit(String),
}
