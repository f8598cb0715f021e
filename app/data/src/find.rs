//! Search by name for both consoles: `/ui/api/v1/find?q=`.

mod pattern;

use serde::{Deserialize, Serialize};

pub use self::pattern::{Closeness, Pattern};
use crate::{Read, ReadUrl, escape, query_pairs};

/// How many results of each kind there are by default.
pub const DEFAULT_RESULTS: usize = 6;
/// How many can be asked for.
pub const MAX_RESULTS: usize = 50;

/// A search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FindQuery {
    pub text: String,
    /// For each kind.
    pub limit: usize,
    /// Whether a kind without a match gives the names that are one typo away.
    pub typos: bool,
    /// A deployer's groups, when the master asks Marathon in their name. Empty for all.
    pub within: Vec<String>,
}

impl FindQuery {
    pub fn new(text: &str) -> Self {
        Self { text: text.to_owned(), limit: DEFAULT_RESULTS, typos: false, within: Vec::new() }
    }

    /// # Errors
    /// A sentence about the first parameter with a wrong value.
    pub fn from_query(query: &str) -> Result<Self, String> {
        let mut parsed = Self::new("");
        for (key, value) in query_pairs(query) {
            let wrong = |wanted: &str| format!("{key} is `{value}`, but must be {wanted}");
            match key.as_str() {
                "q" => parsed.text = value,
                "limit" => {
                    let limit = value.parse().ok().filter(|it| (1..=MAX_RESULTS).contains(it));
                    parsed.limit = limit.ok_or_else(|| wrong(&format!("1 to {MAX_RESULTS}")))?;
                }
                "typos" => parsed.typos = value.parse().map_err(|_| wrong("true or false"))?,
                "within" => parsed.within.push(value),
                _ => {}
            }
        }
        Ok(parsed)
    }
}

impl Read for FindQuery {
    const PATH: &str = "/ui/api/v1/find";
    type Answer = FindResults;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Self::from_query(url.query)
    }

    fn to_query(&self) -> String {
        let head = format!("q={}&limit={}&typos={}", escape(&self.text), self.limit, self.typos);
        self.within.iter().fold(head, |all, group| all + "&within=" + &escape(group))
    }
}

/// The search results, each kind with its best first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FindResults {
    /// Absolute ids of apps.
    pub apps: Vec<String>,
    pub groups: Vec<String>,
    pub jobs: Vec<String>,
    /// The paths of secrets.
    pub secrets: Vec<String>,
    pub volumes: Vec<VolumeMatch>,
    pub domains: Vec<String>,
    pub agents: Vec<AgentMatch>,
    pub tasks: Vec<TaskMatch>,
    pub more: MoreMatches,
}

/// How many matches of each kind lie beyond the limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MoreMatches {
    pub apps: usize,
    pub groups: usize,
    pub jobs: usize,
    pub secrets: usize,
    pub volumes: usize,
    pub domains: usize,
    pub agents: usize,
    pub tasks: usize,
}

/// A volume in the search results.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeMatch {
    pub id: String,
    /// Its path, or the id of its app and its name there.
    pub name: String,
    pub host: String,
}

/// An agent in the search results.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentMatch {
    /// Id assigned by the master.
    pub id: String,
    /// Host name, from `--hostname`.
    pub host: String,
}

/// A task in the search results.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskMatch {
    pub id: String,
    /// What its framework calls it; empty for an app's instance.
    pub name: String,
    /// Empty if its agent has left.
    pub host: String,
    pub has_ended: bool,
    /// The path of its executor's page in the cluster console, below `/ui`; empty for an app's instance.
    pub executor: String,
}

/// The app that a Marathon task belongs to: `prod_web.instance-…` belongs to `/prod/web`.
pub fn app_of_task(task: &str) -> Option<String> {
    let (app, _) = task.split_once(".instance-")?;
    // App ids never contain underscores, so every underscore stands for a slash.
    (!app.is_empty()).then(|| format!("/{}", app.replace('_', "/")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_app_id_is_derived_from_the_task_id() {
        let task = "prod_shop_web-1.instance-f1a121be-2e6d-11ed-9b0c-0242c0a80a03._app.2";
        assert_eq!(app_of_task(task).as_deref(), Some("/prod/shop/web-1"));
        assert_eq!(app_of_task("spark-driver-7"), None);
    }
}
