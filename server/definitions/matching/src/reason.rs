//! Why an offer is not used.

/// Why an offer does not fit an app. The variants are ordered as in the reject summary of `/v2/queue`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RejectReason {
    /// No resources of a role that the app accepts.
    UnfulfilledRole,
    /// A placement constraint is not met.
    UnfulfilledConstraint,
    /// The instances that wait have volumes, and the offer has none of them.
    NoCorrespondingReservationFound,
    /// The agent is being drained.
    AgentMaintenance,
    /// Too few CPU shares.
    InsufficientCpus,
    /// Too little memory.
    InsufficientMemory,
    /// Too little disk.
    InsufficientDisk,
    /// Too few GPUs.
    InsufficientGpus,
    /// The offer lacks a required fixed port, or has too few ports.
    InsufficientPorts,
    /// The offer contains a scarce resource that the app does not need.
    DeclinedScarceResources,
    /// The agent has no Docker engine. This and those below follow `UnfulfilledConstraint`, which they explain.
    NoDockerEngine,
    /// The agent runs no command without an image.
    NoMesosContainerizer,
    /// The agent's version runs no pods, MESOS images or GPUs, or lacks the cluster's network.
    AgentTooOld,
    /// The agent has failed to set up the cluster's network.
    NoClusterNetwork,
    /// The agent is in another region than the master, and no constraint names a region.
    RemoteRegion,
    /// A service that the job depends on is still waking. No app has this reason.
    DependencyWakes,
}

impl RejectReason {
    /// The reasons of the reject summary, in its order.
    pub const ALL: [Self; 10] = [
        Self::UnfulfilledRole,
        Self::UnfulfilledConstraint,
        Self::NoCorrespondingReservationFound,
        Self::AgentMaintenance,
        Self::InsufficientCpus,
        Self::InsufficientMemory,
        Self::InsufficientDisk,
        Self::InsufficientGpus,
        Self::InsufficientPorts,
        Self::DeclinedScarceResources,
    ];

    /// The name in `/v2/queue`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::UnfulfilledRole => "UnfulfilledRole",
            Self::UnfulfilledConstraint => "UnfulfilledConstraint",
            Self::NoCorrespondingReservationFound => "NoCorrespondingReservationFound",
            Self::AgentMaintenance => "AgentMaintenance",
            Self::InsufficientCpus => "InsufficientCpus",
            Self::InsufficientMemory => "InsufficientMemory",
            Self::InsufficientDisk => "InsufficientDisk",
            Self::InsufficientGpus => "InsufficientGpus",
            Self::InsufficientPorts => "InsufficientPorts",
            Self::DeclinedScarceResources => "DeclinedScarceResources",
            Self::NoDockerEngine => "NoDockerEngine",
            Self::NoMesosContainerizer => "NoMesosContainerizer",
            Self::AgentTooOld => "AgentTooOld",
            Self::NoClusterNetwork => "NoClusterNetwork",
            Self::RemoteRegion => "RemoteRegion",
            Self::DependencyWakes => "DependencyWakes",
        }
    }
}
