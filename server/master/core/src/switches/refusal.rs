//! Reasons for refusing an operator's change.

use model::{AgentId, Role, Scalar};

use crate::switches::Machine;

/// Maximum size in bytes of the maintenance schedule, the weights and the quotas, so that each fits into one record.
const MAX_BYTES: usize = 400_000;

/// Why an operator's change is refused. Where Mesos has the same rule, the text follows its wording.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidSwitch {
    /// The agent to be marked gone is unknown. Compat: this refusal has HTTP status 404.
    #[error("Agent '{0}' not found")]
    AgentNotFound(AgentId),
    /// The agent is unknown or gone.
    #[error("Unknown agent")]
    UnknownAgent,
    /// Only a deactivated agent can be reactivated.
    #[error("Agent is not deactivated")]
    NotDeactivated,
    /// Reactivating does not cancel a drain.
    #[error("Agent is still in the DRAINING state")]
    StillDraining,
    /// There is no drain to cancel.
    #[error("Agent is not draining")]
    NotDraining,
    /// An agent with a maintenance window cannot be drained.
    #[error("Agent {0} is part of a maintenance schedule under Machine {1}")]
    DrainInSchedule(AgentId, Machine),
    /// The limit for grace periods is negative.
    #[error("'max_grace_period' is negative")]
    NegativeGracePeriod,
    /// A role or its weight is invalid.
    #[error("Failed to validate update weights request JSON: {0}")]
    Weight(String),
    /// The quota of this role is invalid for this reason.
    #[error("Invalid quota for role '{0}': {1}")]
    Quota(String, String),
    /// There is no quota to remove.
    #[error("Role '{0}' has no quota set")]
    NoQuota(String),
    /// The guarantees would exceed the cluster.
    #[error(
        "The guarantees would add up to {sum} {resource}, but the cluster has {total}; lower them, or force the change"
    )]
    Overpromised {
        /// The name of the resource.
        resource: String,
        /// The sum over all roles.
        sum: Scalar,
        /// What the agents have.
        total: Scalar,
    },
    /// A role is beyond its new limit already.
    #[error(
        "Role '{role}' already consumes {consumed} {resource}, more than the limit of {limit}; raise it, or force the change"
    )]
    Exceeded {
        /// The role.
        role: Role,
        /// The name of the resource.
        resource: String,
        /// What it uses or has reserved.
        consumed: Scalar,
        /// The new limit.
        limit: Scalar,
    },
    /// A window has no machines.
    #[error("List of machines in the maintenance window is empty")]
    EmptyWindow,
    /// A window ends before it starts.
    #[error("Unavailability 'duration' is negative")]
    NegativeDuration,
    /// No machines are named.
    #[error("List of machines is empty")]
    NoMachines,
    /// A machine has neither a name nor an address.
    #[error("Both 'hostname' and 'ip' for a machine are empty")]
    EmptyMachine,
    /// The address of a machine is malformed.
    #[error("Failed to parse IP: {0}")]
    Ip(String),
    /// A machine is named twice.
    #[error("Machine '{0}' appears more than once in the schedule")]
    DuplicateMachine(Machine),
    /// A machine that is down is missing from the new schedule.
    #[error("Machine '{0}' is deactivated and cannot be removed from the schedule")]
    DownNotInSchedule(Machine),
    /// The machine has no maintenance window.
    #[error("Machine '{0}' is not part of a maintenance schedule")]
    NotScheduled(Machine),
    /// The machine is down already.
    #[error("Machine '{0}' is not in DRAINING mode and cannot be brought down")]
    AlreadyDown(Machine),
    /// The machine is not down.
    #[error("Machine '{0}' is not in DOWN mode and cannot be brought up")]
    NotDown(Machine),
    /// The result would be too large to be stored.
    #[error("The {what} would take {bytes} bytes, but at most {MAX_BYTES} are allowed")]
    TooLarge {
        /// What is too large.
        what: &'static str,
        /// Its size.
        bytes: usize,
    },
}

pub(super) fn check_size(what: &'static str, bytes: usize) -> Result<(), InvalidSwitch> {
    if bytes > MAX_BYTES { Err(InvalidSwitch::TooLarge { what, bytes }) } else { Ok(()) }
}
