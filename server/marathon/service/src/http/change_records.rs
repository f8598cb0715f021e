//! `/ekiden/v1/changes`: lists recorded changes, shows each change's diff, and rolls back to the state before or after
//! a change.

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::{Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use marathon_core::change::Moment;
use marathon_core::command::GroupChange;
use marathon_core::effect::Refusal;
use marathon_core::{difference, render};
use model::PathId;
use web::auth::Caller;
use wire::volumes::DATA_PARAMETER;

use super::change::{caller, deployment_result};
use super::error::ApiError;
use super::query::Query;
use super::versions::timestamp;
use super::{Api, body};

/// `/ekiden/v1/changes`.
pub(super) async fn collection(api: Api, method: Method, uri: Uri) -> Result<Response, ApiError> {
    let (scope, query) = read_query(&method, &uri, &["scope", "limit", "cursor", "max_apps"])?;
    let page = render::ChangePage {
        before: query.get("cursor").map(timestamp).transpose()?,
        limit: number(&query, "limit", 1)?,
        max_apps: number(&query, "max_apps", 0)?,
    };
    let snapshot = api.snapshot().await?;
    Ok(Json(render::changes(&snapshot, &scope, page)).into_response())
}

/// `/ekiden/v1/changes/{version}`.
pub(super) async fn member(
    api: Api,
    Path(version): Path<String>,
    request: Request,
) -> Result<Response, ApiError> {
    let sees_values = Caller::of(request.extensions()).sees_values();
    let compare = if sees_values { difference::with_values } else { difference::between };
    let (scope, version) =
        (read_query(request.method(), request.uri(), &["scope"])?.0, timestamp(&version)?);
    let snapshot = api.snapshot().await?;
    let change = snapshot.changes.get(&version).ok_or(Refusal::ChangeUnknown(version))?;
    Ok(Json(render::change(&snapshot, change, &scope, compare)).into_response())
}

/// `/ekiden/v1/changes/{version}/rollback`: `POST` rolls back, and `GET` previews the rollback.
pub(super) async fn rollback(
    api: Api,
    Path(version): Path<String>,
    request: Request,
) -> Result<Response, ApiError> {
    if !matches!(*request.method(), Method::GET | Method::HEAD | Method::POST) {
        return Err(ApiError::method_not_allowed());
    }
    let query = strict_query(request.uri(), &["scope", "to", "force", DATA_PARAMETER])?;
    let (version, force) = (timestamp(&version)?, query.bool("force", false)?);
    let scope = parse_scope(query.get("scope").unwrap_or_default())?;
    let change = GroupChange::Rollback(match query.get("to") {
        None | Some("after") => Moment::After(version),
        Some("before") => Moment::Before(version),
        Some(other) => {
            return Err(ApiError::unprocessable(format!(
                "'to' must be before or after, got '{other}'"
            )));
        }
    });
    let choice = super::left_behind::choice(&query)?.unwrap_or_default();
    let preview = api.preview(&scope, change.clone()).await?;
    let left_behind = api.left_behind_by_rollback(&preview).await?;
    if request.method() != Method::POST {
        return Ok(Json(wire::changes::Preview { left_behind, ..render::preview(&preview) })
            .into_response());
    }
    if let Some(refusal) = wording::left_behind::of_rollback(&left_behind, choice, "`data=empty`") {
        return Err(ApiError::new(StatusCode::CONFLICT, refusal));
    }
    let caller = caller(request.extensions(), request.uri());
    body::none(request).await?;
    Ok(deployment_result(&api.change_group(scope, change, force, caller).await?))
}

/// The scope and the parameters of a request that may only read.
fn read_query(method: &Method, uri: &Uri, known: &[&str]) -> Result<(PathId, Query), ApiError> {
    if !matches!(*method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let query = strict_query(uri, known)?;
    Ok((parse_scope(query.get("scope").unwrap_or("/"))?, query))
}

fn number(query: &Query, name: &str, least: usize) -> Result<Option<usize>, ApiError> {
    let Some(text) = query.get(name) else { return Ok(None) };
    let error = || format!("'{name}' must be a whole number of at least {least}, got '{text}'");
    let number = text.parse().ok().filter(|number| *number >= least);
    number.map(Some).ok_or_else(|| ApiError::unprocessable(error()))
}

fn parse_scope(text: &str) -> Result<PathId, ApiError> {
    PathId::parse(text).map_err(|_| {
        ApiError::unprocessable(format!(
            "'scope' must be the id of an app or a group, or / for everything, got '{text}'"
        ))
    })
}

/// Refuses unknown parameters. Otherwise a client that guessed at a parameter such as `dryRun=true` would trigger a
/// real rollback.
pub(super) fn strict_query(uri: &Uri, known: &[&str]) -> Result<Query, ApiError> {
    let query = Query::of(uri);
    if let Some(name) = query.names().find(|name| *name != "pretty" && !known.contains(name)) {
        let known = known.join(", ");
        return Err(ApiError::unprocessable(format!(
            "unknown parameter '{name}'; this endpoint takes {known}"
        )));
    }
    Ok(query)
}
