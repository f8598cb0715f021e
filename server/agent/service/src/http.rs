//! The agent's HTTP API on port 5051, used by tools, the consoles and the master's sandbox links.
//!
//! Every path is served under both `/` and `/slave(1)/`. The parentheses may be percent-encoded, and a trailing slash
//! is optional. The old `.json` names are aliases. All responses are built from the latest snapshot, without waiting
//! for the driver. Each view takes the snapshot as a parameter, and shows only the tasks in that snapshot.

mod access;
mod calls;
mod endpoint;
pub(crate) mod executor_api;
pub(crate) mod executors;
mod lines;
mod master_backups;
mod metrics;
mod served;
mod state;
mod stream;
pub(crate) mod usage;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use agent_core::Snapshot;
use axum::Router;
use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use containerizer::{Fetcher, Meter};
use host::clock::Clock;
use host::duration::FlagDuration;
use model::Timestamp;
use percent_encoding::percent_decode_str;
use tokio::sync::{Mutex, Semaphore, watch};
use web::auth::{Caller, MasterCheck, REPOSITORIES};
use web::build_info::Build;
use web::operator::transport::Rejection;
use web::operator::{help, logging, system};
use web::query::Query;
use web::{files, json, libprocess};
use wire::mesos::v0;

use self::endpoint::Endpoint;
pub(super) use self::executor_api::ExecutorApi;
use self::usage::Sampler;
use super::activity::Activity;
use super::config::{AgentConfig, Retention};
use super::content::Content;
use super::copying::Repositories;
use super::libprocess::Adapter;
use super::line_times::LineTimes;
use super::sessions::Sessions;

/// Maximum number of clients that may wait for a container or follow its output; further clients are refused.
const MAX_FOLLOWING: usize = 256;

/// What the handlers need besides the core's snapshot.
pub(super) struct Instruments {
    pub(super) executors: ExecutorApi,
    pub(super) messages: Arc<Adapter>,
    pub(super) sessions: Sessions,
    pub(super) meter: Meter,
    pub(super) fetcher: Arc<Fetcher>,
    pub(super) activity: Activity,
    pub(super) line_times: LineTimes,
    pub(super) repositories: Arc<Repositories>,
    pub(super) content: Arc<Content>,
}

/// The state that the handlers read.
#[derive(Clone)]
pub(super) struct Api {
    shared: Arc<Shared>,
    snapshot: watch::Receiver<Arc<Snapshot>>,
}

struct Shared {
    executors: ExecutorApi,
    messages: Arc<Adapter>,
    sessions: Sessions,
    callers: MasterCheck,
    pid: String,
    hostname: String,
    work_dir: PathBuf,
    flags: BTreeMap<String, String>,
    started: Timestamp,
    clock: Clock,
    file_limits: files::Limits,
    line_times: LineTimes,
    repositories: Arc<Repositories>,
    content: Arc<Content>,
    scanning: Arc<Semaphore>,
    /// Limits how many clients can follow containers at the same time.
    following: Arc<Semaphore>,
    /// Measures the containers' resource usage, and stays locked during each measurement. Measuring is done in the
    /// request handlers rather than in a background task, because the handlers run on low-priority threads.
    sampler: Mutex<Sampler>,
    activity: Activity,
    fetcher: Arc<Fetcher>,
    /// Capacity of the fetcher's cache in bytes.
    cache_size: u64,
    retention: Retention,
}

impl Api {
    pub(super) fn new(
        config: &AgentConfig,
        work_dir: PathBuf,
        started: Timestamp,
        clock: Clock,
        snapshot: watch::Receiver<Arc<Snapshot>>,
        instruments: Instruments,
    ) -> Self {
        let shared = Shared {
            executors: instruments.executors,
            messages: instruments.messages,
            sessions: instruments.sessions,
            callers: config.callers.clone(),
            pid: config.pid(),
            hostname: config.hostname.clone(),
            work_dir,
            flags: config.flags.iter().cloned().collect(),
            started,
            clock,
            file_limits: files::Limits::default(),
            line_times: instruments.line_times,
            repositories: instruments.repositories,
            content: instruments.content,
            scanning: Arc::new(Semaphore::new(lines::MAX_SCANNING)),
            following: Arc::new(Semaphore::new(MAX_FOLLOWING)),
            sampler: Mutex::new(Sampler { meter: instruments.meter, latest: None }),
            activity: instruments.activity,
            fetcher: instruments.fetcher,
            cache_size: config.fetching.cache_size,
            retention: config.retention,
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
    // The gate lets messages through, and the adapter finds out who has sent them.
    if libprocess::name_in(request.uri().path(), libprocess::AGENT).is_some() {
        return Box::pin(api.shared.messages.answer(request)).await;
    }
    if let Some(path) = request.uri().path().strip_prefix(REPOSITORIES).map(str::to_owned) {
        return Box::pin(api.shared.repositories.answer(&path, request)).await;
    }
    if let Some(name) =
        request.uri().path().strip_prefix(model::content::calls::PATH).map(str::to_owned)
    {
        return Box::pin(api.shared.content.answer(&name, request)).await;
    }
    if request.uri().path() == wire::offsite::AGENT_PATH {
        return Box::pin(master_backups::answer(&api, request)).await.into_response();
    }
    let path = endpoint(request.uri().path());
    let endpoint = Endpoint::at(&path);
    let is_method_allowed = matches!(
        (endpoint, request.method().as_str()),
        (Endpoint::Calls | Endpoint::Executors, _)
            | (Endpoint::Logging, "POST")
            | (_, "GET" | "HEAD")
    );
    if !is_method_allowed {
        let text = format!(
            "405 Method Not Allowed. Expecting one of {{ 'GET' }}, but received '{}'.",
            request.method()
        );
        return (StatusCode::METHOD_NOT_ALLOWED, [(header::ALLOW, "GET")], text).into_response();
    }
    // File names may not be valid UTF-8.
    let query = Query::read(request.uri().query().unwrap_or_default(), files::names::shown);
    let caller = Caller::of(request.extensions());
    let snapshot = match access::check_endpoint(&caller, endpoint, &request, &query, api.snapshot())
    {
        Ok(snapshot) => snapshot,
        Err(forbidden) => return Rejection::from(forbidden).into_response(),
    };
    match endpoint {
        // A master names the agent for which it has signed a call.
        Endpoint::Calls => match query.get("agent_id") {
            Some(meant) if snapshot.id.as_ref().is_none_or(|id| id.as_str() != meant) => {
                (StatusCode::NOT_FOUND, format!("this is not the agent `{meant}`")).into_response()
            }
            _ => Box::pin(calls::answer(&api, snapshot, request)).await.into_response(),
        },
        Endpoint::Executors => Box::pin(api.shared.executors.answer(request)).await,
        Endpoint::State => json(&query, &state::state(&api, &caller, &snapshot)),
        Endpoint::Flags => json(&query, &v0::Flags { flags: api.shared.flags.clone() }),
        Endpoint::Version => json(&query, &Build::this().classic()),
        Endpoint::Health => StatusCode::OK.into_response(),
        Endpoint::Metrics => match query.get("timeout").map(str::parse::<FlagDuration>) {
            Some(Err(problem)) => {
                (StatusCode::BAD_REQUEST, format!("Invalid timeout: {problem}")).into_response()
            }
            Some(Ok(_)) | None => json(&query, &metrics::snapshot(&api)),
        },
        Endpoint::Prometheus => {
            let sample = usage::sample(&api).await;
            let mut text = metrics::exposition(&metrics::snapshot(&api), &snapshot, &sample);
            text.add_disk("agent", host::disk::used_percent(&api.shared.work_dir));
            text.into_response()
        }
        Endpoint::Statistics => {
            let sample = usage::sample(&api).await;
            json(&query, &usage::statistics(&snapshot, &sample))
        }
        Endpoint::Containers => {
            let sample = usage::sample(&api).await;
            usage::containers(&snapshot, &sample, &query)
        }
        Endpoint::Logging => logging::toggle(&query),
        Endpoint::System => json(&query, &system::stats()),
        Endpoint::ServedFiles => json(&query, &served::paths(&api, &snapshot)),
        Endpoint::Browse => files::browse(&api, &query).await,
        Endpoint::List => {
            files::list(&api, &query, request.uri().query().unwrap_or_default()).await
        }
        Endpoint::Read => files::read(&api, &query).await,
        Endpoint::Lines => {
            lines::read(&api, &query).await.map(|it| json(&query, &it)).into_response()
        }
        Endpoint::Search => files::search(&api, &query).await,
        Endpoint::Download if query.get("stream") == Some("true") => {
            stream::read(&api, &query, request.headers()).await.into_response()
        }
        Endpoint::Download => files::download(&api, &query, request.headers()).await,
        Endpoint::Help => help::AGENT.answer(&path["/help".len()..], &query, request.headers()),
        Endpoint::Unknown => {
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
    // Compat: Mesos served the `.json` names up to version 1.7.
    path.strip_suffix(".json").filter(|_| !path.starts_with("/help/")).unwrap_or(path).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_of_an_endpoint_is_normalized() {
        for path in
            ["/state", "/state/", "/state.json", "/slave(1)/state", "/slave%281%29/state.json"]
        {
            assert_eq!(endpoint(path), "/state", "{path}");
        }
        assert_eq!(endpoint("/slave(1)"), "/slave(1)");
        assert_eq!(endpoint("/files/read.json"), "/files/read");
    }
}
