//! The ledger of one agent: the only place where its resources are booked.
//!
//! **Invariant:** free + offered + used = total. The exception is an agent that reports more tasks than it has resources
//! for: nothing on it is free. A booking that fails changes nothing.
//!
//! Shared volumes are never booked as offered or used. They stay free, and so go out with every offer to their role.

use model::{Conversion, Resources};

/// A booking that contradicts the ledger.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Unbalanced {
    /// There is no ledger for the agent.
    #[error("the agent is unknown")]
    UnknownAgent,
    /// Resources are not where the booking takes them from.
    #[error("`{wanted}` is not part of `{booked}`")]
    Missing {
        /// What was to be moved.
        wanted: Resources,
        /// What is there.
        booked: Resources,
    },
    /// Something that exists once, such as a port, would be held twice.
    #[error("`{wanted}` overlaps with `{booked}`")]
    Overlap {
        /// What was to be added.
        wanted: Resources,
        /// What is there.
        booked: Resources,
    },
}

/// The resources of one agent. Only the allocator can change them; a copy costs O(1).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ledger {
    total: Resources,
    free: Resources,
    offered: Resources,
    used: Resources,
}

impl Ledger {
    /// The ledger of an agent whose resources are all free.
    pub fn new(total: Resources) -> Self {
        let (free, none) = (total.clone(), Resources::new());
        Self { total, free, offered: none.clone(), used: none }
    }

    /// All that the agent has.
    pub const fn total(&self) -> &Resources {
        &self.total
    }

    /// What is neither offered nor used.
    pub const fn free(&self) -> &Resources {
        &self.free
    }

    /// What is offered to frameworks.
    pub const fn offered(&self) -> &Resources {
        &self.offered
    }

    /// What tasks and executors use.
    pub const fn used(&self) -> &Resources {
        &self.used
    }

    /// What would be free if every offer were rescinded; nothing on an overcommitted agent.
    pub fn unused(&self) -> Resources {
        self.total.checked_sub(&self.used).unwrap_or_default()
    }

    pub(crate) fn set_total(&mut self, total: Resources) {
        self.total = total;
        self.recompute_free();
    }

    /// From free to offered.
    pub(crate) fn offer(&mut self, part: &Resources) -> Result<(), Unbalanced> {
        (self.free, self.offered) = (minus(&self.free, part)?, plus(&self.offered, part)?);
        Ok(())
    }

    /// From offered to free.
    pub(crate) fn take_back(&mut self, part: &Resources) -> Result<(), Unbalanced> {
        self.offered = minus(&self.offered, part)?;
        self.recompute_free();
        Ok(())
    }

    /// From offered to used.
    pub(crate) fn launch(&mut self, part: &Resources) -> Result<(), Unbalanced> {
        (self.offered, self.used) = (minus(&self.offered, part)?, plus(&self.used, part)?);
        Ok(())
    }

    /// To used, whether or not that much is free.
    pub(crate) fn adopt(&mut self, part: &Resources) -> Result<(), Unbalanced> {
        self.used = plus(&self.used, part)?;
        self.recompute_free();
        Ok(())
    }

    /// From used to free.
    pub(crate) fn end(&mut self, part: &Resources) -> Result<(), Unbalanced> {
        self.used = minus(&self.used, part)?;
        self.recompute_free();
        Ok(())
    }

    /// Converts offered resources, which stay offered.
    pub(crate) fn convert(&mut self, conversion: &Conversion) -> Result<(), Unbalanced> {
        let total = plus(&minus(&self.total, conversion.consumed())?, conversion.converted())?;
        self.offered = converted(&self.offered, conversion)?;
        self.set_total(total);
        Ok(())
    }

    fn recompute_free(&mut self) {
        self.free = self.unused().checked_sub(&self.offered).unwrap_or_default();
    }
}

pub(crate) fn converted(
    held: &Resources,
    conversion: &Conversion,
) -> Result<Resources, Unbalanced> {
    plus(&minus(held, &conversion.consumed().exclusive())?, &conversion.converted().exclusive())
}

pub(crate) fn plus(booked: &Resources, wanted: &Resources) -> Result<Resources, Unbalanced> {
    let overlap = || Unbalanced::Overlap { wanted: wanted.clone(), booked: booked.clone() };
    booked.checked_add(wanted).ok_or_else(overlap)
}

pub(crate) fn minus(booked: &Resources, wanted: &Resources) -> Result<Resources, Unbalanced> {
    let missing = || Unbalanced::Missing { wanted: wanted.clone(), booked: booked.clone() };
    booked.checked_sub(wanted).ok_or_else(missing)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn resources(text: &str) -> Resources {
        Resources::parse(text).unwrap()
    }

    fn ledger() -> Ledger {
        Ledger::new(resources("cpus:4;mem:100;ports:[1-10]"))
    }

    #[test]
    fn resources_are_taken_only_from_where_they_are_booked() {
        let (mut ledger, one) = (ledger(), resources("cpus:1;ports:[3-3]"));
        assert!(ledger.launch(&one).is_err());
        ledger.offer(&one).unwrap();
        assert!(ledger.offer(&one).is_err() && ledger.end(&one).is_err());
        ledger.launch(&one).unwrap();
        assert!(ledger.take_back(&one).is_err() && ledger.adopt(&one).is_err());
        assert_eq!(ledger.free, resources("cpus:3;mem:100;ports:[1-2,4-10]"));
        ledger.end(&one).unwrap();
        assert_eq!(ledger.free, ledger.total);
    }

    #[test]
    fn an_overcommitted_agent_has_nothing_free_until_it_has_room_again() {
        let mut ledger = ledger();
        ledger.adopt(&resources("cpus:5")).unwrap();
        assert!(ledger.free.is_empty());
        ledger.end(&resources("cpus:1")).unwrap();
        assert_eq!(ledger.free, resources("mem:100;ports:[1-10]"));
        ledger.set_total(resources("cpus:3;mem:9"));
        assert!(ledger.free.is_empty());
        ledger.set_total(resources("cpus:6"));
        assert_eq!(ledger.free, resources("cpus:2"));
    }

    proptest! {
        #[test]
        fn the_parts_add_up_and_a_failed_booking_changes_nothing(
            steps in prop::collection::vec((0usize..4, 0u32..3, 1u64..4), 0..40),
        ) {
            let mut ledger = ledger();
            for (booking, cpus, port) in steps {
                let book = [Ledger::offer, Ledger::take_back, Ledger::launch, Ledger::end][booking];
                let before = ledger.clone();
                if book(&mut ledger, &resources(&format!("cpus:{cpus};ports:[{port}-{port}]"))).is_err() {
                    prop_assert_eq!(&ledger, &before);
                }
                prop_assert_eq!(&plus(&plus(&ledger.free, &ledger.offered)?, &ledger.used)?, &ledger.total);
            }
        }
    }
}
