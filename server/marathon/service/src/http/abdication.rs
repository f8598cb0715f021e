//! `DELETE /v2/leader`: the leader steps down, optionally after writing a backup.

use std::sync::Arc;

use axum::Json;
use axum::http::Uri;
use axum::response::{IntoResponse as _, Response};
use driver::members::Backups;
use serde_json::json;
use tokio::sync::Notify;
use web::query::Query;

use super::{Api, ApiError};

/// The state needed to step down.
#[derive(Clone)]
pub(super) struct Abdication {
    signal: Arc<Notify>,
    backups: Backups,
}

impl Api {
    /// Enables `DELETE /v2/leader`, which notifies `signal` to make the leader step down.
    pub(crate) fn with_abdication(self, signal: Arc<Notify>, backups: Backups) -> Self {
        Self { abdication: Some(Abdication { signal, backups }), ..self }
    }

    // Compat: the original Marathon exits, and the next leader writes the backup. Here the process keeps running, and
    // the response says whether the backup was written.
    pub(super) async fn abdicate(&self, uri: &Uri) -> Result<Response, ApiError> {
        let query = Query::of(uri);
        if query.get("restore").is_some() {
            return Err(ApiError::unprocessable(
                "a running cluster cannot be restored; `ekiden restore FILE` starts a new one from a backup",
            ));
        }
        let abdication = self.abdication.as_ref().filter(|_| self.backend.snapshot().is_some());
        let Abdication { signal, backups } =
            abdication.ok_or_else(|| ApiError::missing("There is no leader"))?;
        if let Some(target) = query.get("backup") {
            backups
                .write(target)
                .await
                .map_err(|failure| ApiError::new(failure.status, failure.message))?;
        }
        signal.notify_waiters();
        Ok(Json(json!({"message": "Leadership abdicated", "details": []})).into_response())
    }
}
