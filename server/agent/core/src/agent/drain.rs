//! Agent-side draining. On the agent, a drain only caps the kill grace period; the master decides which tasks to kill
//! and when.
//!
//! A drain is not journalled, because the master resends the drain settings after every registration.

use std::time::Duration;

use model::Instant;
use proto::link::UpdateDrain;

use crate::Agent;
use crate::effect::Effect;

impl Agent {
    /// Starts, changes or ends the draining of this agent. If the drain sets a maximum grace period, that maximum also
    /// applies to tasks that are already being killed.
    pub(super) fn update_drain(&mut self, now: Instant, update: UpdateDrain) -> Vec<Effect> {
        self.drain = update;
        let stops: Vec<_> =
            self.executors.values().filter_map(|it| Some((it.name.clone(), it.stop?))).collect();
        stops.into_iter().flat_map(|(name, grace)| self.stop_own_task(now, &name, grace)).collect()
    }

    pub(super) fn limit_grace(&self, grace: Duration) -> Duration {
        let limit = self.drain.config.as_ref().and_then(|config| config.max_grace_period);
        let limit = limit.and_then(|limit| u64::try_from(limit.nanoseconds).ok());
        limit.map_or(grace, |limit| grace.min(Duration::from_nanos(limit)))
    }
}
