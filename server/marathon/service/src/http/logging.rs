//! `/logging`: reads and changes the log levels of the process that answers.

use std::time::Duration;

use axum::Json;
use axum::extract::Request;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use host::log::MarathonLevel;
use marathon_core::run_spec::InvalidDefinition;
use serde::{Deserialize, Serialize};
use tracing::info;

use super::error::ApiError;
use super::{Api, body};

/// The longest time for which a temporary log level can be set, as in the original Marathon.
const MAX_SECONDS: i64 = i32::MAX as i64;

/// Body of the request, and of the answer.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct LevelChange {
    level: String,
    logger: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    duration_seconds: Option<i64>,
}

/// `/logging`.
pub(super) async fn dispatch(api: Api, request: Request) -> Result<Response, ApiError> {
    if !matches!(*request.method(), Method::GET | Method::HEAD | Method::POST) {
        return Err(ApiError::method_not_allowed());
    }
    let unavailable = || ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "logging is not set up");
    let levels = api.levels.ok_or_else(unavailable)?;
    if request.method() != Method::POST {
        return Ok(Json(levels.list()).into_response());
    }
    let change: LevelChange = body::json(request).await?;
    let mut known = MarathonLevel::ALL.into_iter();
    let Some((_, level)) = known.find(|(name, _)| name.eq_ignore_ascii_case(&change.level)) else {
        let error = "must be one of off, error, warn, info, debug, trace";
        return Err(InvalidDefinition::rule("/level", error).into());
    };
    let duration = match change.duration_seconds {
        None => None,
        Some(seconds @ 1..=MAX_SECONDS) => Some(Duration::from_secs(seconds.unsigned_abs())),
        Some(other) => {
            let error = format!("must be from 1 to {MAX_SECONDS}, got {other}");
            return Err(InvalidDefinition::rule("/durationSeconds", error).into());
        }
    };
    let set = levels.set(&change.logger, level, duration);
    set.map_err(|error| InvalidDefinition::rule("/logger", error.to_string()))?;
    info!(duration_s = change.duration_seconds, "`{}` now logs at level {level}", change.logger);
    Ok(Json(change).into_response())
}
