//! Forms that act on a group or on several applications.

use apps_kit::api::batch::{Batch, Down, Operation, Report};
use axum::Router;
use axum::http::StatusCode;
use axum::http::request::Parts;
use console_data::AppsQuery;
use kit::boot::{Lang, Refused};

use super::{Fields, submit};

/// Sends all of the form's API requests, even if one is rejected. Returns the URL of the list to redirect to.
pub(super) async fn run(
    marathon: &Router,
    operation: Operation,
    fields: &Fields,
    head: &Parts,
    lang: Lang,
) -> Result<String, (StatusCode, Refused)> {
    let all = |name: &str| {
        fields.0.iter().filter(|(key, _)| key == name).map(|(_, id)| id.clone()).collect()
    };
    let down = Down { with_volumes: fields.get("volumes") == "true", ..Down::default() };
    let batch = Batch { operation, subjects: all("subject"), pods: all("pod"), down };
    let changes = batch
        .changes(lang, fields.get("typed"))
        .map_err(|message| (StatusCode::UNPROCESSABLE_ENTITY, Refused { message, again: None }))?;
    let is_forced = fields.get("force") == "true";
    let mut report = Report::default();
    for (subject, change) in changes {
        report.record(subject, submit(marathon.clone(), &change, is_forced, head).await);
    }
    let Some(refusal) = report.refusals().next() else {
        return Ok(batch.success_url(AppsQuery::from_query(fields.get("list"))));
    };
    let status = StatusCode::from_u16(refusal.status).unwrap_or(StatusCode::BAD_GATEWAY);
    let remaining = fields.0.iter().filter(|(key, id)| key != "subject" || report.is_due(id));
    let again = report.is_locked().then(|| remaining.cloned().collect());
    Err((status, Refused { message: report.text(lang, operation), again }))
}
