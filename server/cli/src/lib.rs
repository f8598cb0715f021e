//! The commands that people type to manage a running cluster, its certificates and any ZooKeeper.
//!
//! Invariant: a command reaches a running cluster only through its public ports.
#![forbid(unsafe_code)]

pub mod ca;
mod client;
pub mod flags;
pub mod members;
mod secrets;
mod switches;
mod table;
mod users;
mod volumes;
pub mod zk;

pub use self::client::Client;
pub use self::members::run as manage;
use self::table::table;
