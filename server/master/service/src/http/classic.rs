//! The classic JSON endpoints, such as `/state`.

use std::sync::Arc;

use axum::extract::State;
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use master_core::Snapshot;
use master_core::view::{self, Facts, TaskQuery};
use percent_encoding::percent_decode_str;
use web::auth::Caller;
use web::build_info::MESOS_VERSION;
use web::fragments;
use web::operator::{help, logging, prometheus, system};

use super::super::Shared;
use super::super::state_cache::Document;
use super::paths::Classic;
use super::responses::{self, Leader, Query};
use super::{files, metrics, visible};

/// Answers a request that changes nothing in the cluster.
pub(super) async fn answer(shared: &Arc<Shared>, endpoint: Classic, request: &Parts) -> Response {
    let Parts { method, uri, headers, .. } = request;
    if let Some(refusal) = wrong_method(endpoint, method) {
        return refusal;
    }
    let query = Query::of(uri);
    let caller = Caller::of(&request.extensions);
    match endpoint {
        Classic::Health => match shared.meters.problem() {
            None => StatusCode::OK.into_response(),
            Some(problem) => responses::text(
                StatusCode::SERVICE_UNAVAILABLE,
                format!("This master is out of service: {problem}"),
            ),
        },
        Classic::Version => responses::json(&query, &shared.config.build.classic()),
        Classic::Flags => {
            let flags = wire::mesos::v0::Flags { flags: shared.config.flags.clone() };
            responses::json(&query, &flags)
        }
        Classic::Metrics => {
            blocking(shared, move |shared| metrics::snapshot(shared, &caller, &query)).await
        }
        Classic::Prometheus => {
            blocking(shared, move |shared| {
                let mut text = prometheus::exposition(&metrics::all(shared, &caller));
                text.add_disk("master", *shared.config.disk.borrow());
                text.into_response()
            })
            .await
        }
        Classic::System => responses::json(&query, &system::stats()),
        Classic::Logging => logging::toggle(&query),
        Classic::Help => {
            let path = percent_decode_str(uri.path()).decode_utf8_lossy();
            let (_, topic) = path.split_once("/help").unwrap_or_default();
            help::MASTER.answer(topic, &query, headers)
        }
        Classic::Files(endpoint) => files::answer(&shared.config, endpoint, &query, headers).await,
        Classic::Redirect => redirect(shared),
        Classic::State
        | Classic::StateSummary
        | Classic::Slaves
        | Classic::Frameworks
        | Classic::Tasks
        | Classic::Registry
        | Classic::Roles => match shared.leading() {
            Some(leading) => {
                let (snapshot, headers) = (leading.snapshot(), headers.clone());
                blocking(shared, move |shared| {
                    let shown = visible(&caller, &snapshot);
                    match cacheable(shared, endpoint, &query) {
                        // All callers share the cache, so use it only if the ACLs hide nothing from this caller.
                        Some(document) if Arc::ptr_eq(&shown, &snapshot) => {
                            let body = leading.state_cache.render(document, &snapshot);
                            fragments::json(&query, &headers, body)
                        }
                        _ => leader_response(shared, endpoint, &shown, &query),
                    }
                })
                .await
            }
            None => {
                let path = uri.path_and_query().map_or(uri.path(), |path| path.as_str());
                responses::not_leading(shared, path)
            }
        },
    }
}

fn wrong_method(endpoint: Classic, method: &Method) -> Option<Response> {
    match (endpoint, method.as_str()) {
        (_, "GET" | "HEAD") | (Classic::Logging, "POST") => None,
        (Classic::Logging, _) => Some(responses::method_not_allowed("GET, POST", method)),
        _ => Some(responses::method_not_allowed("GET", method)),
    }
}

/// Runs `build` on a blocking thread, so that scanning a large cluster's state does not stall the agent links.
async fn blocking(
    shared: &Arc<Shared>,
    build: impl FnOnce(&Shared) -> Response + Send + 'static,
) -> Response {
    let shared = Arc::clone(shared);
    tokio::task::spawn_blocking(move || build(&shared)).await.unwrap_or_else(|_| {
        responses::text(StatusCode::INTERNAL_SERVER_ERROR, "failed to build the response")
    })
}

fn redirect(shared: &Shared) -> Response {
    if shared.leading().is_some() {
        let (host, port) = (&shared.config.hostname, shared.config.port);
        return responses::redirect(&format!("//{host}:{port}"));
    }
    match responses::leader(shared) {
        Leader::Elsewhere(authority) => responses::redirect(&format!("//{authority}")),
        Leader::Recovering => {
            let (host, port) = (&shared.config.hostname, shared.config.port);
            responses::redirect(&format!("//{host}:{port}"))
        }
        Leader::None => responses::text(StatusCode::SERVICE_UNAVAILABLE, "No leader elected"),
    }
}

fn cacheable(shared: &Shared, endpoint: Classic, query: &Query) -> Option<Document> {
    match endpoint {
        Classic::State => Some(Document::State(Box::new(facts(shared)))),
        Classic::Frameworks if query.get("framework_id").is_none() => Some(Document::Frameworks),
        _ => None,
    }
}

fn leader_response(
    shared: &Shared,
    endpoint: Classic,
    snapshot: &Snapshot,
    query: &Query,
) -> Response {
    match endpoint {
        Classic::State => responses::json(query, &view::state(snapshot, &facts(shared))),
        Classic::StateSummary => {
            responses::json(query, &view::state_summary(snapshot, &facts(shared)))
        }
        Classic::Slaves => responses::json(query, &view::slaves(snapshot, query.get("slave_id"))),
        Classic::Frameworks => {
            responses::json(query, &view::frameworks(snapshot, query.get("framework_id")))
        }
        Classic::Tasks => match task_query(query) {
            Ok(filter) => responses::json(query, &view::tasks(snapshot, &filter)),
            Err(problem) => responses::text(StatusCode::BAD_REQUEST, problem),
        },
        Classic::Roles => responses::json(query, &view::roles(snapshot)),
        Classic::Registry => responses::json(query, &view::registry(snapshot)),
        Classic::Flags
        | Classic::Prometheus
        | Classic::System
        | Classic::Logging
        | Classic::Help
        | Classic::Files(_)
        | Classic::Health
        | Classic::Version
        | Classic::Redirect
        | Classic::Metrics => responses::unknown("/"),
    }
}

fn facts(shared: &Shared) -> Facts {
    Facts {
        version: shared.config.build.classic(),
        started_at: shared.started_at,
        cluster: shared.config.cluster.clone(),
        flags: shared.config.flags.clone(),
    }
}

/// Parses `limit`, `offset`, `order`, `framework_id` and `task_id`; a limit of -1 means no limit.
fn task_query(query: &Query) -> Result<TaskQuery, String> {
    let number = |name: &str| match query.get(name) {
        Some(text) => text
            .parse::<i64>()
            .map(Some)
            .map_err(|_| format!("Failed to parse '{name}={text}' in query: not a number")),
        None => Ok(None),
    };
    let limit = match number("limit")? {
        Some(limit) => usize::try_from(limit).ok(),
        None => TaskQuery::default().limit,
    };
    Ok(TaskQuery {
        limit,
        offset: number("offset")?.and_then(|offset| usize::try_from(offset).ok()).unwrap_or(0),
        is_ascending: query.get("order") == Some("asc"),
        framework: query.get("framework_id").map(str::to_owned),
        task: query.get("task_id").map(str::to_owned),
    })
}

/// Returns Ekiden's own version, and the Mesos version that Ekiden reports to clients.
pub(super) async fn own_version(State(shared): State<Arc<Shared>>) -> Response {
    axum::Json(serde_json::json!({
        "name": "ekiden",
        "version": env!("CARGO_PKG_VERSION"),
        "mesos": MESOS_VERSION,
        "git_sha": shared.config.build.git_sha,
        "build_date": shared.config.build.date(),
    }))
    .into_response()
}
