//! What the routes under `/ekiden/v1/history` share: their parameters, pages and errors.
//!
//! Each node answers from its local history database, whether or not it is the leader. Unknown parameters are refused,
//! because a misspelt filter would otherwise match everything.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use console_data::query_pairs;
use serde_json::json;
use store::{History, Page, PageQuery, ReadError};
use tracing::warn;
use wire::history::HistoryPage;

/// Why a request is refused.
#[derive(Debug, thiserror::Error)]
pub enum QueryError {
    /// The list does not accept this parameter.
    #[error("unknown parameter '{0}'")]
    Parameter(String),
    /// The value of the parameter is not valid.
    #[error("'{value}' is not a valid value of '{name}'")]
    Value { name: String, value: String },
    /// The page could not be read.
    #[error(transparent)]
    Read(#[from] ReadError),
}

impl IntoResponse for QueryError {
    fn into_response(self) -> Response {
        let status = match &self {
            Self::Parameter(_) | Self::Value { .. } | Self::Read(ReadError::Cursor(_)) => {
                StatusCode::BAD_REQUEST
            }
            Self::Read(ReadError::Closed) => StatusCode::SERVICE_UNAVAILABLE,
            Self::Read(error @ ReadError::Sql(source)) => {
                warn!("{error}: {source}");
                StatusCode::SERVICE_UNAVAILABLE
            }
        };
        (status, Json(json!({ "message": self.to_string() }))).into_response()
    }
}

/// Parses a query. `take` handles list-specific parameters and returns whether it recognized the name.
pub fn parse(
    query: Option<&str>,
    mut take: impl FnMut(&str, &str) -> Result<bool, QueryError>,
) -> Result<PageQuery, QueryError> {
    let mut page = PageQuery::default();
    for (name, value) in query_pairs(query.unwrap_or_default()) {
        match name.as_str() {
            "limit" => page.limit = Some(number(&name, &value)?),
            "cursor" => page.cursor = Some(value),
            // Accepted but not handled here: a middleware on Marathon's port does the pretty-printing.
            "pretty" => {}
            _ if take(&name, &value)? => {}
            _ => return Err(QueryError::Parameter(name)),
        }
    }
    Ok(page)
}

/// Parses the value of a numeric parameter.
pub fn number<T: std::str::FromStr>(name: &str, value: &str) -> Result<T, QueryError> {
    let refusal = || QueryError::Value { name: name.to_owned(), value: value.to_owned() };
    value.parse().map_err(|_| refusal())
}

/// Answers with a page, whose records `row` converts.
pub fn answer<T, R: serde::Serialize>(
    history: &History,
    page: Page<T>,
    row: impl Fn(T) -> R,
) -> Response {
    let status = history.status().borrow().clone();
    Json(HistoryPage {
        rows: page.rows.into_iter().map(row).collect(),
        next: page.next,
        skipped: status.skipped,
        problem: status.problem,
    })
    .into_response()
}

/// Converts a stored time for clients. Stored times are never before 1970.
pub fn ms(time: i64) -> u64 {
    u64::try_from(time).unwrap_or(0)
}
