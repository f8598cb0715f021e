//! Change records, an app's timeline, and previews of rollbacks.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use wire::hidden::masked;

use super::deployments::{AppChange, ChangeKind};
use super::history::HistoryQuery;
use super::list::query_pairs;
use super::params::QueryBuilder;
use super::read::{Read, ReadUrl};

/// Whether a rollback restores the state before or after a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    Before,
    After,
}

impl Side {
    /// The name of this variant in URLs.
    pub fn name(self) -> &'static str {
        match self {
            Self::Before => "before",
            Self::After => "after",
        }
    }

    /// The reverse of [`Self::name`].
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Before, Self::After].into_iter().find(|side| side.name() == name)
    }
}

/// A request for change records.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ChangesQuery {
    /// Id of the app or group whose changes are listed; empty to list all changes.
    pub scope: String,
    /// Selects a single change by its version; empty to request the list of changes.
    pub version: String,
    /// Requests a preview of a rollback: `before=ID` or `after=ID`. The rollback would restore that app or group to its
    /// state just before or just after `version`.
    pub restore: Option<(Side, String)>,
    /// `show=history`: requests a page of the scope's history instead.
    pub history: Option<HistoryQuery>,
}

impl ChangesQuery {
    /// Parses a query string.
    pub fn from_query(query: &str) -> Self {
        let mut request = Self::default();
        for (key, value) in query_pairs(query) {
            match (key.as_str(), Side::from_name(&key)) {
                ("scope", _) => request.scope = value,
                ("version", _) => request.version = value,
                ("show", _) if value == "history" => {
                    request.history = Some(HistoryQuery::from_query(query));
                }
                (_, Some(side)) => request.restore = Some((side, value)),
                (_, None) => {}
            }
        }
        // In a history, `before` is a time.
        request.restore.take_if(|_| request.history.is_some());
        request
    }
}

impl Read for ChangesQuery {
    const PATH: &str = "/ui/api/v1/changes";
    type Answer = ChangeList;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self::from_query(url.query))
    }

    fn to_query(&self) -> String {
        let query = QueryBuilder::new().with("scope", &self.scope);
        if let Some(history) = &self.history {
            return query.with("show", "history").finish() + &history.to_parameters();
        }
        let query = query.with("version", &self.version);
        match &self.restore {
            Some((side, id)) => query.with(side.name(), id).finish(),
            None => query.finish(),
        }
    }
}

/// `GET /ui/api/v1/changes?scope=&version=`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ChangeList {
    /// The absolute id of the requested app or group.
    pub scope: String,
    /// The changes, newest first. If the query names a version, the list contains only that change, or is empty if that
    /// change is no longer stored.
    pub rows: Vec<ChangeRow>,
    /// Old and new definitions of the first few apps in [`ChangeRow::apps`]. Only set if the query names a version.
    pub definitions: Vec<DefinitionPair>,
    /// The requested preview.
    pub preview: Option<RollbackPreview>,
    /// The requested page of the history.
    #[serde(default)]
    pub history: Timeline,
}

/// The overall kind of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Operation {
    Create,
    Update,
    Scale,
    Restart,
    Delete,
    Rollback,
    AutomaticRollback,
}

/// The state of a change's deployment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChangeState {
    Running,
    Paused,
    Succeeded,
    /// All steps are done, but the instances of one of its apps fail, and none of them runs.
    Crashing,
    Stopped,
    Superseded,
    RolledBack,
    /// The deployment failed and was rolled back automatically.
    Failed,
    /// The deployment has ended, but its outcome was not recorded.
    Unknown,
}

/// A change record, showing only the parts that concern the requested app or group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeRow {
    /// The root group version that the change created. This version also identifies the change.
    pub version: String,
    /// Id of the change's deployment; `None` if only groups were changed.
    pub deployment: Option<String>,
    pub operation: Operation,
    pub state: ChangeState,
    /// Why the deployment failed or, for an automatic rollback, what triggered the rollback.
    pub reason: Option<String>,
    /// The same in Chinese, if its cause is known.
    pub reason_zh: Option<String>,
    /// Address of the client that requested the change.
    pub client: Option<String>,
    pub started_ms: u64,
    pub ended_ms: Option<u64>,
    /// The first few changed apps.
    pub apps: Vec<AppChange>,
    /// The first few groups that were created or removed, or whose settings changed.
    pub groups: Vec<ChangedGroup>,
    /// Number of changed apps and groups that are not listed.
    pub unlisted: u32,
    /// Whether its record has expired, so that only its deployment has a page.
    #[serde(default)]
    pub is_archived: bool,
}

/// A group that is created or removed, or whose settings change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedGroup {
    pub id: String,
    pub kind: ChangeKind,
    /// The group's dependencies before and after the change.
    pub dependencies: (Vec<String>, Vec<String>),
    /// Its `enforceRole` before and after the change.
    #[serde(default)]
    pub enforces_role: (bool, bool),
}

/// An app's definition before and after a change, as indented JSON. A side is empty if the app does not exist at that
/// point.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DefinitionPair {
    pub before: String,
    pub after: String,
}

impl DefinitionPair {
    /// With the values hidden, and those marked that have changed.
    #[must_use]
    pub fn masked(&self) -> Self {
        let [before, after]: [Value; 2] =
            [&self.before, &self.after].map(|it| serde_json::from_str(it).unwrap_or_default());
        let text = |own: &Value| match masked(own, &before) {
            Value::Null => String::new(),
            shown => format!("{shown:#}"),
        };
        Self { before: text(&before), after: text(&after) }
    }
}

/// The events of an app, a group or everything.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Timeline {
    /// Newest first.
    pub entries: Vec<TimelineEntry>,
    /// Why some entries are missing.
    pub problem: Option<String>,
    /// The `before` of the next page; `None` on the last one.
    #[serde(default)]
    pub next: Option<u64>,
    /// Whether older failures or requests are left out, so that they do not bury the changes.
    #[serde(default)]
    pub is_abridged: bool,
}

/// One event in a timeline.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self", rename_all = "snake_case")]
pub enum TimelineEntry {
    Change(ChangeRow),
    Failure(FailureRow),
    /// A task was moved off an agent that is being drained or is due for maintenance.
    Move(MoveRow),
    /// An app has scaled itself.
    Scaling {
        app: String,
        step: wire::scaling::Step,
    },
    /// A stored definition whose change is no longer known.
    Version {
        version: String,
        at_ms: u64,
    },
    /// A request that changed no definition.
    Request(wire::audit::Entry),
}
wire::tagged!(TimelineEntry, "type");

impl TimelineEntry {
    /// When it happened.
    pub fn at_ms(&self) -> u64 {
        match self {
            Self::Change(ChangeRow { started_ms: at_ms, .. })
            | Self::Failure(FailureRow { at_ms, .. })
            | Self::Move(MoveRow { at_ms, .. })
            | Self::Scaling { step: wire::scaling::Step { at_ms, .. }, .. }
            | Self::Version { at_ms, .. }
            | Self::Request(wire::audit::Entry { at_ms, .. }) => *at_ms,
        }
    }
}

/// A task that was stopped to vacate its agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveRow {
    #[serde(default)]
    pub app: String,
    pub task: String,
    pub host: String,
    pub at_ms: u64,
    /// Where its replacement runs, if that is known.
    #[serde(default)]
    pub replaced_on: Option<String>,
}

/// A task that failed or was lost.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FailureRow {
    #[serde(default)]
    pub app: String,
    pub task: String,
    /// Mesos task state, such as `TASK_FAILED`.
    pub state: String,
    /// Host name of the agent, or the agent id if the host name is unknown.
    pub host: String,
    pub message: String,
    /// Why it failed; `None` if it was lost with its agent.
    #[serde(default)]
    pub cause: Option<wire::attention::Cause>,
    pub at_ms: u64,
    /// Where its replacement runs, if that is known.
    #[serde(default)]
    pub replaced_on: Option<String>,
}

/// The effects that a rollback would have if it were started now.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RollbackPreview {
    /// The query that this preview answers. The rollback dialog compares this field with its current query, so that it
    /// never shows the preview of a different rollback.
    pub query: String,
    /// Instance counts summed over all apps.
    pub total: InstanceCounts,
    /// The first few apps that would change.
    pub apps: Vec<(AppChange, InstanceCounts)>,
    /// The first few groups that would change.
    pub groups: Vec<ChangedGroup>,
    /// Number of changed apps and groups that are not listed.
    pub unlisted: u32,
    /// Running deployments that would have to be stopped.
    pub locked_by: Vec<String>,
    /// The data that would not go back with its app.
    pub left_behind: Vec<wire::volumes::LeftBehind>,
    /// Why the rollback would be refused.
    pub refusal: Option<String>,
}

impl RollbackPreview {
    /// Whether the rollback would change nothing.
    pub fn is_empty(&self) -> bool {
        self.apps.is_empty() && self.groups.is_empty()
    }
}

/// Instance counts, grouped by how a rollback affects the instances.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstanceCounts {
    pub kept: u32,
    pub restarted: u32,
    pub started: u32,
    pub stopped: u32,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changes_query_round_trips_through_its_query_string() {
        let request = ChangesQuery {
            scope: "/a&b".to_owned(),
            version: "2026-01-02T03:04:05.006Z".to_owned(),
            restore: Some((Side::Before, "/".to_owned())),
            history: None,
        };
        let history = Some(HistoryQuery::from_query("before=17"));
        for query in
            [request, ChangesQuery::default(), ChangesQuery { history, ..Default::default() }]
        {
            assert_eq!(ChangesQuery::from_query(&query.to_query()), query);
        }
    }
}
