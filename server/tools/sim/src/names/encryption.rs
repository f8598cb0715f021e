//! An operator switches the network's encryption on and off, whatever else happens.
//!
//! No machine with a running container may be more than one stage from the map, or its neighbours could not hear it.

use model::RequestId;
use overlay::Map;
use overlay::encryption::{Stage, Tunnel};
use overlay::messages::Condition;

use crate::world::{Violation, World};

impl World {
    pub(super) fn vary_encryption(&mut self, node: usize) {
        if self.check.names.is_some() && !self.nodes[node].disk.is_full && self.random.percent(15) {
            let (request, is_encrypted) = (RequestId(u64::MAX), self.random.percent(70));
            self.enqueue_for_marathon(
                node,
                marathon_core::Command::Encrypt { request, is_encrypted },
            );
        }
    }

    /// What a set-up that has ended in `condition` reports.
    pub(super) fn tunnel_of(&mut self, machine: usize, condition: &Condition) -> Tunnel {
        let it = &self.machines[machine];
        let stage =
            it.kernel.as_ref().map(|it| it.map.stage()).filter(|_| condition.failure().is_none());
        let key = format!("{machine:021}{:021}A=", it.installs).try_into().ok();
        let is_proven = self.faults.is_over || self.random.percent(80);
        Tunnel { stage, key: key.filter(|_| stage > Some(Stage::Plain)), is_proven }
    }

    /// Looks at the state that Marathon has just published.
    pub(crate) fn check_stages(&mut self, node: usize) {
        let Some(marathon) =
            self.nodes[node].marathon.as_ref().filter(|_| self.check.names.is_some())
        else {
            return;
        };
        let (map, stage) =
            (&marathon.published.network.map, marathon.published.network.encryption.stage);
        let is_near = |it: Stage| {
            it == stage || [true, false].into_iter().any(|way| it.towards(way) == Some(stage))
        };
        let far = (0..self.machines.len()).find_map(|machine| {
            let kernel = self.machines[machine].kernel.as_ref();
            // Restored masters send nothing to a machine that is ahead of them.
            let is_ahead = |it: &Map| it.settings().revisions.is_ahead_of(map.settings().revisions);
            let own = kernel.filter(|it| !is_ahead(&it.map))?.map.stage();
            let is_served =
                self.attached_on(machine).into_iter().any(|it| map.tenant_of(it).is_some());
            (is_served && !is_near(own))
                .then(|| format!("machine {machine} is {own:?}, but the map {stage:?}"))
        });
        self.fail_if(far.map(|found| Violation { invariant: "stages", found }));
    }
}
