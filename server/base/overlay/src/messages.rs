//! What Marathon and an agent say to each other about the network.
//!
//! The messages travel as those between a framework and an executor do, so any of them may be lost.

use std::net::SocketAddr;

use model::probe::{Outcome, ProbeId, ProbeRequest};
use serde::{Deserialize, Serialize};

use crate::encryption::Tunnel;
use crate::feed::{Position, Update};
use crate::refusals::Refusal;
use crate::settings::{Revisions, Settings};

/// From Marathon to an agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Notice {
    /// Asks for a [`Report::Here`].
    RollCall,
    /// Asks for a [`Report::PortsTried`], whether or not the agent follows the map.
    TryPorts(crate::ports::Question),
    /// Answers one, as soon as there is news.
    Update(Update),
    /// Answers one with the reason why the agent gets no subnet.
    Refused(String),
    /// Has the agent check a container in Marathon's place. The number tells leaders apart.
    Probe(u64, ProbeRequest),
    /// Has it join the network without a container, so that balancers reach its ports by WireGuard.
    Invite,
    /// Asks for a [`Report::Settings`].
    SendSettings,
    /// Asks for a [`Report::CanEncrypt`], whether or not the agent follows the map.
    Survey,
}

/// From an agent to Marathon.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Report {
    /// Where the agent is, and how far it has got if it follows the map.
    Here(SocketAddr, Option<Progress>),
    /// Answers [`Notice::TryPorts`].
    PortsTried(crate::ports::Answer),
    /// Answers [`Notice::Probe`].
    Probed(u64, ProbeId, Outcome),
    /// What the agent has refused since its last such report.
    Refusals(Vec<Refusal>),
    /// Those of its map, which are later than Marathon's.
    Settings(Settings),
    /// Answers [`Notice::Survey`], if the machine has the kernel's WireGuard and the programs for it.
    CanEncrypt,
}

/// What an agent has made of the map.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// How much of it the agent has dealt with.
    pub position: Option<Position>,
    /// How that went.
    pub condition: Condition,
    /// Always true. Masters of 0.32.0 send no zones to an agent that does not say so.
    #[serde(default)]
    pub knows_zones: bool,
    /// `None` from an agent that is too old to read the map.
    #[serde(default)]
    pub tunnel: Option<Tunnel>,
    /// Those of the settings in its map.
    #[serde(default)]
    pub revisions: Revisions,
    /// Whether its rules lead from its alias to its ports. Those of 0.32.0 do not.
    #[serde(default)]
    pub has_alias: bool,
}

/// Whether the network works on a machine.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    /// It does.
    #[default]
    Working,
    /// It does, with this flaw.
    Impaired(String),
    /// It does not, for this reason.
    Broken(String),
}

impl Condition {
    /// Why no container can be attached.
    pub fn failure(&self) -> Option<&str> {
        if let Self::Broken(reason) = self { Some(reason) } else { None }
    }

    /// The flaw or the failure.
    pub fn problem(&self) -> Option<&str> {
        if let Self::Impaired(flaw) = self { Some(flaw) } else { self.failure() }
    }
}
