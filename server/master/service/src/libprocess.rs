//! The adapter for schedulers whose drivers speak libprocess; `http::messages` is its entrance.
//!
//! A [`Session`] stands in for an HTTP subscription: it holds an event stream, and forwards the events as messages.
//!
//! Invariant: the core cannot tell such a scheduler from any other, and its calls pass the same checks.

mod logins;
mod sessions;
pub(crate) mod translate;

pub(crate) use self::logins::{Logins, Step};
pub(crate) use self::sessions::{Forwarder, Session, Sessions};
