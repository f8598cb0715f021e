//! Limits how fast silent agents are marked unreachable, so that a network partition does not make frameworks replace
//! all their tasks at once. If an agent comes back while it is still queued, it is not marked.

use std::collections::BTreeMap;

use model::AgentId;

use crate::command::Timer;
use crate::master::Master;

/// The queue of agents to mark unreachable, in the order in which they timed out.
#[derive(Debug, Default)]
pub(super) struct Removals {
    queue: BTreeMap<u64, AgentId>,
    positions: BTreeMap<AgentId, u64>,
    /// Whether the rate limit is currently blocking removals. If so, a timer fires when the next removal is allowed.
    is_throttled: bool,
}

impl Master {
    /// Marks a registered or recovered agent unreachable, now or when the rate limit allows it.
    pub(super) fn schedule_unreachable(&mut self, id: &AgentId) {
        let removals = &mut self.agents.removals;
        if removals.positions.contains_key(id) {
            return;
        }
        let position = removals.queue.last_key_value().map_or(0, |(last, _)| last + 1);
        removals.queue.insert(position, id.clone());
        removals.positions.insert(id.clone(), position);
        self.counters.slave_unreachable_scheduled += 1;
        if !removals.is_throttled {
            self.remove_next();
        }
    }

    /// Takes an agent out of the queue, because it has come back or has been removed for another reason.
    pub(super) fn cancel_unreachable(&mut self, id: &AgentId) {
        if let Some(position) = self.agents.removals.positions.remove(id) {
            self.agents.removals.queue.remove(&position);
            self.counters.slave_unreachable_canceled += 1;
        }
    }

    /// Called when the rate limit's timer fires. Marks the next agent in the removal queue as unreachable.
    pub(crate) fn removal_due(&mut self) {
        self.agents.removals.is_throttled = false;
        self.remove_next();
        self.answer_waiting_kills();
    }

    fn remove_next(&mut self) {
        let Some((_, id)) = self.agents.removals.queue.pop_first() else { return };
        self.agents.removals.positions.remove(&id);
        self.mark_unreachable(&id);
        if let Some(pause) = self.config.removal_interval {
            self.agents.removals.is_throttled = true;
            self.arm(self.now + pause, Timer::NextRemoval);
        }
    }
}
