//! Loads the data of the page.

use console_data::domains::{Domains, DomainsQuery};
use kit::api::Pending;

/// The number only makes the page ask again.
pub(crate) fn domains((query, _): (DomainsQuery, u32)) -> Pending<Domains> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(query.path());
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn kit::backend::AppsBackend, _, _>(move |backend| backend.domains(query))
}
