//! The audit trail, for the API and for the console's page.

use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Extension, Json, Router};
use store::{AuditFilter, AuditRecord, History, Page};
use web::ApiError;
use web::auth::Caller;
use web::auth::policy::Action;
use web::history::{QueryError, ms, number, parse};
use wire::audit::{CONSOLE_PATH, Entry, Outcome, PATH};
use wire::history::HistoryPage;

use crate::console_error;

/// The routes that read this master's copy of the trail.
pub fn routes(history: History) -> Router {
    Router::new()
        .route(PATH, get(for_scripts))
        .route(CONSOLE_PATH, get(for_console))
        .with_state(history)
}

/// The trail as one caller may read it.
#[derive(Debug)]
pub struct Reader {
    pub history: History,
    pub caller: Caller,
}

impl Reader {
    pub async fn read(&self, query: Option<String>) -> Result<HistoryPage<Entry>, ApiError> {
        self.caller.check(Action::Administer, None).map_err(|error| ApiError {
            status: StatusCode::FORBIDDEN,
            message: error.to_string(),
        })?;
        let Page { rows, next } =
            select(&self.history, query.as_deref()).await.map_err(|error| ApiError {
                message: error.to_string(),
                status: error.into_response().status(),
            })?;
        let store::Status { skipped, problem } = self.history.status().borrow().clone();
        Ok(HistoryPage { rows: rows.into_iter().map(entry).collect(), next, skipped, problem })
    }
}

async fn for_scripts(
    State(history): State<History>,
    Extension(caller): Extension<Caller>,
    RawQuery(query): RawQuery,
) -> Result<Json<HistoryPage<Entry>>, ApiError> {
    Reader { history, caller }.read(query).await.map(Json)
}

async fn for_console(
    history: State<History>,
    caller: Extension<Caller>,
    query: RawQuery,
) -> Response {
    let page = for_scripts(history, caller, query).await;
    page.map_err(|failure| (failure.status, Json(console_error(failure)))).into_response()
}

async fn select(history: &History, query: Option<&str>) -> Result<Page<AuditRecord>, QueryError> {
    let mut filter = AuditFilter::default();
    let page = parse(query, |name, value| {
        // Treat empty values as absent, because browsers also submit the empty fields of a form.
        let text = Some(value.trim().to_owned()).filter(|text| !text.is_empty());
        match name {
            "user" => filter.user = text,
            "client_ip" => filter.client_ip = text,
            "q" => filter.text = text,
            "outcome" if text.is_some() && Outcome::from_name(value).is_none() => {
                return Err(QueryError::Value { name: name.to_owned(), value: value.to_owned() });
            }
            "outcome" => filter.outcome = text,
            "since_ms" => filter.since_ms = Some(number(name, value)?),
            "until_ms" => filter.until_ms = Some(number(name, value)?),
            _ => return Ok(false),
        }
        Ok(true)
    })?;
    Ok(history.audit(&filter, &page).await?)
}

pub fn entry(record: AuditRecord) -> Entry {
    Entry {
        id: record.id.to_string(),
        at_ms: ms(record.recorded_ms),
        user: record.user,
        client_ip: record.client_ip,
        request: record.request,
        action: record.action,
        subjects: record.subjects,
        changes: record.changes,
        omitted: record.omitted,
        outcome: Outcome::from_name(&record.outcome).unwrap_or(Outcome::Unknown),
        status: record.status,
    }
}
