//! Applies the maintenance schedule to agents. A maintenance window only notifies frameworks; a machine does not go
//! down until an operator brings it down.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::AgentId;
use proto::mesos::v1 as pb;
use proto::mesos::v1::MachineId;
use proto::mesos::v1::allocator::InverseOfferStatus;
use proto::mesos::v1::allocator::inverse_offer_status::Status;
use proto::mesos::v1::maintenance::cluster_status::DrainingMachine;
use proto::mesos::v1::maintenance::{ClusterStatus, Schedule, Window};

use crate::effect::Effect;
use crate::master::Master;
use crate::record::SwitchRecord;
use crate::snapshot::Snapshot;
use crate::switches::{InvalidSwitch, Machine, Maintenance};
use crate::update::time_info;

impl Master {
    pub(super) fn update_schedule(&mut self, schedule: Schedule) -> Result<(), InvalidSwitch> {
        let down = self.switches.maintenance.down().clone();
        self.set_maintenance(Maintenance::new(schedule, down)?);
        Ok(())
    }

    pub(super) fn add_window(&mut self, window: Window) -> Result<(), InvalidSwitch> {
        let mut schedule = self.switches.maintenance.schedule().clone();
        schedule.windows.push(window);
        self.update_schedule(schedule)
    }

    pub(super) fn cancel_maintenance(&mut self, ids: &[MachineId]) -> Result<(), InvalidSwitch> {
        self.set_maintenance(self.switches.maintenance.without(ids)?);
        Ok(())
    }

    pub(super) fn machines_down(&mut self, ids: &[MachineId]) -> Result<(), InvalidSwitch> {
        self.set_maintenance(self.switches.maintenance.with_down(ids)?);
        Ok(())
    }

    pub(super) fn machines_up(&mut self, ids: &[MachineId]) -> Result<(), InvalidSwitch> {
        self.set_maintenance(self.switches.maintenance.with_up(ids)?);
        Ok(())
    }

    fn set_maintenance(&mut self, maintenance: Maintenance) {
        self.switches.maintenance = Arc::new(maintenance);
        let record = SwitchRecord::Maintenance(Arc::clone(&self.switches.maintenance));
        self.effects.push(Effect::Persist(record.put()));
        let agents = self.agents.registered.clone();
        for (id, agent) in &agents {
            if self.switches.maintenance.down().contains(&Machine::of(&agent.description)) {
                let cause = "Operator initiated 'Machine DOWN'";
                self.shut_down_agent(id, cause);
                self.remove_agent(id, cause);
            } else {
                self.track_window(id);
            }
        }
    }

    /// Updates a registered agent's maintenance window. If the window has changed, the agent's offers are rescinded and
    /// its resources are offered again, regardless of existing filters.
    pub(crate) fn track_window(&mut self, id: &AgentId) {
        let Some(agent) = self.agents.get(id).cloned() else { return };
        let window = self.switches.maintenance.window_of(&agent.description);
        let old = match window {
            Some(window) => self.notices.windows.insert(id.clone(), window),
            None => self.notices.windows.remove(id),
        };
        if old != window {
            self.rescind_agents_offers(id);
            self.set_total(id, agent.ledger.total().clone());
            self.to_review.insert(id.clone());
        }
    }
}

impl Snapshot {
    /// Returns the machines that are down, and the machines that are scheduled for maintenance but are not down. Each
    /// machine in the second list comes with the frameworks' responses to the inverse offers for that machine.
    pub fn maintenance_status(&self) -> ClusterStatus {
        let mut statuses: BTreeMap<Machine, Vec<InverseOfferStatus>> = BTreeMap::new();
        for ((agent, framework), answer) in &self.inverse_offer_answers {
            let Some(agent) = self.agents.get(agent) else { continue };
            let status = if answer.is_accepted { Status::Accept } else { Status::Decline };
            statuses.entry(Machine::of(&agent.description)).or_default().push(InverseOfferStatus {
                status: status.into(),
                framework_id: pb::FrameworkId { value: framework.to_string() },
                timestamp: time_info(answer.at),
            });
        }
        let (windows, down) =
            (self.switches.maintenance.windows(), self.switches.maintenance.down());
        let draining = windows.keys().filter(|machine| !down.contains(*machine));
        let draining = draining.map(|machine| DrainingMachine {
            id: machine.id(),
            statuses: statuses.remove(machine).unwrap_or_default(),
        });
        ClusterStatus {
            draining_machines: draining.collect(),
            down_machines: down.iter().map(Machine::id).collect(),
        }
    }
}
