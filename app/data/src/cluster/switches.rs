//! Operator settings shown in the cluster console: agent drains, maintenance windows and role weights.

use serde::{Deserialize, Serialize};

use super::Amount;
use crate::list::{ListQuery, PageNumbers};
use crate::params::QueryBuilder;
use crate::{Params, Read, ReadUrl, Zone};

/// A day in milliseconds.
pub const DAY: u64 = 86_400_000;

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

impl Period {
    /// Whether the window is shown on a day since the Unix epoch. One that ends at midnight is not shown on the next.
    pub fn covers_day(self, day: u64, zone: Zone) -> bool {
        let first = zone.local(self.start_ms) / DAY;
        first == day
            || (first < day
                && self.end_ms.is_none_or(|end| zone.local(end) > day.saturating_mul(DAY)))
    }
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

    /// The address, unless it is the label.
    pub fn detail(&self) -> &str {
        if self.label() == self.ip { "" } else { &self.ip }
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

/// A request for the maintenance schedule.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MaintenanceQuery {
    /// Filter and page of the machines. Without `page` and `size`, all are listed.
    pub list: ListQuery,
    /// The first of the 31 days of a calendar, counted from the Unix epoch.
    pub from: Option<u64>,
    /// The zone whose days those are.
    pub zone: Zone,
    /// The key of a machine whose window is to be listed in full.
    pub subject: String,
}

impl MaintenanceQuery {
    /// Parses a query string.
    pub fn from_query(query: &str) -> Self {
        let params = Params::parse(query);
        Self {
            list: ListQuery::from_query(query, ""),
            from: params.get("from").and_then(|day| day.parse().ok()),
            zone: params.get("zone").and_then(Zone::parse).unwrap_or_default(),
            subject: params.text("subject"),
        }
    }
}

impl Read for MaintenanceQuery {
    const PATH: &str = "/ui/api/v1/maintenance";
    type Answer = MaintenancePlan;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self::from_query(url.query))
    }

    fn to_query(&self) -> String {
        let query =
            QueryBuilder::new().append(&self.list.to_query("")).with("subject", &self.subject);
        let Some(day) = self.from else { return query.finish() };
        query
            .with("from", &day.to_string())
            .with("zone", &self.zone.minutes_east().to_string())
            .finish()
    }
}

/// The windows of one day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CalendarDay {
    /// The day, counted from the Unix epoch.
    pub day: u64,
    /// The first windows, each with its first machine and the number of its other machines.
    pub windows: Vec<(Period, MachineName, usize)>,
    /// Number of further windows.
    pub more: usize,
}

/// `GET /ui/api/v1/maintenance?q=`: the machines whose host name or address contains `q`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MaintenancePlan {
    /// Machines with scheduled maintenance, earliest window first.
    pub scheduled: Vec<MachineRow>,
    /// Position of `scheduled` among all matching machines.
    #[serde(default)]
    pub numbers: PageNumbers,
    /// The requested days that have windows.
    #[serde(default)]
    pub calendar: Vec<CalendarDay>,
    /// The query's `subject`.
    #[serde(default)]
    pub subject: String,
    /// The machines that have the same window as `subject`, on whichever page.
    #[serde(default)]
    pub same_window: Vec<MachineRow>,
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

/// What one role has reserved on one agent.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Reserved {
    /// The role.
    pub role: String,
    /// The resources, including its volumes.
    pub amount: Amount,
    /// How many persistent volumes it has there.
    pub volumes: usize,
}

/// One resource for which a role has a quota or reservations. Memory and disk are in MiB.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct QuotaRow {
    /// The role.
    pub role: String,
    /// The name of the resource, such as `cpus`.
    pub resource: String,
    /// What the role uses or has reserved.
    pub consumed: f64,
    /// What it has reserved.
    pub reserved: Option<f64>,
    /// What is kept free for it.
    pub guarantee: Option<f64>,
    /// The most that it gets.
    pub limit: Option<f64>,
}

/// `GET /ui/api/v1/roles`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct RoleList {
    /// Sorted by name.
    pub rows: Vec<RoleRow>,
    /// Sorted by role and resource.
    #[serde(default)]
    pub quotas: Vec<QuotaRow>,
    /// The role that the query's `subject` names, on whichever page.
    #[serde(default)]
    pub subject: Option<RoleRow>,
    /// Its quota and reservations.
    #[serde(default)]
    pub subject_quotas: Vec<QuotaRow>,
    /// Which of the roles these are.
    #[serde(default)]
    pub numbers: PageNumbers,
    /// From `--roles`.
    #[serde(default)]
    pub allowed: Vec<String>,
    /// Resources of all agents.
    pub total: Amount,
    /// Whether `--roles` is set.
    pub is_restricted: bool,
    /// From `--offer_timeout`.
    pub offer_timeout_ms: Option<u64>,
}
