//! Middleware that decides which requests are audited, and derives each outcome from the response.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use http::{Method, StatusCode, Uri};
use wire::audit::Outcome;
use wire::certificates::STORE_PATH;
use wire::members::BACKUP_PATH;
use wire::projects::{DeployKind, PLAN_PATH};
use wire::routes::BALANCERS_PATH;

use super::draft::{AuditMode, CURRENT, Draft, ENTRY, Shared};
use super::{Note, Trail, subscription};
use crate::auth::task_sessions::ADMIT_PATH;
use crate::auth::{CHECK_PATH, is_below_endpoint};
use crate::libprocess;
use crate::query::Query;

/// Query parameters that are recorded when set to true. Other parameters are never recorded, because they may contain
/// passwords.
const SWITCHES: [&str; 5] = ["force", "scale", "wipe", "dryRun", "open_cluster"];

/// The reads that need a body. Like other reads, they are not recorded.
const DRY_RUNS: [&str; 7] = [
    wire::status::REVIEW_PATH,
    wire::status::FIT_PATH,
    "/ui/api/v1/app/review",
    console_data::compose::PATH,
    console_data::project::PROPOSAL_PATH,
    "/ui/api/v1/fit",
    "/ui/api/v1/loss",
];

/// Middleware that records a request in the audit trail.
pub(crate) async fn record(
    State(trail): State<Arc<Trail>>,
    request: Request,
    next: Next,
) -> Response {
    let wanted = wanted(request.method(), request.uri());
    if wanted == AuditMode::Never {
        return next.run(request).await;
    }
    let line = request_line(request.method(), request.uri());
    let draft = Shared::new(trail, wanted, &line, request.extensions());
    let mut response = CURRENT.scope(Some(draft.clone()), next.run(request)).await;
    let has_outcome = draft.edit(|draft| {
        record_response(draft, &mut response);
        draft.outcome.is_some()
    });
    if has_outcome { response } else { subscription::await_subscription(draft, response) }
}

fn wanted(method: &Method, uri: &Uri) -> AuditMode {
    let path = uri.path();
    if method.is_safe() {
        // Compat: Mesos changes the log level with a GET.
        let sets_level = uri.query().is_some() && is_below_endpoint(path, "logging/toggle");
        return if sets_level || path == BACKUP_PATH {
            AuditMode::Always
        } else if path == wire::terminal::PATH {
            // For wrong credentials. A terminal that reaches its agent is audited as a session.
            AuditMode::IfNoted
        } else {
            AuditMode::Never
        };
    }
    let is_report = *method == Method::PUT
        && [BALANCERS_PATH, wire::consumers::PATH].iter().any(|it| path.starts_with(it));
    if is_report || path == CHECK_PATH || DRY_RUNS.contains(&path) {
        return AuditMode::Never;
    }
    let is_dry_run = (path.starts_with("/v2/groups") || path.starts_with(wire::jobs::PATH))
        && Query::of(uri).bool("dryRun", false) == Ok(true);
    // A write to the certificate store is audited only if its handler adds a note, because load balancers also make
    // routine writes there for their ACME orders.
    let is_call = is_below_endpoint(path, "api/v1")
        || libprocess::name_in(path, libprocess::MASTER).is_some()
        || (path.starts_with("/ekiden/v1/agents/") && path.ends_with("/api/v1"));
    // One upload takes several requests, of which only the last changes anything. A lookup and a comparison only ask.
    let is_step = (path.starts_with(wire::content::PATH) && *method != Method::DELETE)
        || [wire::content::LOOKUP_PATH, wire::content::COMPARE_PATH].contains(&path);
    if is_dry_run
        || is_plan_without_secrets(path)
        || is_call
        || is_step
        || [STORE_PATH, ADMIT_PATH, wire::machines::TERMS_PATH].contains(&path)
    {
        AuditMode::IfNoted
    } else {
        AuditMode::Always
    }
}

/// The plan of a project says whether a secret has a given value, so it is recorded like any request to a project.
fn is_plan_without_secrets(path: &str) -> bool {
    let name = path.strip_prefix(PLAN_PATH).and_then(|rest| rest.split('/').nth(1));
    name.and_then(DeployKind::named).is_some_and(|kind| kind != DeployKind::Project)
}

fn request_line(method: &Method, uri: &Uri) -> String {
    let (mut line, query) = (format!("{method} {}", uri.path()), Query::of(uri));
    for name in SWITCHES.into_iter().filter(|name| query.bool(name, false) == Ok(true)) {
        let separator = if line.contains('?') { "&" } else { "?" };
        line.extend([separator, name, "=true"]);
    }
    line
}

fn record_response(draft: &mut Draft, response: &mut Response) {
    draft.add(response.extensions_mut().remove::<Note>().unwrap_or_default());
    let status = response.status();
    let is_redirected =
        matches!(status, StatusCode::TEMPORARY_REDIRECT | StatusCode::MISDIRECTED_REQUEST);
    if response.headers_mut().remove(ENTRY).is_some() || is_redirected {
        draft.wanted = AuditMode::Never;
    }
    if draft.record.is_relayed {
        response.headers_mut().insert(ENTRY, draft.record.id.into());
    }
    draft.record.status = Some(status.as_u16());
    draft.outcome = draft.outcome.or(match (status.as_u16(), draft.record.action.as_deref()) {
        (200, Some(subscription::SUBSCRIBE)) => None,
        (200..=299, _) | (303, Some(_)) => Some(Outcome::Done),
        (401 | 403 | 429, _) => Some(Outcome::Refused),
        (400..=499 | 501, _) => Some(Outcome::Failed),
        _ => Some(Outcome::Unknown),
    });
}
