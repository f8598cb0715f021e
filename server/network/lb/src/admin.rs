//! The admin port: marathon-lb's endpoints, HAProxy's statistics, and the balancer's own status.

use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use http::{StatusCode, Uri};
use serde_json::{Value, json};
use tokio::sync::{Notify, watch};
use web::operator::prometheus::{Exposition, Kind};

use super::control::Control;
use super::plan::{Plan, Settings};
use super::{config, haproxy};

pub(super) const HEALTH_PATH: &str = "/_haproxy_health_check";

/// The balancer's current status.
#[derive(Debug, Clone, Default)]
pub(super) struct Status {
    /// Revision of the routes that HAProxy serves; `None` until the first routes are loaded.
    pub(super) revision: Option<u64>,
    pub(super) plan: Arc<Plan>,
    pub(super) marathon_problem: Option<String>,
    /// Whether the masters refuse this balancer's credentials.
    pub(super) is_unauthorized: bool,
    pub(super) haproxy_problem: Option<String>,
    /// Whether that problem is that HAProxy refuses its configuration.
    pub(super) is_refused: bool,
    /// The domains and apps whose protections only balancers still know.
    pub(super) lost_protections: Vec<String>,
}

impl Status {
    /// Why the health check fails. Masters that are merely out of reach are no reason: all balancers would fail at once.
    fn failure(&self) -> Option<&str> {
        let refusal = self.haproxy_problem.as_deref().filter(|_| self.is_refused);
        let locked_out = self.marathon_problem.as_deref().filter(|_| self.is_unauthorized);
        refusal
            .or(locked_out)
            .or(self.revision.is_none().then_some("this balancer has no routes yet"))
    }

    /// Why HAProxy does not follow the apps.
    pub(super) fn problem(&self) -> Option<String> {
        self.haproxy_problem.clone().or_else(|| self.marathon_problem.clone())
    }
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
            .route(HEALTH_PATH, get(health))
            .route("/_haproxy_getconfig", get(configuration))
            .route("/_haproxy_getvhostmap", get(vhost_map))
            .route("/_haproxy_getappmap", get(app_map))
            .route("/_haproxy_getpids", get(pids))
            // marathon-lb also accepts GET here. We do not, because any web page could send a GET.
            .route("/_mlb_signal/hup", post(reload))
            .route("/_mlb_signal/usr1", post(reload))
            .route("/haproxy", get(statistics))
            .route("/metrics", get(metrics))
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
    if let Some(failure) = admin.status.borrow().failure() {
        return Err(unavailable(failure));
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
    for domain in plan.services.iter_mut().flat_map(|it| &mut it.options.domains) {
        domain.settings.password = domain.settings.login().map(|(user, _)| format!("{user}:***"));
    }
    config::text(&admin.settings, &plan, haproxy::CERTIFICATES)
}

async fn vhost_map(State(admin): State<Admin>) -> String {
    let plan = admin.plan();
    let mut lines = Vec::new();
    for rule in plan.rules() {
        let line = |host| (host, format!("{host}{} {}\n", rule.path, rule.service.backend));
        lines.extend(rule.hosts().map(line));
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

/// The balancer's own metrics, and then HAProxy's.
async fn metrics(State(admin): State<Admin>, uri: Uri) -> Response {
    let status = admin.status.borrow().clone();
    let theirs = async {
        to_bytes(statistics(State(admin), uri).await.ok()?.into_body(), usize::MAX).await.ok()
    };
    let (theirs, mut ours) = (theirs.await, Exposition::default());
    for (name, value) in [
        ("healthy", usize::from(status.failure().is_none() && theirs.is_some())),
        ("masters_reachable", status.marathon_problem.is_none().into()),
        ("configuration_current", status.haproxy_problem.is_none().into()),
        ("warnings", status.plan.warnings.len()),
    ] {
        ours.add(Kind::Gauge, &format!("ekiden_lb_{name}"), &[], value);
    }
    let (head, ours) = ours.into_response().into_parts();
    let ours = to_bytes(ours, usize::MAX).await.unwrap_or_default();
    Response::from_parts(head, [ours, theirs.unwrap_or_default()].concat().into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_health_check_fails_only_without_routes_or_after_a_refusal() {
        let (serving, problem) =
            (Status { revision: Some(1), ..Status::default() }, || Some("why".to_owned()));
        for (status, failure) in [
            (Status::default(), Some("this balancer has no routes yet")),
            (Status { marathon_problem: problem(), ..serving.clone() }, None),
            (Status { haproxy_problem: problem(), ..serving.clone() }, None),
            (
                Status { marathon_problem: problem(), is_unauthorized: true, ..serving.clone() },
                Some("why"),
            ),
            (Status { haproxy_problem: problem(), is_refused: true, ..serving }, Some("why")),
        ] {
            assert_eq!(status.failure(), failure, "{status:?}");
        }
    }
}
