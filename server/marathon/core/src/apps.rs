//! The part of the scheduler that keeps apps running: their definitions, deployments and instances.
//!
//! Most of its state is in the [`Snapshot`](crate::Snapshot), where readers see it. [`Apps`] has the rest. The logic is in
//! [`handlers`], each of which borrows only what it may change. No handler calls another part: it emits an [`Event`], and
//! reads the little that it needs of the others through [`OtherParts`].

mod conversion;
mod deployments;
mod documents;
mod events;
mod every_agent;
pub(crate) mod handlers;
mod instances;
mod kill_requests;
mod overlapping;
mod placement;
mod reconciling;
pub(crate) mod recovery;
mod scaling;
mod state;
mod timers;
mod view;
mod volume_users;

use std::collections::BTreeMap;

use matching::backoff::Backoffs;
use matching::last_agents::LastAgents;
use matching::launches::Launches;
use model::{AgentId, AppId, InstanceId, Instant};
use overlay::messages::Notice;
use runtime::Part;

pub(crate) use self::events::Event;
pub(crate) use self::placement::launching::Launching;
pub(crate) use self::timers::Timer;
use crate::entropy::Entropy;

/// What the scheduler lends the handlers for a command.
pub(crate) type Context = runtime::Context<Apps>;

/// The state of apps that readers do not see. None of it is stored.
#[derive(Debug)]
pub(crate) struct Apps {
    pub(crate) tracking: Tracking,
    pub(crate) agents: Agents,
    pub(crate) rollouts: deployments::rollouts::Rollouts,
    pub(crate) entropy: Entropy,
}

/// The work in progress on instances and their tasks.
#[derive(Debug, Default)]
pub(crate) struct Tracking {
    pub(crate) pending: instances::pending::Pending,
    pub(crate) launches: Launches,
    pub(crate) machine_ports: placement::machine_ports::MachinePorts,
    pub(crate) kills: instances::kills::PendingKills,
    tallies: BTreeMap<AppId, instances::Tally>,
    backoffs: Backoffs,
    drains: instances::draining::Drains,
    probes: instances::probing::Probes,
    reconciliation: instances::reconciliation::Reconciliation,
}

/// What draws instances to an agent, or away from it.
#[derive(Debug, Default)]
pub(crate) struct Agents {
    pub(crate) moves: placement::rebalancing::Moves,
    vacating: placement::vacating::Vacating,
    following: every_agent::Following,
    replaced_early: placement::lost_machines::ReplacedEarly,
    last_agents: BTreeMap<AppId, LastAgents>,
}

/// What apps need to know of volumes and the network, beyond their snapshots.
pub(crate) trait OtherParts {
    /// Whether `app` has endpoints in the cluster's network.
    fn is_published(&self, app: &AppId) -> bool;
    /// In how many roles there may be volumes.
    fn volume_role_count(&self) -> usize;
    /// Whether a snapshot of its volumes has paused `instance` since `time`.
    fn was_paused_since(&self, instance: &InstanceId, time: Instant) -> bool;
    /// Whether the masters have been restored, and the agents have yet to report their disks.
    fn is_resyncing(&self) -> bool;
    /// The apps that use a named volume on `agent`.
    fn users_at(&self, agent: &AgentId) -> Vec<AppId>;
    /// Each app whose data is being moved, with the agent that the data leaves.
    fn moving_volumes(&self) -> Vec<(&AppId, &AgentId)>;
}

impl Part for Apps {
    type Timer = Timer;
    type Message = Notice;
    type Event = Event;
}

impl Apps {
    pub(crate) fn new(seed: u128) -> Self {
        Self {
            tracking: Tracking::default(),
            agents: Agents::default(),
            rollouts: Default::default(),
            entropy: Entropy::new(seed),
        }
    }
}

#[cfg(test)]
mod tests;
