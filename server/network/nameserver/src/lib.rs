//! What any of our name servers does: it reads queries from UDP and TCP, and forwards those for other people's names.

#![forbid(unsafe_code)]

mod forward;
mod health;
pub mod name;
mod query;
mod resolver;
pub mod sockets;

pub use self::forward::Forwarder;
pub use self::query::{Decision, Forward, Transport, decide};
pub use self::resolver::{Domain, Resolver};
