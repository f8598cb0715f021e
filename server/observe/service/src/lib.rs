//! Watches the cluster: what needs attention, alerts, use, the history and logs.
//!
//! Consoles, the command line, metrics and receivers all read the same results. `observe_core` decides; this crate
//! gathers what that needs, and stores and sends what comes of it.
//!
//! **Invariant.** This crate knows no page, and Marathon does not know this crate.
#![forbid(unsafe_code)]

pub mod alerts;
pub mod attention;
pub mod bell;
pub mod domains;
mod error;
pub mod history;
pub mod logs;
pub mod names;
mod observer;
pub mod other_leader;
pub mod output;
pub mod sandboxes;
pub mod scaling;
pub mod usage;

pub use self::error::{console_error, refusal};
pub use self::observer::{Marathon, Observer};

/// A read that is under way.
pub type Reading<'a, T> =
    futures_util::future::BoxFuture<'a, Result<T, console_data::ConsoleError>>;
