//! Why a request has failed, and whether it may succeed a moment later.

use bytes::Bytes;
use http::{Response, StatusCode};
use serde_json::Value;

use crate::cluster::credentials;
use crate::output::inert_lines;

#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct Failure {
    /// `None` if no answer has arrived.
    pub(super) status: Option<StatusCode>,
    pub(super) message: String,
}

impl Failure {
    pub(super) fn of(response: &Response<Bytes>) -> Self {
        let text = String::from_utf8_lossy(response.body());
        let json: Value = serde_json::from_str(&text).unwrap_or_default();
        let message = match (response.status(), json["message"].as_str().unwrap_or(text.trim())) {
            (StatusCode::UNAUTHORIZED, message) => match credentials::variable_in_use() {
                Some(name) => format!("{message}; correct {name}, or unset it"),
                None => format!(
                    "{message}; set EKIDEN_USER, EKIDEN_TOKEN or EKIDEN_CREDENTIALS_FILE, or run `ekiden login URL` and name no other address"
                ),
            },
            (status, "") => format!("the server returned {status}"),
            (_, message) => {
                let reasons = json["details"].as_array().into_iter().flatten().filter_map(|it| {
                    let reason = it["explanations"][0].as_str().or(it["errors"][0].as_str())?;
                    Some(format!("\n  {}: {reason}", it["path"].as_str()?))
                });
                // The file may have been YAML.
                let message =
                    if message == "Invalid JSON" { "the definition is not valid" } else { message };
                format!("{message}{}", reasons.collect::<String>())
            }
        };
        Self { status: Some(response.status()), message: inert_lines(&message) }
    }

    pub(crate) fn has_status(error: &anyhow::Error, status: StatusCode) -> bool {
        error.downcast_ref::<Self>().is_some_and(|it| it.status == Some(status))
    }

    /// Whether a failover would explain the error.
    pub(crate) fn is_passing(error: &anyhow::Error) -> bool {
        let failure = error.downcast_ref::<Self>();
        failure.is_some_and(|it| it.status.is_none_or(|it| matches!(it.as_u16(), 502..=504)))
    }
}
