//! Images and trees of files as blobs that are named by their SHA-256: their formats, and an agent's disk with them.
//!
//! Everything here blocks. It knows no network and no cluster, so the command line uses the same formats.
#![forbid(unsafe_code)]

pub mod bundle;
pub mod folder;
pub mod hash;
pub mod manifest;
mod store;
pub mod tree;

use std::io;

pub use self::store::{Damaged, Known, Store};

/// The error for input that breaks a rule.
fn invalid(problem: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, problem.into())
}

/// Adds a path to an error.
fn about(path: &std::path::Path) -> impl Fn(io::Error) -> io::Error {
    move |error| {
        let path = host::text::inert(&path.to_string_lossy()).into_owned();
        io::Error::new(error.kind(), format!("`{path}`: {error}"))
    }
}
