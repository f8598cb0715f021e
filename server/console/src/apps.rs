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
use console_data::compose::{Pasted, Plan};
use console_data::domains::{Domains, DomainsQuery};
use console_data::project::{Draft, Fates, ProjectPage, ProjectQuery, Proposal};
use console_data::{
    AppDetail, AppList, AppPart, AppQuery, AppsQuery, ChangeList, ChangesQuery, DeploymentList,
    DeploymentsQuery, FileEntry, FilePart, Fit, FitQuery, Folder, Found, ListQuery, LogQuery, Loss,
    LossQuery, PartQuery, Review, SandboxPath, SearchQuery, TaskDetail, VolumeList, VolumesQuery,
};
use futures_util::{StreamExt as _, stream};
use kit::backend::{AppsBackend, BackendFuture, ConsoleError, FilesBackend, LogLocation};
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
use wire::attention::Attention;
use wire::marathon::ErrorBody;

use super::files::Download;
use super::forecast::PossibleOffers;

pub(super) use self::deployed::routes as deployed_routes;
pub(super) use self::jobs::upcoming as upcoming_runs;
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

impl AppsBackend for AppsConsole {
    fn apps(&self, query: AppsQuery) -> BackendFuture<'_, AppList> {
        let (disk_full, log_problem) = super::storage_problem(self.observer.marathon.no_space());
        Box::pin(async move {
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
        })
    }

    fn app(&self, query: AppQuery) -> BackendFuture<'_, Option<AppDetail>> {
        Box::pin(async move {
            let (snapshot, now) = self.state()?;
            let Ok(id) = AppId::parse(&query.id) else { return Ok(None) };
            let Some(mut detail) =
                detail::app(&snapshot, now, &id, &query, self.row_use(&snapshot))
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
        })
    }

    fn deployments(&self, query: DeploymentsQuery) -> BackendFuture<'_, DeploymentList> {
        Box::pin(async move {
            let (snapshot, now) = self.state()?;
            let mut list = deployments::running(&snapshot, now, &query);
            self.diagnose_deployments(&snapshot, now, &mut list.rows).await;
            let wants_ended =
                if query.id.is_empty() { query.with_ended } else { list.rows.is_empty() };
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
        })
    }

    fn changes(&self, query: ChangesQuery) -> BackendFuture<'_, ChangeList> {
        Box::pin(async move {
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
        })
    }

    fn jobs(&self, query: String) -> BackendFuture<'_, console_data::Page<wire::jobs::Job>> {
        Box::pin(
            async move { Ok(jobs::page(&self.state()?.0.jobs, &query, &self.observer.caller)) },
        )
    }

    fn domains(&self, query: DomainsQuery) -> BackendFuture<'_, Domains> {
        Box::pin(self.domain_list(query))
    }

    fn volumes(&self, query: VolumesQuery) -> BackendFuture<'_, VolumeList> {
        Box::pin(self.volume_page(query))
    }

    fn review(
        &self,
        id: String,
        update: Vec<u8>,
        is_whole: bool,
    ) -> BackendFuture<'_, Result<Review, (u16, ErrorBody)>> {
        let settings = self.observer.marathon.settings();
        Box::pin(async move {
            let (snapshot, _) = self.state()?;
            let rules = review::Rules::of(&settings, self.observer.scope.is_some());
            let review = review::review(&snapshot, rules, &id, &update, is_whole);
            if self.observer.caller.sees_values() {
                return Ok(review);
            }
            // A mark on what has changed would tell a viewer whether a guess is right.
            Ok(review.map(|it| Review {
                before: it.before.as_ref().map(|it| it.masked(it)),
                after: it.after.masked(&it.after),
                ..it
            }))
        })
    }

    fn compose(&self, pasted: Pasted) -> BackendFuture<'_, Plan> {
        Box::pin(self.plan_for(pasted))
    }

    fn project(&self, query: ProjectQuery) -> BackendFuture<'_, Option<ProjectPage>> {
        Box::pin(self.project_page(query))
    }

    fn proposal(&self, draft: Draft) -> BackendFuture<'_, Proposal> {
        Box::pin(self.propose(draft))
    }

    fn fates(&self, group: String, with_volumes: bool) -> BackendFuture<'_, Fates> {
        Box::pin(async move { self.fates_of(&group, with_volumes) })
    }

    fn fit(&self, query: FitQuery, body: Vec<u8>) -> BackendFuture<'_, Fit> {
        Box::pin(async move { self.forecast_fit(&query, &body).await })
    }

    fn loss(&self, query: LossQuery) -> BackendFuture<'_, Loss> {
        Box::pin(async move { self.forecast_loss(&query).await })
    }

    fn logs(&self, query: LogQuery) -> BackendFuture<'_, wire::logs::Page> {
        Box::pin(async move {
            self.observer.log_page(&web::query::Query::parse(&query.to_query())).await
        })
    }

    fn log_location(&self, task: String) -> BackendFuture<'_, LogLocation> {
        Box::pin(async move {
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
        })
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

impl FilesBackend for AppsConsole {
    fn browse(&self, agent: String, path: String) -> BackendFuture<'_, Vec<FileEntry>> {
        self.files_if(self.may_read(path.clone()), |files| files.browse(agent, path))
    }

    fn folder(&self, agent: String, path: String, query: ListQuery) -> BackendFuture<'_, Folder> {
        if self.observer.caller.sees_values() {
            return self
                .files_if(self.may_read(path.clone()), |files| files.folder(agent, path, query));
        }
        self.files_if(self.may_read(format!("{path}/stdout")), |files| {
            Box::pin(super::files::output_folder(|query| files.folder(agent, path, query)))
        })
    }

    fn read(&self, query: PartQuery) -> BackendFuture<'_, FilePart> {
        self.files_if(self.may_read(query.path.clone()), |files| files.read(query))
    }

    fn search(&self, query: SearchQuery) -> BackendFuture<'_, Found> {
        self.files_if(self.may_read(query.path.clone()), |files| files.search(query))
    }

    fn sandbox(
        &self,
        agent: String,
        framework: String,
        executor: String,
    ) -> BackendFuture<'_, SandboxPath> {
        self.files_if(self.may_open(framework.clone(), executor.clone()), |files| {
            files.sandbox(agent, framework, executor)
        })
    }
}
