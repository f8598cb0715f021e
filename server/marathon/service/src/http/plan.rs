//! `/ekiden/v1/plan/{kind}/{id}`: the dry run of a deploy, with its differences and warnings.
//!
//! Invariant: each kind is parsed, authorised and planned by the code that serves its real request. So a caller gets a
//! plan only for a change that the caller may make.

mod jobs;
mod members;

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::{Method, StatusCode};
use marathon_core::command::{AppChange, GroupChange};
use marathon_core::difference::{self, Compare};
use marathon_core::edit::Preview;
use marathon_core::left_behind::LeftBehind;
use marathon_core::project::Revision;
use marathon_core::{parse_group, render, run_spec};
use model::PathId;
use serde::Deserialize;
use serde_json::Value;
use web::auth::Caller;
use wire::marathon::PostedApp;
use wire::projects::{DeployKind, Plan};

use self::members::Members;
use super::change_records::strict_query;
use super::error::ApiError;
use super::member::{DesiredApp, Existing};
use super::{Api, body, pods, projects, volumes};

pub(super) const ROUTE: &str = "/ekiden/v1/plan/{*rest}";

/// The body for [`DeployKind::Group`].
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct GroupWithJobs {
    group: Value,
    #[serde(default)]
    jobs: Vec<Value>,
}

pub(super) async fn answer(
    api: Api,
    Path(rest): Path<String>,
    request: Request,
) -> Result<Json<Plan>, ApiError> {
    volumes::require(request.method(), &Method::POST)?;
    let wants_values = strict_query(request.uri(), &["values"])?.bool("values", false)?;
    let shows_values = wants_values && Caller::of(request.extensions()).sees_values();
    let compare: Compare = if shows_values { difference::with_values } else { difference::between };
    let (kind, id) = parse_path(&rest)?;
    let planner = Planner { api: &api, id: &id, compare };
    let plan = match kind {
        DeployKind::App => Box::pin(planner.app(body::json(request).await?)).await,
        DeployKind::Pod => {
            api.check_id(&id)?;
            let change = pods::replacement(&api, &id, body::json(request).await?).await?;
            Box::pin(planner.app_or_pod(kind, change)).await
        }
        DeployKind::Job => Box::pin(planner.job(body::json(request).await?)).await,
        DeployKind::Group => Box::pin(planner.group(body::json(request).await?)).await,
        DeployKind::Project => Box::pin(projects::plan(planner, request)).await,
    };
    plan.map(Json)
}

fn parse_path(path: &str) -> Result<(DeployKind, PathId), ApiError> {
    let (name, id) = path.split_once('/').unwrap_or((path, ""));
    let kind = DeployKind::named(name).ok_or_else(|| {
        ApiError::unprocessable(format!(
            "the kind of a deploy must be app, pod, job, group or project, got '{name:.40}'"
        ))
    })?;
    let id = PathId::parse(&format!("/{}", id.trim_matches('/')));
    Ok((kind, id.map_err(|_| run_spec::invalid_id())?))
}

/// Plans a deploy of `id` with the rights of one caller.
#[derive(Clone, Copy)]
pub(super) struct Planner<'a> {
    pub(super) api: &'a Api,
    pub(super) id: &'a PathId,
    /// Decides whether the differences have the values of variables and files.
    pub(super) compare: Compare,
}

impl Planner<'_> {
    /// Any request to `/ekiden/v1/projects`. `revision` is the one that the group had before the request was parsed.
    pub(super) async fn project(
        self,
        change: GroupChange,
        revision: Revision,
    ) -> Result<Plan, ApiError> {
        let members = Members::of_group(self.id, &change);
        let preview = self.api.preview(self.id, change).await?;
        let mut plan = Plan { revision: revision.to_string(), ..self.render(&preview).await? };
        for (item, job) in plan.jobs.iter_mut().zip(preview.project.jobs.values()) {
            let Some(after) = &job.after else { continue };
            let change = jobs::JobChange { before: job.before.as_deref(), after };
            *item = change.item(self.compare, self.api.backend.wall());
            plan.warnings.extend(change.warnings());
        }
        self.finish(plan, &members).await
    }

    /// `PUT /v2/apps/{id}?partialUpdate=false`.
    async fn app(self, mut posted: PostedApp) -> Result<Plan, ApiError> {
        let Self { api, id, .. } = self;
        api.name_networks(&mut posted);
        let desired = DesiredApp::read(api, id, posted, false).await?;
        let state = api.snapshot().await?;
        let change = desired.change((api, &state), id, false, Existing::Optional)?;
        self.app_or_pod(DeployKind::App, change).await
    }

    async fn app_or_pod(self, kind: DeployKind, change: AppChange) -> Result<Plan, ApiError> {
        let Self { api, id, .. } = self;
        let is_pod = api.snapshot().await?.apps.get(id).map(|app| app.definition.spec.is_pod());
        if is_pod.is_some_and(|is_pod| is_pod != (kind == DeployKind::Pod)) {
            let kind = kind.name();
            let message =
                format!("{id} exists, but is no {kind}; destroy it first, or choose another id");
            return Err(ApiError::new(StatusCode::CONFLICT, message));
        }
        let mut members = Members::default();
        if let Some(spec) = change.spec() {
            api.check_vips(spec)?;
            members.add(id, spec.dependencies());
        }
        let plan = self.render_edits(api.preview_app(change).await?).await?;
        self.finish(plan, &members).await
    }

    /// `PUT /ekiden/v1/jobs/{id}`.
    async fn job(self, posted: Value) -> Result<Plan, ApiError> {
        let (mut plan, mut members) =
            (Plan { is_empty: true, ..Plan::default() }, Members::default());
        self.add_jobs(&[(self.id.clone(), posted)], &mut plan, &mut members).await?;
        self.finish(plan, &members).await
    }

    /// A `PUT` for each job, and then `PUT /v2/groups/{id}`.
    async fn group(self, GroupWithJobs { group, jobs }: GroupWithJobs) -> Result<Plan, ApiError> {
        let (api, state) = (self.api, self.api.snapshot().await?);
        let posted = run_spec::read(group.to_string().as_bytes())?;
        let (id, change) = parse_group(posted, self.id, api.defaults(&state))?;
        if let GroupChange::Update(update) = &change {
            api.check_vips_within(update)?;
        }
        let mut members = Members::of_group(&id, &change);
        let mut plan = self.render_edits(api.preview(&id, change).await?).await?;
        self.add_jobs(&jobs::with_ids(&id, jobs)?, &mut plan, &mut members).await?;
        self.finish(plan, &members).await
    }

    async fn render(self, preview: &Preview) -> Result<Plan, ApiError> {
        let left_behind = self.api.left_behind(preview).await?;
        let left_behind = left_behind.iter().map(LeftBehind::json).collect();
        Ok(Plan { left_behind, ..render::deploy_plan(preview, self.compare) })
    }

    /// Lists only the apps whose stored definitions change.
    ///
    /// A deployment that replaces another starts from the definitions before that one. Compared with those, a deploy that
    /// goes back to them would seem to change nothing.
    async fn render_edits(self, mut preview: Preview) -> Result<Plan, ApiError> {
        let state = self.api.snapshot().await?;
        for app in &mut preview.apps {
            let stored = state.apps.get(&app.intent.app);
            app.intent.original = stored.map(|stored| Arc::clone(&stored.definition));
        }
        let mut plan = self.render(&preview).await?;
        plan.apps.retain(|app| !app.diff.is_empty());
        Ok(plan)
    }

    /// Adds what the cluster accepts, but the author of the file may have overlooked.
    async fn finish(self, plan: Plan, members: &Members) -> Result<Plan, ApiError> {
        let state = self.api.snapshot().await?;
        let mut unlisted_jobs = members.unlisted_jobs(&state);
        unlisted_jobs.retain(|id| plan.jobs.iter().all(|changed| changed.id != *id));
        let unknown_dependencies = members.unknown_dependencies(&state);
        Ok(Plan { unlisted_jobs, unknown_dependencies, ..plan })
    }
}
