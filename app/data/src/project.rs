//! The page of a group: its parts and the lines between them, and what an edit or its destruction would do.

mod graph;
mod proposal;

use serde::{Deserialize, Serialize};
use wire::attention::Concern;
use wire::projects::Source;

pub use self::graph::*;
pub use self::proposal::*;
use crate::params::QueryBuilder;
use crate::{AppList, AppRow, AppsQuery, GroupRole, GroupRow, HistoryQuery, LogTask, Timeline};
use crate::{Params, Read, ReadUrl, escape};

/// With more cards than this, a group opens as a list.
pub const CARDS_AT_A_GLANCE: usize = 24;

/// A tab of the page.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ProjectTab {
    #[default]
    Overview,
    List,
    Logs,
    Variables,
    History,
    File,
}

impl ProjectTab {
    /// In the order of the page.
    pub const ALL: [Self; 6] =
        [Self::Overview, Self::List, Self::Logs, Self::Variables, Self::History, Self::File];

    /// The name in addresses.
    pub fn name(self) -> &'static str {
        ["overview", "list", "logs", "variables", "history", "file"][self as usize]
    }

    /// The reverse of [`Self::name`].
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.name() == name)
    }

    /// The address of this tab of `group`.
    pub fn address(self, group: &str) -> String {
        format!("/ui/apps?group={group}&tab={}", self.name())
    }
}

/// A request for the page.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProjectQuery {
    pub group: String,
    /// `None` leaves the choice between the graph and the list to the server.
    pub tab: Option<ProjectTab>,
    /// The filters of the History tab.
    pub history: HistoryQuery,
    /// Those of the List tab, without the group.
    pub list: AppsQuery,
}

impl ProjectQuery {
    /// Parses a query string.
    pub fn from_query(query: &str) -> Self {
        let params = Params::parse(query);
        let tab = params.get("tab").and_then(ProjectTab::from_name);
        let mut all = Self { group: params.text("group"), tab, ..Self::default() };
        match tab {
            Some(ProjectTab::History) => all.history = HistoryQuery::from_query(query),
            Some(ProjectTab::List) | None => {
                all.list = AppsQuery { group: None, ..AppsQuery::from_query(query) };
            }
            Some(_) => {}
        }
        all
    }
}

impl Read for ProjectQuery {
    const PATH: &str = "/ui/api/v1/project";
    /// `None` if nothing is in the group or stands for it.
    type Answer = Option<ProjectPage>;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self::from_query(url.query))
    }

    fn to_query(&self) -> String {
        let tab = self.tab.map_or("", ProjectTab::name);
        let (history, list) = (self.history.to_parameters(), self.list.to_query());
        let all = format!("group={}&tab={tab}{history}&{list}", escape(&self.group));
        all.trim_end_matches('&').to_owned()
    }
}

/// Asks what the destruction of a group would do to each of its parts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FatesQuery {
    /// Absolute id of the group.
    pub group: String,
    /// Whether its volumes would be deleted too.
    pub with_volumes: bool,
}

impl Read for FatesQuery {
    const PATH: &str = "/ui/api/v1/project/fates";
    type Answer = Fates;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        let with_volumes = url.params.get("volumes") == Some("true");
        Ok(Self { group: url.params.text("group"), with_volumes })
    }

    fn to_query(&self) -> String {
        QueryBuilder::new()
            .with("group", &self.group)
            .with("volumes", &self.with_volumes.to_string())
            .finish()
    }
}

/// `GET /ui/api/v1/project?group=&tab=`: the head, and what one tab needs. It is `null` if there is no such group.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ProjectPage {
    pub folder: GroupRow,
    pub tab: ProjectTab,
    pub counts: Counts,
    /// Only if it is enforced, or has a quota.
    pub role: Option<GroupRole>,
    /// What needs attention, the most urgent first. Only the overview has more than one.
    pub concerns: Vec<Concern>,
    /// The running deployment of one of its apps.
    pub deployment: Option<String>,
    /// The first of the files from which it was deployed.
    pub file_name: Option<String>,
    /// Whether a member is on the cluster's network, where new ones then start too.
    pub is_attached: bool,
    pub may_read_logs: bool,
    /// Whether Marathon is registered with a Mesos master.
    pub is_connected: bool,
    /// Whether the disk of the replicated log is full, and any other reason why that takes no writes.
    pub storage: (bool, Option<String>),
    /// Its apps and jobs at any depth, up to [`Self::MAX_MEMBERS`]. The List tab has none.
    pub members: Vec<Member>,
    /// Only for the overview.
    pub graph: Graph,
    /// Only for the List tab.
    pub list: Option<AppList>,
    pub timeline: Timeline,
    pub log_tasks: Vec<LogTask>,
    /// When a member was last given another definition.
    pub changed_ms: u64,
    /// Only on the File tab, and for those who may deploy the group.
    pub source: Option<Source>,
}

impl ProjectPage {
    /// The most apps and jobs that a page has.
    pub const MAX_MEMBERS: usize = 200;
}

/// What a group has at any depth, beside the apps and groups of its [`GroupRow`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    pub jobs: u64,
    pub volumes: u64,
    pub domains: u64,
    pub variables: u64,
    /// The agents on which its instances run.
    pub agents: u64,
}

/// An app or a job, with all that the page can edit.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Member {
    pub id: String,
    pub kind: MemberKind,
    /// As the user has written it, without a digest that a deploy has added.
    pub image: Option<String>,
    /// `None` unless a person sets the number.
    pub instances: Option<u32>,
    pub cpus: f64,
    /// In MiB.
    pub mem: f64,
    /// By their names.
    pub variables: Vec<Variable>,
}

/// What a member is, and how it is doing.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum MemberKind {
    App(Box<AppRow>),
    Job {
        /// With its last run only.
        job: Box<wire::jobs::Job>,
        /// The apps that wait for it.
        before: Vec<String>,
    },
}

impl Member {
    /// Its row, if it is an app or a pod.
    pub fn row(&self) -> Option<&AppRow> {
        match &self.kind {
            MemberKind::App(row) => Some(row),
            MemberKind::Job { .. } => None,
        }
    }
}

/// A variable of a member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Variable {
    pub name: String,
    pub value: VariableValue,
}

/// What a page shows of a variable's value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum VariableValue {
    Plain(String),
    /// Hidden from a viewer, or cut short, or of several lines. It can only be replaced as a whole.
    Partial(String),
    /// The path of a secret.
    Secret(String),
}

/// `GET /ui/api/v1/project/fates?group=&volumes=`: what the destruction of a group would do.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fates {
    /// For the request, which is then refused if the group has changed.
    pub revision: String,
    /// Each fate that something has, with the names of these.
    pub parts: Vec<(PartFate, Vec<String>)>,
    /// How long a deleted volume can be given back.
    pub keep_ms: u64,
    /// Why it cannot be destroyed.
    pub refusal: Option<String>,
}

/// What becomes of a part of a destroyed group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PartFate {
    AppStops,
    JobGoes,
    /// It is part of its app's definition.
    DomainGoes,
    /// It has been added to its app, and waits for another of that id.
    DomainStays,
    /// It can be given back during its days of grace.
    VolumeGoes,
    /// It is named, and nobody has asked for its deletion.
    VolumeStays,
    /// It is external, or another group mounts it.
    VolumeIsShared,
    SecretGoes,
    /// A database in a volume may need it.
    SecretStaysWithData,
    /// It was not set by a project.
    SecretStays,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_open_tab_has_filters_and_a_query_round_trips() {
        let history = ProjectQuery::from_query("group=/a&tab=history&q=x&part=/a/b");
        assert_eq!(history.to_query(), "group=%2Fa&tab=history&q=x");
        assert_eq!(ProjectQuery::from_query(&history.to_query()), history);
        let logs = ProjectQuery::from_query("group=/a&tab=logs&q=x");
        assert_eq!(logs.to_query(), "group=%2Fa&tab=logs");
        assert_eq!(ProjectQuery::from_query("group=/a&q=x").to_query(), "group=%2Fa&tab=&q=x");
    }
}
