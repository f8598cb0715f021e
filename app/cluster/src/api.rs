//! Requests made by the cluster console.

pub mod audit;

use console_data::{
    AgentDetail, AgentMap, AgentRow, AgentState, ExecutorDetail, ExecutorQuery, FrameworkDetail,
    FrameworkQuery, Frameworks, Home, ListQuery, LossQuery, MaintenancePlan, MapQuery, Overview,
    Page, RoleList, WhatIf, ZnodeLookup, ZnodeQuery,
};
use kit::api::Pending;
#[cfg(not(feature = "hydrate"))]
use kit::backend::ClusterBackend;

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

    /// Formats the three list queries as a query string.
    pub fn to_query(&self) -> String {
        let parts = [
            self.active.to_query(""),
            self.unreachable.to_query("u-"),
            self.completed.to_query("c-"),
        ];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("&")
    }
}

#[cfg(not(feature = "hydrate"))]
mod side {
    use kit::api::{ask, ask_until};

    use super::{
        AgentDetail, AgentMap, AgentRow, ClusterBackend, ExecutorDetail, ExecutorQuery,
        FrameworkDetail, FrameworkQuery, Frameworks, Home, HomeQuery, ListQuery, LossQuery,
        MaintenancePlan, MapQuery, Overview, Page, Pending, RoleList, WhatIf, ZnodeLookup,
        ZnodeQuery,
    };

    pub(super) fn overview() -> Pending<Overview> {
        ask::<dyn ClusterBackend, _, _>(|backend| backend.overview())
    }
    pub(super) fn home(query: HomeQuery) -> Pending<Home> {
        ask::<dyn ClusterBackend, _, _>(move |backend| {
            backend.home(query.active, query.unreachable, query.completed)
        })
    }
    pub(super) fn agents(query: ListQuery) -> Pending<Page<AgentRow>> {
        ask::<dyn ClusterBackend, _, _>(move |backend| backend.agents(query))
    }
    pub(super) fn agent(id: String) -> Pending<AgentDetail> {
        ask::<dyn ClusterBackend, _, _>(move |backend| backend.agent(id))
    }
    // A forecast has a time limit of its own, after which the page says that it has none.
    pub(super) fn map(query: MapQuery) -> Pending<AgentMap> {
        ask_until::<dyn ClusterBackend, _, _>(None, move |backend| backend.map(query))
    }
    pub(super) fn what_if(query: LossQuery) -> Pending<WhatIf> {
        ask_until::<dyn ClusterBackend, _, _>(None, move |backend| backend.what_if(query))
    }
    pub(super) fn frameworks(query: ListQuery) -> Pending<Frameworks> {
        ask::<dyn ClusterBackend, _, _>(move |backend| backend.frameworks(query))
    }
    pub(super) fn framework(query: FrameworkQuery) -> Pending<FrameworkDetail> {
        ask::<dyn ClusterBackend, _, _>(move |backend| backend.framework(query))
    }
    pub(super) fn executor(query: ExecutorQuery) -> Pending<ExecutorDetail> {
        ask::<dyn ClusterBackend, _, _>(move |backend| backend.executor(query))
    }
    pub(super) fn znode(query: ZnodeQuery) -> Pending<ZnodeLookup> {
        ask::<dyn ClusterBackend, _, _>(move |backend| backend.znode(query))
    }
    pub(super) fn maintenance(query: console_data::MaintenanceQuery) -> Pending<MaintenancePlan> {
        ask::<dyn ClusterBackend, _, _>(move |backend| backend.maintenance(query))
    }
    pub(super) fn roles(query: ListQuery, subject: String) -> Pending<RoleList> {
        ask::<dyn ClusterBackend, _, _>(move |backend| backend.roles(query, subject))
    }
}

#[cfg(feature = "hydrate")]
mod side {
    use console_data::escape;
    use kit::api::fetch;

    use super::{
        AgentDetail, AgentMap, AgentRow, ExecutorDetail, ExecutorQuery, FrameworkDetail,
        FrameworkQuery, Frameworks, Home, HomeQuery, ListQuery, LossQuery, MaintenancePlan,
        MapQuery, Overview, Page, Pending, RoleList, WhatIf, ZnodeLookup, ZnodeQuery,
    };

    pub(super) fn overview() -> Pending<Overview> {
        fetch::json("/ui/api/v1/cluster".to_owned())
    }
    pub(super) fn home(query: HomeQuery) -> Pending<Home> {
        fetch::json(format!("/ui/api/v1/home?{}", query.to_query()))
    }
    pub(super) fn agents(query: ListQuery) -> Pending<Page<AgentRow>> {
        fetch::json(format!("/ui/api/v1/agents?{}", query.to_query("")))
    }
    pub(super) fn agent(id: String) -> Pending<AgentDetail> {
        fetch::json(format!("/ui/api/v1/agents/{}", escape(&id)))
    }
    pub(super) fn map(query: MapQuery) -> Pending<AgentMap> {
        fetch::json(format!("/ui/api/v1/map?{}", query.to_query()))
    }
    pub(super) fn what_if(query: LossQuery) -> Pending<WhatIf> {
        fetch::json(format!("/ui/api/v1/what-if?{}", query.to_query()))
    }
    pub(super) fn frameworks(query: ListQuery) -> Pending<Frameworks> {
        fetch::json(format!("/ui/api/v1/frameworks?{}", query.to_query("")))
    }
    pub(super) fn framework(query: FrameworkQuery) -> Pending<FrameworkDetail> {
        let path = console_data::framework_path(query.agent.as_deref(), &query.framework);
        fetch::json(format!("/ui/api/v1{path}?{}", query.lists))
    }
    pub(super) fn executor(query: ExecutorQuery) -> Pending<ExecutorDetail> {
        let path = console_data::executor_path(&query.agent, &query.framework, &query.executor);
        fetch::json(format!("/ui/api/v1{path}?{}", query.lists))
    }
    pub(super) fn znode(query: ZnodeQuery) -> Pending<ZnodeLookup> {
        fetch::json(format!("/ui/api/v1/zookeeper?{}", query.to_query()))
    }
    pub(super) fn maintenance(query: console_data::MaintenanceQuery) -> Pending<MaintenancePlan> {
        fetch::json(format!("/ui/api/v1/maintenance?{}", query.to_query()))
    }
    pub(super) fn roles(query: ListQuery, subject: String) -> Pending<RoleList> {
        fetch::json(format!("/ui/api/v1/roles?{}&subject={}", query.to_query(""), escape(&subject)))
    }
}

/// Loads the cluster summary shown next to the tables.
pub fn overview() -> Pending<Overview> {
    side::overview()
}

/// Loads the home page.
pub fn home(query: HomeQuery) -> Pending<Home> {
    side::home(query)
}

/// Lists agents.
pub fn agents(query: ListQuery) -> Pending<Page<AgentRow>> {
    side::agents(query)
}

/// Loads one agent, and if `is_drain_open` what a drain would do.
pub fn agent((id, is_drain_open): (String, bool)) -> Pending<(AgentDetail, Option<WhatIf>)> {
    let drain = is_drain_open
        .then(|| side::what_if(LossQuery { agents: vec![id.clone()], is_drain: true }));
    let detail = side::agent(id);
    Box::pin(async move {
        let detail = detail.await?;
        // An agent that is gone has a page, but cannot be drained.
        let drain = match drain.filter(|_| detail.agent.state != AgentState::Gone) {
            Some(drain) => Some(drain.await?),
            None => None,
        };
        Ok((detail, drain))
    })
}

/// Loads the map of the agents.
pub fn map(query: MapQuery) -> Pending<AgentMap> {
    side::map(query)
}

/// Lists frameworks.
pub fn frameworks(query: ListQuery) -> Pending<Frameworks> {
    side::frameworks(query)
}

/// Loads one framework.
pub fn framework(query: FrameworkQuery) -> Pending<FrameworkDetail> {
    side::framework(query)
}

/// Loads one executor.
pub fn executor(query: ExecutorQuery) -> Pending<ExecutorDetail> {
    side::executor(query)
}

/// Looks up a node of the ZooKeeper tree.
pub fn znode(query: ZnodeQuery) -> Pending<ZnodeLookup> {
    side::znode(query)
}

/// Loads the maintenance schedule.
pub fn maintenance(query: console_data::MaintenanceQuery) -> Pending<MaintenancePlan> {
    side::maintenance(query)
}

/// Loads one page of roles, and the role `subject`.
pub fn roles((query, subject): (ListQuery, String)) -> Pending<RoleList> {
    // Without a size, the server would send every role.
    side::roles(ListQuery { size: query.page_size(), ..query }, subject)
}
