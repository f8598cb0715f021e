//! `/ekiden/v1/projects/{group}`: deploys a whole project, edits it, takes it down, and tells what it has beside apps.
//!
//! Invariant: the values of secrets are encrypted before they reach the core, and no answer has one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::{Method, Uri};
use axum::response::{IntoResponse as _, Response};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use jobs_core::{Defaults, Definition, JobId, dialect};
use marathon_core::command::GroupChange;
use marathon_core::project::{Amendment, Project, Revision};
use marathon_core::run_spec::{self, InvalidDefinition};
use marathon_core::secret::SecretPath;
use marathon_core::{Snapshot, difference, parse_group, render};
use model::{PathId, VolumePath};
use serde_json::Value;
use wire::projects::{Action, MAX_SOURCE_BYTES, Plan, Posted, SnapshotChoice, Source};
use wire::secrets::MAX_BYTES;
use wire::volumes::DATA_PARAMETER;

use super::change::{caller, deployment_result};
use super::change_records::strict_query;
use super::error::ApiError;
use super::plan::Planner;
use super::versions::timestamp;
use super::{Api, body};
use crate::secrets::StoredSecret;

pub(super) const ROUTE: &str = "/ekiden/v1/projects/{*rest}";

pub(super) async fn member(
    api: Api,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, ApiError> {
    let known: &[&str] = match *request.method() {
        Method::GET | Method::HEAD => &["version"],
        Method::PUT => &["force", "dryRun", "revision", DATA_PARAMETER],
        Method::PATCH => &["force", "dryRun", "revision"],
        Method::POST => &["force", "dryRun", "revision", "action"],
        Method::DELETE => &["force", "dryRun", "revision", "volumes"],
        _ => return Err(ApiError::method_not_allowed()),
    };
    let query = strict_query(request.uri(), known)?;
    let id = api.project_id(&id).await?;
    if request.method().is_safe() {
        return show(&api, &id, request.uri()).await;
    }
    let (force, is_dry_run) = (query.bool("force", false)?, query.bool("dryRun", false)?);
    let caller = caller(request.extensions(), request.uri());
    let reviewed = query.get("revision").map(str::parse::<Revision>).transpose();
    let mut reviewed = reviewed.map_err(ApiError::unprocessable)?;
    let data = super::left_behind::choice(&query)?.unwrap_or_default();
    let present = api.unfiltered_snapshot().await?.revision_of(&id);
    let mut choices = Vec::new();
    let mut change = match *request.method() {
        Method::PUT => {
            let posted: Posted = body::json(request).await?;
            choices = snapshot_choices(&id, &posted)?;
            GroupChange::Up(Box::new(read(&api, &id, posted).await?))
        }
        Method::PATCH => {
            // The edits are applied to definitions that are read here, and must not bring older ones back.
            reviewed.get_or_insert(present);
            let (edits, state) = (body::json(request).await?, api.snapshot().await?);
            let network = api.backend.config().core.default_network_name.as_deref();
            let amendment = Amendment::of(&state, &id, &edits, (network, api.backend.wall()))?;
            GroupChange::Amend(Box::new(amendment))
        }
        Method::POST => {
            let name = query.get("action").unwrap_or_default();
            let action = Action::ALL.into_iter().find(|it| it.name() == name);
            let message = || format!("`action` must be stop, start or restart, got '{name:.40}'");
            GroupChange::Act(action.ok_or_else(|| ApiError::unprocessable(message()))?)
        }
        _ => GroupChange::Down { with_volumes: query.bool("volumes", false)? },
    };
    let is_whole = matches!(change, GroupChange::Up(_));
    let (transfers, bindings) =
        (api.transfers(&change).await?, Box::pin(api.find_external_volumes(&change)).await?);
    if let Some(revision) = reviewed {
        change = GroupChange::IfAt(revision, Box::new(change));
    }
    if is_dry_run {
        let planner = Planner { api: &api, id: &id, compare: difference::between };
        return Ok(Json(Box::pin(planner.project(change, present)).await?).into_response());
    }
    if is_whole {
        change = api.with_data(&id, change, data).await?;
    }
    // A change that is going to be refused prepares nothing.
    if !(transfers.is_empty() && bindings.is_empty())
        && (api.preview(&id, change.clone()).await?.locked_by.is_empty() || force)
    {
        Box::pin(api.prepare(transfers)).await?;
        api.bind(bindings).await?;
    }
    let outcome = api.change_group(id, change, force, caller).await?;
    let stored = api.choose_snapshots(choices).await;
    stored.map_err(|it| {
        it.context("the project is being deployed, but its `snapshots` are not stored")
    })?;
    Ok(deployment_result(&outcome))
}

/// The dry run of a PUT, for `/ekiden/v1/plan`.
pub(super) async fn plan(planner: Planner<'_>, request: Request) -> Result<Plan, ApiError> {
    let api = planner.api;
    let id = api.project_id(planner.id.as_str()).await?;
    let revision = api.unfiltered_snapshot().await?.revision_of(&id);
    let posted: Posted = body::json(request).await?;
    snapshot_choices(&id, &posted)?;
    let change = GroupChange::Up(Box::new(read(api, &id, posted).await?));
    Box::pin(api.find_external_volumes(&change)).await?;
    planner.project(change, revision).await
}

fn snapshot_choices(
    group: &PathId,
    posted: &Posted,
) -> Result<Vec<(VolumePath, SnapshotChoice)>, InvalidDefinition> {
    let read = |(name, choice): (&String, &SnapshotChoice)| {
        let error = || {
            InvalidDefinition::rule(
                "/snapshots",
                format!("must have names of volumes, got '{name}'"),
            )
        };
        Ok((VolumePath::new(group.clone(), name).ok().ok_or_else(error)?, *choice))
    };
    posted.snapshots.iter().map(read).collect()
}

impl Api {
    /// The group of a request, once the caller may deploy it.
    async fn project_id(&self, text: &str) -> Result<PathId, ApiError> {
        let id = PathId::parse(text).ok().filter(|it| !it.is_root()).ok_or_else(|| {
            ApiError::unprocessable(format!("a project is a group such as /shop, got '{text}'"))
        })?;
        self.check_id(&id)?;
        self.unfiltered_snapshot().await?;
        Ok(id)
    }
}

async fn show(api: &Api, id: &PathId, uri: &Uri) -> Result<Response, ApiError> {
    let version = super::query::Query::of(uri).get("version").map(timestamp).transpose()?;
    let mut project = render::project(&*api.snapshot().await?, id);
    // A deployer's view has no sources, and this caller may deploy the group.
    project.source = api.unfiltered_snapshot().await?.source_of(id, version)?;
    Ok(Json(project).into_response())
}

async fn read(api: &Api, id: &PathId, posted: Posted) -> Result<Project, ApiError> {
    let Posted { group, jobs, run, secrets, source, partial, snapshots: _, unused: _ } = posted;
    let state = api.snapshot().await?;
    let group = run_spec::read(group.to_string().as_bytes())?;
    let group = match parse_group(group, id, api.defaults(&state))? {
        (named, GroupChange::Update(update)) if named == *id => update,
        _ => {
            let error = format!("must be the contents of {id}, without `scaleBy` or `version`");
            return Err(InvalidDefinition::rule("/group", error).into());
        }
    };
    api.check_vips_within(&group)?;
    let jobs = jobs.map(|it| read_jobs(api, &state, id, &it)).transpose()?;
    let listed = BTreeSet::from_iter(jobs.iter().flatten().map(|it| it.id()));
    let (run, mut seen) = (ids("/run", &run, id)?, BTreeSet::new());
    if let Some(other) = run.iter().find(|it| !listed.contains(it) || !seen.insert(*it)) {
        let error = format!("must name some of `jobs`, each once, got '{other}'");
        return Err(InvalidDefinition::rule("/run", error).into());
    }
    source.iter().try_for_each(check_source)?;
    Ok(Project {
        group,
        jobs,
        run,
        secrets: read_secrets(api, &state, id, &secrets)?,
        source,
        is_partial: partial,
        now: api.backend.wall(),
    })
}

fn ids(path: &str, texts: &[String], group: &PathId) -> Result<Vec<JobId>, InvalidDefinition> {
    let read = |text: &String| {
        let id = PathId::resolve(text, group).ok().filter(|it| it.is_within(group) && it != group);
        id.ok_or_else(|| InvalidDefinition::rule(path, format!("must be in {group}, got '{text}'")))
    };
    texts.iter().map(read).collect()
}

fn read_jobs(
    api: &Api,
    state: &Snapshot,
    group: &PathId,
    all: &[Value],
) -> Result<Vec<Arc<Definition>>, ApiError> {
    let (now, mut seen, mut jobs) = (api.backend.wall(), BTreeSet::new(), Vec::new());
    for (at, posted) in all.iter().enumerate() {
        let in_list = |it: InvalidDefinition| it.renamed(|path| format!("/jobs({at}){path}"));
        let mut json = dialect::read(posted, None, now).map_err(in_list)?;
        let id = ids("/id", std::slice::from_ref(&json.id), group).map_err(in_list)?.remove(0);
        if !seen.insert(id.clone()) {
            let error = format!("must be unique, got '{id}' twice");
            return Err(in_list(InvalidDefinition::rule("/id", error)).into());
        }
        json.id = id.to_string();
        jobs_service::Backend::complete(api, &mut json);
        json.paused = json.paused.or(state.jobs.jobs.get(&id).map(|it| it.definition.is_paused()));
        let network = api.backend.config().core.default_network_name.clone();
        let defaults = Defaults { role: state.tree.default_role(&id), network };
        let job = Definition::parse(json, defaults, now)
            .map_err(|it| ApiError::from(in_list(it)).context(&format!("job '{id}'")))?;
        jobs.push(Arc::new(job.pinned(|it| state.content.pushed(it)).unwrap_or(job)));
    }
    Ok(jobs)
}

/// Encrypts the values that differ from those stored.
fn read_secrets(
    api: &Api,
    state: &Snapshot,
    group: &PathId,
    all: &BTreeMap<String, String>,
) -> Result<BTreeMap<SecretPath, Option<Bytes>>, ApiError> {
    let read = |(text, base64): (&String, &String)| {
        let path = SecretPath::parse(text).map_err(|it| ApiError::unprocessable(it.to_string()))?;
        let refuse = |want: String| ApiError::unprocessable(format!("the secret '{path}' {want}"));
        if !path.scope().is_within(group) {
            return Err(refuse(format!("must be in {group}; set it with `ekiden secret set`")));
        }
        let value = BASE64_STANDARD.decode(base64).ok();
        let value = value
            .filter(|it| (1..=MAX_BYTES).contains(&it.len()))
            .ok_or_else(|| refuse(format!("must be 1 to {MAX_BYTES} bytes in Base64")))?;
        let seal = api.seal()?;
        let stored = StoredSecret::open(Some(seal), state, text);
        let is_new = !stored.is_some_and(|it| it.has(&value));
        let sealed = is_new.then(|| StoredSecret::close(seal, &path, &value, api.backend.wall()));
        Ok((path, sealed))
    };
    all.iter().map(read).collect()
}

fn check_source(source: &Source) -> Result<(), InvalidDefinition> {
    let bytes = serde_json::json!(source).to_string().len();
    let error = if bytes > MAX_SOURCE_BYTES {
        format!("must have at most {MAX_SOURCE_BYTES} bytes, got {bytes}; leave it out")
    } else if let Some(path) = source.files.keys().find(|it| !Source::is_plain(it)) {
        format!("must have relative paths without `..`, got {path:?}")
    } else if source.given.is_empty()
        || source.given.iter().any(|it| !source.files.contains_key(it))
    {
        "must name some of its `files` in `given`".to_owned()
    } else {
        return Ok(());
    };
    Err(InvalidDefinition::rule("/source", error))
}
