//! The backend of the audit page.

use std::sync::Arc;

use axum::http::Extensions;
use cluster_pages::api::audit::AuditBackend;
use kit::backend::BackendFuture;
use observe::console_error;
use observe::history::audit::Reader;
use store::History;
use web::auth::Caller;
use wire::audit::Entry;
use wire::history::HistoryPage;

/// `None` unless the request's extensions contain a [`History`] and a [`Caller`].
pub(crate) fn backend(extensions: &Extensions) -> Option<Arc<dyn AuditBackend>> {
    let history = extensions.get::<History>()?.clone();
    Some(Arc::new(Trail(Reader { history, caller: extensions.get::<Caller>()?.clone() })))
}

struct Trail(Reader);

impl AuditBackend for Trail {
    fn entries(&self, query: String) -> BackendFuture<'_, HistoryPage<Entry>> {
        Box::pin(async move { self.0.read(Some(query)).await.map_err(console_error) })
    }
}
