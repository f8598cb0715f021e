//! Events of the simulated world.
//!
//! Each event carries the incarnation of its target process, or the id of its target leadership (one period as leader).
//! An event that arrives after that process or leadership has ended is dropped.

use std::sync::Arc;

use coordination::Election;
use master_core::StreamId;
use proto::link::{AgentFrame, MasterFrame};
use proto::mesos::v1::scheduler::{Call, Event as SchedulerEvent};

use crate::faults::Fault;
use crate::machine::jobs::{EngineCall, EngineReply, JobId};

/// A process that can crash, pause and restart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ProcessId {
    /// A master node: the Mesos master and Marathon in one process.
    Node(usize),
    /// The agent process of a machine.
    Agent(usize),
}

/// One end of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Side {
    /// The leading Mesos master.
    Master,
    /// An agent, or Marathon.
    Remote,
}

/// A message sent over a simulated connection.
#[derive(Debug, Clone)]
pub(crate) enum Message {
    Agent(Box<AgentFrame>),
    Master(Box<MasterFrame>),
    Event(Arc<SchedulerEvent>),
    /// The other side has closed the connection; everything sent before has arrived.
    Fin,
}

/// The caller of a scheduler API call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Caller {
    pub(crate) node: usize,
    pub(crate) incarnation: u64,
    pub(crate) client: u64,
    /// Sequence number of the call within its client.
    pub(crate) number: u64,
}

#[derive(Debug)]
pub(crate) enum Event {
    StartNode(usize),
    Node {
        node: usize,
        incarnation: u64,
        what: NodeEvent,
    },
    StartAgent(usize),
    Agent {
        machine: usize,
        incarnation: u64,
        what: AgentEvent,
    },
    Engine {
        machine: usize,
        boot: u64,
        what: EngineEvent,
    },
    /// Advances the masters' coordination nodes by one tick.
    Tick,
    Deliver {
        connection: u64,
        to: Side,
        message: Message,
    },
    /// One side notices that its connection is broken.
    Notice {
        connection: u64,
        side: Side,
    },
    CallArrives {
        node: usize,
        caller: Caller,
        stream: StreamId,
        call: Box<Call>,
    },
    /// The batch framework runs its periodic check of its tasks.
    Batch,
    /// A call from the batch framework reaches the master.
    BatchCall {
        node: usize,
        leadership: u64,
        stream: StreamId,
        call: Box<Call>,
    },
    /// The clients may make their next request.
    Client,
    Fault(Fault),
    /// The deadline for a planned crash. If the process has still not reached its planned crash point, it crashes now.
    Overdue {
        process: ProcessId,
        incarnation: u64,
    },
    /// A node's disk has free space again.
    DiskFree(usize),
    /// An isolated machine is reachable again.
    Reachable(usize),
    /// A stopped engine runs again.
    EngineUp(usize),
    /// A hanging engine responds again.
    EngineRecovers(usize),
    /// The guard of a machine's leases looks at the clock.
    GuardLooks(usize),
    /// A round of sounding the machines ends.
    Round,
    /// All faults end.
    Heal,
}

#[derive(Debug)]
pub(crate) enum NodeEvent {
    /// The disk has become full, or has free space again.
    Storage,
    /// A leader's driver applies its queued commands.
    Drive {
        role: Election,
    },
    Subscribe {
        client: u64,
    },
    CallAnswered {
        client: u64,
        number: u64,
        is_ok: bool,
    },
    CallOverdue {
        client: u64,
        number: u64,
    },
}

#[derive(Debug)]
pub(crate) enum AgentEvent {
    Drive,
    Connect,
    Engine(JobId, EngineReply),
    /// A job retries its call to the container engine.
    Retry(JobId),
    /// An errand comes to its end.
    Errand(Arc<agent_core::errand::Errand>),
    /// So does a set-up of the cluster's network.
    SetUp(Option<Arc<overlay::Plan>>),
    /// And the fetch of the content store's job with this id.
    Fetched(u64),
}

#[derive(Debug)]
pub(crate) enum EngineEvent {
    /// A call reaches the container engine. The response goes to the agent process that `incarnation` identifies.
    Call { incarnation: u64, job: JobId, call: EngineCall },
    /// The caller times out, because the engine is hanging and has not answered the call.
    TimedOut { number: u64 },
    /// The custom executor in this container takes a step.
    ExecutorTurn(String),
    /// A container's main process exits, either by itself or because it was stopped.
    Exit { name: String, run: u64, status: i64, is_spontaneous: bool },
}
