//! In the master's published state, the resources of every agent add up: offered + used + free = total.
//!
//! Source: the invariants in `server/master/core/src/lib.rs`.

use master_core::Snapshot;
use model::Resources;

use crate::world::World;

fn sum<'a>(mut all: impl Iterator<Item = &'a Resources>) -> Option<Resources> {
    all.try_fold(Resources::new(), |sum, more| sum.checked_add(more))
}

impl World {
    /// Checks that every agent's resources add up. Runs after each batch that the master processes.
    pub(crate) fn check_accounting(&mut self, snapshot: &Snapshot) {
        // A refused booking changes nothing, so the sums alone would not show that something was freed twice.
        if let refused @ 1.. = snapshot.counters.refused_bookings {
            return self.fail("accounting", format!("the ledgers refused {refused} bookings"));
        }
        for agent in snapshot.agents.values() {
            let tasks = snapshot.tasks().filter(|t| t.agent == agent.id && !t.state.is_terminal());
            let executors = snapshot.executors_on(agent).map(|executor| &executor.resources);
            let used = sum(tasks.map(|task| &task.resources).chain(executors));
            let offers = snapshot.offers.values().filter(|offer| offer.agent == agent.id);
            let offered = sum(offers.map(|offer| &offer.resources));
            let is_balanced = used.as_ref() == Some(agent.ledger.used())
                && offered.as_ref() == Some(agent.ledger.offered())
                && agent.ledger.used().checked_add(agent.ledger.offered()).is_some_and(|held| {
                    held.checked_add(agent.ledger.free()).as_ref() == Some(agent.ledger.total())
                });
            if !is_balanced {
                let found = format!(
                    "agent {}: total {}, used {}, offered {}; but its tasks and executors use {used:?}, its offers hold {offered:?}",
                    agent.id,
                    agent.ledger.total(),
                    agent.ledger.used(),
                    agent.ledger.offered()
                );
                return self.fail("accounting", found);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    fn balanced() -> (World, Snapshot) {
        let mut world = World::with_one_node();
        while world.nodes[0].master.as_ref().is_none_or(|m| m.published.agents.is_empty()) {
            world.run_until(world.now + std::time::Duration::from_millis(100));
        }
        let snapshot = world.nodes[0].master.as_ref().unwrap().published.clone();
        world.check_accounting(&snapshot);
        assert_eq!(world.violation, None);
        (world, snapshot)
    }

    #[test]
    fn a_refused_booking_is_detected() {
        let (mut world, mut snapshot) = balanced();
        snapshot.counters.refused_bookings = 1;
        world.check_accounting(&snapshot);
        assert_eq!(world.violation.unwrap().invariant, "accounting");
    }

    #[test]
    fn a_wrong_sum_is_detected() {
        let (mut world, mut snapshot) = balanced();
        let offer = master_core::Offer {
            id: "unbooked".into(),
            framework: "F".into(),
            agent: snapshot.agents.keys().next().unwrap().clone(),
            role: model::Role::any(),
            resources: Resources::parse("cpus:0.1").unwrap(),
            created_at: snapshot.elected_at,
        };
        snapshot.offers.insert(offer.id.clone(), Arc::new(offer));
        world.check_accounting(&snapshot);
        assert_eq!(world.violation.unwrap().invariant, "accounting");
    }
}
