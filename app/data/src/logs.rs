//! The filters of an app's logs, and the tasks to choose from.

use serde::{Deserialize, Serialize};
use wire::attention::Cause;

use super::list::{escape, query_pairs};
use super::read::{Read, ReadUrl};

/// The value of `since` that stands for the app's last change of definition, or its last restart.
pub const SINCE_DEPLOYMENT: &str = "deployment";

/// A request for lines, as it was typed. The server checks it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogQuery {
    pub app: String,
    /// Whether `app` is a group, whose logs have another page.
    #[serde(default)]
    pub is_group: bool,
    /// None has an empty value.
    parameters: Vec<(String, String)>,
}

impl LogQuery {
    /// The parameters that choose lines.
    pub const FILTERS: [&str; 5] = ["q", "stream", "task", "since", "until"];
    /// The parameters that choose a page of those.
    pub const ANCHORS: [&str; 3] = ["before", "after", "line"];

    /// Takes the filters and anchors from a query string.
    pub fn new(app: String, query: &str) -> Self {
        let is_ours = |name: &str| Self::FILTERS.contains(&name) || Self::ANCHORS.contains(&name);
        let all = query_pairs(query.trim_start_matches('?'));
        let set = all.filter(|(name, value)| is_ours(name) && !value.is_empty());
        Self { app, is_group: false, parameters: set.collect() }
    }

    /// The same for a group.
    pub fn of_group(group: String, query: &str) -> Self {
        Self { is_group: true, ..Self::new(group, query) }
    }

    /// All lines of the same app or group.
    #[must_use]
    pub fn unfiltered(&self) -> Self {
        Self { app: self.app.clone(), is_group: self.is_group, parameters: Vec::new() }
    }

    /// All names and values.
    pub fn parameters(&self) -> &[(String, String)] {
        &self.parameters
    }

    /// The value of a parameter; empty if it is not set.
    pub fn get(&self, name: &str) -> &str {
        self.parameters.iter().find(|(key, _)| key == name).map_or("", |(_, value)| value)
    }

    /// The tasks that are chosen. None stands for all.
    pub fn tasks(&self) -> impl Iterator<Item = &str> {
        self.parameters.iter().filter(|(key, _)| key == "task").map(|(_, task)| task.as_str())
    }

    /// Whether it asks for the newest lines, so that it can be followed.
    pub fn is_at_end(&self) -> bool {
        Self::ANCHORS.iter().chain(&["until"]).all(|name| self.get(name).is_empty())
    }

    /// The same filters, without an anchor.
    #[must_use]
    pub fn filters(mut self) -> Self {
        self.parameters.retain(|(key, _)| !Self::ANCHORS.contains(&key.as_str()));
        self
    }

    /// The same filters, with one parameter set or, if `value` is empty, removed.
    #[must_use]
    pub fn with(self, name: &str, value: &str) -> Self {
        let mut query = self.filters();
        query.parameters.retain(|(key, _)| key != name);
        query.parameters.extend((!value.is_empty()).then(|| (name.to_owned(), value.to_owned())));
        query
    }

    /// The same filters, with `task` chosen or no longer chosen.
    #[must_use]
    pub fn toggled(self, task: &str) -> Self {
        let (mut query, pair) = (self.filters(), ("task".to_owned(), task.to_owned()));
        if query.parameters.contains(&pair) {
            query.parameters.retain(|it| *it != pair);
        } else {
            query.parameters.push(pair);
        }
        query
    }

    /// Formats the parameters, each after a `&`.
    pub fn to_parameters(&self) -> String {
        self.parameters.iter().map(|(key, value)| format!("&{key}={}", escape(value))).collect()
    }
}

impl Read for LogQuery {
    const PATH: &str = wire::logs::PATH;
    // Logs have time limits of their own, after which the answer names the agents that are late.
    const HAS_DEADLINE: bool = false;
    type Answer = wire::logs::Page;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        let mut parameters = url.params.0.clone();
        parameters.retain(|(name, value)| name != "app" && !value.is_empty());
        Ok(Self { app: url.params.text("app"), is_group: false, parameters })
    }

    fn to_query(&self) -> String {
        format!("app={}{}", escape(&self.app), self.to_parameters())
    }
}

/// A task whose lines can be chosen.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LogTask {
    pub task: String,
    pub host: String,
    pub life: LogTaskLife,
}

/// Whether a task still runs.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogTaskLife {
    /// It runs the newest definition.
    New,
    /// It runs an older one.
    Old,
    Ended {
        at_ms: u64,
        state: String,
        cause: Option<Cause>,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_filter_keeps_the_others_and_returns_to_the_newest_lines() {
        let query = LogQuery::new("/a".to_owned(), "?q=x%26y&stream=&modal=scale&task=1&line=7");
        assert_eq!(query.to_parameters(), "&q=x%26y&task=1&line=7");
        assert!(!query.is_at_end());
        let query = query.with("q", "").toggled("2").toggled("1").with("since", "1h");
        assert_eq!(query.to_parameters(), "&task=2&since=1h");
        assert!(query.is_at_end());
    }
}
