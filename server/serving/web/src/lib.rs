//! Code shared by the three HTTP servers (master, Marathon and agent).
//!
//! A [`Site`] is everything served on one port. It wraps the routes in cross-site request protection, request body
//! limits and compression. [`listen::serve`] accepts only a `Site`, so no route can bypass these layers.
#![forbid(unsafe_code)]

mod answers;
pub mod audit;
pub mod auth;
mod body;
pub mod build_info;
mod bulk;
pub mod consumers;
mod error;
pub mod files;
pub mod fragments;
pub mod full_disk;
mod guard;
pub mod history;
mod jsonp;
pub mod libprocess;
pub mod listen;
pub mod machines;
mod names;
pub mod offsite;
pub mod operator;
mod origin;
pub mod query;
pub mod relay;
mod shared_route;
mod site;
pub mod streams;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod tls_tests;
mod workers;
mod writer;

pub use body::{BodyError, allow_endless_body, allow_long_body, read};
pub use error::ApiError;
pub(crate) use guard::is_same_origin;
pub use guard::{Access, forwarded};
pub use jsonp::json;
pub use names::AllowedHost;
pub use origin::AllowedOrigin;
pub use site::{Site, accepts};
pub use writer::own_fence;
