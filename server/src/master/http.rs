//! The master's HTTP API: scheduler calls, agent links, and the classic endpoints.
//!
//! In Mesos, the handler with the longest matching path prefix answers. Paths are therefore resolved here
//! and not by the router: `/master/X` is the same as `/X`, and a trailing slash or anything below a known
//! path is ignored. `/` and `/ui` belong to the console.

mod answer;
mod classic;
mod leader;
mod link;
mod metrics;
mod paths;
mod scheduler;
mod teardown;

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::header::{self, HeaderValue};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::middleware::from_fn_with_state;
use axum::response::Response;
use axum::routing::{any, get};
use bytes::Bytes;
use coordination::NoSpace;
use tower_http::set_header::SetResponseHeaderLayer;

pub(super) use self::leader::route as leader_route;
use self::paths::Endpoint;
use super::Shared;
use crate::web::full_disk::{self, StoringApi};

type Server = State<Arc<Shared>>;

/// Routes everything on the master's port except the console; the routes in `ours` are served as well.
pub(crate) fn router(shared: Arc<Shared>, ours: Router) -> Router {
    let server = HeaderValue::from_static(concat!("ekiden/", env!("CARGO_PKG_VERSION")));
    Router::new()
        .route("/{*path}", any(dispatch))
        .route_layer(from_fn_with_state(Arc::clone(&shared), full_disk::refuse::<Arc<Shared>>))
        .route("/ekiden/v1/version", get(classic::own_version))
        .route(wire::link::PATH, get(link::open))
        .merge(ours.with_state(()))
        .layer(SetResponseHeaderLayer::if_not_present(header::SERVER, server))
        .with_state(shared)
}

/// Whether this process is elected, but has not loaded its records yet.
pub(super) fn is_recovering(shared: &Shared) -> bool {
    matches!(answer::leader(shared), answer::Leader::Recovering)
}

impl StoringApi for Arc<Shared> {
    const MAX_BODY: usize = scheduler::MAX_CALL;

    fn no_space(&self) -> Option<NoSpace> {
        // A follower redirects to the leader, whose disk may have room.
        self.storage.no_space().filter(|_| self.leading.load().is_some() || is_recovering(self))
    }

    fn is_stored(head: &Parts, body: &Bytes) -> bool {
        head.method == Method::POST
            && match paths::endpoint(head.uri.path()) {
                Some(Endpoint::Scheduler) => scheduler::is_stored(&head.headers, body),
                Some(Endpoint::Teardown) => true,
                Some(Endpoint::Classic(_)) | None => false,
            }
    }

    fn error(status: StatusCode, message: String) -> Response {
        answer::text(status, message)
    }
}

async fn dispatch(State(shared): Server, request: Request) -> Response {
    let Some(endpoint) = paths::endpoint(request.uri().path()) else {
        return answer::unknown(request.uri().path());
    };
    if endpoint.asks_the_leader() {
        shared.settled().await;
    }
    match endpoint {
        Endpoint::Scheduler => scheduler::call(shared, request).await,
        Endpoint::Teardown => teardown::teardown(shared, request).await,
        Endpoint::Classic(endpoint) => {
            let (parts, _) = request.into_parts();
            classic::answer(&shared, endpoint, &parts.method, &parts.uri).await
        }
    }
}

#[cfg(test)]
mod tests;
