//! The agent's HTTP API on port 5051, used by tools, consoles and the master's links to sandboxes.
//!
//! Every path is served under `/` and under `/slave(1)/`, with the parentheses percent-encoded or not, and with or
//! without a trailing slash. The old `.json` names are aliases. All answers come from the latest snapshot; none waits
//! for the driver.

mod files;
mod metrics;
mod state;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use agent_core::Snapshot;
use axum::Router;
use axum::extract::{Request, State};
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use model::Timestamp;
use percent_encoding::percent_decode_str;
use tokio::sync::{Semaphore, watch};
use wire::mesos::v0;

use super::config::AgentConfig;
use crate::build_info::Build;
use crate::clock::Clock;
use crate::web::json;
use crate::web::query::Query;

/// Maximum number of readers that wait for a file to grow; further ones are answered at once.
const MAX_WAITING: usize = 256;

/// Maximum number of concurrent searches through files; further ones wait for a permit.
const MAX_SEARCHING: usize = 2;

/// The state that the handlers read.
#[derive(Clone)]
pub(super) struct Api {
    shared: Arc<Shared>,
    snapshot: watch::Receiver<Arc<Snapshot>>,
}

struct Shared {
    pid: String,
    hostname: String,
    work_dir: PathBuf,
    flags: BTreeMap<String, String>,
    started: Timestamp,
    clock: Clock,
    /// Limits the readers waiting for a file to grow.
    waiting: Semaphore,
    /// Limits concurrent file searches.
    searching: Arc<Semaphore>,
}

impl Api {
    pub(super) fn new(
        config: &AgentConfig,
        work_dir: PathBuf,
        started: Timestamp,
        clock: Clock,
        snapshot: watch::Receiver<Arc<Snapshot>>,
    ) -> Self {
        let shared = Shared {
            pid: format!("slave(1)@{}:{}", config.advertised_ip, config.port),
            hostname: config.hostname.clone(),
            work_dir,
            flags: config.flags.iter().cloned().collect(),
            started,
            clock,
            waiting: Semaphore::new(MAX_WAITING),
            searching: Arc::new(Semaphore::new(MAX_SEARCHING)),
        };
        Self { shared: Arc::new(shared), snapshot }
    }

    fn snapshot(&self) -> Arc<Snapshot> {
        Arc::clone(&self.snapshot.borrow())
    }
}

/// The routes of the agent.
pub(super) fn router(api: Api) -> Router {
    Router::new().fallback(answer).with_state(api)
}

async fn answer(State(api): State<Api>, request: Request) -> Response {
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        let text = format!(
            "405 Method Not Allowed. Expecting one of {{ 'GET' }}, but received '{}'.",
            request.method()
        );
        return (StatusCode::METHOD_NOT_ALLOWED, [(header::ALLOW, "GET")], text).into_response();
    }
    // File names may not be valid UTF-8.
    let query = Query::read(request.uri().query().unwrap_or_default(), files::names::shown);
    match endpoint(request.uri().path()).as_str() {
        "/state" => json(&query, &state::state(&api)),
        "/flags" => json(&query, &v0::Flags { flags: api.shared.flags.clone() }),
        "/version" => json(&query, &Build::this().classic()),
        "/health" => StatusCode::OK.into_response(),
        "/metrics/snapshot" => json(&query, &metrics::snapshot(&api)),
        "/files/browse" => files::browse(&api, &query).await,
        "/files/list" => files::list(&api, &query, request.uri().query().unwrap_or_default()).await,
        "/files/read" => files::read(&api, &query).await,
        "/files/search" => files::search(&api, &query).await,
        "/files/download" => files::download(&api, &query, request.headers()).await,
        path => {
            let body =
                serde_json::json!({ "message": format!("this agent has no endpoint {path}") });
            (StatusCode::NOT_FOUND, axum::Json(body)).into_response()
        }
    }
}

/// Normalizes an endpoint's path to its canonical name.
fn endpoint(path: &str) -> String {
    let path = percent_decode_str(path).decode_utf8_lossy();
    let path = path.strip_prefix("/slave(1)").filter(|rest| rest.starts_with('/')).unwrap_or(&path);
    let path = path.trim_end_matches('/');
    // Compat: Mesos had these names up to version 1.7.
    path.strip_suffix(".json").unwrap_or(path).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_of_an_endpoint_is_understood() {
        for path in
            ["/state", "/state/", "/state.json", "/slave(1)/state", "/slave%281%29/state.json"]
        {
            assert_eq!(endpoint(path), "/state", "{path}");
        }
        assert_eq!(endpoint("/slave(1)"), "/slave(1)");
        assert_eq!(endpoint("/files/read.json"), "/files/read");
    }
}
