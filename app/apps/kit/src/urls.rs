//! URLs of the application console.

use console_data::project::ProjectTab;
use console_data::{AppPart, AppQuery, ListQuery, LogQuery, escape, query_pairs, unescape};

/// What follows the id of a task in the path of its terminal.
const TERMINAL: &str = "/terminal";

/// A tab of an app's page.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Tab {
    /// How the app is.
    #[default]
    Overview,
    /// The app's instances.
    Instances,
    /// What they have written.
    Logs,
    /// The configuration, with the strategy first.
    Strategy,
    /// Changes to the app, its earlier versions, and what happened to its instances.
    History,
    /// The definition and the strategy.
    Configuration,
    /// Why the app is waiting, what changed, and what failed.
    Debug,
}

impl Tab {
    fn name(self) -> &'static str {
        match self {
            Self::Overview => "overview",
            Self::Instances => "instances",
            Self::Logs => "logs",
            Self::Strategy => "strategy",
            Self::History => "history",
            Self::Configuration => "configuration",
            Self::Debug => "debug",
        }
    }
}

/// An app and the tab or task being shown. In URLs, `/-/` follows the app id; this is unambiguous because `-` is not a
/// valid id segment.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AppRoute {
    /// Absolute id of the app.
    pub id: String,
    pub tab: Tab,
    /// The task id, on a task's page.
    pub task: Option<String>,
}

impl AppRoute {
    /// Parses paths such as `/ui/apps/prod/web/-/debug` and `/ui/apps/prod/web/-/tasks/<task>`.
    pub fn from_path(path: &str) -> Option<Self> {
        let rest = path.strip_prefix("/ui/apps")?.trim_end_matches('/');
        let (id, suffix) = rest.split_once("/-/").unwrap_or((rest, ""));
        let tab = match suffix {
            "logs" => Tab::Logs,
            "strategy" => Tab::Strategy,
            "" | "overview" => Tab::Overview,
            "history" | "timeline" => Tab::History,
            "configuration" => Tab::Configuration,
            "debug" => Tab::Debug,
            _ => Tab::Instances,
        };
        let task = suffix.strip_prefix("tasks/").map(|it| unescape(it.trim_end_matches(TERMINAL)));
        (!id.is_empty()).then(|| Self { id: id.to_owned(), tab, task })
    }

    /// The same place on the page of a group, for an id that has turned out to be one.
    pub fn of_group(&self, search: &str) -> String {
        let page = match self.tab {
            Tab::Overview | Tab::Debug => group(&self.id),
            Tab::Instances => ProjectTab::List.address(&self.id),
            Tab::Logs => ProjectTab::Logs.address(&self.id),
            Tab::History => ProjectTab::History.address(&self.id),
            Tab::Configuration | Tab::Strategy => ProjectTab::Variables.address(&self.id),
        };
        format!("{page}&{}", search.trim_start_matches('?')).trim_end_matches('&').to_owned()
    }

    /// The query for the page's data. `search` holds the filters of the tab's list, and the open dialog.
    pub fn into_query(self, search: &str) -> AppQuery {
        let search = search.trim_start_matches('?');
        let value =
            |name: &str| query_pairs(search).find(|(key, _)| key == name).map(|(_, value)| value);
        let part = match (self.task, self.tab) {
            (Some(task), _) => AppPart::Task(task),
            // Bookmarks of a filtered list of instances have no tab in their path.
            (None, Tab::Overview) if ListQuery::from_query(search, "") == ListQuery::default() => {
                AppPart::Overview
            }
            (None, Tab::Overview | Tab::Instances) => AppPart::Instances,
            (None, Tab::Logs) => AppPart::Logs,
            (None, Tab::Strategy) => AppPart::Strategy,
            (None, Tab::History) => AppPart::History,
            (None, Tab::Configuration) => AppPart::Configuration,
            (None, Tab::Debug) => AppPart::Debug,
        };
        let rollback = value("app").filter(|_| value("modal").is_some_and(|it| it == "rollback"));
        AppQuery { rollback: rollback.unwrap_or_default(), ..AppQuery::new(self.id, part, search) }
    }
}

/// URL of a task's page.
pub fn task(app: &str, task: &str) -> String {
    format!("{}/-/tasks/{}", self::app(app), escape(task))
}

/// URL of the terminal in a task.
pub fn terminal(app: &str, task: &str) -> String {
    self::task(app, task) + TERMINAL
}

/// Whether the path of a task's page is that of its terminal; `None` for the path of any other page.
pub fn is_terminal(path: &str) -> Option<bool> {
    AppRoute::from_path(path)?.task.map(|_| path.trim_end_matches('/').ends_with(TERMINAL))
}

/// The group whose page is at an address; `None` for the root and for any other page. The original Marathon has
/// `/ui/group/prod`.
pub fn group_of(path: &str, search: &str) -> Option<String> {
    let path = path.trim_end_matches('/');
    let in_path = path.strip_prefix("/ui/group").map(str::to_owned);
    let is_list = in_path.is_some() || matches!(path, "/ui" | "/ui/apps");
    let mut pairs = query_pairs(search.trim_start_matches('?'));
    let named = pairs.find(|(key, id)| key == "group" && id.starts_with('/')).map(|(_, id)| id);
    let id = named.or(in_path).filter(|_| is_list)?;
    Some(id.trim_end_matches('/').to_owned()).filter(|it| !it.is_empty())
}

/// URL of a group's page. For the root group, this is the list of all apps.
pub fn group(id: &str) -> String {
    if id.is_empty() || id == "/" { "/ui/apps".to_owned() } else { format!("/ui/apps?group={id}") }
}

/// URL of a deployment's page.
pub fn deployment(id: &str) -> String {
    format!("/ui/deployments/{}", escape(id))
}

/// URL of the change history for an app or a group.
pub fn changes(scope: &str) -> String {
    format!("/ui/changes?scope={}", escape(scope))
}

/// URL of a change's detail page, filtered to the app or group `scope`.
pub fn change(version: &str, scope: &str) -> String {
    format!("/ui/changes/{version}?scope={}", escape(scope))
}

/// Name and id of each ancestor group of an id, outermost first.
pub fn groups_above(id: &str) -> Vec<(&str, &str)> {
    let ends = id.match_indices('/').skip(1).map(|(end, _)| &id[..end]);
    ends.map(|group| (group.rsplit('/').next().unwrap_or(group), group)).collect()
}

/// URL of an app's page.
pub fn app(id: &str) -> String {
    format!("/ui/apps{id}")
}

/// The page of a job.
pub fn job(id: &str) -> String {
    format!("/ui/jobs{id}")
}

/// URL of a tab of an app's page.
pub fn tab(id: &str, tab: Tab) -> String {
    match tab {
        Tab::Overview => app(id),
        _ => format!("{}/-/{}", app(id), tab.name()),
    }
}

/// URL of the Logs tab, with its filters.
pub fn logs(query: &LogQuery) -> String {
    if query.is_group {
        return ProjectTab::Logs.address(&query.app) + &query.to_parameters();
    }
    tab(&query.app, Tab::Logs) + &query.to_parameters().replacen('&', "?", 1)
}

/// URL of the Logs tab, for one task.
pub fn task_logs(app: &str, task: &str) -> String {
    logs(&LogQuery::new(app.to_owned(), "").toggled(task))
}

/// URL that shows a file in a task's sandbox.
pub fn view(task: &str, file: &str) -> String {
    format!("/ui/tasks/{}/files/{file}", escape(task))
}

/// URL that downloads a file from a task's sandbox.
pub fn download(task: &str, file: &str) -> String {
    format!("/ui/tasks/{}/download/{file}", escape(task))
}

/// URL of a task's sandbox.
pub fn sandbox(task: &str) -> String {
    format!("/ui/tasks/{}/sandbox", escape(task))
}

/// Leads to the page of a task's executor in the cluster console.
pub fn executor(task: &str) -> String {
    format!("/ui/tasks/{}/executor", escape(task))
}

/// The first segment of a UUID.
pub fn short(id: &str) -> &str {
    id.split('-').next().unwrap_or(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_app_id_and_tab_are_parsed_from_the_path() {
        for (path, id, expected_tab) in [
            ("/ui/apps/nginx", "/nginx", Tab::Overview),
            ("/ui/apps/prod/web/-/instances/", "/prod/web", Tab::Instances),
            ("/ui/apps/nginx/-/timeline", "/nginx", Tab::History),
            ("/ui/apps/prod/web/-/configuration", "/prod/web", Tab::Configuration),
            ("/ui/apps/a-b/-/debug", "/a-b", Tab::Debug),
        ] {
            let place = AppRoute { id: id.to_owned(), tab: expected_tab, task: None };
            assert_eq!(AppRoute::from_path(path), Some(place), "{path}");
        }
        assert_eq!(AppRoute::from_path("/ui/apps/"), None);
        assert_eq!(AppRoute::from_path("/ui/deployments"), None);
        assert_eq!(tab("/prod/web", Tab::Debug), "/ui/apps/prod/web/-/debug");
    }

    #[test]
    fn task_urls_are_nested_under_their_app_and_round_trip() {
        let id = "prod_web.instance-f1a121be._app.2";
        let place = AppRoute::from_path(&task("/prod/web", id)).unwrap();
        assert_eq!((place.id.as_str(), place.task.as_deref()), ("/prod/web", Some(id)));
        assert_eq!(place.into_query("?page=2").part, AppPart::Task(id.to_owned()));
    }

    #[test]
    fn the_page_of_a_list_belongs_to_the_instances_tab() {
        let query_for =
            |path: &str| AppRoute::from_path(path).unwrap().into_query("?page=2&modal=scale");
        assert_eq!(query_for("/ui/apps/a").instances.page, 2);
        assert_eq!(query_for("/ui/apps/a"), query_for("/ui/apps/a/-/instances"));
        assert_eq!(query_for("/ui/apps/a/-/debug").instances, ListQuery::default());
    }

    #[test]
    fn a_group_has_its_page_under_the_addresses_of_the_list_and_of_an_app() {
        assert_eq!(group_of("/ui/apps", "?q=a&group=%2Fprod/").as_deref(), Some("/prod"));
        assert_eq!(group_of("/ui/group/prod/web/", "").as_deref(), Some("/prod/web"));
        for (path, search) in [("/ui/", "group=/"), ("/ui/group/", ""), ("/ui/domains", "group=/a")]
        {
            assert_eq!(group_of(path, search), None, "{path}?{search}");
        }
        let logs = AppRoute::from_path("/ui/apps/shop/-/logs").unwrap();
        assert_eq!(logs.of_group("?q=a"), "/ui/apps?group=/shop&tab=logs&q=a");
    }

    #[test]
    fn ancestor_groups_are_listed_and_link_to_their_app_lists() {
        assert_eq!(groups_above("/prod/web/nginx"), [("prod", "/prod"), ("web", "/prod/web")]);
        assert_eq!(groups_above("/nginx"), []);
        assert_eq!(
            (group("/"), group("/prod")),
            ("/ui/apps".to_owned(), "/ui/apps?group=/prod".to_owned())
        );
    }
}
