//! Switches: changes that operators make to weights, quotas, agents and maintenance.
//!
//! Each change is fully validated and stored before the reply is sent. A refused change has no effect.

mod drain;
mod inverse_offers;
mod machines;
mod maintenance;
mod quota;
mod refusal;
#[cfg(test)]
pub(crate) mod tests;
mod weights;

use std::sync::Arc;

use allocator::{Quota, Weight};
use imbl::OrdMap;
use model::{AgentId, RequestId, Role};
use proto::mesos::v1::maintenance::{Schedule, Window};
use proto::mesos::v1::master::call::UpdateQuota;
use proto::mesos::v1::quota::QuotaRequest;
use proto::mesos::v1::{DrainConfig, MachineId, WeightInfo};

use crate::effect::{Refusal, Reply};
use crate::master::Master;
use crate::operations::OperatorOperation;

pub use drain::Drain;
pub(crate) use inverse_offers::InverseOfferNotices;
pub use inverse_offers::{InverseOffer, InverseOfferAnswer};
pub use machines::{Machine, Maintenance};
pub use refusal::InvalidSwitch;

/// A change that an operator asks for. The core validates it.
#[derive(Debug, Clone, PartialEq)]
pub enum Switch {
    /// Sets the weights of these roles; other roles keep theirs.
    UpdateWeights(Vec<WeightInfo>),
    /// Replaces the quotas of these roles. An empty quota is none.
    UpdateQuota(UpdateQuota),
    /// Gives a role that has no quota a guarantee, and a limit of the same size.
    SetQuota(QuotaRequest),
    /// Removes the quota of this role.
    RemoveQuota(String),
    /// Changes an agent's reservations or volumes. The agent stores that.
    Convert(Box<OperatorOperation>),
    /// Declares that an agent will never come back.
    MarkGone(AgentId),
    /// Stops offering an agent's resources. Its tasks keep running.
    Deactivate(AgentId),
    /// Resumes offering the resources of a deactivated or drained agent.
    Reactivate(AgentId),
    /// Stops offering an agent's resources and ends its tasks.
    Drain(AgentId, DrainConfig),
    /// Ends a drain, whether or not it has finished, and resumes offering the agent's resources. Kills that have
    /// already been sent still take effect.
    CancelDrain(AgentId),
    /// Replaces the maintenance schedule.
    UpdateSchedule(Schedule),
    /// Adds a maintenance window. Unlike replacing the schedule, this cannot overwrite another operator's change.
    AddWindow(Window),
    /// Removes machines from the maintenance schedule, provided that they are not down.
    CancelMaintenance(Vec<MachineId>),
    /// Shuts down the agents on these machines and stops them from registering again. The machines must be in the
    /// maintenance schedule.
    MachinesDown(Vec<MachineId>),
    /// Lets agents of these machines register again, and removes the machines from the schedule.
    MachinesUp(Vec<MachineId>),
}

/// The operator settings. All are durable, and cloning them costs O(1).
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Switches {
    /// Weights that have been set; all other roles have weight 1.
    pub weights: OrdMap<Role, Weight>,
    /// The quotas of top-level roles.
    pub quotas: OrdMap<Role, Quota>,
    /// The deactivated agents. For an agent that is also being drained, the value describes the drain. These agents may
    /// be registered, recovered or unreachable.
    pub deactivated: OrdMap<AgentId, Option<Drain>>,
    /// The maintenance schedule and the machines that are down.
    pub maintenance: Arc<Maintenance>,
}

impl Switches {
    /// Returns the weight of a role.
    pub fn weight(&self, role: &Role) -> f64 {
        self.weights.get(role).copied().unwrap_or_default().to_f64()
    }

    /// Returns the weights that have been set, sorted by role.
    pub fn weight_infos(&self) -> Vec<WeightInfo> {
        let info = |(role, weight): (&Role, &Weight)| WeightInfo {
            weight: weight.to_f64(),
            role: Some(role.to_string()),
        };
        self.weights.iter().map(info).collect()
    }

    /// Whether an agent is deactivated, draining or drained.
    pub fn is_deactivated(&self, agent: &AgentId) -> bool {
        self.deactivated.contains_key(agent)
    }

    /// Returns the agent's drain state, or `None` if the agent is neither draining nor drained.
    pub fn drain(&self, agent: &AgentId) -> Option<Drain> {
        *self.deactivated.get(agent)?
    }
}

impl Master {
    /// Applies an operator's change and replies.
    pub(crate) fn switch(&mut self, request: RequestId, switch: Switch) {
        let outcome = match switch {
            Switch::UpdateWeights(weights) => self.update_weights(&weights),
            Switch::UpdateQuota(update) => {
                self.update_quotas(&update.quota_configs, update.force())
            }
            Switch::SetQuota(quota) => self.set_quota(&quota),
            Switch::RemoveQuota(role) => self.remove_quota(&role),
            Switch::Convert(change) => {
                if let Err(problem) = self.convert_unused(request, &change) {
                    self.refuse(request, Refusal::Operation(problem));
                }
                return;
            }
            Switch::MarkGone(agent) => self.mark_gone(&agent),
            Switch::Deactivate(agent) => self.deactivate(&agent),
            Switch::Reactivate(agent) => self.reactivate(&agent),
            Switch::Drain(agent, config) => self.drain(&agent, &config),
            Switch::CancelDrain(agent) => self.cancel_drain(&agent),
            Switch::UpdateSchedule(schedule) => self.update_schedule(schedule),
            Switch::AddWindow(window) => self.add_window(window),
            Switch::CancelMaintenance(machines) => self.cancel_maintenance(&machines),
            Switch::MachinesDown(machines) => self.machines_down(&machines),
            Switch::MachinesUp(machines) => self.machines_up(&machines),
        };
        // Review the affected agents before replying. The review may cause writes, and a reply is held back until all
        // earlier writes are durable.
        self.review_agents();
        match outcome {
            Ok(()) => self.reply(request, Reply::Done),
            Err(problem) => self.refuse(request, Refusal::Switch(problem)),
        }
    }

    /// For each agent affected by the current command, advances its drain, and updates its inverse offers and the roster.
    pub(crate) fn review_agents(&mut self) {
        while let Some(agent) = self.to_review.pop_first() {
            self.finish_drain(&agent);
            self.update_inverse_offers(&agent);
            if self.review_standing(&agent) && self.live_tasks_on(&agent).next().is_some() {
                self.resume_drain(&agent);
            }
        }
        self.send_roster_changes();
    }

    /// Handles a change to an agent. If the change may affect a drain or maintenance, queues the agent for
    /// `review_agents`.
    pub(crate) fn review_later(&mut self, agent: &AgentId) {
        if self.switches.is_deactivated(agent) || self.notices.windows.contains_key(agent) {
            self.to_review.insert(agent.clone());
        }
    }

    /// Like [`Self::review_later`], for all agents.
    pub(crate) fn review_all_later(&mut self) {
        let agents = self.switches.deactivated.keys().chain(self.notices.windows.keys());
        self.to_review.extend(agents.cloned());
    }
}
