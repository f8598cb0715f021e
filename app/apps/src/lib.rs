//! Pages of the application console (port 8080).
#![forbid(unsafe_code)]
#![recursion_limit = "512"]
#![expect(
    unreachable_pub,
    reason = "the component macro generates `pub` items even for private components"
)]

mod actions;
mod addresses;
mod app;
mod changes;
mod configuration;
mod debug;
mod deployments;
mod instances;
mod list;
mod overview;
mod routes;
mod run;
mod terminal;
mod waiting;

pub use routes::routes;
