//! Search by name for both consoles: `/ui/api/v1/find?q=`.

use serde::{Deserialize, Serialize};

/// Maximum number of results of each kind.
pub const MAX_RESULTS: u32 = 6;

/// The search results.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindResults {
    /// Absolute ids of apps.
    pub apps: Vec<String>,
    /// Agents.
    pub agents: Vec<AgentMatch>,
}

/// An agent in the search results.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentMatch {
    /// Id assigned by the master.
    pub id: String,
    /// Host name, from `--hostname`.
    pub host: String,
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
