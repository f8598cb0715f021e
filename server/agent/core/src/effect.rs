//! Effects: the actions that the agent's state machine asks the driver to carry out, in order.

use std::fmt;
use std::time::Duration;

use model::{ContainerId, Instant};
use proto::link::AgentFrame;

use crate::check::Probe;
use crate::command::{ConnectionId, Timer};
use crate::container::{ContainerSpec, ProcessSpec};
use crate::fetch::FetchItem;
use crate::record::Record;
use crate::secrets::SecretFile;
use crate::task::TaskKey;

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
    /// Create the sandbox, pull the image if it is missing, create and start the container, then report the result.
    Launch(Box<Launch>),
    /// Create the sandbox and start the command in it, then report the result.
    LaunchProcess(Box<Launch<ProcessSpec>>),
    /// Cancel the launch if the container has not been started yet; the answer is `LaunchFailed`.
    CancelLaunch(ContainerId),
    /// Inspect a container that was found running, and report it as launched.
    Describe(Watched),
    /// Copy the container's output to its sandbox, wait for the container to end, and report its exit.
    Watch(Watched),
    /// Probe a running task and report the outcome exactly once, even if the probe is queued for a long time. The
    /// check's next probe is not requested until the outcome has been reported.
    Probe(Box<Probe>),
    /// Ask a container to stop, and kill it after the grace period.
    Stop {
        /// The task that owns the container. It is needed to report a failure to stop the container.
        task: Option<(TaskKey, ContainerId)>,
        /// The container's name in the engine.
        name: String,
        /// Time between the request to stop and the kill.
        grace: Duration,
    },
    /// Remove an ended container.
    Remove(String),
    /// Remove the container of a failed or cancelled launch, whatever state the container is in, and report the
    /// removal. The removal is needed because the agent may have sent a start request and then restarted. The engine
    /// could still act on that request for as long as the container exists.
    Discard {
        /// The task.
        task: TaskKey,
        /// Id of the container to discard.
        container: ContainerId,
        /// The container's name in the engine.
        name: String,
    },
    /// List the containers of this agent, retrying until the engine answers, and report them.
    FindContainers,
    /// Ask the engine when this container ended, and report the answer.
    FindExitTime(String),
    /// List the containers of this agent's command tasks, and report them with `ProcessesFound`.
    FindProcesses,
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

/// A container to start.
#[derive(Clone, PartialEq, Eq)]
pub struct Launch<Spec = ContainerSpec> {
    /// The task.
    pub task: TaskKey,
    /// Id of the container that will run the task.
    pub container: ContainerId,
    /// Files to fetch into the sandbox first.
    pub fetch: Vec<FetchItem>,
    /// Files that `spec` mounts. They are removed with the container.
    pub secret_files: Vec<SecretFile>,
    /// The specification of the container or command to start.
    pub spec: Spec,
}

impl<Spec> fmt::Debug for Launch<Spec> {
    // The environment may contain secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Launch")
            .field("task", &self.task)
            .field("container", &self.container)
            .finish_non_exhaustive()
    }
}

/// A running or ended container of a task.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Watched {
    /// The task.
    pub task: TaskKey,
    /// Id of the task's container.
    pub container: ContainerId,
    /// The container's name in the engine.
    pub name: String,
    /// Path of the sandbox on the host.
    pub sandbox: String,
}
