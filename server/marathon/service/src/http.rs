//! Marathon's REST API (`/v2` on port 8080), compatible with clients of the original.
//!
//! A handler parses the request and converts it with `marathon_core::run_spec`. It then either sends a command to the
//! core or reads the latest stored snapshot, and renders the answer. Errors have the same status and body as in the
//! original; no answer is HTML. Endpoints that exist in the original but are not implemented here return 501.
//!
//! Invariant: handlers have no state of their own, so two processes would give the same answer.

mod abdication;
mod access;
mod app_form;
mod apps;
mod backend;
mod body;
mod certificates;
mod change;
mod change_records;
mod content;
mod copies;
mod definitions;
mod deployments;
mod description;
mod domains;
mod error;
mod events;
mod groups;
mod headers;
pub(crate) mod history;
mod info;
mod jobs;
mod label_selector;
mod left_behind;
mod logging;
mod machines;
mod member;
mod metrics;
mod negotiate;
mod network;
mod one_offs;
mod plan;
mod pods;
mod progress;
mod projects;
mod queue;
mod routes;
mod scaling;
mod secrets;
mod strategies;
mod streams;
mod subscriptions;
mod task_stats;
mod tasks;
mod versions;
mod volumes;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode, Uri};
use axum::middleware;
use axum::response::{IntoResponse as _, Response};
use axum::routing::any;
use bytes::Bytes;
use coordination::NoSpace;
use marathon_core::Snapshot;
use marathon_core::access::Scope;
use marathon_core::command::Control;
use marathon_core::roles::Defaults;
use marathon_core::run_spec::name_networks;
use store::History;
use tokio_util::sync::CancellationToken;
use tower_http::normalize_path::NormalizePath;
use wire::marathon::PostedApp;
use wire::marathon::additions::DEFINITIONS_PATH;

pub use access::scope_of;
pub(crate) use backend::Backend;

use host::log::{self, Levels};
use net::certificate::seal::Seal;
use web::full_disk::{self, StoringApi};
use web::query;

use self::abdication::Abdication;
use self::error::ApiError;
use super::metrics::Metrics;

/// How long a request waits for this process to become ready.
const LEADER_WAIT: Duration = Duration::from_millis(2_500);
/// Polling interval while a request waits for this process to become ready.
const LEADER_POLL: Duration = Duration::from_millis(50);

/// State that every handler gets.
#[derive(Clone)]
pub struct Api {
    backend: Arc<dyn Backend>,
    stop: CancellationToken,
    leader_wait: Duration,
    /// Idle time after which an event stream sends a keep-alive.
    heartbeat: Duration,
    pub(super) metrics: Metrics,
    levels: Option<Arc<Levels>>,
    /// Source of older app versions.
    history: Option<History>,
    abdication: Option<Abdication>,
    /// The groups that the caller is restricted to; set only for the deployer role.
    scope: Option<Scope>,
}

impl std::fmt::Debug for Api {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Api").finish_non_exhaustive()
    }
}

impl Api {
    /// Creates an API on top of `backend`; event streams end when `stop` is cancelled.
    pub fn new(backend: Arc<dyn Backend>, stop: CancellationToken) -> Self {
        let (leader_wait, heartbeat) = (LEADER_WAIT, events::HEARTBEAT);
        let (metrics, levels) = (Metrics::new(backend.now()), log::levels());
        Self {
            backend,
            stop,
            leader_wait,
            heartbeat,
            metrics,
            levels,
            history: None,
            abdication: None,
            scope: None,
        }
    }

    /// Reads older versions of apps from `history`.
    pub fn with_history(self, history: History) -> Self {
        Self { history: Some(history), ..self }
    }

    /// If a default network name is configured, assigns it to the unnamed container networks of a posted app.
    fn name_networks(&self, posted: &mut PostedApp) {
        if let Some(name) = &self.backend.config().core.default_network_name {
            name_networks(posted, name);
        }
    }

    fn defaults<'a>(&'a self, snapshot: &'a Snapshot) -> Defaults<'a> {
        let network = self.backend.config().core.default_network_name.as_deref();
        Defaults { tree: &snapshot.tree, network, is_confined: self.is_confined() }
    }

    fn is_confined(&self) -> bool {
        self.scope.as_ref().is_some_and(Scope::is_confined)
    }

    /// The key that encrypts secrets and private keys.
    fn seal(&self) -> Result<&Seal, ApiError> {
        let message = "secrets and private keys are encrypted with the cluster secret, and this Marathon has none; give all masters the same --cluster_secret_file";
        self.backend
            .config()
            .seal
            .as_ref()
            .ok_or_else(|| ApiError::new(StatusCode::FORBIDDEN, message))
    }

    /// Returns the latest stored state, without filtering it by the caller's permissions. If no leader is known, waits
    /// briefly for one, as the original Marathon does.
    async fn unfiltered_snapshot(&self) -> Result<Arc<Snapshot>, ApiError> {
        let mut waited = Duration::ZERO;
        loop {
            if let Some(snapshot) = self.backend.snapshot() {
                return Ok(snapshot);
            }
            if waited >= self.leader_wait {
                return Err(ApiError::not_leading());
            }
            tokio::time::sleep(LEADER_POLL).await;
            waited += LEADER_POLL;
        }
    }
}

impl StoringApi for Api {
    const MAX_BODY: usize = body::MAX_BODY;

    fn no_space(&self) -> Option<NoSpace> {
        self.backend.no_space()
    }

    fn is_stored(_: &Parts, _: &Bytes) -> bool {
        true
    }

    fn error(status: StatusCode, message: String) -> Response {
        ApiError::new(status, message).into_response()
    }
}

/// All routes of the API, merged with `extra_routes`. Any other path gets a JSON error.
///
/// Trailing slashes are ignored.
pub(crate) fn router(api: Api, extra_routes: Router) -> Router {
    Router::new()
        .fallback_service(NormalizePath::trim_trailing_slash(all_routes(api, extra_routes)))
}

/// Builds the router. When you add a route, also describe it in `server/serving/openapi/parts`. Unless the route is only for
/// operators, add it to `access.rs` too.
fn all_routes(api: Api, extra_routes: Router) -> Router {
    Router::new()
        .route("/v2/apps", any(apps::collection))
        .route("/v2/apps/{*rest}", any(member::dispatch))
        .route("/v2/pods", any(pods::dispatch))
        .route("/v2/pods/{*rest}", any(pods::dispatch))
        .route(wire::certificates::PATH, any(certificates::collection))
        .route("/ekiden/v1/certificates/{name}", any(certificates::member))
        .route(wire::certificates::STORE_PATH, any(certificates::store))
        .route(domains::ROUTE, any(domains::member))
        .route(wire::domains::SETTINGS_PATH, any(domains::settings))
        .route(wire::secrets::PATH, any(secrets::collection))
        .route("/ekiden/v1/secrets/{*path}", any(secrets::member))
        .route("/v2/eventSubscriptions", any(subscriptions::dispatch))
        .route("/v2/tasks/delete", any(tasks::delete_named))
        .route("/v2/deployments/{id}", any(deployments::member))
        .route("/v2/queue/{*rest}", any(queue::delay))
        .route("/v2/groups", any(groups::dispatch))
        .route("/v2/groups/{*rest}", any(groups::dispatch))
        .route(projects::ROUTE, any(projects::member))
        .route(plan::ROUTE, any(plan::answer))
        .route("/ekiden/v1/changes/{version}/rollback", any(change_records::rollback))
        .route("/ekiden/v1/deployments/{id}/pause", progress::control(Control::Pause))
        .route("/ekiden/v1/deployments/{id}/resume", progress::control(Control::Resume))
        .route("/ekiden/v1/deployments/{id}/promote", progress::control(Control::Promote))
        .route("/ekiden/v1/strategies/{*rest}", any(strategies::member))
        .route("/ekiden/v1/volumes/{id}", any(volumes::member))
        .route("/ekiden/v1/volumes/{id}/protection", any(copies::volume_protection))
        .route("/ekiden/v1/volumes/{id}/import", any(streams::import))
        .route("/ekiden/v1/volumes/{id}/export", any(streams::export))
        .route("/ekiden/v1/volumes/{id}/wipe", any(volumes::wipe))
        .route("/ekiden/v1/volumes/{id}/accept", any(volumes::accept))
        .route("/ekiden/v1/volumes/{id}/verify", any(copies::verify))
        .route(wire::volumes::DEFAULT_PROTECTION_PATH, any(copies::default_protection))
        .route("/ekiden/v1/volumes/{id}/give", any(volumes::give))
        .route("/ekiden/v1/volumes/{id}/snapshots", any(copies::snapshots))
        .route("/ekiden/v1/volumes/{id}/restore", any(copies::restore))
        .route("/ekiden/v1/volumes/{id}/move", any(copies::relocate))
        .route("/ekiden/v1/volumes/{id}/cancel", any(copies::cancel))
        .route("/ekiden/v1/protection/{*rest}", any(copies::protection))
        .route("/ekiden/v1/release/{*rest}", any(machines::release))
        .route(one_offs::ROUTE, any(one_offs::start))
        .route(content::ITEM_ROUTE, any(content::member))
        .merge(
            jobs_service::routes()
                .route_layer(middleware::from_fn_with_state(api.clone(), jobs::connect)),
        )
        // Routes that store changes must be added above this line, so that the full-disk check covers them.
        .route_layer(middleware::from_fn_with_state(
            Arc::new(api.clone()),
            full_disk::refuse::<Api>,
        ))
        .route("/ekiden/v1/volumes/{id}/key", any(copies::key))
        .merge(content::routes())
        .route("/ekiden/v1/changes", any(change_records::collection))
        .route("/ekiden/v1/changes/{version}", any(change_records::member))
        .route("/ekiden/v1/deployments", any(progress::collection))
        .route("/ekiden/v1/deployments/{id}", any(progress::member))
        .route(wire::scaling::PATH, any(scaling::list))
        .route(DEFINITIONS_PATH, any(definitions::show))
        .route("/ekiden/v1/definitions/{*rest}", any(definitions::show))
        .route("/v2/tasks", any(tasks::collection))
        .route("/v2/deployments", any(deployments::collection))
        .route("/ekiden/v1/deployments/{id}/rollback", any(deployments::rollback))
        .route(wire::network::PATH, any(network::state))
        .route(wire::network::ENCRYPTION_PATH, any(network::encryption))
        .route(wire::network::ISOLATION_PATH, any(network::isolation))
        .route(network::REFUSALS_ROUTE, any(network::refusals))
        .route(wire::routes::ROUTES_PATH, any(routes::feed))
        .route("/ekiden/v1/balancers/{name}", any(routes::balancer))
        .route("/v2/queue", any(queue::collection))
        .route("/v2/events", any(events::stream))
        .route("/v2/info", any(info::info))
        .route("/v2/leader", any(info::leader))
        .route("/ping", any(info::ping))
        .merge(description::routes())
        .route("/logging", any(logging::dispatch))
        .route("/metrics/prometheus", any(metrics::prometheus))
        .route("/metrics", any(metrics::snapshot))
        .merge(extra_routes.with_state(()))
        // Add every route above this line, so that the access check covers it.
        .route_layer(middleware::from_fn(access::check))
        .fallback(unknown)
        .layer(middleware::from_fn_with_state(api.clone(), headers::add))
        .layer(web::build_info::server_header())
        .layer(middleware::from_fn(body::pretty))
        .layer(DefaultBodyLimit::disable())
        .layer(middleware::from_fn_with_state(api.clone(), metrics::measure))
        .with_state(api)
}

/// Identifies the endpoints that the original Marathon has but that are not implemented here yet. Each entry is the
/// first path segment after `/v2`.
const NOT_IMPLEMENTED_PREFIXES: [&str; 2] = ["artifacts", "apps"];

/// Answers any other path.
async fn unknown(State(_): State<Api>, method: Method, uri: Uri) -> Response {
    let below = uri.path().strip_prefix("/v2/").unwrap_or_default();
    let first = below.split('/').next().unwrap_or_default();
    if NOT_IMPLEMENTED_PREFIXES.contains(&first) {
        return ApiError::not_implemented(&method, &uri).into_response();
    }
    ApiError::unknown_uri(&uri).into_response()
}

#[cfg(test)]
mod tests;
