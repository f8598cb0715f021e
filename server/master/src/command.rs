//! Inputs of the master's state machine.

use std::fmt;
use std::sync::Arc;

use model::{AgentId, FrameworkId, Instant, RequestId};
use wire::link::AgentFrame;
use wire::mesos::v1::scheduler::{Call, call};

/// Identifies an agent connection; unique within the process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LinkId(pub u64);

/// Identifies an event stream of a framework; the value of `Mesos-Stream-Id`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StreamId(Arc<str>);

impl StreamId {
    /// Creates the id from the value of the header.
    pub fn new(text: impl Into<Arc<str>>) -> Self {
        Self(text.into())
    }

    /// Returns the value of the header.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for StreamId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// One input of the state machine.
#[derive(Debug, Clone)]
pub enum Command {
    /// An agent sent a frame.
    AgentFrame {
        /// The connection on which it arrived.
        link: LinkId,
        /// The frame.
        frame: Box<AgentFrame>,
    },
    /// An agent's connection was closed.
    LinkClosed {
        /// The connection.
        link: LinkId,
    },
    /// A framework opened an event stream. [`crate::validation::call`] has already checked the call.
    Subscribe {
        /// Id of the stream, created for this call.
        stream: StreamId,
        /// The `subscribe` member of the call.
        subscribe: Box<call::Subscribe>,
    },
    /// A framework made any other call. [`crate::validation::call`] has already checked it.
    Call {
        /// Id for the reply.
        request: RequestId,
        /// The `Mesos-Stream-Id` header.
        stream: Option<StreamId>,
        /// The call.
        call: Box<Call>,
    },
    /// A framework's event stream was closed by the framework, or because the framework read too slowly.
    StreamClosed {
        /// The stream.
        stream: StreamId,
    },
    /// An operator tears down a framework.
    Teardown {
        /// Id for the reply.
        request: RequestId,
        /// The framework.
        framework: FrameworkId,
    },
    /// The log has become full, or has room again. While it is full, work that requires a write is postponed.
    Storage {
        /// Whether the log is out of room.
        is_full: bool,
    },
    /// An armed timer has fired. One that no longer matters does nothing.
    Timer(Timer),
}

/// What to do when a timer fires.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Timer {
    /// Offer free resources to frameworks.
    Allocate,
    /// Offer filters expire.
    FiltersEnd {
        /// The time for which the timer was armed.
        at: Instant,
    },
    /// Ping an agent, or mark it unreachable if it did not answer the last pings.
    Ping {
        /// The agent.
        agent: AgentId,
        /// The link that the timer belongs to.
        link: LinkId,
    },
    /// A disconnected agent's reconnect time-out has expired.
    AgentDeadline {
        /// The agent.
        agent: AgentId,
        /// The link that was closed.
        link: LinkId,
    },
    /// Forget agents that have been unreachable for too long.
    ForgetUnreachable,
    /// The re-registration time-out for agents admitted by an earlier leader has expired.
    RecoveryDeadline,
    /// The failover time-out of a disconnected framework is over.
    FailoverDeadline {
        /// The framework.
        framework: FrameworkId,
        /// When the framework was disconnected.
        since: Instant,
    },
}
