//! Inputs of the master's state machine.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use model::{AgentId, FrameworkId, Instant, OfferId, RequestId};
use proto::link::AgentFrame;
use proto::mesos::v1::scheduler::{Call, call};

use crate::agents::silence::Sounding;
use crate::switches::Switch;

/// Identifies an agent connection; unique within the process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LinkId(pub u64);

/// Identifies an event stream; for a framework, it is the value of `Mesos-Stream-Id`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StreamId(Arc<str>);

impl StreamId {
    /// Creates the id from a `Mesos-Stream-Id` header value.
    pub fn new(text: impl Into<Arc<str>>) -> Self {
        Self(text.into())
    }

    /// Returns the id as a `Mesos-Stream-Id` header value.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for StreamId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// What the ACLs allow one call to do. The default allows everything.
#[derive(Debug, Clone, Default)]
pub struct Rules {
    /// The OS users that tasks may run as; `None` allows any user.
    pub allowed_users: Option<BTreeSet<String>>,
    /// The operations that the ACLs forbid, by their place in the call, each with the reason.
    pub forbidden_operations: BTreeMap<usize, String>,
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
    /// A round of asking the agents' machines has ended.
    Sounded {
        /// Id for the reply, after which the snapshot shows whom to ask next.
        request: RequestId,
        /// What it has found.
        sounding: Sounding,
    },
    /// A message to an executor was dropped, because too much is waiting on its agent's link.
    MessageDropped,
    /// A framework opened an event stream. [`crate::validation::call`] has already checked the call.
    Subscribe {
        /// Id of the stream, created for this call.
        stream: StreamId,
        /// The call's `subscribe` field.
        subscribe: Box<call::Subscribe>,
        /// The scheduler's own address, if it has one that may be shown.
        pid: Option<String>,
    },
    /// A framework made a call other than SUBSCRIBE. [`crate::validation::call`] has already checked it.
    Call {
        /// Id for the reply.
        request: RequestId,
        /// The `Mesos-Stream-Id` header.
        stream: Option<StreamId>,
        /// The call.
        call: Box<Call>,
        /// What it may do.
        rules: Rules,
    },
    /// An operator opened an event stream.
    AddSubscriber {
        /// Id of the stream, created for this call.
        stream: StreamId,
    },
    /// An event stream was closed, either by the client or because the client read too slowly.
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
    /// An operator changes weights, quotas, an agent, or maintenance.
    Operate {
        /// Id for the reply.
        request: RequestId,
        /// The change.
        switch: Switch,
    },
    /// The replicated log has run out of disk space, or has space again. While it is full, work that requires a write
    /// is postponed.
    Storage {
        /// Whether the replicated log is out of disk space.
        is_full: bool,
    },
    /// A timer has fired. Stale timers have no effect.
    Timer(Timer),
}

/// What to do when a timer fires.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Timer {
    /// Offer free resources to frameworks.
    Allocate,
    /// Offer filters expire.
    FiltersExpire {
        /// The time for which the timer was armed.
        at: Instant,
    },
    /// An offer or an inverse offer times out.
    OfferDeadline {
        /// Its id.
        offer: OfferId,
    },
    /// A filter on inverse offers expires.
    InverseFilterExpires {
        /// The agent that the inverse offers refer to.
        agent: AgentId,
    },
    /// Frameworks have run out of time to move their tasks off a draining agent.
    DrainDeadline {
        /// The agent's link.
        link: LinkId,
    },
    /// Repeat the outcomes of operations that have not been acknowledged.
    ResendOutcomes,
    /// The rate limit allows the next agent to be marked unreachable.
    NextRemoval,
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
    /// Forget agents that have been unreachable or gone for too long.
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
