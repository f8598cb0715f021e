//! Supplies the data for the application console. Rows are built from Marathon's snapshot, and sandboxes are read
//! through the leading master.

mod access;
mod addresses;
mod attention;
mod changes;
mod deployed;
mod deployments;
mod detail;
mod difference;
mod domains;
pub(crate) mod dry_runs;
mod find;
mod forecast;
mod history;
mod images;
mod incidents;
mod instances;
mod jobs;
mod list;
mod overview;
mod pasted;
mod preview;
mod project;
mod records;
mod review;
mod roles;
mod rollout;
mod rows;
mod task_files;
#[cfg(test)]
mod tests;
mod timeline;
mod trouble;
mod usage;
mod volumes;
mod waits;

use std::sync::Arc;

use axum::Router;
use axum::response::Response;
use console_data::{
    AppDetail, AppList, AppPart, AppQuery, AppsQuery, BrowseQuery, ChangeList, ChangesQuery,
    DeploymentList, DeploymentsQuery, FileEntry, FilePart, Folder, FolderQuery, Found, JobsQuery,
    LogLocation, LogQuery, Page, PartQuery, Read as _, SandboxPath, SandboxPathQuery, SearchQuery,
    TaskDetail, UpcomingRunsQuery,
};
use futures_util::{StreamExt as _, stream};
use kit::backend::{BackendFuture, ConsoleError};
use marathon_core::Snapshot;
use model::{AppId, Instant, PathId, TaskId};
use observe::Observer;
use observe::attention::Reader;
use observe::output::LastLines;
use observe::sandboxes::DownloadRequest;
use observe::usage::{Traffic, Usage};
use observe_core::attention::apps::{Diagnosis, cause_of};
use observe_core::attention::roles::Roles;
use observe_core::attention::{About, failure};
use observe_core::places;
use store::{PageQuery, TaskFilter, TaskRecord};
use web::files::LinesRequest;
use web::query::Query;
use wire::attention::Attention;
use wire::jobs::Job;

use super::Console;
use super::files::Download;
use super::forecast::PossibleOffers;
use super::reads::{Reads, Route};

pub(super) use self::deployed::routes as deployed_routes;
pub(crate) use self::pasted::files::UserFiles;
pub(crate) use self::task_files::find as find_sandbox;
pub use changes::mark_changes;
pub(super) use task_files::routes as task_file_routes;
pub(super) use volumes::routes as volume_routes;

/// Backend of the application console; it has data only while this process is the leader.
#[derive(Clone)]
pub struct AppsConsole {
    observer: Observer,
    /// Marathon's public API.
    api: Router,
    usage: Option<Usage>,
    traffic: Option<Traffic>,
    offers: Option<PossibleOffers>,
    forecasts: forecast::Worker,
    live_output: LastLines,
}

impl std::fmt::Debug for AppsConsole {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("AppsConsole").finish_non_exhaustive()
    }
}

impl AppsConsole {
    /// Creates a console that shows what `observer` sees.
    pub fn new(observer: Observer) -> Self {
        Self {
            offers: observer.mesos.as_ref().map(|it| PossibleOffers::new(it.other.clone())),
            observer,
            api: Router::new(),
            usage: None,
            traffic: None,
            forecasts: forecast::Worker::default(),
            live_output: LastLines::live(),
        }
    }

    /// Adds Marathon's public API, through which the images of a compose file are looked up.
    pub fn with_api(self, api: Router) -> Self {
        Self { api, ..self }
    }

    /// Adds the charts of use.
    pub fn with_usage(self, usage: Option<Usage>) -> Self {
        Self { usage, ..self }
    }

    /// Adds the charts of traffic.
    pub fn with_traffic(self, traffic: Option<Traffic>) -> Self {
        Self { traffic, ..self }
    }

    pub(super) fn observer(&self) -> &Observer {
        &self.observer
    }

    fn state(&self) -> Result<(Arc<Snapshot>, Instant), ConsoleError> {
        self.observer.state()
    }

    /// Looks up the history record of a task that has ended.
    async fn ended_task_record(&self, snapshot: &Snapshot, task: &TaskId) -> Option<TaskRecord> {
        if self.observer.scope.as_ref().is_some_and(|scope| !scope.shows_task(task)) {
            return None;
        }
        let filter = TaskFilter {
            framework: Some(snapshot.framework.as_ref()?.to_string()),
            task: Some(task.to_string()),
            ..TaskFilter::default()
        };
        let page = PageQuery { limit: Some(1), cursor: None };
        // Ignore history read errors here; the deployment list reports them.
        self.observer.history.as_ref()?.tasks(&filter, &page).await.ok()?.rows.pop()
    }

    /// Adds one task, and narrows what needs attention to it.
    async fn add_task(
        &self,
        detail: &mut AppDetail,
        snapshot: &Snapshot,
        now: Instant,
        app: &AppId,
        task: &str,
    ) {
        let Some(task) = TaskId::named(task) else { return };
        detail.task = self.task(snapshot, app, &task).await;
        let found = snapshot.apps.get(app).zip(snapshot.instance_of_task(&task));
        let concern = found.and_then(|(app, it)| {
            Diagnosis::new(snapshot, now, Roles::default()).of_instance(app, it)
        });
        let concerns = Vec::from_iter(concern);
        detail.attention = Attention { total: concerns.len(), concerns, unanswered: None };
    }

    /// Details of one run of an instance, whether it is still running or has ended.
    async fn task(&self, snapshot: &Snapshot, app: &AppId, task: &TaskId) -> Option<TaskDetail> {
        let app = snapshot.apps.get(app)?;
        let mut failures = app.last_failure.iter().chain(&app.setbacks);
        let failure = failures.find(|failure| failure.task == *task);
        let mut named = None;
        let mut detail = match instances::present(snapshot, app, task) {
            Some(present) => present,
            None => match (self.ended_task_record(snapshot, task).await, failure) {
                (Some(record), _) => {
                    named.clone_from(&record.cause);
                    instances::from_record(record)
                }
                (None, Some(failure)) => instances::failed(failure),
                (None, None) => return None,
            },
        };
        if let Some(failure) = failure {
            named = failure.cause.as_ref().map(ToString::to_string);
        }
        let (state, cause) =
            failure::recorded(named.as_deref(), &detail.row.state, detail.message.as_deref());
        (detail.row.state, detail.cause) =
            (state, failure.map_or(cause, |it| cause_of(snapshot, app, it)));
        let failure = failure.filter(|_| detail.cause.as_ref().is_some_and(failure::has_run));
        if let Some(place) = failure.and_then(|it| places::location_of_failure(snapshot, it)) {
            detail.output =
                self.observer.output.of(&self.observer.files, &[place]).await.pop().flatten();
        }
        Some(detail)
    }
}

impl Console for AppsConsole {
    fn reads() -> Reads {
        Reads::shared()
            .add(Self::apps, Route::WithEtag)
            .add(Self::app, Route::WithEtag)
            .add(Self::deployments, Route::WithEtag)
            .add(Self::changes, Route::WithEtag)
            .add(Self::jobs, Route::WithEtag)
            .add(Self::upcoming_runs, Route::WithEtag)
            .add(Self::volume_page, Route::WithEtag)
            .add(Self::project_page, Route::WithEtag)
            .add(Self::fates, Route::WithEtag)
            .add(Self::domain_list, Route::Public)
            .add(Self::logs, Route::External)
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

impl AppsConsole {
    pub(crate) async fn apps(&self, query: AppsQuery) -> Result<AppList, ConsoleError> {
        let (disk_full, log_problem) = super::storage_problem(self.observer.marathon.no_space());
        let (snapshot, now) = self.state()?;
        let mut list = list::apps(&snapshot, now, &query, self.row_use(&snapshot));
        self.add_sites(&snapshot, &mut list.page.rows);
        let group = query.group.as_deref().filter(|group| *group != "/");
        let group = group.and_then(|id| PathId::parse(id).ok());
        let attention = async {
            let Some(about) = group.clone().map(About::Apps) else {
                return self.observer.attention_at_start(&snapshot, now).await;
            };
            let attention = self.observer.attention_in(&snapshot, now, about, Reader::Page);
            (attention.await, Default::default())
        };
        let (role, (attention, left_out), ()) = tokio::join!(
            async { self.group_role(&snapshot, group.as_ref()?).await },
            attention,
            self.diagnose_rows(&snapshot, now, &mut list.page.rows),
        );
        Ok(AppList {
            role,
            attention,
            left_out,
            disk_full,
            log_problem,
            masters: super::masters(self.observer.masters.as_ref().map(|it| &it.cluster)),
            ..list
        })
    }

    pub(crate) async fn app(&self, query: AppQuery) -> Result<Option<AppDetail>, ConsoleError> {
        let (snapshot, now) = self.state()?;
        let Ok(id) = AppId::parse(&query.id) else { return Ok(None) };
        let Some(mut detail) = detail::app(&snapshot, now, &id, &query, self.row_use(&snapshot))
        else {
            return Ok(None);
        };
        if !self.observer.caller.sees_values() {
            detail::hide_values(&mut detail.versions);
        }
        if query.part != AppPart::All {
            detail.share_long_labels();
        }
        if matches!(query.part, AppPart::All | AppPart::Instances | AppPart::Overview) {
            detail.addresses = self.addresses(&snapshot, &id);
        }
        detail.rollout = self.rollout(&snapshot, now, &id);
        (detail.attention, ()) = tokio::join!(
            self.observer.attention_in(&snapshot, now, About::Apps(id.clone()), Reader::Page),
            self.diagnose_rows(&snapshot, now, std::slice::from_mut(&mut detail.row)),
        );
        match &query.part {
            AppPart::Overview => {
                (detail.volumes, detail.timeline, detail.output) = tokio::join!(
                    self.first_volumes(&snapshot, &id),
                    self.latest_events(&snapshot, &id, overview::EVENTS),
                    self.last_output(&snapshot, &id)
                );
            }
            AppPart::All | AppPart::Debug if detail.queue.is_some() => {
                let diagnosis = self.observer.diagnosis(&snapshot, now, Reader::Page).await;
                detail.no_place = snapshot.apps.get(&id).and_then(|it| diagnosis.shortage(it));
            }
            AppPart::Logs => {
                let (events, tasks) = tokio::join!(
                    self.latest_events(&snapshot, &id, overview::EVENTS_AMONG_LINES),
                    self.observer.log_tasks(&id)
                );
                (detail.timeline, detail.log_tasks) = (events, tasks?);
            }
            AppPart::History => {
                detail.timeline = self.history_of(&snapshot, &id, &query.history).await?;
            }
            AppPart::Timeline => {
                detail.timeline =
                    timeline::of_app(&snapshot, self.observer.history.as_ref(), &id).await;
            }
            AppPart::Task(task) => self.add_task(&mut detail, &snapshot, now, &id, task).await,
            _ => {}
        }
        Ok(Some(detail))
    }

    pub(crate) async fn deployments(
        &self,
        query: DeploymentsQuery,
    ) -> Result<DeploymentList, ConsoleError> {
        let (snapshot, now) = self.state()?;
        let mut list = deployments::running(&snapshot, now, &query);
        self.diagnose_deployments(&snapshot, now, &mut list.rows).await;
        let wants_ended = if query.id.is_empty() { query.with_ended } else { list.rows.is_empty() };
        if let Some(history) = self.observer.history.as_ref().filter(|_| wants_ended) {
            deployments::add_ended(
                &mut list,
                &snapshot,
                history,
                &query,
                self.observer.scope.as_ref(),
            )
            .await;
        }
        Ok(list)
    }

    async fn changes(&self, query: ChangesQuery) -> Result<ChangeList, ConsoleError> {
        let (snapshot, _) = self.state()?;
        let Some(page) = &query.history else {
            let mut list = records::changes(&snapshot, &query)?;
            if !self.observer.caller.sees_values() {
                list.definitions.iter_mut().for_each(|it| *it = it.masked());
            }
            return Ok(list);
        };
        let scope = records::parse_scope(&query.scope)?;
        let history = self.history_of(&snapshot, &scope, page).await?;
        Ok(ChangeList { scope: scope.to_string(), history, ..ChangeList::default() })
    }

    pub(crate) async fn jobs(
        &self,
        JobsQuery { query }: JobsQuery,
    ) -> Result<Page<Job>, ConsoleError> {
        let (snapshot, _) = self.state()?;
        Ok(jobs::page(&snapshot.jobs, &query, &self.observer.caller))
    }

    async fn upcoming_runs(
        &self,
        UpcomingRunsQuery { query }: UpcomingRunsQuery,
    ) -> Result<Option<Vec<String>>, ConsoleError> {
        Ok(jobs::upcoming(&Query::parse(&query)))
    }

    async fn logs(&self, query: LogQuery) -> Result<wire::logs::Page, ConsoleError> {
        self.observer.log_page(&Query::parse(&query.to_query())).await
    }

    /// Finds the agent and the executor of a task, even if it has ended.
    pub(crate) async fn log_location(&self, task: String) -> Result<LogLocation, ConsoleError> {
        let (snapshot, _) = self.state()?;
        let not_found = || ConsoleError::NotFound { what: format!("Task '{task}'") };
        let id = TaskId::named(&task).ok_or_else(not_found)?;
        if let Some(place) = places::place(&snapshot, &id) {
            return Ok(place);
        }
        let record = self.ended_task_record(&snapshot, &id).await;
        let place = record.map(|record| LogLocation {
            agent: record.agent_id,
            framework: record.framework_id,
            executor: record.executor_id,
        });
        place.ok_or_else(not_found)
    }
}

impl Download for AppsConsole {
    fn download(&self, request: DownloadRequest) -> BackendFuture<'_, Response> {
        self.files_if(self.may_read(request.path.clone()), |files| files.download(request))
    }

    fn lines(&self, agent: String, request: LinesRequest) -> BackendFuture<'_, ::logs::Answer> {
        let paths: Vec<_> = request.outputs().collect();
        let is_allowed = stream::iter(paths).all(|path| self.may_read(path));
        self.files_if(is_allowed, |files| {
            Box::pin(async move { files.lines(&agent, &request).await })
        })
    }
}

impl AppsConsole {
    async fn browse(
        &self,
        BrowseQuery { agent, path }: BrowseQuery,
    ) -> Result<Vec<FileEntry>, ConsoleError> {
        self.files_if(self.may_read(path.clone()), |files| files.browse(agent, path)).await
    }

    async fn folder(&self, query: FolderQuery) -> Result<Folder, ConsoleError> {
        let FolderQuery { agent, path, list } = query;
        if self.observer.caller.sees_values() {
            let is_allowed = self.may_read(path.clone());
            return self.files_if(is_allowed, |files| files.folder(agent, path, list)).await;
        }
        let is_allowed = self.may_read(format!("{path}/stdout"));
        let output_only = self.files_if(is_allowed, |files| {
            Box::pin(super::files::output_folder(|list| files.folder(agent, path, list)))
        });
        output_only.await
    }

    async fn file_part(&self, query: PartQuery) -> Result<FilePart, ConsoleError> {
        self.files_if(self.may_read(query.path.clone()), |files| files.read(query)).await
    }

    async fn search_file(&self, query: SearchQuery) -> Result<Found, ConsoleError> {
        self.files_if(self.may_read(query.path.clone()), |files| files.search(query)).await
    }

    async fn sandbox(&self, query: SandboxPathQuery) -> Result<SandboxPath, ConsoleError> {
        let SandboxPathQuery { agent, framework, executor } = query;
        let is_allowed = self.may_open(framework.clone(), executor.clone());
        self.files_if(is_allowed, |files| files.sandbox(agent, framework, executor)).await
    }
}
