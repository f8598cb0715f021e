//! What a process needs from its machine: the clock, files, the log, signals, and the values that flags are made of.
//!
//! Invariant: this crate knows no service, and opens no connection to another machine.
#![forbid(unsafe_code)]

pub use notation::{address, duration};

pub mod archive;
pub mod bridge;
pub mod clock;
pub mod cluster_secret;
pub mod connections;
pub mod disk;
pub mod durable;
pub mod file_lock;
pub mod local_user;
pub mod log;
pub mod name;
pub mod private;
pub mod readiness;
pub mod restic;
pub mod settings_file;
pub mod shutdown;
pub mod tasks;
pub mod text;
pub mod trouble;
