//! What the scheduler sets and handlers only read: the settings, the subscription, and the agents that get no new data.

use std::time::Duration;

use matching::offer::Offer;
use model::{AgentId, FrameworkId, InstanceId, Instant, VolumePath};
use wire::volumes::Reason;

use super::AgentRules;
use crate::{Context, Lifecycle, Settings, VolumeSet};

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
    /// A named volume may now accept agents that it has declined.
    Placing(VolumePath),
    /// A service may now accept a machine on which not all of its co-location group fits.
    Colocation,
}

#[derive(Debug)]
pub(crate) struct Environment {
    pub(crate) settings: Settings,
    pub(crate) agents: AgentRules,
    /// The framework's id, while it is subscribed.
    pub(crate) framework: Option<FrameworkId>,
    pub(crate) connected_at: Instant,
}

impl Environment {
    pub(crate) fn new(settings: Settings) -> Self {
        Self {
            settings,
            agents: AgentRules::default(),
            framework: None,
            connected_at: Instant::ZERO,
        }
    }

    /// The lifecycle of a set that is kept from now on.
    pub(crate) fn kept(&self, cx: &Context, reason: Reason) -> Lifecycle {
        Lifecycle::Kept {
            reason,
            since: cx.wall,
            until: cx.wall_after(self.settings.keep_volumes_for),
        }
    }

    /// A kept set whose time begins again.
    pub(crate) fn with_renewed_expiry(&self, cx: &Context, set: &VolumeSet) -> VolumeSet {
        let mut set = set.clone();
        if let Lifecycle::Kept { until, .. } = &mut set.lifecycle {
            *until = cx.wall_after(self.settings.keep_volumes_for.max(Duration::from_secs(1)));
        }
        set
    }

    /// Whether no new data may go to the agent of `offer`.
    pub(crate) fn avoids(&self, cx: &Context, offer: &Offer) -> bool {
        self.agents.is_vacated(&offer.agent)
            || offer.is_avoided(self.settings.maintenance_lead, cx.wall)
    }
}
