//! The two web consoles: the cluster console (port 5050) and the application console (port 8080).
//!
//! Both are served by a single Leptos app. This crate has its routes, the document around it and the sign-in; the pages
//! are in `cluster-pages`, `apps-pages`, `sandbox-pages` and `account-pages`, and their shared parts in `kit`.
//!
//! **Invariant.** None of these crates depends on the server that provides the data.

#![forbid(unsafe_code)]
#![recursion_limit = "512"]

pub mod app;
#[cfg(test)]
mod contrast;
pub mod pages;
pub mod shell;

pub use app::App;
pub use shell::{Bundle, Document};
