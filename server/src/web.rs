//! Code shared by the three HTTP servers (master, Marathon and agent).
//!
//! A [`Site`] is everything served on one port. It wraps the routes in cross-site request protection, request body
//! limits and compression. [`listen::serve`] accepts only a `Site`, so no route can bypass these layers.

mod body;
mod bulk;
mod error;
pub(crate) mod files;
pub(crate) mod fragments;
pub(crate) mod full_disk;
mod guard;
pub(crate) mod history;
mod jsonp;
pub(crate) mod listen;
mod names;
mod origin;
pub(crate) mod query;
pub(crate) mod relay;
mod site;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod tls_tests;
mod workers;

pub(crate) use body::{BodyError, read};
pub(crate) use error::ApiError;
pub(crate) use guard::{Access, forwarded, is_same_origin};
pub(crate) use jsonp::json;
pub(crate) use names::AllowedHost;
pub(crate) use origin::AllowedOrigin;
pub(crate) use site::{Site, accepts};
