//! An app's `taskStats`: statistics about its tasks, grouped by how recent their app version is.

use serde::{Deserialize, Serialize};

/// The value of `taskStats`. Categories that contain no tasks are omitted.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct TaskStatsByVersion {
    /// Tasks launched after `instances` was last changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub started_after_last_scaling: Option<TaskStats>,
    /// Tasks with the current configuration.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub with_latest_config: Option<TaskStats>,
    /// Tasks with an older configuration.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub with_outdated_config: Option<TaskStats>,
    /// All tasks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub total_summary: Option<TaskStats>,
}

/// The object that wraps the statistics of one category of tasks.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct TaskStats {
    pub stats: Stats,
}

/// Statistics about one category of tasks.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Stats {
    /// Number of tasks in each state.
    pub counts: TaskCounts,
    /// How long the tasks have been running; missing if none has started yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub life_time: Option<LifeTime>,
}

/// Number of tasks in each state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TaskCounts {
    /// Launched, but not running yet.
    pub staged: u32,
    /// Running.
    pub running: u32,
    /// Passing all health checks.
    pub healthy: u32,
    /// Failing a health check.
    pub unhealthy: u32,
}

/// How long tasks have been running.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct LifeTime {
    /// Average.
    pub average_seconds: f64,
    /// Median.
    pub median_seconds: f64,
}
