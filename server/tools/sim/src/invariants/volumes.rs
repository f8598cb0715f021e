//! Reservations stay with their role, no offer breaks a quota, and a volume exists exactly if its framework was told so.
//! It has one writer, and its data outlasts it by the agent's delay.

use std::collections::BTreeSet;
use std::time::Duration;

use agent_core::holdings::Folder;
use master_core::Snapshot;
use model::{Kind, Scalar};

use crate::batch::volumes::QUOTA;
use crate::world::World;

pub(crate) const REMOVAL_DELAY: Duration = Duration::from_secs(10);

impl World {
    /// Runs after each batch of a master.
    pub(crate) fn check_roles(&mut self, state: &Snapshot) {
        let Some(volumes) = &mut self.batch.volumes else { return };
        let offered = state.offers.values().map(|it| (&it.role, &it.resources));
        let held: Vec<_> =
            offered.chain(state.frameworks.values().flat_map(|it| it.held())).collect();
        if let Some((role, resources)) =
            held.iter().find(|(role, it)| it.allocatable_to(role) != **it)
        {
            return self.fail("reservations", format!("role {role} has got {resources}"));
        }
        let new = state.offers.values().filter(|it| volumes.checked_offers.insert(it.id.clone()));
        let takes_more = new
            .filter(|it| it.role.as_str() == "batch" && it.resources.unreserved().has("disk"))
            .count()
            > 0;
        let unreserved =
            held.iter().filter(|(role, _)| role.as_str() == "batch").map(|(_, it)| it.unreserved());
        let reserved = state.agents.values().map(|it| it.ledger.total().filter(Kind::is_converted));
        let consumed =
            unreserved.chain(reserved).fold(Scalar::ZERO, |sum, it| sum.saturating_add(it.disk()));
        if takes_more
            && !state.switches.quotas.is_empty()
            && (consumed > QUOTA || !state.recovered_agents.is_empty())
        {
            self.fail(
                "quota",
                format!("an offer takes the role to {consumed} of disk, or to an unknown amount"),
            );
        }
    }

    /// Runs after each batch of an agent.
    pub(crate) fn check_volumes(&mut self, machine: usize) {
        let (Some(volumes), Some(agent)) = (&self.batch.volumes, &self.machines[machine].agent)
        else {
            return;
        };
        let state = agent.driver.pipeline.core().snapshot();
        let here = volumes.outcomes.iter().filter(|(_, (agent, _))| {
            state.id.as_ref().is_some_and(|id| id.as_str() == agent.value)
        });
        for (id, &(_, is_created)) in here {
            let exists = state.holdings.folders.keys().any(|(_, volume)| volume.as_str() == id);
            if exists != is_created && (exists || !volumes.destroyed.contains_key(id)) {
                return self.fail(
                    "volumes",
                    format!("volume {id}: reported as created: {is_created}, exists: {exists}"),
                );
            }
        }
        let running =
            self.machines[machine].engine.containers.values().filter(|it| it.is_running());
        let mut mounted = BTreeSet::new();
        if !running.flat_map(|it| &it.spec.volumes).all(|it| mounted.insert(&it.source)) {
            self.fail("volumes", format!("a volume on machine {machine} has two writers"));
        }
    }

    /// Runs when an agent deletes a folder. Across a restart, only the wall clock tells it the time.
    pub(crate) fn check_deletion(&mut self, folder: &Folder) {
        let (now, link) = (self.clocks(), folder.link(""));
        let Some(volumes) = &mut self.batch.volumes else { return };
        volumes.deleted += 1;
        let is_due =
            link.rsplit('/').next().and_then(|id| volumes.destroyed.get(id)).is_some_and(|then| {
                let passed = now.instant.duration_since(then.instant);
                let has_jumped =
                    (now.wall.as_secs_f64() - then.wall.as_secs_f64() - passed.as_secs_f64()).abs()
                        > 0.01;
                has_jumped || passed + Duration::from_millis(1) >= REMOVAL_DELAY
            });
        if !is_due {
            self.fail("volumes", format!("{link} is deleted early"));
        }
    }

    /// Checks that every operation has an acknowledged outcome, and that master and agents agree.
    pub(crate) fn check_operations_settled(&self) -> Result<(), String> {
        let Some(volumes) = &self.batch.volumes else { return Ok(()) };
        if !volumes.open.is_empty() {
            return Err(format!("operations have no outcome: {:?}", volumes.open));
        }
        let master = self
            .leading_master()
            .and_then(|node| self.nodes[node].master.as_ref())
            .ok_or("no master leads")?;
        for agent in self.machines.iter().flat_map(|it| &it.agent) {
            let agent_core::Snapshot { id, holdings, .. } = agent.driver.pipeline.core().snapshot();
            let booked = id
                .and_then(|id| master.published.agents.get(&id))
                .ok_or("an agent is not registered")?;
            let is_idle = booked.operations.is_empty()
                && holdings.operations.is_empty()
                && holdings.kept.is_empty();
            if !is_idle || booked.ledger.total().filter(Kind::is_converted) != holdings.converted {
                return Err(format!(
                    "the master has booked {}, and the agent has {holdings:?}",
                    booked.ledger.total()
                ));
            }
        }
        Ok(())
    }
}
