//! Server side of the two web consoles: pages, assets, `/ui/api/v1` and the event stream.
//!
//! This crate builds the routers, which the master and Marathon serve on their own ports. Pages get their data through
//! the table in `reads`, and nothing here makes decisions about the cluster.
#![forbid(unsafe_code)]

mod accounts;
mod alerts;
mod api;
pub mod apps;
pub mod assets;
pub mod attention;
mod audit;
pub mod badges;
mod caller;
pub mod cluster;
mod etag;
mod events;
pub(crate) mod files;
mod find;
mod forecast;
mod forms;
pub(crate) mod lists;
mod manual;
mod masters;
mod pages;
mod reads;
mod request;
mod roles;
#[cfg(test)]
mod samples;
mod security;
#[cfg(test)]
mod tests;
mod volume_use;
pub mod zookeeper;

use std::sync::Arc;
use std::time::Duration;

use app::Bundle;
use attention::Diagnose;
use axum::Router;
use axum::middleware;
use axum::response::Redirect;
use axum::routing::get;
use files::Download;
use kit::boot::ConsoleKind;
use reads::Reads;
use tokio_util::sync::CancellationToken;
use tower_http::catch_panic::CatchPanicLayer;

pub(crate) use caller::ForCaller;
pub use events::{ChangeFeed, Changes};

/// Configuration shared by both consoles.
#[derive(Clone)]
pub struct ConsoleConfig {
    /// Port of the cluster console.
    pub cluster_port: u16,
    /// Port of the application console.
    pub apps_port: u16,
    /// Whether this process listens on both of those ports.
    pub serves_both: bool,
    /// How long rendering waits for data. After that, the page is sent without the data.
    pub deadline: Duration,
    /// The wall clock, in milliseconds since the Unix epoch.
    pub wall_ms: Arc<dyn Fn() -> u64 + Send + Sync>,
    /// Ends the event streams.
    pub stop: CancellationToken,
    /// CSRF token required in every form. All masters share it, so that an open form survives a failover.
    pub form_token: Arc<str>,
    /// Marathon's public API, called by the application console's forms; `None` on the cluster console.
    pub marathon: Option<Router>,
    /// The alerts, on the application console.
    pub alerts: Option<observe::alerts::Alerts>,
    /// Asks Marathon's leader how many ring, on the cluster console.
    pub bell: Option<observe::bell::Bell>,
    /// The master to which the cluster console's forms send operator actions; `None` on the application console.
    pub master: Option<master_service::MasterHandle>,
    /// Set on the console that has the pages of the accounts.
    pub registrar: Option<web::auth::Registrar>,
    /// Makes the tokens of "Add a machine", on the cluster console.
    pub machines: Option<web::machines::Machines>,
    /// Marathon's `--trust_deployers`, on the application console.
    pub trusts_deployers: bool,
    /// The cluster of masters that this process belongs to.
    pub masters: Option<coordination::Cluster>,
    /// Decides whether the start pages show a warning that the cluster is open to everybody.
    pub exposure: web::auth::Exposure,
}

impl std::fmt::Debug for ConsoleConfig {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ConsoleConfig")
            .field("cluster_port", &self.cluster_port)
            .field("apps_port", &self.apps_port)
            .field("deadline", &self.deadline)
            .finish_non_exhaustive()
    }
}

/// Describes a storage problem for display. Returns whether the disk is full, and the error message if the log has
/// failed for another reason.
fn storage_problem(no_space: Option<coordination::NoSpace>) -> (bool, Option<String>) {
    match no_space {
        None => (false, None),
        Some(coordination::NoSpace::DiskFull) => (true, None),
        Some(failure @ coordination::NoSpace::Failed(_)) => (false, Some(failure.to_string())),
    }
}

/// The masters to list on the pages; empty for a single-master cluster.
pub fn masters(cluster: Option<&coordination::Cluster>) -> Vec<wire::members::Member> {
    cluster.map(driver::members::describe).filter(|masters| masters.len() > 1).unwrap_or_default()
}

/// The data source of one of the two consoles.
pub trait Console: Diagnose + Download + ForCaller {
    /// The reads that this console answers, each with its function.
    fn reads() -> Reads;
}

/// Everything that the pages of one console need.
#[derive(Clone)]
struct Site {
    kind: ConsoleKind,
    config: ConsoleConfig,
    bundle: Bundle,
    reads: Arc<Reads>,
}

/// The cluster console, `/` and `/ui/…`, for port 5050.
pub fn cluster_router<C: Console>(
    backend: Arc<C>,
    changes: Changes,
    config: ConsoleConfig,
) -> Router {
    let api = api::cluster_routes();
    let pages = Router::new().route("/", get(pages::page));
    let volumes = config.master.clone().map(volume_use::routes).unwrap_or_default();
    let router =
        router(ConsoleKind::Cluster, C::reads(), pages, api, changes, config).merge(volumes);
    caller::provide(router, backend)
}

/// The application console, `/` (a redirect) and `/ui/…`, for port 8080.
pub fn apps_router(
    backend: Arc<apps::AppsConsole>,
    changes: Changes,
    config: ConsoleConfig,
) -> Router {
    let api = apps::dry_runs::routes();
    let logs = observe::logs::routes(backend.observer().clone(), config.stop.clone())
        .merge(apps::volume_routes(Arc::clone(&backend)))
        .merge(apps::deployed_routes())
        .merge(api::public::routes());
    let logs =
        logs.layer(middleware::map_response(security::harden)).merge(apps::task_file_routes());
    let pages = Router::new()
        .route("/", get(|| async { Redirect::to("/ui/") }))
        .route("/ui/tasks/{task}/executor", get(pages::task_executor))
        .route("/ui/apps/{*id}", get(pages::app_or_group));
    let router = router(ConsoleKind::Apps, apps::AppsConsole::reads(), pages, api, changes, config)
        .merge(logs);
    caller::provide(router, backend)
}

fn router(
    kind: ConsoleKind,
    reads: Reads,
    root: Router<Site>,
    api: Router,
    changes: Changes,
    config: ConsoleConfig,
) -> Router {
    // Leptos spawns its tasks through this executor. The other console may have initialised it already, which is
    // harmless.
    let _ = any_spawner::Executor::init_tokio();
    let stop = config.stop.clone();
    let read_routes = reads.routes();
    let site = Site { kind, config, bundle: assets::bundle(kind), reads: Arc::new(reads) };
    root.route("/ui", get(pages::page))
        .route("/ui/", get(pages::page))
        .route("/ui/{*path}", get(pages::page))
        .route(
            "/ui/agents/{agent}/frameworks/{framework}/executors/{executor}/browse",
            get(pages::executor_sandbox),
        )
        .route(
            "/ui/agents/{agent}/frameworks/{framework}/executors/{executor}/tasks/{task}/browse",
            get(pages::task_sandbox),
        )
        .route("/ui/do/{action}", get(pages::page).post(forms::post))
        .route("/ui/api/v1/quorum", get(masters::get))
        .route("/ui/preferences", get(request::preferences))
        .route("/ui/assets/{file}", get(assets::file))
        .merge(read_routes)
        .merge(alerts::routes())
        .merge(badges::routes())
        .with_state(site)
        .nest(
            "/ui/api/v1",
            api.merge(api::download_routes())
                .merge(events::routes(changes, stop))
                .fallback(api::unknown),
        )
        .merge(attention::routes())
        .merge(manual::routes())
        .route("/ui/api/{*path}", axum::routing::any(api::unknown))
        .layer(CatchPanicLayer::new())
        .layer(middleware::map_response(security::harden))
}
