//! What the pages of both consoles are built from: components, live data, formats and shared strings.
//!
//! The server renders complete pages (feature `ssr`); the browser then hydrates them (feature `hydrate`) and keeps them
//! up to date. Rendering never reads the clock, because the browser's initial render must match the server's.
//!
//! **Invariant.** This crate knows no page, and nothing of the server that provides the data.
#![forbid(unsafe_code)]
#![recursion_limit = "512"]
#![expect(
    unreachable_pub,
    reason = "the component macro generates `pub` items even for private components"
)]

pub mod ansi;
pub mod api;
pub mod backend;
pub mod boot;
pub mod components;
pub mod i18n;
pub mod link;
pub mod live;
pub mod manual;
pub mod on_demand;
pub mod session;
pub mod viewer;

pub use api::read;
pub use wording::{format, say};
