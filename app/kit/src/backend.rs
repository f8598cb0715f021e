//! Interfaces through which the consoles get their data. The server provides implementations in the leptos context; the
//! browser does not use them.

use std::sync::Arc;

use console_data::domains::{Domains, DomainsQuery};
use console_data::project::{Draft, Fates, ProjectPage, ProjectQuery, Proposal};
use console_data::{
    AgentDetail, AgentMap, AgentRow, AppDetail, AppList, AppQuery, AppsQuery, ChangeList,
    ChangesQuery, Charts, DeploymentList, DeploymentsQuery, ExecutorDetail, ExecutorQuery,
    FileEntry, FilePart, Fit, FitQuery, Folder, Found, FrameworkDetail, FrameworkQuery, Frameworks,
    Home, ListQuery, LogQuery, Loss, LossQuery, MaintenancePlan, MaintenanceQuery, MapQuery,
    Overview, Page, PartQuery, Review, RoleList, SandboxPath, SearchQuery, TaskRow, TaskScope,
    UseQuery, VolumeList, VolumesQuery, WhatIf, ZnodeLookup, ZnodeQuery, compose,
};
pub use console_data::{ConsoleError, LogLocation};
use futures_util::future::BoxFuture;
use wire::marathon::ErrorBody;

/// A future that resolves to a backend's response.
pub type BackendFuture<'a, T> = BoxFuture<'a, Result<T, ConsoleError>>;

/// Access to sandbox files. Browsers always request them through the console's server, never directly from the agent.
pub trait FilesBackend: Send + Sync + 'static {
    /// Lists all entries of a folder on an agent.
    fn browse(&self, agent: String, path: String) -> BackendFuture<'_, Vec<FileEntry>>;
    /// Lists one page of a folder on an agent. A sandbox may have too many entries to load them all.
    fn folder(&self, agent: String, path: String, query: ListQuery) -> BackendFuture<'_, Folder>;
    /// Reads a part of a file on an agent.
    fn read(&self, query: PartQuery) -> BackendFuture<'_, FilePart>;
    /// Finds the next match in a file on an agent. If only part of the file was searched, returns the offset from which
    /// to continue.
    fn search(&self, query: SearchQuery) -> BackendFuture<'_, Found>;
    /// Returns the path of a task's sandbox on its agent.
    fn sandbox(
        &self,
        agent: String,
        framework: String,
        executor: String,
    ) -> BackendFuture<'_, SandboxPath>;
}

/// Provides the charts of use, on both consoles.
pub trait UseBackend: Send + Sync + 'static {
    /// Returns `None` if this process keeps no series, or if the caller may not see these.
    fn charts(&self, query: UseQuery) -> BackendFuture<'_, Option<Charts>>;
}

/// Provides the data for the cluster console (port 5050).
pub trait ClusterBackend: FilesBackend + UseBackend {
    /// Returns the cluster summary shown next to the tables.
    fn overview(&self) -> BackendFuture<'_, Overview>;
    /// Returns the home page's three task lists from one consistent snapshot.
    fn home(
        &self,
        active: ListQuery,
        unreachable: ListQuery,
        completed: ListQuery,
    ) -> BackendFuture<'_, Home>;
    /// Lists tasks of all frameworks.
    fn tasks(&self, scope: TaskScope, query: ListQuery) -> BackendFuture<'_, Page<TaskRow>>;
    /// Lists agents.
    fn agents(&self, query: ListQuery) -> BackendFuture<'_, Page<AgentRow>>;
    /// Returns one agent.
    fn agent(&self, id: String) -> BackendFuture<'_, AgentDetail>;
    /// Returns the map of the agents.
    fn map(&self, query: MapQuery) -> BackendFuture<'_, AgentMap>;
    /// Says what would become of the tasks on agents that go away.
    fn what_if(&self, query: LossQuery) -> BackendFuture<'_, WhatIf>;
    /// Returns the offers that a framework could get in a role, as protobuf. Marathon makes its forecasts from them.
    fn possible_offers(&self, framework: String, role: String) -> BackendFuture<'_, Vec<u8>>;
    /// Lists frameworks.
    fn frameworks(&self, query: ListQuery) -> BackendFuture<'_, Frameworks>;
    /// Returns one framework.
    fn framework(&self, query: FrameworkQuery) -> BackendFuture<'_, FrameworkDetail>;
    /// Returns one executor.
    fn executor(&self, query: ExecutorQuery) -> BackendFuture<'_, ExecutorDetail>;
    /// Lists machines with their maintenance windows.
    fn maintenance(&self, query: MaintenanceQuery) -> BackendFuture<'_, MaintenancePlan>;
    /// Lists roles, and looks up the role `subject` for a dialog.
    fn roles(&self, query: ListQuery, subject: String) -> BackendFuture<'_, RoleList>;
    /// Looks up a node of the ZooKeeper tree.
    fn znode(&self, query: ZnodeQuery) -> BackendFuture<'_, ZnodeLookup>;
}

/// Provides the data for the application console (port 8080).
pub trait AppsBackend: FilesBackend + UseBackend {
    /// Lists apps.
    fn apps(&self, query: AppsQuery) -> BackendFuture<'_, AppList>;
    /// Returns one app, or `None` if it does not exist.
    fn app(&self, query: AppQuery) -> BackendFuture<'_, Option<AppDetail>>;
    /// Lists deployments.
    fn deployments(&self, query: DeploymentsQuery) -> BackendFuture<'_, DeploymentList>;
    /// Lists change records, or returns one with its diffs.
    fn changes(&self, query: ChangesQuery) -> BackendFuture<'_, ChangeList>;
    /// Lists jobs by a query string. With `job=ID`, the list has only that one, with its definition and all its runs.
    fn jobs(&self, query: String) -> BackendFuture<'_, Page<wire::jobs::Job>>;
    /// Lists domains, with the state of their legs.
    fn domains(&self, query: DomainsQuery) -> BackendFuture<'_, Domains>;
    /// Lists persistent volumes.
    fn volumes(&self, query: VolumesQuery) -> BackendFuture<'_, VolumeList>;
    /// Previews an app update without applying it. If Marathon would reject the update, the error carries the HTTP
    /// status Marathon would return.
    fn review(
        &self,
        id: String,
        update: Vec<u8>,
        is_whole: bool,
    ) -> BackendFuture<'_, Result<Review, (u16, ErrorBody)>>;
    /// Says where the instances would go that a change needs.
    fn fit(&self, query: FitQuery, body: Vec<u8>) -> BackendFuture<'_, Fit>;
    /// What a compose file or a `docker run` line would create.
    fn compose(&self, pasted: compose::Pasted) -> BackendFuture<'_, compose::Plan>;
    /// Returns the page of a group, or `None` if nothing is in it or stands for it.
    fn project(&self, query: ProjectQuery) -> BackendFuture<'_, Option<ProjectPage>>;
    /// Makes the request that would deploy a draft.
    fn proposal(&self, draft: Draft) -> BackendFuture<'_, Proposal>;
    /// Says what the destruction of a group would do to each of its parts.
    fn fates(&self, group: String, with_volumes: bool) -> BackendFuture<'_, Fates>;
    /// Says what would become of the apps on agents that go away.
    fn loss(&self, query: LossQuery) -> BackendFuture<'_, Loss>;
    /// Reads one page of an app's logs.
    fn logs(&self, query: LogQuery) -> BackendFuture<'_, wire::logs::Page>;
    /// Returns the location of a task's sandbox.
    fn log_location(&self, task: String) -> BackendFuture<'_, LogLocation>;
}

/// Limits how long server-side rendering waits for data. The function is called once per request and returns a new
/// timer.
///
/// After the deadline the page is sent with a notice in place of the data, which is better than no page at all.
#[derive(Clone)]
pub struct Deadline(pub Arc<dyn Fn() -> BoxFuture<'static, ()> + Send + Sync>);

impl std::fmt::Debug for Deadline {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Deadline").finish()
    }
}
