//! The two web consoles: the cluster console (port 5050) and the application console (port 8080).
//!
//! This crate has what only the server renders: the document and the sign-in. The routes are in
//! `cluster-pages` and `apps-pages`, the pages that both have in `sandbox-pages` and `account-pages`,
//! and the shared parts in `kit`.
//!
//! **Invariant.** None of these crates depends on the server that provides the data.

#![forbid(unsafe_code)]
#![recursion_limit = "512"]

#[cfg(test)]
mod contrast;
pub mod shell;
pub mod sign_in;

pub use shell::{Bundle, Content, Document};
