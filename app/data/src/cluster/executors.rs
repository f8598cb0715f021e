//! The pages of an executor and of a framework.

use serde::{Deserialize, Serialize};

use super::{Amount, FrameworkRow, TaskRow};
use crate::list::{Page, escape};
use crate::{Read, ReadUrl};

/// An executor on an agent.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ExecutorRow {
    /// Unique for its framework and agent. A built-in executor has the id of its task.
    pub id: String,
    /// Id of its framework.
    pub framework_id: String,
    /// Id of the agent.
    pub agent_id: String,
    /// Host name of the agent; `None` after the agent has been removed.
    pub host: Option<String>,
    /// Name given by the framework; known only while a custom executor runs.
    pub name: Option<String>,
    /// Whether the framework supplies the executor.
    pub is_custom: bool,
    /// Whether it has not ended.
    pub is_running: bool,
    /// Number of its tasks that are not terminal, including queued ones.
    pub tasks: u64,
    /// Resources of the executor itself.
    pub own: Amount,
    /// Resources of the executor and its tasks.
    pub allocated: Amount,
}

impl ExecutorRow {
    /// Unique key of the row.
    pub fn key(&self) -> String {
        format!("{}/{}/{}", self.agent_id, self.framework_id, self.id)
    }
}

/// A request for the page of an executor.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ExecutorQuery {
    /// Id of the agent.
    pub agent: String,
    /// Id of the framework.
    pub framework: String,
    /// Id of the executor.
    pub executor: String,
    /// The query string with the parameters of the lists; [`ExecutorDetail`] names their prefixes.
    pub lists: String,
}

impl Read for ExecutorQuery {
    const PATH: &str = "/ui/api/v1/agents/{id}/frameworks/{framework}/executors/{executor}";
    type Answer = ExecutorDetail;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self {
            agent: url.path.text("id"),
            framework: url.path.text("framework"),
            executor: url.path.text("executor"),
            lists: url.query.to_owned(),
        })
    }

    fn to_query(&self) -> String {
        self.lists.clone()
    }

    fn to_path(&self) -> String {
        format!("/ui/api/v1{}", executor_path(&self.agent, &self.framework, &self.executor))
    }
}

/// The path of an executor below `/ui` and `/ui/api/v1`.
pub fn executor_path(agent: &str, framework: &str, executor: &str) -> String {
    format!("{}/executors/{}", framework_path(Some(agent), framework), escape(executor))
}

/// `GET /ui/api/v1/agents/{id}/frameworks/{id}/executors/{id}`: the page of an executor.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ExecutorDetail {
    pub executor: ExecutorRow,
    /// Name of its framework, unless the master has forgotten the framework.
    pub framework: Option<String>,
    /// Tasks that the executor has started. The list's parameters have no prefix.
    pub active: Page<TaskRow>,
    /// Tasks that are still staging. The list's parameters start with `q-`.
    pub queued: Page<TaskRow>,
    /// Tasks that have ended. The list's parameters start with `c-`.
    pub completed: Page<TaskRow>,
}

/// A request for the page of a framework.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FrameworkQuery {
    /// Limits the page to the agent with this id.
    pub agent: Option<String>,
    /// Id of the framework.
    pub framework: String,
    /// The query string with the parameters of the lists; [`FrameworkDetail`] names their prefixes.
    pub lists: String,
}

impl Read for FrameworkQuery {
    const PATH: &str = "/ui/api/v1/frameworks/{framework}";
    const OTHER_PATHS: &[&str] = &["/ui/api/v1/agents/{id}/frameworks/{framework}"];
    type Answer = FrameworkDetail;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self {
            agent: url.path.get("id").map(str::to_owned),
            framework: url.path.text("framework"),
            lists: url.query.to_owned(),
        })
    }

    fn to_query(&self) -> String {
        self.lists.clone()
    }

    fn to_path(&self) -> String {
        format!("/ui/api/v1{}", framework_path(self.agent.as_deref(), &self.framework))
    }
}

/// The path of a framework, or of its part on one agent, below `/ui` and `/ui/api/v1`.
pub fn framework_path(agent: Option<&str>, framework: &str) -> String {
    let agent = agent.map(|agent| format!("/agents/{}", escape(agent))).unwrap_or_default();
    format!("{agent}/frameworks/{}", escape(framework))
}

/// `GET /ui/api/v1/frameworks/{id}` and `…/agents/{id}/frameworks/{id}`: the page of a framework.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct FrameworkDetail {
    pub framework: FrameworkRow,
    /// Id of the agent to which the page is limited.
    pub agent_id: Option<String>,
    /// Custom executors, including ended ones whose tasks are remembered. The list's parameters start with `e-`.
    pub executors: Page<ExecutorRow>,
    /// Tasks that are not terminal. The list's parameters have no prefix.
    pub active: Page<TaskRow>,
    /// Tasks on unreachable agents. The list's parameters start with `u-`.
    pub unreachable: Page<TaskRow>,
    /// Tasks that have ended. The list's parameters start with `c-`.
    pub completed: Page<TaskRow>,
}
