//! `/ekiden/v1/attention`, and the panel "Needs attention" of both consoles.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::RawQuery;
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Extension, Json, Router};
use console_data::Topic;
use kit::backend::{BackendFuture, ConsoleError};
use observe::attention::{OWN_PATH, Reader};
use observe_core::attention::About;
use web::auth::Caller;
use web::auth::policy::Action;
use wire::attention::{Attention, Concern, PATH};

use crate::ChangeFeed;
use crate::api::{public_refusal, refusal, reply};

/// How often the list is checked for changes while a console is open. Some concerns begin and end by the clock alone.
const REVIEW_INTERVAL: Duration = Duration::from_secs(2);

/// A leader that diagnoses.
pub trait Diagnose: Send + Sync + 'static {
    /// Everything that the caller may see about `about`.
    fn attention(&self, about: About, reader: Reader) -> BackendFuture<'_, Attention>;
    /// This leader's own concerns, before they are joined with those of the other.
    fn own_concerns(&self) -> BackendFuture<'_, Vec<Concern>>;
}

pub(crate) fn routes() -> Router {
    Router::new().route(PATH, get(list)).route(OWN_PATH, get(own))
}

type Backend = Extension<Arc<dyn Diagnose>>;

async fn list(backend: Backend, RawQuery(query): RawQuery) -> Response {
    let answer = match About::from_query(query.as_deref().unwrap_or_default()) {
        Ok(about) => backend.attention(about, Reader::Script).await,
        Err(message) => Err(ConsoleError::Refused { message }),
    };
    match answer {
        Ok(attention) => Json(attention).into_response(),
        Err(error) => public_refusal(&error),
    }
}

async fn own(backend: Backend, Extension(caller): Extension<Caller>) -> Response {
    match caller.check(Action::Administer, None) {
        Ok(()) => reply(backend.own_concerns().await),
        Err(forbidden) => refusal(&ConsoleError::Forbidden { message: forbidden.to_string() }),
    }
}

/// Tells open consoles when the list changes. Does nothing while none is open.
pub async fn mark_changes(backend: Arc<impl Diagnose>, feed: ChangeFeed) {
    let mut shown = None;
    loop {
        tokio::time::sleep(REVIEW_INTERVAL).await;
        let now = if feed.is_followed() {
            backend.attention(About::Cluster, Reader::Script).await.ok()
        } else {
            None
        };
        if now.is_some() && now != shown {
            feed.mark(&[Topic::Attention]);
        }
        shown = now;
    }
}
