//! Invariants that must hold after every simulation step. Each has its own file.

mod accounting;
mod blame;
mod capacity;
mod content;
mod convergence;
pub(crate) mod data;
mod definitions;
pub(crate) mod ephemerals;
mod epochs;
pub(crate) mod expiry;
pub(crate) mod fences;
pub(crate) mod leases;
pub(crate) mod log_matching;
pub(crate) mod reads;
mod resources;
pub(crate) mod session_order;
mod started;
mod terminal;
pub(crate) mod terms;
mod updates;
pub(crate) mod volumes;
pub(crate) mod watch_order;
pub(crate) mod writes;

use coordination::Election;
use marathon_core::Command;

use self::epochs::Epochs;
use self::started::Started;
use self::terminal::Terminal;
use self::updates::Updates;
use crate::copies::Copies;
use crate::residents::Residents;
use crate::world::World;

/// State that the invariants keep between steps.
#[derive(Debug, Default)]
pub(crate) struct Checks {
    pub(crate) content: Option<content::Content>,
    pub(crate) copies: Copies,
    pub(crate) cut_off: blame::CutOff,
    pub(crate) data: Option<data::Data>,
    pub(crate) endings: Option<crate::endings::Endings>,
    pub(crate) epochs: Epochs,
    pub(crate) residents: Option<Residents>,
    pub(crate) has_pods: bool,
    pub(crate) ports: Option<crate::ports::Holders>,
    /// How many instances for every agent have been launched, in a run that has such an app.
    pub(crate) every_agent: Option<usize>,
    pub(crate) losses: Option<crate::losses::Losses>,
    pub(crate) names: Option<crate::names::Addresses>,
    /// The releases that leaders have shown, in a run with a project.
    pub(crate) releases: Option<std::collections::BTreeSet<String>>,
    pub(crate) replicas: Option<crate::replicas::Replicas>,
    pub(crate) runs: Option<crate::schedules::Runs>,
    pub(crate) scalings: Option<crate::autoscale::Scalings>,
    pub(crate) started: Started,
    pub(crate) ties: Option<crate::ties::Ties>,
    pub(crate) terminal: Terminal,
    pub(crate) updates: Updates,
}

impl World {
    /// Whether this node really is the Marathon leader, rather than a deposed leader that has not noticed yet.
    pub(crate) fn truly_leads_marathon(&self, node: usize) -> bool {
        self.nodes[node].candidacy(Election::Marathon).holds_lease()
    }

    /// Runs after Marathon has published a state.
    pub(crate) fn check_marathon(&mut self, node: usize, before: &marathon_core::Snapshot) {
        if self.truly_leads_marathon(node) {
            self.check_apps(node);
            if let (Some(residents), Some(marathon)) =
                (&mut self.check.residents, &self.nodes[node].marathon)
            {
                residents.decided(&marathon.decided(), self.now);
            }
            self.check_blame(node);
            self.check_capacity(node, before);
            self.check_ports(node);
            self.check_one_per_agent(node, before);
            self.check_ties(node);
            self.check_stages(node);
            self.check_losses(node);
            self.check_endings(node);
            self.check_scalings(node);
            self.check_runs(node);
            self.check_project(node);
            self.check_content(node);
        }
    }

    /// Runs before a framework's core receives something from the master.
    pub(crate) fn framework_receives(&mut self, command: &Command) {
        let Command::StatusUpdate(update) = command else { return };
        if let Some(uuid) = &update.uuid {
            let violation = self.check.updates.received(&update.task, uuid);
            self.fail_if(violation);
        }
        if update.state.is_terminal() {
            self.check_ended(update);
        }
    }
}
