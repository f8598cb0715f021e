//! What every step may read or ask for: the time, randomness, the subscription, timers and effects.

use std::time::Duration;

use matching::entropy::Entropy;
use model::{AgentId, FrameworkId, InstanceId, Instant, Timestamp, VolumePath};
use runtime::Deadlines;

use crate::{Effect, Settings};

/// What to check when a timer fires. A stale timer has no effect.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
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
    pub(crate) now: Instant,
    pub(crate) wall: Timestamp,
    pub(crate) timers: Deadlines<Timer>,
    pub(crate) effects: Vec<Effect>,
    /// The framework's id, while it is subscribed.
    pub(crate) framework: Option<FrameworkId>,
    pub(crate) connected_at: Instant,
}

impl Environment {
    pub(crate) fn new(settings: Settings, seed: u128) -> Self {
        Self {
            settings,
            entropy: Entropy::new(seed),
            now: Instant::ZERO,
            wall: Timestamp::default(),
            timers: Deadlines::default(),
            effects: Vec::new(),
            framework: None,
            connected_at: Instant::ZERO,
        }
    }

    pub(crate) const fn is_connected(&self) -> bool {
        self.framework.is_some()
    }

    pub(crate) fn wall_after(&self, time: Duration) -> Timestamp {
        let millis = i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
        Timestamp::from_millis(self.wall.as_millis().saturating_add(millis))
    }
}
