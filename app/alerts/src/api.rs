//! Loads the data of the page.

use console_data::alerts::{Alerts, AlertsQuery};
use kit::api::Pending;
use kit::backend::BackendFuture;

/// The alerts, mutes and receivers that the current user may see.
pub trait AlertsBackend: Send + Sync + 'static {
    fn page(&self, query: AlertsQuery) -> BackendFuture<'_, Alerts>;
}

pub(crate) fn page(query: AlertsQuery) -> Pending<Alerts> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(query.at(console_data::alerts::PATH));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn AlertsBackend, _, _>(move |backend| backend.page(query))
}
