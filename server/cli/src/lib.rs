//! The commands that people type to work with apps, and to manage a running cluster, its certificates and any ZooKeeper.
//!
//! Invariant: a command reaches a running cluster only through its public ports.
#![forbid(unsafe_code)]

mod apps;
pub mod ca;
mod client;
mod cluster;
mod context;
pub mod daily;
pub mod flags;
mod here;
mod login;
mod machines;
pub mod members;
mod offsite;
mod output;
mod progress;
mod secrets;
mod switches;
pub mod table;
mod users;
mod volumes;
pub mod zk;

pub use self::client::Client;
pub use self::members::run as manage;
pub use self::table::table;
