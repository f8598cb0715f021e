//! The addresses at which `ekiden lb` and `ekiden dns` expose an application.

use console_data::Addresses;
use marathon_core::document::Collection;
use marathon_core::{Snapshot, render};
use model::AppId;

/// The addresses at which the application can be reached; `None` if it does not exist. `framework` is Marathon's
/// `--framework_name`.
pub(super) fn of(snapshot: &Snapshot, id: &AppId, framework: &str) -> Option<Addresses> {
    let routes = render::app_routes(snapshot, id)?;
    Some(Addresses {
        dns_name: dns::app_name(id, framework),
        balancers: snapshot.documents_in(Collection::Balancers).count(),
        ..lb::addresses(&routes)
    })
}
