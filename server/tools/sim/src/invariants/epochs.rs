//! An agent never follows a master whose epoch is lower than that of a master it has followed before.

use std::collections::BTreeMap;

use model::Epoch;

use crate::world::World;

/// The epochs of all masters, and the highest epoch that each agent has followed.
#[derive(Debug, Default)]
pub(crate) struct Epochs {
    by_master: BTreeMap<String, Epoch>,
    followed: BTreeMap<usize, Epoch>,
}

impl Epochs {
    /// Records the epoch of a newly elected master.
    pub(crate) fn elected(&mut self, master: &str, epoch: Epoch) {
        self.by_master.insert(master.to_owned(), epoch);
    }
}

impl World {
    /// Checks that the agent has not switched to a master with a lower epoch. Runs after each turn of the agent.
    pub(crate) fn check_agent(&mut self, machine: usize) {
        let Some(agent) = &self.machines[machine].agent else { return };
        let snapshot = agent.driver.pipeline.core().snapshot();
        let master = snapshot.master.as_ref().filter(|_| snapshot.is_registered);
        let epochs = &mut self.check.epochs;
        let Some(epoch) = master.and_then(|master| epochs.by_master.get(&master.id)).copied()
        else {
            return;
        };
        let highest = epochs.followed.entry(machine).or_insert(epoch);
        if epoch < *highest {
            let (epoch, highest) = (epoch.0, highest.0);
            let found = format!("agent {machine} follows epoch {epoch:#x} after {highest:#x}");
            return self.fail("epochs", found);
        }
        *highest = epoch;
    }
}
