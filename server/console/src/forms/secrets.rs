//! Lists secrets and handles the forms that change them. Both operations call Marathon's public API with the caller's
//! permissions.
//!
//! Invariant: responses never contain a submitted secret value. A rejected form is therefore never shown again for
//! resubmission, because the form would have to include the value.

use std::sync::Arc;

use apps_kit::api::secrets::{self, SET};
use axum::Router;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::request::Parts;
use console_data::{ConsoleError, SecretsQuery};
use kit::boot::{Lang, Refused};
use wire::secrets::{List, PATH};

use super::{Fields, exchange, redirect_target, submit};
use crate::ConsoleConfig;
use crate::reads::Source;

/// Sends the API request for a submitted form. Returns the URL to redirect to.
pub(super) async fn run(
    marathon: Router,
    action: &str,
    fields: &Fields,
    head: &Parts,
    lang: Lang,
) -> Result<String, (StatusCode, Refused)> {
    let refused = |status: StatusCode, message: String| (status, Refused { message, again: None });
    let change = if action == SET {
        secrets::set(lang, fields.get("path"), fields.get("value"), fields.get("restart") == "true")
    } else {
        secrets::delete(lang, fields.get("path"))
    };
    let change =
        change.map_err(|text| refused(StatusCode::UNPROCESSABLE_ENTITY, text.to_owned()))?;
    let outcome = submit(marathon, &change, false, head).await.map_err(|refusal| {
        let status = StatusCode::from_u16(refusal.status).unwrap_or(StatusCode::BAD_GATEWAY);
        refused(status, secrets::explain(lang, &refusal))
    })?;
    Ok(redirect_target(&change, &outcome))
}

/// Lists secrets on behalf of one caller.
pub(crate) struct Secrets {
    marathon: Router,
    head: Parts,
}

impl Source for Secrets {
    /// `None` on the cluster console.
    fn for_request(config: &ConsoleConfig, request: &Parts) -> Option<Arc<Self>> {
        let marathon = config.marathon.clone()?;
        let (mut head, ()) = Request::<()>::new(()).into_parts();
        head.extensions = request.extensions.clone();
        Some(Arc::new(Self { marathon, head }))
    }
}

impl Secrets {
    pub(crate) async fn list(&self, _: SecretsQuery) -> Result<List, ConsoleError> {
        let body =
            exchange(self.marathon.clone(), "GET", PATH.to_owned(), None, &self.head).await?;
        serde_json::from_str(&body).map_err(|error| ConsoleError::Unavailable {
            reason: format!("unexpected reply from {PATH}: {error}"),
        })
    }
}
