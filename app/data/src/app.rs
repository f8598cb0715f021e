//! Data about one app, as returned by `/ui/api/v1/app` on port 8080. Each console page requests only the part of the
//! data that it shows.

use serde::{Deserialize, Serialize};
use wire::attention::{Attention, Cause, Fix, Shortage};
use wire::marathon::{HealthCheckResult, QueueItem, TaskFailure};
use wire::strategy::Strategy;

use super::addresses::Addresses;
use super::apps::{AppRow, Trouble};
use super::cluster::Amount;
use super::definition::Definition;
use super::deployments::DeploymentRow;
use super::history::HistoryQuery;
use super::list::{ListQuery, PageNumbers, escape};
use super::logs::LogTask;
use super::params::Params;
use super::read::{Read, ReadUrl};
use super::rollout::Rollout;
use super::timeline::{RollbackPreview, Timeline};
use super::usage::Used;

/// A part of an app's page.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AppPart {
    /// Everything except two parts: the timeline, and the details of individual tasks.
    #[default]
    All,
    /// The newest instances, events and lines of output, and the addresses.
    Overview,
    /// One page of the instances.
    Instances,
    /// The tasks that have logs, and the latest events.
    Logs,
    /// One page of the history, and the versions.
    History,
    /// The app's upgrade, rebalancing and drain settings.
    Strategy,
    /// All recorded changes, and the newest instances that failed or were lost.
    Timeline,
    /// The definition and its versions.
    Configuration,
    /// Why the app is waiting, what changed, and what failed.
    Debug,
    /// A single task by id, even if it has ended.
    Task(String),
}

/// The query parameters of a request for one app, such as `id=/nginx&show=instances`. This struct also holds the
/// parameters that filter, sort and paginate the app's instance list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AppQuery {
    /// Absolute id of the app.
    pub id: String,
    /// The requested part.
    pub part: AppPart,
    /// Filter, sort order and page of the instances.
    pub instances: ListQuery,
    /// The page of the history.
    pub history: HistoryQuery,
    /// Id of a running deployment whose rollback is to be previewed.
    pub rollback: String,
}

impl AppQuery {
    /// Parses a query string. Without a valid `show`, all parts are requested.
    pub fn from_query(query: &str) -> Self {
        let params = Params::parse(query);
        let part = match params.get("show").unwrap_or_default() {
            "overview" => AppPart::Overview,
            "instances" => AppPart::Instances,
            "logs" => AppPart::Logs,
            "history" => AppPart::History,
            "strategy" => AppPart::Strategy,
            "timeline" => AppPart::Timeline,
            "configuration" => AppPart::Configuration,
            "debug" => AppPart::Debug,
            "task" => AppPart::Task(params.text("task")),
            _ => AppPart::All,
        };
        Self { rollback: params.text("rollback"), ..Self::new(params.text("id"), part, query) }
    }

    /// A request for `part`, with those parameters of `query` that it has a use for.
    pub fn new(id: String, part: AppPart, query: &str) -> Self {
        let mut request = Self { id, part, ..Self::default() };
        match request.part {
            AppPart::All | AppPart::Instances => {
                request.instances = ListQuery::from_query(query, "")
            }
            AppPart::History => request.history = HistoryQuery::from_query(query),
            _ => {}
        }
        request
    }
}

impl Read for AppQuery {
    const PATH: &str = "/ui/api/v1/app";
    /// `None` if the app does not exist. That is no error, because an app may be destroyed while its page is open.
    type Answer = Option<AppDetail>;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self::from_query(url.query))
    }

    fn to_query(&self) -> String {
        let mut query = format!("id={}", escape(&self.id));
        match &self.part {
            AppPart::All => {}
            AppPart::Overview => query.push_str("&show=overview"),
            AppPart::Instances => query.push_str("&show=instances"),
            AppPart::Logs => query.push_str("&show=logs"),
            AppPart::History => query.push_str("&show=history"),
            AppPart::Strategy => query.push_str("&show=strategy"),
            AppPart::Timeline => query.push_str("&show=timeline"),
            AppPart::Configuration => query.push_str("&show=configuration"),
            AppPart::Debug => query.push_str("&show=debug"),
            AppPart::Task(task) => query.push_str(&format!("&show=task&task={}", escape(task))),
        }
        let instances = self.instances.to_query("");
        if !instances.is_empty() {
            query.push('&');
            query.push_str(&instances);
        }
        if !self.rollback.is_empty() {
            query.push_str(&format!("&rollback={}", escape(&self.rollback)));
        }
        query + &self.history.to_parameters()
    }
}

/// An instance of an app, or one container of a pod's instance.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct InstanceRow {
    /// Task id, `nginx.instance-<uuid>._app.1`.
    pub task: String,
    /// Whether it is a further container of the instance in the row before.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follows: bool,
    /// The number of a replica, which its host name and its own volumes go by.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub number: Option<u32>,
    /// Host name of the agent.
    pub host: String,
    /// What its machine calls itself, if that has joined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machine: Option<String>,
    /// Id of the agent.
    pub agent: String,
    /// Host ports in the order in which the ports are declared.
    pub ports: Vec<u16>,
    /// Mesos task state, such as `TASK_RUNNING`.
    pub state: String,
    /// Marathon's condition: `Running`, `Killing`, `Unreachable` …
    pub condition: String,
    /// Whether the instance is about to be killed, and is waiting for load balancers to finish the requests that are in
    /// flight to it.
    #[serde(default)]
    pub draining: bool,
    /// Result of the health checks; `None` if there is no result.
    pub healthy: Option<bool>,
    /// Latest result of the app's `check` (Marathon's general-purpose check, not a health check); `None` if there is
    /// none.
    #[serde(default)]
    pub check: Option<CheckRow>,
    /// Version of the app definition that the instance is running.
    pub version: String,
    /// The version in milliseconds since the Unix epoch.
    pub version_ms: u64,
    /// When the offer for this instance was accepted.
    pub staged_ms: u64,
    /// When the task started running.
    pub started_ms: Option<u64>,
    /// The agent's latest progress message about the launch. Present only until the task is running.
    #[serde(default)]
    pub news: Option<String>,
    /// The reason why the instance's health check is failing, if it is.
    #[serde(default)]
    pub sick: Option<String>,
    /// What it uses. Only in the list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub used: Option<Used>,
}

/// Result of an app's `check`. Unlike a health check, a `check` is informational only. The value is `None` if the check
/// did not complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CheckRow {
    /// Exit code of a command.
    Command(Option<i32>),
    /// Status code of an HTTP response.
    Http(Option<u32>),
    /// Whether a TCP connection was accepted.
    Tcp(Option<bool>),
}

/// The last lines that a task has written.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastOutput {
    pub task: String,
    /// Whether it runs the newest definition.
    pub is_new: bool,
    /// Those of `stdout`, then those of `stderr`; `None` while its agent has not answered.
    pub lines: Option<[Vec<String>; 2]>,
}

/// A version of a definition.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct VersionRow {
    /// The version in Marathon's format, which is a timestamp string.
    pub version: String,
    /// The version in milliseconds since the Unix epoch.
    pub version_ms: u64,
    /// The definition, without runtime fields.
    pub definition: Definition,
    /// Names of long labels that `definition` leaves out, because the next newer version has the same values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shared_labels: Vec<String>,
}

/// A task, that is, one attempt to run an instance.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct TaskDetail {
    /// The same data as in the list of instances.
    pub row: InstanceRow,
    /// Number of the attempt, starting at 1.
    pub attempt: u64,
    /// The role whose resources the task uses.
    pub role: String,
    /// The region of its agent, if that has one.
    #[serde(default)]
    pub region: Option<String>,
    /// The zone of its agent, if that has one.
    #[serde(default)]
    pub zone: Option<String>,
    /// In a pod, the tasks of all containers of this run.
    #[serde(default)]
    pub containers: Vec<String>,
    /// The task's own IP addresses, if it has any.
    pub addresses: Vec<String>,
    /// Latest results of the health checks.
    pub checks: Vec<HealthCheckResult>,
    /// When the task ended, in milliseconds since the Unix epoch; `None` while it is active.
    pub ended_ms: Option<u64>,
    /// Message of the last status update.
    pub message: Option<String>,
    /// The last lines of output before the task failed.
    pub output: Option<String>,
    /// The latest failure among this instance's earlier attempts.
    pub earlier: Option<Trouble>,
    /// The cause of `earlier`.
    #[serde(default)]
    pub earlier_cause: Option<Cause>,
    /// Why the task failed, if it did.
    #[serde(default)]
    pub cause: Option<Cause>,
}

/// `GET /ui/api/v1/app?id=&show=`: the details of one app. `show` selects a part of the app's page, and fields that
/// this part does not need are left empty.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct AppDetail {
    /// The page of a group shows its logs and events through one of these.
    #[serde(skip)]
    pub is_group: bool,
    /// The same data as in the list of apps.
    pub row: AppRow,
    /// The requested part.
    #[serde(default)]
    pub part: AppPart,
    /// The requested page of instances. Instances without a task are not listed. A pod has a row for each container.
    pub instances: Vec<InstanceRow>,
    /// Position of the requested page in the full instance list.
    #[serde(default)]
    pub instance_numbers: PageNumbers,
    /// Number of instances that have a task, before any filter is applied.
    #[serde(default)]
    pub instance_count: u64,
    /// The app's addresses; included with the instances and the overview.
    #[serde(default)]
    pub addresses: Option<Addresses>,
    /// The first of the app's volumes, kept ones among them; included with the overview.
    #[serde(default)]
    pub volumes: Vec<wire::volumes::Volume>,
    /// The app's upgrade, rebalancing and drain settings; always included.
    #[serde(default)]
    pub strategy: Strategy,
    /// Versions of the definition, newest first, at most [`AppDetail::VERSIONS`]. The first entry is the current
    /// version and is always present.
    pub versions: Vec<VersionRow>,
    /// The app's history: changes to the app, and instances that failed or were lost.
    #[serde(default)]
    pub timeline: Timeline,
    /// When the app was last scaled, in milliseconds since the Unix epoch.
    pub last_scaling_ms: u64,
    /// Time of the last change that replaced instances.
    pub last_config_change_ms: u64,
    /// The app's entry in the launch queue, if instances are waiting. Its definition is in `versions`.
    pub queue: Option<QueueItem>,
    /// What one instance takes, together with its executor.
    #[serde(default)]
    pub each: Amount,
    /// Why no agent takes the waiting instances, and what would help; `None` unless they wait for a place.
    #[serde(default)]
    pub no_place: Option<(Shortage, Vec<Fix>)>,
    /// What needs attention in the app, or in the requested task.
    #[serde(default)]
    pub attention: Attention,
    /// When the instances began to wait, in milliseconds since the Unix epoch.
    pub waiting_since_ms: Option<u64>,
    /// The latest failure of a task.
    pub last_failure: Option<TaskFailure>,
    /// The deployment that is currently changing the app.
    pub deployment: Option<DeploymentRow>,
    /// The upgrade that this deployment is carrying out.
    #[serde(default)]
    pub rollout: Option<Rollout>,
    /// The requested preview of a rollback.
    #[serde(default)]
    pub preview: Option<RollbackPreview>,
    /// The output of the newest instance and, during an upgrade, of an old one. Only in the overview, and `None` for
    /// somebody who may not read sandboxes.
    #[serde(default)]
    pub output: Option<Vec<LastOutput>>,
    /// The running tasks, then those that ended last. Only with the logs.
    #[serde(default)]
    pub log_tasks: Vec<LogTask>,
    /// Marathon's framework id, which is part of sandbox links.
    pub framework: Option<String>,
    /// The requested task; `None` if it is unknown.
    #[serde(default)]
    pub task: Option<TaskDetail>,
}

impl AppDetail {
    /// Maximum number of versions in a response.
    pub const VERSIONS: usize = 20;
    /// Labels of more bytes are not repeated for every version.
    const LONG_LABEL: usize = 10_000;

    /// Leaves out of each version the long labels that it shares with the next newer one.
    pub fn share_long_labels(&mut self) {
        for at in (1..self.versions.len()).rev() {
            let [newer, row] = &mut self.versions[at - 1..=at] else { continue };
            let (Definition::App(newer), Definition::App(app)) =
                (&newer.definition, &mut row.definition)
            else {
                continue;
            };
            app.labels.retain(|name, value| {
                let is_shared =
                    value.len() > Self::LONG_LABEL && newer.labels.get(name) == Some(value);
                row.shared_labels.extend(is_shared.then(|| name.clone()));
                !is_shared
            });
        }
    }

    /// Reverses [`Self::share_long_labels`].
    #[must_use]
    pub fn with_all_labels(mut self) -> Self {
        for at in 1..self.versions.len() {
            let [newer, row] = &mut self.versions[at - 1..=at] else { continue };
            let (Definition::App(newer), Definition::App(app)) =
                (&newer.definition, &mut row.definition)
            else {
                continue;
            };
            let shared =
                row.shared_labels.drain(..).filter_map(|name| newer.labels.get_key_value(&name));
            app.labels.extend(shared.map(|(name, value)| (name.clone(), value.clone())));
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_app_query_round_trips_through_its_query_string() {
        let parts = [AppPart::Overview, AppPart::Instances, AppPart::History, AppPart::All];
        for part in parts.into_iter().chain([AppPart::Task("a.instance-1._app.2".to_owned())]) {
            let request = AppQuery::new("/prod/web".to_owned(), part, "q=host+1&page=3&before=7");
            let request = AppQuery { rollback: "97c136bf".to_owned(), ..request };
            assert_eq!(AppQuery::from_query(&request.to_query()), request);
        }
        assert_eq!(
            AppQuery::from_query("id=/a").part,
            AppPart::All,
            "without `show`, all parts are requested"
        );
    }
}
