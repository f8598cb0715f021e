//! `/v2/groups`: reads and changes whole groups, and their versions.
//!
//! Ids contain slashes, so the path is parsed by hand: its last segments identify the resource.

use axum::Json;
use axum::extract::Request;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use marathon_core::command::GroupChange;
use marathon_core::effect::Refusal;
use marathon_core::parse_group;
use marathon_core::render::{self, Embed, GroupEmbed};
use marathon_core::run_spec::{self, invalid_id};
use model::{PathId, Timestamp};
use percent_encoding::percent_decode_str;
use wire::marathon::PostedGroup;

use super::change::{add_location, base, caller, deployment_result};
use super::error::ApiError;
use super::query::Query;
use super::versions::timestamp;
use super::{Api, body};

/// `/v2/groups` and `/v2/groups/{id…}`.
pub(super) async fn dispatch(api: Api, request: Request) -> Result<Response, ApiError> {
    let path = request.uri().path().strip_prefix("/v2/groups").unwrap_or_default();
    let path = percent_decode_str(path).decode_utf8_lossy().into_owned();
    let segments: Vec<&str> = path.split('/').filter(|segment| !segment.is_empty()).collect();
    match *request.method() {
        Method::GET | Method::HEAD => read(&api, &segments, &Query::of(request.uri())).await,
        Method::POST | Method::PUT | Method::DELETE => change(&api, &segments, request).await,
        Method::PATCH => patch(&api, &segments, request).await,
        _ => Err(ApiError::method_not_allowed()),
    }
}

async fn read(api: &Api, segments: &[&str], query: &Query) -> Result<Response, ApiError> {
    let snapshot = api.snapshot().await?;
    let app_embed = query.all("embed").fold(Embed::default(), Embed::with);
    let embed = match query.get("embed") {
        Some(_) => query.all("embed").fold(GroupEmbed::NONE, GroupEmbed::with),
        None => GroupEmbed::ALL,
    };
    let show = |app: &_| api.show_app(&snapshot, app, app_embed);
    let current = |group: &[&str], embed| {
        id_of(group)
            .and_then(|id| render::group(&snapshot, &id, embed, &show))
            .ok_or_else(|| missing(group))
    };
    Ok(match segments {
        [group @ .., "apps"] => {
            Json(current(group, GroupEmbed { apps: true, ..GroupEmbed::NONE })?.apps)
                .into_response()
        }
        [group @ .., "versions"] => {
            let id = id_of(group).filter(|id| snapshot.tree.group(id).is_some());
            let versions = snapshot.group_versions(&id.ok_or_else(|| missing(group))?);
            let versions: Vec<_> = versions.into_iter().map(Timestamp::to_rfc3339_millis).collect();
            Json(versions).into_response()
        }
        [group @ .., "versions", version] => {
            let (id, version) = (id_of(group).ok_or_else(|| missing(group))?, timestamp(version)?);
            let past = snapshot.group_at(&id, version).ok();
            let shown = past.and_then(|past| {
                render::subtree(&past, &id, embed, &|app| api.format_app(render::app(app)))
            });
            let message = format!("Group '{id}' does not exist in version {version}");
            Json(shown.ok_or_else(|| ApiError::missing(message))?).into_response()
        }
        group => Json(current(group, embed)?).into_response(),
    })
}

async fn change(api: &Api, segments: &[&str], request: Request) -> Result<Response, ApiError> {
    let query = Query::of(request.uri());
    let (force, is_dry_run) = (query.bool("force", false)?, query.bool("dryRun", false)?);
    let caller = caller(request.extensions(), request.uri());
    let base = base(request.headers(), api);
    let is_creation = request.method() == Method::POST;
    let (id, mut change) = parse_change(api, segments, request).await?;
    let transfers = api.transfers(&change).await?;
    if let Some(choice) = super::left_behind::choice(&query)? {
        change = api.with_data(&id, change, choice).await?;
    }
    // Honour `dryRun` for every method. Compat: the original Marathon honours it only for PUT, and applies the change
    // anyway for other methods.
    if is_dry_run {
        let preview = api.preview(&id, change).await?;
        return Ok(Json(render::dry_run(&preview)).into_response());
    }
    // A change that is going to be refused prepares nothing.
    if !transfers.is_empty()
        && (api.preview(&id, change.clone()).await?.locked_by.is_empty() || force)
    {
        Box::pin(api.prepare(transfers)).await?;
    }
    let mut response =
        deployment_result(&api.change_group(id.clone(), change, force, caller).await?);
    if is_creation {
        *response.status_mut() = StatusCode::CREATED;
        add_location(response.headers_mut(), &base, &id);
    }
    Ok(response)
}

/// Parses a POST, PUT or DELETE into the target group and the requested change.
async fn parse_change(
    api: &Api,
    segments: &[&str],
    request: Request,
) -> Result<(PathId, GroupChange), ApiError> {
    let method = request.method().clone();
    if method == Method::DELETE {
        return Ok((id_of(segments).ok_or_else(|| missing(segments))?, GroupChange::Delete));
    }
    // Compat: `rollback_group` in Marathon's Python client library restores a version with `PUT
    // <group>/versions/<version>`.
    if let [group @ .., "versions", version] = segments
        && method == Method::PUT
    {
        body::none(request).await?;
        return Ok((
            id_of(group).ok_or_else(invalid_id)?,
            GroupChange::Version(timestamp(version)?),
        ));
    }
    let posted: PostedGroup = body::json(request).await?;
    let base = id_of(segments).ok_or_else(invalid_id)?;
    let snapshot = api.snapshot().await?;
    match parse_group(posted, &base, api.defaults(&snapshot))? {
        parsed if method == Method::PUT => Ok(parsed),
        (id, GroupChange::Update(update)) => Ok((id, GroupChange::Create(update))),
        _ => {
            let error = "POST creates a group; use PUT for `scaleBy` and `version`";
            Err(run_spec::InvalidDefinition::rule("/", error).into())
        }
    }
}

/// Handles PATCH, which can set only `enforceRole`.
async fn patch(api: &Api, segments: &[&str], request: Request) -> Result<Response, ApiError> {
    let caller = caller(request.extensions(), request.uri());
    let posted: PostedGroup = body::json(request).await?;
    let id = id_of(segments).ok_or_else(|| missing(segments))?;
    api.check_id(&id)?;
    let snapshot = api.snapshot().await?;
    if snapshot.tree.group(&id).is_none() {
        return Err(Refusal::GroupUnknown(id).into());
    }
    let allowed = PostedGroup { enforce_role: posted.enforce_role, ..PostedGroup::default() };
    if posted != allowed {
        let error = "PATCH takes only `enforceRole`; use PUT for everything else";
        return Err(run_spec::InvalidDefinition::rule("/", error).into());
    }
    if id.segments().count() != 1 {
        let error =
            format!("enforceRole can only be set for top-level groups, and {id} is not top-level");
        return Err(run_spec::InvalidDefinition::rule("/enforceRole", error).into());
    }
    let (id, change) = parse_group(posted, &id, api.defaults(&snapshot))?;
    api.change_group(id, change, false, caller).await?;
    Ok(StatusCode::OK.into_response())
}

fn id_of(segments: &[&str]) -> Option<PathId> {
    PathId::parse(&format!("/{}", segments.join("/"))).ok()
}

fn missing(segments: &[&str]) -> ApiError {
    ApiError::missing(format!("Group '/{}' does not exist", segments.join("/")))
}
