//! Gives each request a backend that shows only what its caller may see.
//!
//! The event stream needs no filtering: it only names topics and carries no data.

use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::middleware::map_request;
use web::auth::Caller;

use super::Console;
use super::attention::Diagnose;
use super::files::Download;

/// A backend whose responses depend on the caller's permissions.
pub trait ForCaller {
    /// The backend for one request of `caller`.
    fn for_caller(self: Arc<Self>, caller: &Caller) -> Arc<Self>;
}

/// Adds a caller-specific backend to each request's extensions: under its own type, and as the trait objects that the
/// handlers of both consoles extract.
pub(super) fn provide<C: Console>(router: Router, shared: Arc<C>) -> Router {
    router.layer(map_request(move |mut request: Request| {
        let extensions = request.extensions_mut();
        let scoped = Arc::clone(&shared).for_caller(extensions.get_or_insert_default::<Caller>());
        extensions.insert(Arc::clone(&scoped) as Arc<dyn Download>);
        extensions.insert(Arc::clone(&scoped) as Arc<dyn Diagnose>);
        extensions.insert(scoped);
        std::future::ready(request)
    }))
}
