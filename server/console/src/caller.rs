//! Gives each request a backend that shows only what its caller may see.
//!
//! The event stream needs no filtering: it only names topics and carries no data.

use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::middleware::map_request;
use web::auth::Caller;

use super::Backend;
use super::attention::Diagnose;
use super::files::Download;
use super::find::Find;

/// A backend whose responses depend on the caller's permissions.
pub trait ForCaller {
    /// The backend for one request of `caller`.
    fn for_caller(self: Arc<Self>, caller: &Caller) -> Arc<Self>;
}

/// Adds a caller-specific backend to each request's extensions. Different handlers extract the backend as different
/// trait objects, so it is inserted once for each of those traits, and once as itself.
pub(super) fn provide<B>(router: Router, shared: Arc<B>, erase: fn(Arc<B>) -> Backend) -> Router
where
    B: ForCaller + Download + Diagnose + Find,
{
    router.layer(map_request(move |mut request: Request| {
        let extensions = request.extensions_mut();
        let scoped = Arc::clone(&shared).for_caller(extensions.get_or_insert_default::<Caller>());
        extensions.insert(Arc::clone(&scoped) as Arc<dyn Download>);
        extensions.insert(Arc::clone(&scoped) as Arc<dyn Diagnose>);
        extensions.insert(Arc::clone(&scoped) as Arc<dyn Find>);
        extensions.insert(Arc::clone(&scoped));
        let backend = erase(scoped);
        extensions.insert(backend.files());
        match backend.clone() {
            Backend::Cluster(cluster) => drop(extensions.insert(cluster)),
            Backend::Apps(apps) => drop(extensions.insert(apps)),
        }
        extensions.insert(backend);
        std::future::ready(request)
    }))
}
