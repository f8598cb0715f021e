//! `/v2/groups`: reads the tree formed by app ids. Changing whole groups is not supported yet.

use axum::Json;
use axum::extract::{Request, State};
use axum::http::Method;
use axum::response::{IntoResponse as _, Response};
use marathon_core::render::{self, Embed, GroupEmbed};
use model::PathId;
use percent_encoding::percent_decode_str;

use super::Api;
use super::error::ApiError;
use super::query::Query;

/// `/v2/groups` and `/v2/groups/{id…}`.
pub(super) async fn dispatch(
    State(api): State<Api>,
    request: Request,
) -> Result<Response, ApiError> {
    let (method, uri) = (request.method(), request.uri());
    let path = uri.path().strip_prefix("/v2/groups").unwrap_or_default();
    let path = percent_decode_str(path).decode_utf8_lossy();
    let path = path.trim_end_matches('/');
    let is_read = matches!(*method, Method::GET | Method::HEAD);
    if !is_read || path.split('/').any(|segment| segment == "versions") {
        return Err(ApiError::not_built(method, uri));
    }
    let (id, only_apps) = match path.strip_suffix("/apps") {
        Some(id) => (id, true),
        None => (path, false),
    };
    let missing = || ApiError::missing(format!("Group '/{}' does not exist", id.trim_matches('/')));
    let id = PathId::parse(&format!("/{id}")).map_err(|_| missing())?;
    let query = Query::of(uri);
    let of_apps = query.all("embed").fold(Embed::default(), Embed::with);
    let is_given = query.all("embed").next().is_some();
    let of_groups = if is_given && !only_apps {
        query.all("embed").fold(GroupEmbed::NONE, GroupEmbed::with)
    } else {
        GroupEmbed::ALL
    };
    let snapshot = api.snapshot().await?;
    let show = |app: &_| api.show_app(&snapshot, app, of_apps);
    let group = render::group(&snapshot, &id, of_groups, &show).ok_or_else(missing)?;
    if only_apps {
        return Ok(Json(group.apps).into_response());
    }
    Ok(Json(group).into_response())
}
