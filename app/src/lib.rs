//! The two web consoles: the cluster console (port 5050) and the application console (port 8080).
//!
//! Both are served by a single Leptos app. The server renders complete pages (feature `ssr`); the browser then hydrates
//! them (feature `hydrate`) and keeps them up to date. Pages are in [`pages`] and shared parts in [`components`]; only
//! [`api`] loads data. Rendering never reads the clock, because the browser's initial render must match the server's.
//!
//! **Invariant.** This crate depends on the data types in `wire`, but not on the server that provides the data.

#![forbid(unsafe_code)]
#![recursion_limit = "512"]
#![expect(
    unreachable_pub,
    reason = "the component macro generates `pub` items even for private components"
)]

pub mod api;
pub mod app;
pub mod backend;
pub mod boot;
pub mod components;
#[cfg(test)]
mod contrast;
pub mod definition;
pub mod format;
pub mod i18n;
pub mod json;
pub mod live;
pub mod pages;
pub mod session;
pub mod shell;
pub mod strategy_form;
pub mod viewer;

pub use app::App;
pub use backend::{AppsBackend, ClusterBackend, ConsoleError, Deadline, FilesBackend};
pub use boot::{Boot, ConsoleKind, Lang, Theme};
pub use shell::{Bundle, Document};
