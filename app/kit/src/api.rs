//! Data access for the pages. Only this module, and the `api` of a crate of pages, sends requests.

#[cfg(any(feature = "hydrate", test))]
mod etag_cache;
mod failed_change;
#[cfg(feature = "hydrate")]
pub mod fetch;
pub mod form;

use console_data::Read;
use futures_util::future::BoxFuture;

pub use self::failed_change::FailedChange;
use crate::backend::ConsoleError;

/// A boxed `'static` future that resolves to the requested data or an error.
pub type Pending<T> = BoxFuture<'static, Result<T, ConsoleError>>;

/// Loads the answer to `query`. Nothing is requested until the future is polled.
///
/// The browser fetches it from the same origin. The server calls the [`Backend`](crate::backend::Backend) in the Leptos
/// context, so call this before the first `await`, while that context is current.
pub fn read<R: Read>(query: R) -> Pending<R::Answer> {
    #[cfg(feature = "hydrate")]
    return fetch::json(query.url());
    #[cfg(not(feature = "hydrate"))]
    {
        use crate::backend::{Backend, typed};

        let backend = leptos::prelude::use_context::<std::sync::Arc<dyn Backend>>();
        Box::pin(typed(backend.and_then(|backend| backend.answer(Box::new(query)))))
    }
}

/// Sends a request only to find out whether the session has ended.
#[cfg(feature = "hydrate")]
pub(crate) fn check_session() {
    leptos::task::spawn_local(async {
        let _ = fetch::send("GET", "/ekiden/v1/whoami", None).await;
    });
}
