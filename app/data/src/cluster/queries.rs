//! Requests for the cluster's summary, and for its tasks, agents, frameworks and roles.

use super::{AgentDetail, AgentRow, Frameworks, Home, Overview, RoleList, TaskRow, TaskScope};
use crate::params::QueryBuilder;
use crate::read::fill_route;
use crate::{ListQuery, Page, Read, ReadUrl};

/// A request for the summary of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OverviewQuery;

impl Read for OverviewQuery {
    const PATH: &str = "/ui/api/v1/cluster";
    type Answer = Overview;

    fn parse(_: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self)
    }
}

/// The queries for the three task lists on the home page.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HomeQuery {
    /// "Active Tasks"; its query parameters have no prefix.
    pub active: ListQuery,
    /// "Unreachable Tasks"; its query parameters start with `u-`.
    pub unreachable: ListQuery,
    /// "Completed Tasks"; its query parameters start with `c-`.
    pub completed: ListQuery,
}

impl HomeQuery {
    /// Parses the three list queries from a query string.
    pub fn from_query(query: &str) -> Self {
        Self {
            active: ListQuery::from_query(query, ""),
            unreachable: ListQuery::from_query(query, "u-"),
            completed: ListQuery::from_query(query, "c-"),
        }
    }

    /// With short pages, unless the address asks for a size. The page "Tasks" has long ones.
    #[must_use]
    pub fn abridged(mut self) -> Self {
        for (list, size) in
            [(&mut self.active, 10), (&mut self.unreachable, 5), (&mut self.completed, 5)]
        {
            if list.size == 0 {
                list.size = size;
            }
        }
        self
    }
}

impl Read for HomeQuery {
    const PATH: &str = "/ui/api/v1/home";
    type Answer = Home;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self::from_query(url.query))
    }

    fn to_query(&self) -> String {
        QueryBuilder::new()
            .append(&self.active.to_query(""))
            .append(&self.unreachable.to_query("u-"))
            .append(&self.completed.to_query("c-"))
            .finish()
    }
}

/// A request for the tasks of all frameworks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TasksQuery {
    /// Which tasks are listed.
    pub scope: TaskScope,
    /// Filter, sort order and page.
    pub list: ListQuery,
}

impl Read for TasksQuery {
    const PATH: &str = "/ui/api/v1/tasks";
    type Answer = Page<TaskRow>;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        let scope = match url.params.get("scope").unwrap_or_default() {
            "" => TaskScope::Active,
            name => TaskScope::from_name(name).ok_or_else(|| {
                format!("scope is `{name}`, but must be active, unreachable or completed")
            })?,
        };
        Ok(Self { scope, list: ListQuery::from_query(url.query, "") })
    }

    fn to_query(&self) -> String {
        QueryBuilder::new()
            .with("scope", self.scope.name())
            .append(&self.list.to_query(""))
            .finish()
    }
}

/// A request for the list of agents.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AgentsQuery {
    /// Filter, sort order and page.
    pub list: ListQuery,
}

impl Read for AgentsQuery {
    const PATH: &str = "/ui/api/v1/agents";
    type Answer = Page<AgentRow>;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self { list: ListQuery::from_query(url.query, "") })
    }

    fn to_query(&self) -> String {
        self.list.to_query("")
    }
}

/// A request for one agent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AgentQuery {
    /// Id of the agent.
    pub id: String,
}

impl Read for AgentQuery {
    const PATH: &str = "/ui/api/v1/agents/{id}";
    type Answer = AgentDetail;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self { id: url.path.text("id") })
    }

    fn to_path(&self) -> String {
        fill_route(Self::PATH, &self.id)
    }
}

/// A request for the active, inactive and completed frameworks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FrameworksQuery {
    /// Filter, sort order and page.
    pub list: ListQuery,
}

impl Read for FrameworksQuery {
    const PATH: &str = "/ui/api/v1/frameworks";
    type Answer = Frameworks;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self { list: ListQuery::from_query(url.query, "") })
    }

    fn to_query(&self) -> String {
        self.list.to_query("")
    }
}

/// A request for the list of roles.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RolesQuery {
    /// Filter and page. Without `page` and `size`, all roles are listed.
    pub list: ListQuery,
    /// The role that a dialog is about, which need not be on this page.
    pub subject: String,
}

impl Read for RolesQuery {
    const PATH: &str = "/ui/api/v1/roles";
    type Answer = RoleList;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self { list: ListQuery::from_query(url.query, ""), subject: url.params.text("subject") })
    }

    fn to_query(&self) -> String {
        QueryBuilder::new().append(&self.list.to_query("")).with("subject", &self.subject).finish()
    }
}
