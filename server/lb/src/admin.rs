//! The admin port: marathon-lb's endpoints, HAProxy's statistics, and the balancer's own status.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::response::Response;
use axum::routing::{get, post};
use axum::{Json, Router};
use http::{StatusCode, Uri};
use serde_json::{Value, json};
use tokio::sync::{Notify, watch};

use super::control::Control;
use super::plan::{Plan, Settings};
use super::{config, haproxy};

/// The balancer's current status.
#[derive(Debug, Clone, Default)]
pub(super) struct Status {
    /// Revision of the routes that HAProxy serves; `None` until the first routes are loaded.
    pub(super) revision: Option<u64>,
    pub(super) plan: Arc<Plan>,
    pub(super) marathon_problem: Option<String>,
    pub(super) haproxy_problem: Option<String>,
}

#[derive(Debug, Clone)]
pub(super) struct Admin {
    pub(super) settings: Arc<Settings>,
    pub(super) status: watch::Receiver<Status>,
    pub(super) control: Control,
    pub(super) reload: Arc<Notify>,
}

type Answer<T> = Result<T, (StatusCode, String)>;

impl Admin {
    pub(super) fn router(self) -> Router {
        Router::new()
            .route("/ekiden/v1/status", get(status))
            .route("/_haproxy_health_check", get(health))
            .route("/_haproxy_getconfig", get(configuration))
            .route("/_haproxy_getvhostmap", get(vhost_map))
            .route("/_haproxy_getappmap", get(app_map))
            .route("/_haproxy_getpids", get(pids))
            // marathon-lb also accepts GET here. We do not, because any web page could send a GET.
            .route("/_mlb_signal/hup", post(reload))
            .route("/_mlb_signal/usr1", post(reload))
            .route("/haproxy", get(statistics))
            .route("/metrics", get(statistics))
            .with_state(self)
    }

    fn plan(&self) -> Arc<Plan> {
        Arc::clone(&self.status.borrow().plan)
    }
}

fn unavailable(reason: impl std::fmt::Display) -> (StatusCode, String) {
    (StatusCode::SERVICE_UNAVAILABLE, format!("{reason:#}\n"))
}

async fn status(State(admin): State<Admin>) -> Json<Value> {
    let status = admin.status.borrow().clone();
    Json(json!({
        "revision": status.revision,
        "marathon_problem": status.marathon_problem,
        "haproxy_problem": status.haproxy_problem,
        "warnings": status.plan.warnings,
    }))
}

async fn health(State(admin): State<Admin>) -> Answer<&'static str> {
    if admin.status.borrow().revision.is_none() {
        return Err(unavailable("this balancer has no routes yet"));
    }
    // Query HAProxy's worker, because its master process does not respond during a reload.
    admin.control.statistics("/").await.map(|_| "OK\n").map_err(unavailable)
}

async fn configuration(State(admin): State<Admin>) -> String {
    let mut plan = Plan::clone(&admin.plan());
    for [_, _, hash] in plan.services.iter_mut().filter_map(|service| service.options.auth.as_mut())
    {
        *hash = "***".to_owned();
    }
    config::text(&admin.settings, &plan, haproxy::CERTIFICATES)
}

async fn vhost_map(State(admin): State<Admin>) -> String {
    let plan = admin.plan();
    let mut lines = Vec::new();
    for (path, service) in plan.rules() {
        lines.extend(
            service
                .options
                .vhosts
                .iter()
                .map(|host| (host, format!("{host}{path} {}\n", service.backend))),
        );
    }
    lines.sort_by_key(|(host, _)| *host);
    lines.into_iter().map(|(_, line)| line).collect()
}

async fn app_map(State(admin): State<Admin>) -> String {
    admin.plan().by_app_id().iter().map(|(app, backend)| format!("{app} {backend}\n")).collect()
}

async fn pids(State(admin): State<Admin>) -> Answer<String> {
    let workers = admin.control.processes().await.map_err(unavailable)?.workers();
    Ok(workers.map(|pid| pid.to_string()).collect::<Vec<_>>().join(" ") + "\n")
}

async fn reload(State(admin): State<Admin>) -> &'static str {
    admin.reload.notify_one();
    "HAProxy will be reloaded\n"
}

async fn statistics(State(admin): State<Admin>, uri: Uri) -> Answer<Response> {
    let target = format!("{}?{}", uri.path(), uri.query().unwrap_or("stats"));
    let answer = admin.control.statistics(&target).await.map_err(unavailable)?;
    Ok(answer.map(Body::new))
}
