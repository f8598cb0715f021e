//! The list of apps, as returned by `/ui/api/v1/apps` on port 8080.

use serde::{Deserialize, Serialize};
use wire::attention::{Attention, Concern};

use super::cluster::QuotaRow;
use super::deployments::Activity;
use super::list::{ListQuery, Page, PageNumbers, StateCount, escape, query_pairs, unescape};
use super::read::{Read, ReadUrl};
use super::usage::Used;

/// Status of an app in a single word.
///
/// If several apply, the order of precedence is: delayed, waiting, deploying, suspended, running.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AppStatus {
    /// Instances are running.
    Running,
    /// A deployment is changing the app.
    Deploying,
    /// Scaled to 0 instances.
    Suspended,
    /// Without an instance until its next request.
    Asleep,
    /// The instances of a service have exited, and are not started again.
    Ended,
    /// Instances have failed, and the next launch is delayed by the back-off.
    Delayed,
    /// Instances are waiting for a matching offer.
    Waiting,
    /// No instance runs, although one should. The console calls this Down.
    #[default]
    Unscheduled,
}

impl AppStatus {
    /// Every status, in the order shown in the status filter.
    pub const ALL: [Self; 8] = [
        Self::Running,
        Self::Deploying,
        Self::Suspended,
        Self::Delayed,
        Self::Waiting,
        Self::Unscheduled,
        Self::Ended,
        Self::Asleep,
    ];

    /// Name of the status in URLs and in `data-status`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Deploying => "deploying",
            Self::Suspended => "suspended",
            Self::Asleep => "asleep",
            Self::Ended => "ended",
            Self::Delayed => "delayed",
            Self::Waiting => "waiting",
            Self::Unscheduled => "unscheduled",
        }
    }

    /// Parses a status from its [`Self::name`], or from the number that the original Marathon UI uses for it in
    /// `filterStatus[]`.
    pub fn from_name(name: &str) -> Option<Self> {
        let numbered = name.parse::<usize>().ok().and_then(|number| Self::ALL.get(number).copied());
        Self::ALL.into_iter().find(|status| status.name() == name).or(numbered)
    }
}

/// Health of an app, as used by the health filter. An app with several instances can match all three values at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AppHealth {
    /// At least one instance is healthy.
    Healthy,
    /// At least one instance is unhealthy.
    Unhealthy,
    /// At least one running instance has no health check result.
    Unknown,
}

impl AppHealth {
    /// All values, in the order shown in the health filter.
    pub const ALL: [Self; 3] = [Self::Healthy, Self::Unhealthy, Self::Unknown];

    /// Name of the value in URLs.
    pub fn name(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::Unhealthy => "unhealthy",
            Self::Unknown => "unknown",
        }
    }

    /// Parses [`Self::name`].
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|health| health.name() == name)
    }
}

/// A request for a list of apps. Multiple values of the same filter are ORed, and different filters are ANDed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AppsQuery {
    /// Search text, order (`name`, `-cpu`) and page.
    pub list: ListQuery,
    /// Shows only apps that have one of these statuses. An empty list matches all apps.
    pub status: Vec<AppStatus>,
    /// Shows only apps that have one of these health values. An empty list matches all apps.
    pub health: Vec<AppHealth>,
    /// Shows only apps that have one of these labels, which use the format of [`AppRow::labels`]. An empty list matches
    /// all apps.
    pub labels: Vec<String>,
    /// Absolute id of the group to list. Without other filters, the result contains the group's direct children. With
    /// other filters, it contains the matching apps at any depth. `None` lists all apps regardless of group.
    pub group: Option<String>,
}

impl AppsQuery {
    /// Parses a query string in this console's format or in that of the original Marathon UI.
    pub fn from_query(query: &str) -> Self {
        let mut request = Self { list: ListQuery::from_query(query, ""), ..Self::default() };
        for (key, value) in query_pairs(query) {
            match key.as_str() {
                "status" | "filterStatus[]" | "filterStatus" => {
                    request.status.extend(value.split(',').filter_map(AppStatus::from_name));
                }
                "health" | "filterHealth[]" | "filterHealth" => {
                    request.health.extend(value.split(',').filter_map(AppHealth::from_name));
                }
                "label" if !value.is_empty() => request.labels.push(value),
                // Compat: the original Marathon UI percent-encodes `key:value` twice, and keeps the colon if the value
                // is empty.
                "filterLabels[]" | "filterLabels" if !value.is_empty() => {
                    request.labels.push(unescape(&value).trim_end_matches(':').to_owned());
                }
                "filterText" => request.list.q = value,
                "group" if value.starts_with('/') => request.group = Some(value),
                _ => {}
            }
        }
        request.status.sort_unstable();
        request.status.dedup();
        request.health.sort_unstable();
        request.health.dedup();
        request.labels.sort_unstable();
        request.labels.dedup();
        request
    }

    /// Whether a search text or filter is set.
    pub fn is_filtered(&self) -> bool {
        !self.list.q.is_empty()
            || !self.status.is_empty()
            || !self.health.is_empty()
            || !self.labels.is_empty()
    }

    /// The column to sort by, and whether the order is descending: `-cpu` is descending, and the default is `name`.
    pub fn order(&self) -> (&str, bool) {
        match self.list.sort.strip_prefix('-') {
            Some(column) => (column, true),
            None if self.list.sort.is_empty() => ("name", false),
            None => (&self.list.sort, false),
        }
    }

    /// The same request with one status added or removed, on page 1.
    #[must_use]
    pub fn toggled_status(&self, status: AppStatus) -> Self {
        Self { status: toggled(&self.status, status), list: self.list.at_page(0), ..self.clone() }
    }

    /// Returns a copy of this query, reset to page 1, that filters by a single status. `None` removes the status
    /// filter.
    #[must_use]
    pub fn only_status(&self, status: Option<AppStatus>) -> Self {
        Self { status: status.into_iter().collect(), list: self.list.at_page(0), ..self.clone() }
    }

    /// Returns a copy of this request with `health` toggled in the health filter, and with the page reset to the first.
    #[must_use]
    pub fn toggled_health(&self, health: AppHealth) -> Self {
        Self { health: toggled(&self.health, health), list: self.list.at_page(0), ..self.clone() }
    }

    /// Returns a copy of this request with `label` toggled in the label filter, reset to the first page.
    #[must_use]
    pub fn toggled_label(&self, label: String) -> Self {
        Self { labels: toggled(&self.labels, label), list: self.list.at_page(0), ..self.clone() }
    }

    /// The same request sorted by `column`, on page 1. Sorting by the same column again reverses the order. Sorting by
    /// use begins with the busiest.
    #[must_use]
    pub fn sorted_by(&self, column: &str) -> Self {
        let sort = match self.order() {
            (current, false) if current == column => format!("-{column}"),
            (current, _) if current != column && Used::COLUMNS.contains(&column) => {
                format!("-{column}")
            }
            _ => column.to_owned(),
        };
        Self { list: ListQuery { sort, page: 0, ..self.list.clone() }, ..self.clone() }
    }
}

impl Read for AppsQuery {
    const PATH: &str = "/ui/api/v1/apps";
    type Answer = AppList;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self::from_query(url.query))
    }

    fn to_query(&self) -> String {
        let join = |names: Vec<&str>| escape(&names.join(",")).replace("%2C", ",");
        let mut parts = Vec::new();
        if let Some(group) = &self.group {
            parts.push(format!("group={}", escape(group).replace("%2F", "/")));
        }
        if !self.status.is_empty() {
            let names = self.status.iter().map(|status| status.name()).collect();
            parts.push(format!("status={}", join(names)));
        }
        if !self.health.is_empty() {
            let names = self.health.iter().map(|health| health.name()).collect();
            parts.push(format!("health={}", join(names)));
        }
        for label in &self.labels {
            parts.push(format!("label={}", escape(label).replace("%3A", ":")));
        }
        let list = self.list.to_query("");
        if !list.is_empty() {
            parts.push(list);
        }
        parts.join("&")
    }
}

fn toggled<T: Clone + Ord>(set: &[T], value: T) -> Vec<T> {
    let mut next: Vec<T> = set.iter().filter(|existing| **existing != value).cloned().collect();
    if next.len() == set.len() {
        next.push(value);
        next.sort_unstable();
    }
    next
}

/// Instance counts by status, as shown in the health bar.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    /// Desired instances.
    pub wanted: u32,
    /// Running instances.
    pub running: u32,
    /// Staged instances: the offer was accepted, but the task is not running yet.
    pub staged: u32,
    /// Running instances that pass all health checks.
    pub healthy: u32,
    /// Instances that fail a health check.
    pub unhealthy: u32,
    /// Instances of a service that have exited, and are not started again.
    #[serde(default)]
    pub ended: u32,
}

impl Tally {
    /// Running instances without a health check result.
    pub fn unknown(self) -> u32 {
        self.running.saturating_sub(self.healthy).saturating_sub(self.unhealthy)
    }

    /// Adds two tallies.
    #[must_use]
    pub fn plus(self, more: Self) -> Self {
        Self {
            wanted: self.wanted + more.wanted,
            running: self.running + more.running,
            staged: self.staged + more.staged,
            healthy: self.healthy + more.healthy,
            unhealthy: self.unhealthy + more.unhealthy,
            ended: self.ended + more.ended,
        }
    }

    fn known(self) -> u32 {
        self.healthy + self.unhealthy + self.unknown() + self.staged + self.ended
    }

    /// Instances in excess of the desired number.
    pub fn over(self) -> u32 {
        self.known().saturating_sub(self.wanted)
    }

    /// Desired instances that do not exist yet.
    pub fn unscheduled(self) -> u32 {
        self.wanted.saturating_sub(self.known())
    }

    /// Whether the app matches this health filter.
    pub fn has(self, health: AppHealth) -> bool {
        match health {
            AppHealth::Healthy => self.healthy > 0,
            AppHealth::Unhealthy => self.unhealthy > 0,
            AppHealth::Unknown => self.unknown() > 0,
        }
    }
}

/// Address of an instance.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Endpoint {
    /// Host name of the agent.
    pub host: String,
    /// Host port.
    pub port: u16,
}

/// The kind of problem that an app has.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TroubleKind {
    /// A task failed, or could not be started.
    #[default]
    Failed,
    /// An instance is running, but its health check fails.
    Unhealthy,
}

/// The current problem of an app.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trouble {
    pub kind: TroubleKind,
    /// The error message from the task status or health check: "Command exited with status 3", "503 Service
    /// Unavailable".
    pub message: String,
    /// The last lines of the task's output, if there are any.
    pub output: Option<String>,
    /// Id of the task.
    pub task: String,
    /// Number of the attempt, starting at 1.
    pub attempt: u64,
    /// When it happened, in milliseconds since the Unix epoch.
    pub at_ms: u64,
    /// The time at which the problem will be considered resolved if nothing else fails. `None` until the affected
    /// instance is healthy again.
    pub over_ms: Option<u64>,
}

/// An app in the list.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct AppRow {
    /// Absolute id, such as `/prod/nginx`.
    pub id: String,
    /// Whether it is a pod.
    #[serde(default)]
    pub is_pod: bool,
    /// If it runs on every agent: 1, or 0 while it is suspended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_agent: Option<u32>,
    /// As in its definition, if it scales itself. It stays JSON, which adds no code to the start page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub autoscale: Option<serde_json::Value>,
    /// Docker image. For a pod, what each container runs.
    pub image: Option<String>,
    /// Shell command.
    pub cmd: Option<String>,
    /// Labels as `key:value`, or `key` if the value is empty; sorted.
    pub labels: Vec<String>,
    /// Total CPUs for all desired instances.
    pub cpus: f64,
    /// Total memory for all desired instances, in MiB.
    pub mem: f64,
    pub status: AppStatus,
    /// Seconds until the next launch, if the app is delayed.
    pub delay_seconds: Option<u64>,
    /// Current step of the deployment and number of steps, if there is a deployment.
    pub step: Option<(u32, u32)>,
    /// What that deployment is doing to the app.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub activity: Option<Activity>,
    /// Instance counts.
    pub tally: Tally,
    /// Endpoints of the running instances, truncated to the first [`AppRow::ENDPOINTS`] entries.
    pub endpoints: Vec<Endpoint>,
    /// Total number of endpoints.
    pub endpoint_count: u32,
    /// Where a browser reaches the first of its domains. Only in the list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// Version of the definition, which is the time of its last change.
    pub version: String,
    /// The app's current problem, if it has one.
    #[serde(default)]
    pub trouble: Option<Trouble>,
    /// The most urgent of its concerns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub concern: Option<Concern>,
    /// Only for a service with Docker's lifetime. No page shows it, so the browser does not read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(target_arch = "wasm32", serde(skip_deserializing))]
    pub service: Option<crate::ServiceState>,
    /// What its instances use together. Only in the list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub used: Option<Used>,
}

impl AppRow {
    /// Maximum number of endpoints that one row lists.
    pub const ENDPOINTS: usize = 4;

    /// The last segment of the id.
    pub fn name(&self) -> &str {
        self.id.rsplit('/').next().unwrap_or(&self.id)
    }
}

/// A group in the list.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct GroupRow {
    /// Absolute id, such as `/prod`.
    pub id: String,
    /// Number of apps in the group and its subgroups.
    pub apps: u64,
    /// Number of groups below the group, at any depth.
    #[serde(default)]
    pub groups: u64,
    /// Total CPUs for the desired instances of all apps in the group.
    pub cpus: f64,
    /// Total memory for the desired instances of all apps in the group, in MiB.
    pub mem: f64,
    /// Instance counts across all apps in the group.
    pub tally: Tally,
    /// The most urgent status among the group's apps, and the number of apps that have it. `None` if all apps are
    /// running or suspended.
    pub alarm: Option<(AppStatus, u64)>,
    /// Each status that some of its apps have, the most urgent first, and how many have it.
    #[serde(default)]
    pub statuses: Vec<(AppStatus, u64)>,
    /// How many of its apps have an unhealthy instance.
    #[serde(default)]
    pub unhealthy: u64,
    /// What its apps use together, without curves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub used: Option<Used>,
}

/// The role that is named after a top-level group.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct GroupRole {
    pub name: String,
    /// Whether whatever is new in the group runs in it.
    pub is_enforced: bool,
    /// How many of the group's apps run in it.
    pub apps: u64,
    /// The resources for which it has a guarantee or a limit.
    pub quota: Vec<QuotaRow>,
}

/// An option of the label filter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LabelCount {
    /// `key:value`, or `key` if the value is empty.
    pub label: String,
    /// Number of apps with this label.
    pub count: u64,
}

/// Totals over several apps.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct AppTotals {
    /// Number of apps.
    pub apps: u64,
    /// Number of groups that contain apps, not counting the root group.
    pub groups: u64,
    /// Total CPUs for all desired instances.
    pub cpus: f64,
    /// Total memory for all desired instances, in MiB.
    pub mem: f64,
    /// Running instances. Instances in excess of the desired number are not counted.
    pub running: u64,
    /// Desired instances.
    pub wanted: u64,
    /// Deployments in progress.
    pub deployments: u64,
}

/// `GET /ui/api/v1/apps`: one page of apps.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct AppList {
    /// One page of apps. Its `states` field counts the apps in each status; only apps that match the search text are
    /// counted.
    pub page: Page<AppRow>,
    /// Number of apps for each health value. Only apps that match the search text are counted.
    pub health: Vec<StateCount>,
    /// Options for the label filter, sorted by name. Contains the most common labels of the apps that match the search
    /// text, plus any labels that are already selected.
    #[serde(default)]
    pub labels: Vec<LabelCount>,
    /// Totals for the requested group and all its contents, ignoring filters. `None` if there is no such group.
    #[serde(default)]
    pub folder: Option<GroupRow>,
    /// The role of the requested group, if that is a top-level one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<GroupRole>,
    /// Subgroups of the requested group. They are listed before the apps and count as rows.
    #[serde(default)]
    pub groups: Vec<GroupRow>,
    /// Totals over all apps, without filters.
    pub totals: AppTotals,
    /// Totals over the apps that match the request, on all pages.
    #[serde(default)]
    pub found: AppTotals,
    /// What needs attention in the requested group; for the root group, all that touches apps.
    #[serde(default)]
    pub attention: Attention,
    #[serde(default)]
    pub left_out: crate::attention::LeftOut,
    /// Whether Marathon is registered with a Mesos master.
    pub is_connected: bool,
    /// Whether the disk that holds the replicated log is full. If so, changes are rejected but reads still work.
    #[serde(default)]
    pub disk_full: bool,
    /// The cluster's masters; empty if there is only one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub masters: Vec<wire::members::Member>,
    /// The error that is preventing writes to the replicated log, if any. A full disk is reported in `disk_full`
    /// instead. Changes are rejected while the error lasts.
    #[serde(default)]
    pub log_problem: Option<String>,
}

impl AppList {
    /// Pagination details, counting groups as rows.
    pub fn numbers(&self) -> PageNumbers {
        self.page.numbers_of(self.groups.len() + self.page.rows.len())
    }
}

/// Whether a label is a setting of Ekiden or of the balancer. Only an app's configuration shows those.
pub fn is_setting(label: &str) -> bool {
    label.starts_with("EKIDEN_") || label.starts_with("HAPROXY_")
}

#[cfg(test)]
mod tests;
