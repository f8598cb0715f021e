//! Loads the data for the audit page.

use kit::api::Pending;
use kit::backend::BackendFuture;
use wire::audit::Entry;
use wire::history::HistoryPage;

/// Provides the audit entries that the current user is allowed to see.
pub trait AuditBackend: Send + Sync + 'static {
    /// Returns the page of audit entries selected by the query string.
    fn entries(&self, query: String) -> BackendFuture<'_, HistoryPage<Entry>>;
}

/// Loads the page of audit entries selected by the query string.
#[cfg(feature = "hydrate")]
pub fn entries(query: String) -> Pending<HistoryPage<Entry>> {
    kit::api::fetch::json(format!("{}?{query}", wire::audit::CONSOLE_PATH))
}

/// Loads the page of audit entries selected by the query string.
#[cfg(not(feature = "hydrate"))]
pub fn entries(query: String) -> Pending<HistoryPage<Entry>> {
    kit::api::ask::<dyn AuditBackend, _, _>(move |backend| backend.entries(query))
}
