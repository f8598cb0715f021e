//! The three HTTP APIs for jobs on port 8080: our own, Metronome's and Chronos'.
//!
//! **Invariant:** all three change the same jobs through one [`Backend`], which applies the caller's role and audits.

#![forbid(unsafe_code)]

mod api;
mod chronos;
mod error;
mod metronome;
mod own;

use axum::Router;
use axum::routing::any;

pub use api::{Api, Backend};
pub use error::Error;

const OWN: [&str; 3] = [wire::jobs::PATH, "/ekiden/v1/jobs/{*rest}", "/ekiden/v1/runs/{*rest}"];
const METRONOME: [&str; 7] = [
    "/v1/jobs",
    "/v1/jobs/{*rest}",
    "/v1/queue",
    "/v0/scheduled-jobs",
    "/v0/scheduled-jobs/{*rest}",
    "/info",
    "/leader",
];
/// Version 2 has no `/v1`.
const CHRONOS: [&str; 2] = ["/v1/scheduler/{*rest}", "/scheduler/{*rest}"];

/// The routes. Each request needs an [`Api`] among its extensions.
pub fn routes<S: Clone + Send + Sync + 'static>() -> Router<S> {
    let all = OWN.map(|it| (it, any(own::serve))).into_iter();
    let all = all.chain(METRONOME.map(|it| (it, any(metronome::serve))));
    let all = all.chain(CHRONOS.map(|it| (it, any(chronos::serve))));
    all.fold(Router::new(), |router, (path, handler)| router.route(path, handler))
}

/// Whether `route` is one of them.
pub fn serves(route: &str) -> bool {
    OWN.contains(&route) || METRONOME.contains(&route) || CHRONOS.contains(&route)
}
