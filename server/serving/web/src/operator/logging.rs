//! Log verbosity on Mesos' numeric scale: 0 is the level set by the flags, and anything higher adds debug messages.

use std::time::Duration;

use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use host::duration::FlagDuration;
use host::log;

use crate::query::Query;

/// The current verbosity of this process.
pub fn level() -> u32 {
    log::levels().map_or(0, |levels| levels.verbosity())
}

/// Sets the verbosity of this process. The verbosity returns to 0 after `duration`.
pub fn set_level(level: u32, duration: Duration) {
    if let Some(levels) = log::levels() {
        levels.set_verbosity(level, duration);
    }
}

/// Answers `/logging/toggle`.
pub fn toggle(query: &Query) -> Response {
    match requested_level(query) {
        Ok(None) => format!("{}\n", level()).into_response(),
        Ok(Some((level, duration))) => {
            set_level(level, duration);
            StatusCode::OK.into_response()
        }
        Err(problem) => (StatusCode::BAD_REQUEST, problem + "\n").into_response(),
    }
}

fn requested_level(query: &Query) -> Result<Option<(u32, Duration)>, String> {
    match (query.get("level"), query.get("duration")) {
        (None, None) => Ok(None),
        (Some(_), None) => Err("Expecting 'duration=value' in query.".to_owned()),
        (None, Some(_)) => Err("Expecting 'level=value' in query.".to_owned()),
        (Some(level), Some(duration)) => {
            let invalid =
                |_| format!("Invalid level '{level}': expected a whole number, 0 or more.");
            Ok(Some((level.parse().map_err(invalid)?, duration.parse::<FlagDuration>()?.0)))
        }
    }
}
