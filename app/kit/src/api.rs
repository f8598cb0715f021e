//! Data access for the pages. Only this module, and the `api` of each group of pages, sends requests.
//!
//! On the server, a request goes directly to the backend stored in the leptos context, and must finish by the page's
//! deadline. In the browser, a request goes to `/ui/api/v1/…` on the same origin. Callers use the same function in both
//! cases.

#[cfg(any(feature = "hydrate", test))]
mod etag_cache;
mod failed_change;
#[cfg(feature = "hydrate")]
pub mod fetch;
pub mod form;

use console_data::{Charts, FindQuery, FindResults, UseQuery, manual};
use futures_util::future::BoxFuture;

pub use self::failed_change::FailedChange;
use crate::backend::ConsoleError;

/// A boxed `'static` future that resolves to the requested data or an error.
pub type Pending<T> = BoxFuture<'static, Result<T, ConsoleError>>;

/// Searches for apps, groups, agents and tasks.
pub(crate) fn find(query: &FindQuery) -> Pending<FindResults> {
    #[cfg(feature = "hydrate")]
    return fetch::json(format!("/ui/api/v1/find?{}", query.to_query()));
    #[cfg(not(feature = "hydrate"))]
    {
        // Never called on the server: only typing in the browser triggers a search.
        let _ = query;
        Box::pin(std::future::ready(Ok(FindResults::default())))
    }
}

/// Searches the manual's text.
pub(crate) fn find_in_manual(text: &str) -> Pending<manual::Matches> {
    let path = format!("{}?q={}", manual::FIND_PATH, console_data::escape(text));
    #[cfg(feature = "hydrate")]
    return fetch::json(path);
    #[cfg(not(feature = "hydrate"))]
    {
        drop(path);
        Box::pin(std::future::ready(Ok(manual::Matches::default())))
    }
}

/// Loads the charts of a page, if it has any.
pub(crate) fn charts(query: Option<UseQuery>) -> Pending<Option<Charts>> {
    let Some(query) = query else { return Box::pin(std::future::ready(Ok(None))) };
    #[cfg(feature = "hydrate")]
    return fetch::json(format!("/ui/api/v1/use?{}", query.to_query()));
    #[cfg(not(feature = "hydrate"))]
    ask::<dyn crate::backend::UseBackend, _, _>(move |backend| backend.charts(query))
}

/// Sends a request only to find out whether the session has ended.
#[cfg(feature = "hydrate")]
pub(crate) fn check_session() {
    leptos::task::spawn_local(async {
        let _ = fetch::send("GET", "/ekiden/v1/whoami", None).await;
    });
}

/// Calls the backend stored in the leptos context. Gives up at the page's deadline.
#[cfg(not(feature = "hydrate"))]
pub fn ask<B, T, F>(query: F) -> Pending<T>
where
    B: Send + Sync + ?Sized + 'static,
    T: Send + 'static,
    F: for<'a> FnOnce(&'a B) -> crate::backend::BackendFuture<'a, T> + Send + 'static,
{
    ask_until(leptos::prelude::use_context(), query)
}

/// Like [`ask`], with another deadline or none.
#[cfg(not(feature = "hydrate"))]
pub fn ask_until<B, T, F>(deadline: Option<crate::backend::Deadline>, query: F) -> Pending<T>
where
    B: Send + Sync + ?Sized + 'static,
    T: Send + 'static,
    F: for<'a> FnOnce(&'a B) -> crate::backend::BackendFuture<'a, T> + Send + 'static,
{
    use futures_util::future::{Either, select};
    use leptos::prelude::use_context;

    let backend = use_context::<std::sync::Arc<B>>();
    Box::pin(async move {
        let Some(backend) = backend else {
            return Err(ConsoleError::Unavailable {
                reason: "this console has no such page".to_owned(),
            });
        };
        let response = query(&*backend);
        let Some(deadline) = deadline else { return response.await };
        match select(response, (deadline.0)()).await {
            Either::Left((response, _)) => response,
            Either::Right(_) => Err(ConsoleError::Late),
        }
    })
}
