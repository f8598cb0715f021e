//! Per-framework minimum offer sizes, which override the general minimum and may be smaller or larger.

use std::collections::BTreeMap;

use model::{FrameworkId, Resources, Role};

use crate::accounts::Share;
use crate::allocator::Allocator;
use crate::minimum::MinimumAllocatable;

#[derive(Debug, Default)]
pub(super) struct Minimums(BTreeMap<FrameworkId, BTreeMap<Role, MinimumAllocatable>>);

impl Minimums {
    pub(super) fn of(&self, share: &Share) -> Option<&MinimumAllocatable> {
        self.0.get(&share.framework)?.get(&share.role)
    }

    /// Whether `free` might be large enough to offer. If any framework has its own minimum, this returns true for every
    /// non-empty amount. Comparing with each framework's minimum would be more precise, but would not run in constant
    /// time.
    pub(super) fn may_be_met(&self, general: &MinimumAllocatable, free: &Resources) -> bool {
        if self.0.is_empty() { general.is_met_by(free) } else { !free.is_empty() }
    }
}

impl Allocator {
    /// Sets the framework's minimum offer sizes. Call [`Self::set_framework`] afterwards, so that all agents are
    /// reconsidered for the framework.
    pub fn set_minimums(&mut self, id: &FrameworkId, minimums: BTreeMap<Role, MinimumAllocatable>) {
        if minimums.is_empty() {
            self.minimums.0.remove(id);
            return;
        }
        let is_first = self.minimums.0.is_empty();
        self.minimums.0.insert(id.clone(), minimums);
        if is_first {
            // Until now no framework had its own minimum, so agents with fewer free resources than the general minimum
            // were left out of the queue. The new minimum may be lower than the general one, so requeue all agents.
            for agent in self.by_agent.values().copied().collect::<Vec<_>>() {
                self.enqueue(agent);
            }
        }
    }
}
