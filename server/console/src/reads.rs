//! The table of the functions that answer the reads of a console.
//!
//! `console_data` declares each [`Read`], and [`Reads::add`] registers one function for it. Server-side rendering calls
//! that function through the table, and so does the HTTP route that the same registration adds.

#[cfg(test)]
mod tests;

use std::any::{TypeId, type_name};
use std::collections::HashMap;
use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{MethodRouter, get};
use axum::{Json, Router, middleware};
use console_data::{ConsoleError, Params, Read, ReadUrl};
use kit::api::Pending;
use kit::backend::{AnyValue, Backend, typed};

use crate::accounts::Accounts;
use crate::alerts::AlertReader;
use crate::audit::AuditTrail;
use crate::forms::secrets::Secrets;
use crate::manual::Manual;
use crate::{Console, ConsoleConfig, Site, api, etag};

/// How a read is served over HTTP.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Route {
    /// With an `ETag`, so that a page which polls does not get the same data again.
    WithEtag,
    /// Without an `ETag`.
    Plain,
    /// Like `Plain`, with the error body of the public API below `/ekiden/v1`.
    Public,
    /// Another crate serves the route, so the function is only for server-side rendering.
    External,
}

/// The `self` of the functions that answer reads. It holds the rights of one caller.
pub(crate) trait Source: Send + Sync + 'static {
    /// Returns `None` if this console does not have such data, or does not show it at this URL.
    fn for_request(config: &ConsoleConfig, request: &Parts) -> Option<Arc<Self>>;
}

impl<C: Console> Source for C {
    fn for_request(_: &ConsoleConfig, request: &Parts) -> Option<Arc<Self>> {
        // `caller::provide` has put it there, already restricted to the caller.
        request.extensions.get().cloned()
    }
}

/// An `async fn(&S, R) -> Result<R::Answer, ConsoleError>`. Unlike `AsyncFn`, this can require the future to be `Send`.
pub(crate) trait Handler<Receiver, R: Read>:
    Fn(Receiver, R) -> <Self as Handler<Receiver, R>>::Future
{
    type Future: Future<Output = Result<R::Answer, ConsoleError>> + Send;
}

impl<Receiver, R: Read, F, Answering> Handler<Receiver, R> for F
where
    F: Fn(Receiver, R) -> Answering,
    Answering: Future<Output = Result<R::Answer, ConsoleError>> + Send,
{
    type Future = Answering;
}

/// A [`Handler`] with its types erased. It returns `None` if there is no [`Source`] for the request.
type AnyHandler =
    dyn Fn(&ConsoleConfig, &Parts, AnyValue) -> Option<Pending<AnyValue>> + Send + Sync;

struct Entry {
    type_name: &'static str,
    has_deadline: bool,
    handler: Box<AnyHandler>,
}

/// The reads of one console, and their routes.
pub struct Reads {
    entries: HashMap<TypeId, Entry>,
    routes: Router<Site>,
}

impl std::fmt::Debug for Reads {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.type_names()).finish()
    }
}

impl Reads {
    /// The reads that both consoles answer in the same way.
    pub(crate) fn shared() -> Self {
        Self { entries: HashMap::new(), routes: Router::new() }
            .add(Accounts::users, Route::WithEtag)
            .add(Accounts::user, Route::WithEtag)
            .add(AlertReader::page, Route::Plain)
            .add(AuditTrail::entries, Route::External)
            .add(Manual::chapter, Route::Plain)
            .add(Manual::matches, Route::Plain)
            .add(Secrets::list, Route::External)
    }

    /// Registers `function` for the type of its argument.
    pub(crate) fn add<S, R, F>(mut self, function: F, route: Route) -> Self
    where
        S: Source,
        R: Read,
        F: for<'a> Handler<&'a S, R> + Copy + Send + Sync + 'static,
    {
        let handler: Box<AnyHandler> = Box::new(move |config, request, query| {
            let source = S::for_request(config, request)?;
            let query = *query.downcast::<R>().ok()?;
            Some(Box::pin(async move {
                let answer = function(Arc::as_ref(&source), query).await?;
                Ok(Box::new(answer) as AnyValue)
            }))
        });
        let entry = Entry { type_name: type_name::<R>(), has_deadline: R::HAS_DEADLINE, handler };
        self.entries.insert(TypeId::of::<R>(), entry);

        let endpoint = match route {
            Route::WithEtag => endpoint::<R>(api::refusal).layer(middleware::from_fn(etag::tag)),
            Route::Plain => endpoint::<R>(api::refusal),
            Route::Public => endpoint::<R>(api::public_refusal),
            Route::External => return self,
        };
        for path in [R::PATH].iter().chain(R::OTHER_PATHS) {
            self.routes = self.routes.route(path, endpoint.clone());
        }
        self
    }

    pub(crate) fn routes(&self) -> Router<Site> {
        self.routes.clone()
    }

    fn type_names(&self) -> impl Iterator<Item = &'static str> {
        self.entries.values().map(|entry| entry.type_name)
    }
}

fn endpoint<R: Read>(error_response: fn(&ConsoleError) -> Response) -> MethodRouter<Site> {
    get(
        async move |State(site): State<Site>,
                    Path(path_params): Path<HashMap<String, String>>,
                    request: Request| {
            let (request, _body) = request.into_parts();
            let query = match R::parse(&read_url(path_params, &request)) {
                Ok(query) => query,
                Err(message) => return error_response(&ConsoleError::Refused { message }),
            };
            match answer(&site, &request, query).await {
                Ok(answer) => Json(answer).into_response(),
                Err(error) => error_response(&error),
            }
        },
    )
}

fn read_url(path_params: HashMap<String, String>, request: &Parts) -> ReadUrl<'_> {
    let query = request.uri.query().unwrap_or_default();
    ReadUrl { path: Params(path_params.into_iter().collect()), query, params: api::params(query) }
}

/// Answers `query` for the sender of `request`, without a deadline. If the console lacks such data, the request's path
/// is reported as not found.
pub(crate) async fn answer<R: Read>(
    site: &Site,
    request: &Parts,
    query: R,
) -> Result<R::Answer, ConsoleError> {
    let entry = site.reads.entries.get(&TypeId::of::<R>());
    match entry.and_then(|entry| (entry.handler)(&site.config, request, Box::new(query))) {
        Some(answering) => typed(Some(answering)).await,
        None => Err(api::unknown_path(&request.uri)),
    }
}

/// Answers the reads of a page while it is rendered.
pub(crate) struct PageBackend {
    pub(crate) site: Site,
    /// The request for the page.
    pub(crate) request: Parts,
}

impl Backend for PageBackend {
    fn answer(&self, query: AnyValue) -> Option<Pending<AnyValue>> {
        // Without the `*`, this would be the type of the box.
        let entry = self.site.reads.entries.get(&(*query).type_id())?;
        let answering = (entry.handler)(&self.site.config, &self.request, query)?;
        if !entry.has_deadline {
            return Some(answering);
        }
        // After the deadline the page is sent with a notice in place of the data, which is better than no page at all.
        // The time runs from now, so reads that a page creates together and awaits in turn share one deadline.
        let limited = tokio::time::timeout(self.site.config.deadline, answering);
        Some(Box::pin(async { limited.await.unwrap_or(Err(ConsoleError::Late)) }))
    }
}
