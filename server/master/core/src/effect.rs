//! Actions that the driver must perform.

use std::sync::Arc;

use model::{FrameworkId, Instant, RecordWrite, RequestId};
use proto::link::MasterFrame;
use proto::mesos::v1::OperationStatus;
use proto::mesos::v1::scheduler::Event;

use crate::command::{LinkId, StreamId, Timer};
use crate::operations::InvalidOperation;
use crate::subscribers::Change;
use crate::switches::InvalidSwitch;

/// One action for the driver to perform. Effects are performed in the order in which they are listed. Any effect after
/// an [`Effect::Persist`] waits until that write is durable.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Store a change durably.
    Persist(RecordWrite),
    /// Answer a call.
    Reply {
        /// Id of the request that is being answered.
        to: RequestId,
        /// The answer.
        reply: Reply,
    },
    /// Send an event to a framework.
    SendEvent {
        /// The framework's stream.
        stream: StreamId,
        /// The event.
        event: Arc<Event>,
    },
    /// Send a change to subscribers of the operator API.
    Publish {
        /// The subscribers' streams.
        streams: Arc<Vec<StreamId>>,
        /// The change.
        change: Arc<Change>,
    },
    /// Close an event stream once its queued events have been delivered.
    CloseStream {
        /// The stream.
        stream: StreamId,
    },
    /// Send a frame to an agent.
    SendFrame {
        /// The agent's link.
        link: LinkId,
        /// The frame.
        frame: Box<MasterFrame>,
    },
    /// Close an agent's connection once its queued frames have been sent.
    CloseLink {
        /// The link.
        link: LinkId,
    },
    /// Send `Command::Timer` back to the core at the given time, or at once if that time has already passed.
    ArmTimer {
        /// When to send it.
        at: Instant,
        /// The timer to send.
        timer: Timer,
    },
}

/// The answer to a call.
#[derive(Debug, Clone, PartialEq)]
pub enum Reply {
    /// The call is being carried out (202).
    Accepted,
    /// The call has been carried out (200).
    Done,
    /// The states of operations (200).
    Operations(Vec<OperationStatus>),
    /// The call was refused and changes nothing.
    Refused(Refusal),
}

/// Why a call is refused. The messages match those of Mesos.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum Refusal {
    /// The framework is unknown.
    #[error("Framework cannot be found")]
    FrameworkUnknown,
    /// The framework is known but has no stream.
    #[error("Framework is not subscribed")]
    NotSubscribed,
    /// The `Mesos-Stream-Id` header is missing.
    #[error("All non-subscribe calls should include the 'Mesos-Stream-Id' header")]
    NoStream,
    /// The `Mesos-Stream-Id` header does not match the framework's current stream.
    #[error(
        "The stream ID '{stream}' included in this request didn't match the stream ID currently \
         associated with framework ID {framework}"
    )]
    WrongStream {
        /// Stream named by the header.
        stream: StreamId,
        /// Framework that made the call.
        framework: FrameworkId,
    },
    /// The requested framework update is not allowed.
    #[error("{0}")]
    Invalid(String),
    /// The operator named an unknown framework.
    #[error("No framework found with specified ID")]
    NoSuchFramework,
    /// The change that an operator requested is invalid.
    #[error("{0}")]
    Switch(InvalidSwitch),
    /// An operator's change to reservations or volumes is refused, or unconfirmed.
    #[error("{0}")]
    Operation(InvalidOperation),
    /// Mesos has this call, but it is not implemented here.
    #[error("{0} is not implemented")]
    NotImplemented(&'static str),
}
