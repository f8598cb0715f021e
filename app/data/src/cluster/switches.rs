//! Operator settings shown in the cluster console: agent drains, maintenance windows and role weights.

use serde::{Deserialize, Serialize};

use super::Amount;

/// An agent's deactivation, drain and maintenance settings.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentSwitches {
    /// Whether the agent is deactivated, draining or drained.
    pub is_deactivated: bool,
    /// The drain in progress, if any.
    pub drain: Option<RunningDrain>,
    /// The machine that the agent runs on.
    pub machine: MachineName,
    /// The maintenance window of the agent's machine.
    pub window: Option<Period>,
}

/// A drain that has not finished.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunningDrain {
    /// The time at which the master kills any remaining tasks.
    pub deadline_ms: u64,
    /// Upper limit on each task's kill grace period.
    pub max_grace_ms: Option<u64>,
    /// Whether the agent is marked gone afterwards.
    pub mark_gone: bool,
}

/// The start and end of a maintenance window.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Period {
    /// When it starts.
    pub start_ms: u64,
    /// When it ends; `None` means until further notice.
    pub end_ms: Option<u64>,
}

/// Identifies a machine. An agent belongs to the machine only if both its host name and its IP address match.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MachineName {
    /// The host name in lower case; may be empty.
    pub hostname: String,
    /// The IP address; may be empty.
    pub ip: String,
}

impl MachineName {
    /// Encodes the machine as `hostname@ip`, for use as a form value or URL parameter.
    pub fn key(&self) -> String {
        format!("{}@{}", self.hostname, self.ip)
    }

    /// Reverses [`Self::key`].
    pub fn from_key(key: &str) -> Option<Self> {
        let (hostname, ip) = key.rsplit_once('@')?;
        Some(Self { hostname: hostname.to_owned(), ip: ip.to_owned() })
    }

    /// The host name, or the address if there is none.
    pub fn label(&self) -> &str {
        if self.hostname.is_empty() { &self.ip } else { &self.hostname }
    }
}

/// A machine in the maintenance schedule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MachineRow {
    /// Its host name and address.
    pub name: MachineName,
    /// The machine's maintenance window.
    pub window: Period,
    /// Whether an operator has marked the machine as down.
    pub is_down: bool,
    /// Ids of the registered agents on this machine.
    pub agents: Vec<String>,
    /// Number of tasks on these agents.
    pub tasks: u64,
    /// The frameworks that have been asked to vacate the machine. A framework is listed once per agent.
    pub answers: Vec<FrameworkAnswer>,
}

/// A framework's answer to an inverse offer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FrameworkAnswer {
    /// Name of the framework.
    pub framework: String,
    /// Whether the framework accepted the inverse offer; `None` until it responds.
    pub is_accepted: Option<bool>,
}

/// `GET /ui/api/v1/maintenance?q=`: the machines whose host name or address contains `q`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MaintenancePlan {
    /// Machines with scheduled maintenance, earliest window first.
    pub scheduled: Vec<MachineRow>,
    /// The first 200 machines that have a registered agent but no scheduled maintenance.
    pub unscheduled: Vec<MachineName>,
    /// Whether `unscheduled` was truncated.
    pub has_more: bool,
    /// The minimum time between marking one agent unreachable and marking the next. Comes from
    /// `--agent_removal_rate_limit`.
    pub removal_interval_ms: Option<u64>,
}

/// A role. Its resources include those of its sub-roles.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct RoleRow {
    /// Its full name.
    pub name: String,
    /// The role's weight, 1 by default.
    pub weight: f64,
    /// Whether `--roles` permits this role, so that frameworks may use it and it may be given a weight.
    pub is_allowed: bool,
    /// Names of the frameworks that are subscribed to it.
    pub frameworks: Vec<String>,
    /// Resources used by its tasks.
    pub allocated: Amount,
    /// The role's dominant share: the largest fraction that the role uses of any one resource in the cluster, from 0 to
    /// 1.
    pub max_share: f64,
}

/// `GET /ui/api/v1/roles`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct RoleList {
    /// Sorted by name.
    pub rows: Vec<RoleRow>,
    /// Resources of all agents.
    pub total: Amount,
    /// Whether `--roles` is set.
    pub is_restricted: bool,
    /// From `--offer_timeout`.
    pub offer_timeout_ms: Option<u64>,
}
