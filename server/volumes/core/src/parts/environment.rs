//! What every step may read: the settings, randomness and the subscription.

use matching::entropy::Entropy;
use model::{AgentId, FrameworkId, InstanceId, Instant, VolumePath};

use crate::Settings;

/// What to check when a timer fires. A stale timer has no effect.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Offers may no longer be needed just to see what is reserved.
    Scan,
    /// No offer may have shown the set with this label in time.
    Reservation(InstanceId),
    /// The set with this label has been kept, or has waited for its deletion, long enough.
    Expiry(InstanceId),
    /// Something about the copies of the set with this label may be due.
    Copies(InstanceId),
    /// An agent is due to be asked about its jobs and leases.
    Channel(AgentId),
    /// The disks of an agent are due to be looked at.
    Inspection(AgentId),
    /// The resync may be over.
    Resync,
    /// A named volume may make do with agents that it has declined.
    Placing(VolumePath),
    /// A service may make do with a machine on which not all of its co-location group fits.
    Colocation,
}

#[derive(Debug)]
pub(crate) struct Environment {
    pub(crate) settings: Settings,
    pub(crate) entropy: Entropy,
    /// The framework's id, while it is subscribed.
    pub(crate) framework: Option<FrameworkId>,
    pub(crate) connected_at: Instant,
}

impl Environment {
    pub(crate) fn new(settings: Settings, seed: u128) -> Self {
        Self { settings, entropy: Entropy::new(seed), framework: None, connected_at: Instant::ZERO }
    }
}
