//! Data of the cluster console, read from the leading master's published state.
//!
//! Reads never block: every answer is built from one immutable snapshot. While this process is not the leader, there is
//! nothing to show.

mod access;
mod attention;
mod executors;
mod find;
mod map;
mod rows;
mod switches;
#[cfg(test)]
pub(crate) mod tests;
mod usage;
mod what_if;

use std::sync::Arc;

use console_data::{
    AgentDetail, AgentQuery, AgentRow, AgentsQuery, BrowseQuery, ExecutorDetail, ExecutorQuery,
    FileEntry, FilePart, Folder, FolderQuery, Found, FrameworkDetail, FrameworkQuery, Frameworks,
    FrameworksQuery, Home, HomeQuery, ListQuery, MaintenancePlan, MaintenanceQuery, Overview,
    OverviewQuery, Page, PartQuery, RoleList, RolesQuery, SandboxPath, SandboxPathQuery,
    SearchQuery, TaskRow, TaskScope, TasksQuery, Topic, ZnodeLookup, ZnodeQuery,
};
use kit::backend::{BackendFuture, ConsoleError};
use master_core::Snapshot;
use tokio::sync::watch;

use web::auth::policy::Action;
use web::auth::{Caller, Exposure, Login};
use web::files::LinesRequest;

use super::events::ChangeFeed;
use super::files::{Download, read_folder};
use super::lists::page_of;
use super::reads::{Reads, Route};
use super::{Console, ForCaller};
use crate::attention::Diagnose as _;
use observe::attention::masters::Masters;
use observe::attention::{Peer, Reader};
use observe::bell::Bell;
use observe::history::EarlierTasks;
use observe::sandboxes::{AgentHttp, DownloadRequest};
use observe::usage::{Key, Usage};
use observe_core::attention::About;

/// Snapshots that the master publishes; `None` while this process is not the leader.
pub type Published = watch::Receiver<Option<Arc<Snapshot>>>;

/// Information about this process (not the cluster) for the home page.
#[derive(Debug, Clone, Default)]
pub struct ProcessFacts {
    /// Value of `--cluster`.
    pub cluster: Option<String>,
    /// `host:port` of the master's listener in this process.
    pub server: String,
    /// Mesos version whose API this process implements.
    pub version: String,
    /// Build time, in milliseconds since the Unix epoch.
    pub built_ms: Option<u64>,
    /// The user who built the binary.
    pub built_by: Option<String>,
    /// Start time, in milliseconds since the Unix epoch.
    pub started_ms: u64,
    /// The ports of this process that other machines can reach.
    pub exposure: Exposure,
    /// Credentials that this process sends to agents.
    pub login: Login,
    /// Reports whether there is enough disk space to store changes.
    pub storage: coordination::Storage,
    /// The cluster of masters that this process belongs to.
    pub masters: Option<coordination::Cluster>,
}

/// Backend of the cluster console, in a process that runs a master.
#[derive(Debug, Clone)]
pub struct ClusterConsole {
    caller: Caller,
    published: Published,
    facts: ProcessFacts,
    history_view: Option<HistoryView>,
    http: AgentHttp,
    masters: Option<Masters>,
    marathon: Option<Peer>,
    bell: Option<Bell>,
    master: Option<master_service::MasterHandle>,
    usage: Option<Usage>,
    /// For the deployments that the charts mark.
    history: Option<store::History>,
}

/// The part of the history that the console shows.
#[derive(Debug, Clone)]
pub struct HistoryView {
    /// Tasks that ended before the current master was elected.
    pub earlier: EarlierTasks,
    /// State of the history store.
    pub status: watch::Receiver<store::Status>,
}

impl ClusterConsole {
    /// Creates a console over the snapshots in `published`.
    pub fn new(published: Published, facts: ProcessFacts) -> Self {
        let http = AgentHttp::default().with_login(facts.login.clone());
        let (caller, history_view, masters, marathon, usage, history) = Default::default();
        Self {
            caller,
            published,
            facts,
            history_view,
            http,
            masters,
            marathon,
            bell: None,
            master: None,
            usage,
            history,
        }
    }

    /// Adds what the agents report about their tasks' use of the disk.
    pub fn with_master(self, master: master_service::MasterHandle) -> Self {
        Self { master: Some(master), ..self }
    }

    /// Adds the charts of use.
    pub fn with_usage(self, usage: Option<Usage>, history: Option<store::History>) -> Self {
        Self { usage, history, ..self }
    }

    /// Adds what else needs attention: the masters, and what Marathon's leader knows.
    pub fn with_neighbours(self, masters: Masters, marathon: Peer) -> Self {
        Self { masters: Some(masters), ..self.with_marathon(marathon) }
    }

    pub(crate) fn with_marathon(self, marathon: Peer) -> Self {
        Self { bell: Some(Bell::new(&marathon)), marathon: Some(marathon), ..self }
    }

    /// Adds the history, so that the console also shows tasks from before this master was elected.
    pub fn with_history_view(self, history_view: HistoryView) -> Self {
        Self { history_view: Some(history_view), ..self }
    }

    fn overview_of(&self, snapshot: &Snapshot) -> Overview {
        let problem = self
            .history_view
            .as_ref()
            .and_then(|history_view| history_view.status.borrow().problem.clone());
        Overview { history_problem: problem, ..rows::overview(snapshot, &self.facts) }
    }

    /// Tasks that have ended, including those that ended while an earlier master was the leader.
    fn completed(&self, snapshot: &Snapshot) -> Vec<TaskRow> {
        let mut tasks = rows::tasks(snapshot, TaskScope::Completed);
        if let Some(history_view) = &self.history_view {
            let earlier = Arc::clone(&history_view.earlier.borrow());
            let earlier = rows::earlier(snapshot, &earlier, &tasks).into_iter();
            tasks.extend(earlier.filter(|task| self.caller.may_see_recorded_task(&task.id)));
        }
        tasks
    }

    fn task_page(&self, snapshot: &Snapshot, scope: TaskScope, list: ListQuery) -> Page<TaskRow> {
        let tasks = match scope {
            TaskScope::Completed => self.completed(snapshot),
            TaskScope::Active | TaskScope::Unreachable => rows::tasks(snapshot, scope),
        };
        page_of(tasks, &ordered(scope, list))
    }

    /// What the caller may see of the latest snapshot.
    fn visible(&self) -> Result<Arc<Snapshot>, ConsoleError> {
        // Hold the borrow only while cloning, because a borrow blocks the sender.
        let snapshot = self.published.borrow().clone().ok_or_else(no_leader)?;
        Ok(access::visible(&self.caller, &snapshot))
    }

    /// Base URL of an agent's file API, if the caller may read `path` there.
    fn files_of(&self, agent: &str, path: &str) -> Result<String, ConsoleError> {
        self.files_of_all(agent, [path.to_owned()])
    }

    fn files_of_all(
        &self,
        agent: &str,
        paths: impl IntoIterator<Item = String>,
    ) -> Result<String, ConsoleError> {
        let snapshot = self.published.borrow().clone().ok_or_else(no_leader)?;
        let earlier = self.history_view.as_ref().map(|it| Arc::clone(&it.earlier.borrow()));
        let earlier = earlier.unwrap_or_default();
        for path in paths {
            access::check_file(&self.caller, &snapshot, &earlier, agent, &path)
                .map_err(access::refusal)?;
        }
        let known = snapshot.agents.get(agent).ok_or_else(|| no_agent(agent))?;
        Ok(format!(
            "{}://{}/files",
            net::tls::scheme(),
            host::address::authority(known.ip(), known.port())
        ))
    }
}

/// Sorts ended tasks by end time, latest first, unless the query asks for another order.
fn ordered(scope: TaskScope, mut query: ListQuery) -> ListQuery {
    if scope == TaskScope::Completed && query.sort.is_empty() {
        "stopped".clone_into(&mut query.sort);
    }
    query
}

fn no_leader() -> ConsoleError {
    ConsoleError::Unavailable { reason: "No master is currently leading ...".to_owned() }
}

fn no_agent(id: &str) -> ConsoleError {
    ConsoleError::NotFound { what: format!("agent `{id}`") }
}

impl ForCaller for ClusterConsole {
    fn for_caller(self: Arc<Self>, caller: &Caller) -> Arc<Self> {
        Arc::new(Self { caller: caller.clone(), ..Self::clone(&self) })
    }
}

impl ClusterConsole {
    async fn browse(
        &self,
        BrowseQuery { agent, path }: BrowseQuery,
    ) -> Result<Vec<FileEntry>, ConsoleError> {
        self.http.browse(&self.files_of(&agent, &path)?, &path).await
    }

    async fn folder(&self, query: FolderQuery) -> Result<Folder, ConsoleError> {
        let FolderQuery { agent, path, list } = &query;
        if self.caller.sees_values() {
            return read_folder(&self.http, &self.files_of(agent, path)?, path, list).await;
        }
        let base = &self.files_of(agent, &format!("{path}/stdout"))?;
        super::files::output_folder(|list| async move {
            read_folder(&self.http, base, path, &list).await
        })
        .await
    }

    async fn file_part(&self, query: PartQuery) -> Result<FilePart, ConsoleError> {
        self.http.read(&self.files_of(&query.agent, &query.path)?, &query).await
    }

    async fn search_file(&self, query: SearchQuery) -> Result<Found, ConsoleError> {
        self.http.search(&self.files_of(&query.agent, &query.path)?, &query).await
    }

    async fn sandbox(&self, query: SandboxPathQuery) -> Result<SandboxPath, ConsoleError> {
        let SandboxPathQuery { agent, framework, executor } = query;
        let snapshot = self.visible()?;
        snapshot.agents.get(agent.as_str()).ok_or_else(|| no_agent(&agent))?;
        // An agent serves each sandbox under two paths: the full path, and the short path that is used here.
        Ok(SandboxPath {
            path: format!("/frameworks/{framework}/executors/{executor}/runs/latest"),
        })
    }
}

impl Download for ClusterConsole {
    fn download(&self, request: DownloadRequest) -> BackendFuture<'_, axum::response::Response> {
        Box::pin(async move {
            self.http.download(&self.files_of(&request.agent, &request.path)?, &request).await
        })
    }

    fn lines(&self, agent: String, request: LinesRequest) -> BackendFuture<'_, logs::Answer> {
        Box::pin(async move {
            let files = self.files_of_all(&agent, request.outputs())?;
            self.http.lines(&files, &request).await
        })
    }
}

impl Console for ClusterConsole {
    fn reads() -> Reads {
        Reads::shared()
            .add(Self::overview, Route::WithEtag)
            .add(Self::home, Route::WithEtag)
            .add(Self::tasks, Route::WithEtag)
            .add(Self::agents, Route::WithEtag)
            .add(Self::agent, Route::WithEtag)
            .add(Self::agent_map, Route::WithEtag)
            .add(Self::what_if_lost, Route::WithEtag)
            .add(Self::frameworks, Route::WithEtag)
            .add(Self::framework, Route::WithEtag)
            .add(Self::executor, Route::WithEtag)
            .add(Self::maintenance, Route::WithEtag)
            .add(Self::roles, Route::WithEtag)
            .add(Self::znode, Route::WithEtag)
            .add(Self::charts, Route::Plain)
            .add(Self::find, Route::Plain)
            .add(Self::find_own, Route::Plain)
            .add(Self::sandbox, Route::Plain)
            .add(Self::browse, Route::Plain)
            .add(Self::folder, Route::Plain)
            .add(Self::file_part, Route::Plain)
            .add(Self::search_file, Route::Plain)
    }
}

impl ClusterConsole {
    pub(crate) async fn overview(&self, _: OverviewQuery) -> Result<Overview, ConsoleError> {
        let snapshot = self.visible()?;
        Ok(self.overview_of(&snapshot))
    }

    /// The three lists of tasks come from one snapshot, so that no task is in two of them.
    async fn home(&self, query: HomeQuery) -> Result<Home, ConsoleError> {
        let snapshot = self.visible()?;
        let (attention, left_out) = self.attention_at_start().await?;
        Ok(Home {
            overview: self.overview_of(&snapshot),
            attention,
            left_out,
            active: self.task_page(&snapshot, TaskScope::Active, query.active),
            unreachable: self.task_page(&snapshot, TaskScope::Unreachable, query.unreachable),
            completed: self.task_page(&snapshot, TaskScope::Completed, query.completed),
        })
    }

    pub(crate) async fn tasks(&self, query: TasksQuery) -> Result<Page<TaskRow>, ConsoleError> {
        let snapshot = self.visible()?;
        Ok(self.task_page(&snapshot, query.scope, query.list))
    }

    pub(crate) async fn agents(&self, query: AgentsQuery) -> Result<Page<AgentRow>, ConsoleError> {
        let snapshot = self.visible()?;
        let mut agents = rows::agents(&snapshot);
        if let Some(usage) = self.usage.as_ref().filter(|_| self.sees_all_tasks()) {
            agents.iter_mut().for_each(|row| row.used = usage.used(Key::agent(&row.id)));
        }
        Ok(page_of(agents, &query.list))
    }

    async fn agent(&self, AgentQuery { id }: AgentQuery) -> Result<AgentDetail, ConsoleError> {
        let snapshot = self.visible()?;
        let detail = rows::agent(&snapshot, &self.facts, &id).ok_or_else(|| no_agent(&id))?;
        let attention = self.attention(About::Agent(id), Reader::Page).await?;
        Ok(AgentDetail { attention, ..detail })
    }

    async fn frameworks(
        &self,
        FrameworksQuery { list }: FrameworksQuery,
    ) -> Result<Frameworks, ConsoleError> {
        let snapshot = self.visible()?;
        let (active, inactive) =
            rows::frameworks(&snapshot).into_iter().partition(|row| row.active);
        Ok(Frameworks {
            active: page_of(active, &list),
            inactive: page_of(inactive, &list),
            completed: page_of(rows::completed_frameworks(&snapshot), &list),
        })
    }

    async fn framework(&self, query: FrameworkQuery) -> Result<FrameworkDetail, ConsoleError> {
        let snapshot = self.visible()?;
        executors::framework(&snapshot, self.completed(&snapshot), &query)
    }

    async fn executor(&self, query: ExecutorQuery) -> Result<ExecutorDetail, ConsoleError> {
        let snapshot = self.visible()?;
        executors::executor(&snapshot, self.completed(&snapshot), &query)
    }

    async fn maintenance(&self, query: MaintenanceQuery) -> Result<MaintenancePlan, ConsoleError> {
        let snapshot = self.visible()?;
        Ok(switches::maintenance(&snapshot, query))
    }

    pub(crate) async fn roles(&self, query: RolesQuery) -> Result<RoleList, ConsoleError> {
        let snapshot = self.visible()?;
        Ok(switches::roles(&snapshot, &query.list, &query.subject))
    }

    async fn znode(&self, query: ZnodeQuery) -> Result<ZnodeLookup, ConsoleError> {
        self.caller.check(Action::Administer, None).map_err(access::refusal)?;
        super::zookeeper::answer(self.facts.masters.as_ref(), query).await
    }

    /// The offers that a framework could get in a role, as protobuf. Marathon makes its forecasts from them.
    pub(crate) fn possible_offers(
        &self,
        framework: &str,
        role: &str,
    ) -> Result<Vec<u8>, ConsoleError> {
        let snapshot = self.visible()?;
        what_if::possible_offers(&snapshot, framework, role)
    }
}

/// Compares successive snapshots and reports changed topics to `feed`, until the master stops publishing.
pub async fn mark_changes(mut published: Published, feed: ChangeFeed) {
    let mut last = published.borrow_and_update().clone();
    while published.changed().await.is_ok() {
        let now = published.borrow_and_update().clone();
        feed.mark(&differences(last.as_deref(), now.as_deref()));
        last = now;
    }
}

/// Marks `Topic::Task` as changed in the console's change feed whenever `history_view` changes. Runs until the history
/// is closed.
pub async fn mark_history_changes(mut history_view: HistoryView, feed: ChangeFeed) {
    loop {
        let changed = tokio::select! {
            changed = history_view.earlier.changed() => changed,
            changed = history_view.status.changed() => changed,
        };
        if changed.is_err() {
            return;
        }
        feed.mark(&[Topic::Task]);
    }
}

fn differences(old: Option<&Snapshot>, new: Option<&Snapshot>) -> Vec<Topic> {
    let (Some(old), Some(new)) = (old, new) else {
        return vec![Topic::Leader, Topic::Agent, Topic::Framework, Topic::Task];
    };
    let mut topics = Vec::new();
    if old.elected_at != new.elected_at {
        topics.push(Topic::Leader);
    }
    let has_same_agents = old.agents.ptr_eq(&new.agents)
        && old.unreachable_agents.ptr_eq(&new.unreachable_agents)
        && old.recovered_agents.ptr_eq(&new.recovered_agents)
        && old.absences().eq(new.absences());
    let has_same_switches = old.switches.deactivated.ptr_eq(&new.switches.deactivated)
        && old.switches.quotas.ptr_eq(&new.switches.quotas)
        && old.switches.weights.ptr_eq(&new.switches.weights)
        && Arc::ptr_eq(&old.switches.maintenance, &new.switches.maintenance)
        && old.inverse_offers.ptr_eq(&new.inverse_offers)
        && old.inverse_offer_answers.ptr_eq(&new.inverse_offer_answers);
    if !has_same_agents || !has_same_switches {
        topics.push(Topic::Agent);
    }
    if !old.frameworks.ptr_eq(&new.frameworks) {
        topics.push(Topic::Framework);
        topics.push(Topic::Task);
    }
    topics
}
