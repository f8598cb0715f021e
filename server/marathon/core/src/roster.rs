//! The agents of the cluster as the master lists them, for the apps that run on every agent.

use std::net::IpAddr;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use model::roster::Presence;
use model::{AgentId, Attributes};

use crate::offer::Unavailability;
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

/// The agents that are neither unreachable nor gone.
#[derive(Debug, Clone, Default)]
pub struct Roster {
    /// By id.
    pub agents: OrdMap<AgentId, Agent>,
    /// Whether the master has listed all of them since we last subscribed.
    pub is_complete: bool,
    /// The agents whose machines do not answer. One stays here after it has left the list, since the news of its tasks
    /// may come later.
    pub absent: OrdMap<AgentId, Presence>,
}

impl Roster {
    /// What the machine of an agent calls itself, if that has joined.
    pub fn machine_name(&self, agent: &str) -> Option<String> {
        self.agents.get(agent)?.attributes.get(Attributes::MACHINE).map(ToString::to_string)
    }
}

/// An agent on the roster.
#[derive(Debug, Clone, PartialEq)]
pub struct Agent {
    /// Its host name.
    pub host: Arc<str>,
    /// The address that it announces.
    pub address: Option<IpAddr>,
    /// Whether its machine answers.
    pub presence: Presence,
    /// As in its offers.
    pub attributes: Arc<Attributes>,
    /// Whether it gets no new tasks, as during and after a drain.
    pub is_deactivated: bool,
    /// Whether its drain still waits for tasks that do not leave last.
    pub is_emptying: bool,
    /// Its maintenance window.
    pub unavailability: Option<Unavailability>,
}

/// How far an app that runs on every agent has got.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Coverage {
    /// How many agents should have an instance.
    pub wanted: u32,
    /// Those on which one may be launched now.
    pub vacant: OrdSet<AgentId>,
}

impl Snapshot {
    /// How many instances `spec` would have in the present cluster.
    pub fn instances_for(&self, spec: &RunSpec) -> u32 {
        if !spec.follows_agents() {
            return spec.instances();
        }
        if let Some(app) = self.apps.get(spec.id()).filter(|it| it.definition.spec == *spec) {
            return app.wanted();
        }
        let active = self.roster.agents.values().filter(|it| !it.is_deactivated);
        active.map(|it| u32::from(matching::belongs_on(spec, &it.host, &it.attributes))).sum()
    }
}
