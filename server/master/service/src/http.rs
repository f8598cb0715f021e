//! The master's HTTP API: scheduler calls, agent links, and the classic endpoints.
//!
//! In Mesos, the handler with the longest matching path prefix answers. Paths are therefore resolved here and not by
//! the router. `/master/X` is the same as `/X`. Whatever follows a known path is ignored, whether it is a trailing
//! slash or further segments. `/` and `/ui` belong to the console.

mod access;
mod agent_calls;
mod classic;
mod directory;
mod files;
mod leader;
mod link;
mod messages;
mod metrics;
mod operator;
mod paths;
mod relay;
mod responses;
mod scheduler;
mod stream;
mod switches;
mod teardown;
mod terminal;
mod visibility;

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::middleware::{from_fn, from_fn_with_state};
use axum::response::Response;
use axum::routing::{any, get};
use bytes::Bytes;
use coordination::NoSpace;

pub(super) use self::agent_calls::route as agent_calls_route;
pub(super) use self::leader::route as leader_route;
use self::paths::Endpoint;
pub use self::relay::Relay;
pub use self::terminal::route as terminal_route;
pub use self::visibility::visible;
use web::full_disk::{self, StoringApi};

use super::Shared;

/// The catch-all route for the endpoints that the `paths` module resolves.
const MESOS_PATHS: &str = "/{*path}";
const VERSION_PATH: &str = "/ekiden/v1/version";

type Server = State<Arc<Shared>>;

/// Routes everything on the master's port except the console; `extra_routes` are served as well.
pub(crate) fn router(shared: Arc<Shared>, extra_routes: Router) -> Router {
    Router::new()
        .route(MESOS_PATHS, any(dispatch))
        .route_layer(from_fn_with_state(Arc::clone(&shared), full_disk::refuse::<Shared>))
        .route(VERSION_PATH, get(classic::own_version))
        .route(openapi::PATH, get(description))
        .route(wire::directory::PATH, get(directory::stream))
        .route(proto::link::PATH, get(link::open))
        .merge(extra_routes.with_state(()))
        .route_layer(from_fn(access::admit))
        .layer(web::build_info::server_header())
        .with_state(shared)
}

/// Whether this process is elected, but has not loaded its records yet.
pub(super) fn is_recovering(shared: &Shared) -> bool {
    matches!(responses::leader(shared), responses::Leader::Recovering)
}

impl StoringApi for Shared {
    const MAX_BODY: usize = scheduler::MAX_CALL;

    fn no_space(&self) -> Option<NoSpace> {
        // Only the leader reports a full disk. A follower redirects to the leader, which may have free space.
        self.storage.no_space().filter(|_| self.leading.load().is_some() || is_recovering(self))
    }

    fn is_stored(head: &Parts, body: &Bytes) -> bool {
        head.method == Method::POST
            && match paths::endpoint(head.uri.path()) {
                Some(Endpoint::Operator) => operator::is_stored(&head.headers, body),
                Some(Endpoint::Scheduler) => scheduler::is_stored(&head.headers, body),
                Some(Endpoint::Message) => messages::is_stored(head, body),
                Some(Endpoint::Teardown) => true,
                // Operator actions (`Switch`), such as draining an agent, do their own check for disk space. They
                // cannot rely on the check here, because the console can also trigger them, and the console's requests
                // do not pass through this code.
                Some(Endpoint::Control(_) | Endpoint::Classic(_)) | None => false,
            }
    }

    fn error(status: StatusCode, message: String) -> Response {
        responses::text(status, message)
    }
}

async fn description() -> ([(&'static str, &'static str); 1], &'static str) {
    ([("content-type", "application/json")], openapi::Port::Mesos.json())
}

async fn dispatch(State(shared): Server, request: Request) -> Response {
    let Some(endpoint) = paths::endpoint(request.uri().path()) else {
        return responses::unknown(request.uri().path());
    };
    if endpoint.depends_on_leader() {
        shared.settled().await;
    }
    match endpoint {
        Endpoint::Operator => operator::call(shared, request).await,
        Endpoint::Scheduler => scheduler::call(shared, request).await,
        Endpoint::Message => Box::pin(messages::receive(shared, request)).await,
        Endpoint::Teardown => teardown::teardown(shared, request).await,
        Endpoint::Control(endpoint) => Box::pin(switches::serve(shared, endpoint, request)).await,
        Endpoint::Classic(endpoint) => {
            let (parts, _) = request.into_parts();
            classic::answer(&shared, endpoint, &parts).await
        }
    }
}

#[cfg(test)]
mod tests;
