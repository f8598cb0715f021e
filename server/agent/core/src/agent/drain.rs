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
        let mut effects = Vec::new();
        for name in self.live_names(|_| true) {
            if let Some(grace) = self.live(&name).and_then(|executor| executor.stop) {
                effects.extend(self.stop_own_task(now, &name, grace));
            }
            effects.extend(self.pursue_ending(now, &name));
            for task in self.live_tasks(&name) {
                if let Some(policy) = task.kill.as_ref().filter(|_| self.drain_grace().is_some()) {
                    effects.extend(self.forward_kill(now, &task.key, crate::task::grace(policy)));
                }
            }
        }
        effects
    }

    /// The longest grace period that the drain allows.
    pub(super) fn drain_grace(&self) -> Option<Duration> {
        let limit = self.drain.config.as_ref()?.max_grace_period?;
        u64::try_from(limit.nanoseconds).ok().map(Duration::from_nanos)
    }

    pub(super) fn limit_grace(&self, grace: Duration) -> Duration {
        self.drain_grace().map_or(grace, |limit| grace.min(limit))
    }
}
