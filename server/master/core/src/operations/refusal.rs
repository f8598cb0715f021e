//! Reasons for refusing to change reservations or volumes.

use model::{InvalidConversion, InvalidId, Role, Unavailable, VolumeId};

use super::MAX_OPEN;

/// Why an operation is refused, or why an operator does not get a confirmation.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum InvalidOperation {
    /// It makes no sense on any agent.
    #[error(transparent)]
    Invalid(#[from] InvalidConversion),
    /// The agent is not registered.
    #[error("No agent found with specified ID")]
    UnknownAgent,
    /// The agent on this host does not know the feature.
    #[error("the agent on {0} cannot store reservations or volumes; upgrade it")]
    OldAgent(String),
    /// The agent has no link.
    #[error("the agent is disconnected; try again when it is back")]
    Disconnected,
    /// The link was lost after the operation had been sent.
    #[error(
        "the agent has disconnected without confirming the change; when it is back, look in `/slaves` whether it was made"
    )]
    Unconfirmed,
    /// The offers, or the agent's total, do not allow it.
    #[error("the operation cannot be applied: {0}")]
    Unavailable(#[from] Unavailable),
    /// The agent has the resources, but tasks use them.
    #[error(
        "tasks use what the operation would change, so end them first; among what is unused, {0}"
    )]
    InUse(Unavailable),
    /// A task or an executor uses the volume.
    #[error("Persistent volumes in use: `{0}`; end its tasks first")]
    VolumeInUse(VolumeId),
    /// It would be made in another's name.
    #[error("new reservations and volumes must have the caller's own `principal`, which is `{0}`")]
    Principal(String),
    /// `--roles` does not list the role.
    #[error("role `{0}` is not in the master's --roles")]
    UnknownRole(Role),
    /// The first role is not within the second, which is that of the offers.
    #[error(
        "a framework can reserve only for the role of the offer, `{1}`, or a role below it, and not for `{0}`"
    )]
    ForeignRole(Role, Role),
    /// The framework lacks this capability.
    #[error("the operation needs the framework capability {0}")]
    Capability(&'static str),
    /// A framework tries to replace reservations.
    #[error("only operators may set `source`; use UNRESERVE and RESERVE")]
    Source,
    /// The id is invalid.
    #[error("Invalid OperationID: {0}")]
    Id(#[from] InvalidId),
    /// The id is in use.
    #[error("an operation with this id has not been acknowledged yet; choose another id")]
    DuplicateId,
    /// Too many are open.
    #[error(
        "{MAX_OPEN} operations of this caller are open on the agent; wait for their outcomes, and acknowledge them"
    )]
    TooMany,
}
