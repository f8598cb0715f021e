//! `/ui/api/v1`: the data of the pages as JSON, for the code that runs in the browser and for scripts.

pub(super) mod public;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, RawQuery};
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::middleware;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use console_data::project::ProjectQuery;
use console_data::{
    AppQuery, AppsQuery, ChangesQuery, DeploymentsQuery, ExecutorQuery, FitQuery, FrameworkQuery,
    ListQuery, LossQuery, MaintenanceQuery, MapQuery, PartQuery, SearchQuery, TaskScope, UseQuery,
    VolumesQuery, ZnodeQuery, query_pairs_with,
};
use kit::backend::{AppsBackend, ClusterBackend, ConsoleError, FilesBackend};
use observe::sandboxes::{DownloadRequest, MAX_READ};
use serde::Serialize;
use web::files::LinesRequest;
use web::query::Query;

use super::etag;
use super::files::Download;
use super::forecast::{LOSS_PATH, OFFERS_PATH};

/// Converts a backend result into a JSON response or an error response.
pub(super) fn reply<T: Serialize>(result: Result<T, ConsoleError>) -> Response {
    match result {
        Ok(body) => Json(body).into_response(),
        Err(error) => refusal(&error),
    }
}

/// Converts an error into a response with the matching status.
pub(super) fn refusal(error: &ConsoleError) -> Response {
    (observe::refusal(error).status, Json(error)).into_response()
}

/// Like [`refusal`], with the body that errors under `/ekiden/v1` have.
pub(super) fn public_refusal(error: &ConsoleError) -> Response {
    observe::refusal(error).into_response()
}

/// Fallback handler for unknown paths under `/ui/api`.
pub(super) async fn unknown(uri: Uri) -> Response {
    refusal(&ConsoleError::NotFound { what: format!("`{}`", uri.path()) })
}

/// Value of a query parameter; empty when it is missing. Bytes that are not UTF-8 are kept, as in the names of files.
fn value(query: Option<&str>, name: &str) -> String {
    query_pairs_with(query.unwrap_or_default(), web::files::names::shown)
        .find(|(key, _)| key == name)
        .map(|(_, value)| value)
        .unwrap_or_default()
}

pub(super) fn list(query: Option<&str>, prefix: &str) -> ListQuery {
    ListQuery::from_query(query.unwrap_or_default(), prefix)
}

/// The charts of use, on both consoles.
pub(super) async fn charts(
    backend: Extension<super::Backend>,
    RawQuery(query): RawQuery,
) -> Response {
    match UseQuery::from_query(query.as_deref().unwrap_or_default()) {
        Ok(query) => reply(backend.usage().charts(query).await),
        Err(message) => refusal(&ConsoleError::Refused { message }),
    }
}

/// Endpoints that the cluster console reads.
pub(super) fn cluster_routes() -> Router {
    type Shared = Extension<Arc<dyn ClusterBackend>>;
    let home = |backend: Shared, RawQuery(query): RawQuery| async move {
        let query = query.as_deref();
        reply(backend.home(list(query, ""), list(query, "u-"), list(query, "c-")).await)
    };
    let roles = |backend: Shared, RawQuery(query): RawQuery| async move {
        let query = query.as_deref();
        reply(backend.roles(list(query, ""), value(query, "subject")).await)
    };
    let znode = |backend: Shared, RawQuery(query): RawQuery| async move {
        reply(backend.znode(ZnodeQuery::from_query(query.as_deref().unwrap_or_default())).await)
    };
    let tasks = |backend: Shared, RawQuery(query): RawQuery| async move {
        let query = query.as_deref();
        let scope_name = value(query, "scope");
        let scope = if scope_name.is_empty() {
            Some(TaskScope::Active)
        } else {
            TaskScope::from_name(&scope_name)
        };
        match scope {
            Some(scope) => reply(backend.tasks(scope, list(query, "")).await),
            None => refusal(&ConsoleError::Refused {
                message: format!(
                    "scope is `{scope_name}`, but must be active, unreachable or completed"
                ),
            }),
        }
    };
    Router::new()
        .route("/cluster", get(|backend: Shared| async move { reply(backend.overview().await) }))
        .route("/home", get(home))
        .route("/tasks", get(tasks))
        .route("/zookeeper", get(znode))
        .route("/roles", get(roles))
.route(super::roles::ROUTE, get(super::roles::list))
        .route(
            "/maintenance",
            get(|backend: Shared, RawQuery(query): RawQuery| async move {
                reply(backend.maintenance(MaintenanceQuery::from_query(query.as_deref().unwrap_or_default())).await)
            }),
        )
        .route(
            "/agents",
            get(|backend: Shared, RawQuery(query): RawQuery| async move {
                reply(backend.agents(list(query.as_deref(), "")).await)
            }),
        )
        .route(
            "/agents/{id}",
            get(|backend: Shared, Path(id): Path<String>| async move { reply(backend.agent(id).await) }),
        )
        .route(
            "/frameworks",
            get(|backend: Shared, RawQuery(query): RawQuery| async move {
                reply(backend.frameworks(list(query.as_deref(), "")).await)
            }),
        )
        .merge(framework_routes())
        .merge(placement_routes())
        .layer(middleware::from_fn(etag::tag))
}

/// The map, and what forecasts need.
fn placement_routes() -> Router {
    type Shared = Extension<Arc<dyn ClusterBackend>>;
    let map = |backend: Shared, RawQuery(query): RawQuery| async move {
        reply(backend.map(MapQuery::from_query(query.as_deref().unwrap_or_default())).await)
    };
    let what_if = |backend: Shared, RawQuery(query): RawQuery| async move {
        match LossQuery::from_query(query.as_deref().unwrap_or_default()) {
            Ok(query) => reply(backend.what_if(query).await),
            Err(message) => refusal(&ConsoleError::Refused { message }),
        }
    };
    let offers = |backend: Shared, RawQuery(query): RawQuery| async move {
        let [framework, role] = ["framework", "role"].map(|it| value(query.as_deref(), it));
        match backend.possible_offers(framework, role).await {
            Ok(offers) => ([(CONTENT_TYPE, "application/x-protobuf")], offers).into_response(),
            Err(error) => refusal(&error),
        }
    };
    Router::new()
        .route("/map", get(map))
        .route("/what-if", get(what_if))
        .route(OFFERS_PATH, get(offers))
}

/// One framework, and its executors.
fn framework_routes() -> Router {
    type Shared = Extension<Arc<dyn ClusterBackend>>;
    type Ids = Path<BTreeMap<String, String>>;
    let framework = |backend: Shared, Path(mut ids): Ids, RawQuery(lists): RawQuery| async move {
        let (agent, framework) = (ids.remove("id"), ids.remove("framework").unwrap_or_default());
        let lists = lists.unwrap_or_default();
        reply(backend.framework(FrameworkQuery { agent, framework, lists }).await)
    };
    let executor = |backend: Shared,
                    Path(ids): Path<(String, String, String)>,
                    RawQuery(lists): RawQuery| async move {
        let ((agent, framework, executor), lists) = (ids, lists.unwrap_or_default());
        reply(backend.executor(ExecutorQuery { agent, framework, executor, lists }).await)
    };
    Router::new()
        .route("/frameworks/{framework}", get(framework))
        .route("/agents/{id}/frameworks/{framework}", get(framework))
        .route("/agents/{id}/frameworks/{framework}/executors/{executor}", get(executor))
}

/// Endpoints that the application console reads.
pub(super) fn apps_routes() -> Router {
    type Shared = Extension<Arc<dyn AppsBackend>>;
    let apps = |backend: Shared, RawQuery(query): RawQuery| async move {
        reply(backend.apps(AppsQuery::from_query(query.as_deref().unwrap_or_default())).await)
    };
    let app = |backend: Shared, RawQuery(query): RawQuery| async move {
        reply(backend.app(AppQuery::from_query(query.as_deref().unwrap_or_default())).await)
    };
    let changes = |backend: Shared, RawQuery(query): RawQuery| async move {
        reply(backend.changes(ChangesQuery::from_query(query.as_deref().unwrap_or_default())).await)
    };
    let deployments = |backend: Shared, RawQuery(query): RawQuery| async move {
        let query = DeploymentsQuery::from_query(query.as_deref().unwrap_or_default());
        reply(backend.deployments(query).await)
    };
    let jobs = |backend: Shared, RawQuery(query): RawQuery| async move {
        reply(backend.jobs(query.unwrap_or_default()).await)
    };
    let volumes = |backend: Shared, RawQuery(query): RawQuery| async move {
        reply(backend.volumes(VolumesQuery::from_query(&query.unwrap_or_default())).await)
    };
    let review = |backend: Shared, RawQuery(query): RawQuery, update: Bytes| async move {
        review(&**backend, query.as_deref(), update).await.unwrap_or_else(|it| refusal(&it))
    };
    let fit = |backend: Shared, RawQuery(query): RawQuery, body: Bytes| async move {
        match FitQuery::from_query(query.as_deref().unwrap_or_default()) {
            Ok(query) => reply(backend.fit(query, body.into()).await),
            Err(message) => refusal(&ConsoleError::Refused { message }),
        }
    };
    let compose =
        |backend: Shared, Json(pasted)| async move { reply(backend.compose(pasted).await) };
    let loss = |backend: Shared, Json(query): Json<LossQuery>| async move {
        reply(backend.loss(query).await)
    };
    Router::new()
        .route("/apps", get(apps))
        .route("/app", get(app))
        .route("/deployments", get(deployments))
        .route("/changes", get(changes))
        .route("/jobs", get(jobs))
        .route(
            "/jobs/upcoming",
            get(async |uri: Uri| Json(crate::apps::upcoming_runs(&Query::of(&uri)))),
        )
        .route("/volumes", get(volumes))
        .layer(middleware::from_fn(etag::tag))
        .route("/app/review", post(review))
        .route("/compose", post(compose))
        .route("/fit", post(fit))
        .route(LOSS_PATH, post(loss))
        .merge(project_routes())
}

/// The page of a group, and what its dialogs ask.
fn project_routes() -> Router {
    type Shared = Extension<Arc<dyn AppsBackend>>;
    let page = |backend: Shared, RawQuery(query): RawQuery| async move {
        reply(backend.project(ProjectQuery::from_query(&query.unwrap_or_default())).await)
    };
    let fates = |backend: Shared, RawQuery(query): RawQuery| async move {
        let [group, volumes] = ["group", "volumes"].map(|it| value(query.as_deref(), it));
        reply(backend.fates(group, volumes == "true").await)
    };
    let proposal =
        |backend: Shared, Json(draft)| async move { reply(backend.proposal(draft).await) };
    Router::new()
        .route("/project", get(page))
        .route("/project/fates", get(fates))
        .layer(middleware::from_fn(etag::tag))
        .route("/project/proposal", post(proposal))
}

/// The review of a change, or Marathon's refusal of it.
async fn review(
    backend: &dyn AppsBackend,
    query: Option<&str>,
    update: Bytes,
) -> Result<Response, ConsoleError> {
    let is_whole = value(query, "whole") == "true";
    Ok(match backend.review(value(query, "id"), update.into(), is_whole).await? {
        Ok(review) => Json(review).into_response(),
        Err((status, error)) => {
            let status = StatusCode::from_u16(status).unwrap_or(StatusCode::BAD_REQUEST);
            (status, Json(error)).into_response()
        }
    })
}

/// Routes for downloading whole files, byte ranges or lines, on both consoles.
pub(super) fn download_routes() -> Router {
    type Shared = Extension<Arc<dyn Download>>;
    let download = |backend: Shared,
                    Path(agent): Path<String>,
                    RawQuery(query): RawQuery,
                    headers: HeaderMap| async move {
        let request = DownloadRequest::of(agent, query.as_deref().unwrap_or_default(), &headers);
        match backend.download(request).await {
            Ok(response) => response,
            Err(error) => refusal(&error),
        }
    };
    let lines = |backend: Shared, Path(agent): Path<String>, uri: Uri| async move {
        match LinesRequest::parse(&Query::of(&uri)) {
            Ok(request) => reply(backend.lines(agent, request).await),
            Err(message) => refusal(&ConsoleError::Refused { message }),
        }
    };
    Router::new()
        .route("/agents/{id}/files/download", get(download))
        .route("/agents/{id}/files/lines", get(lines))
}

/// Sandbox browsing, on both consoles.
pub(super) fn files_routes() -> Router {
    type Shared = Extension<Arc<dyn FilesBackend>>;
    let browse = |backend: Shared, Path(agent): Path<String>, RawQuery(query): RawQuery| async move {
        reply(backend.browse(agent, value(query.as_deref(), "path")).await)
    };
    let folder = |backend: Shared, Path(agent): Path<String>, RawQuery(query): RawQuery| async move {
        let query = query.as_deref();
        reply(backend.folder(agent, value(query, "path"), list(query, "")).await)
    };
    let read = |backend: Shared, Path(agent): Path<String>, RawQuery(query): RawQuery| async move {
        let query = query.as_deref();
        let number = |name: &str| value(query, name).parse().ok();
        let offset = value(query, "offset").parse().unwrap_or(0);
        reply(
            backend
                .read(PartQuery {
                    agent,
                    path: value(query, "path"),
                    offset,
                    // A negative offset counts from the end of the file and needs an explicit `length`. If `length` is
                    // missing, only the file's size is returned.
                    length: number("length").unwrap_or(if offset < 0 { 0 } else { MAX_READ }),
                    wait: number("wait").unwrap_or(0),
                })
                .await,
        )
    };
    let search = |backend: Shared, Path(agent): Path<String>, RawQuery(query): RawQuery| async move {
        match search_query(agent, query.as_deref()) {
            Ok(query) => reply(backend.search(query).await),
            Err(error) => refusal(&error),
        }
    };
    let sandbox = |backend: Shared, Path(agent): Path<String>, RawQuery(query): RawQuery| async move {
        let query = query.as_deref();
        reply(backend.sandbox(agent, value(query, "framework"), value(query, "executor")).await)
    };
    Router::new()
        .route("/agents/{id}/files/browse", get(browse))
        .route("/agents/{id}/files/folder", get(folder))
        .route("/agents/{id}/files/read", get(read))
        .route("/agents/{id}/files/search", get(search))
        .route("/agents/{id}/sandbox", get(sandbox))
}

/// Parses the parameters of a search. The search text is not validated here; the agent does that.
fn search_query(agent: String, query: Option<&str>) -> Result<SearchQuery, ConsoleError> {
    let refused = |name: &str, expected: &str, found: &str| ConsoleError::Refused {
        message: format!("{name} is `{found}`, but must be {expected}"),
    };
    let offset = match value(query, "offset").as_str() {
        "" => 0,
        text => text.parse().map_err(|_| refused("offset", "a number of bytes", text))?,
    };
    let is_backward = match value(query, "back").as_str() {
        "" | "false" => false,
        "true" => true,
        text => return Err(refused("back", "true or false", text)),
    };
    let (path, text) = (value(query, "path"), value(query, "text"));
    Ok(SearchQuery { agent, path, text, offset, is_backward })
}
