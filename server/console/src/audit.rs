//! Supplies the data of the audit page.

use std::sync::Arc;

use axum::http::request::Parts;
use console_data::{AuditQuery, ConsoleError};
use observe::console_error;
use observe::history::audit::Reader;
use store::History;
use web::auth::{Caller, is_administration};
use wire::audit::Entry;
use wire::history::HistoryPage;

use crate::ConsoleConfig;
use crate::reads::Source;

/// The audit trail, as one caller may see it.
pub(crate) struct AuditTrail(Reader);

impl Source for AuditTrail {
    /// `None` unless the request's extensions contain a [`History`] and a [`Caller`].
    fn for_request(_: &ConsoleConfig, request: &Parts) -> Option<Arc<Self>> {
        // A page is also rendered for other spellings of its path, for which the stricter checks have not run.
        if !is_administration(&request.method, request.uri.path()) {
            return None;
        }
        let history = request.extensions.get::<History>()?.clone();
        let caller = request.extensions.get::<Caller>()?.clone();
        Some(Arc::new(Self(Reader { history, caller })))
    }
}

impl AuditTrail {
    pub(crate) async fn entries(
        &self,
        AuditQuery { query }: AuditQuery,
    ) -> Result<HistoryPage<Entry>, ConsoleError> {
        self.0.read(Some(query)).await.map_err(console_error)
    }
}
