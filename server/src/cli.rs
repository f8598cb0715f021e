//! The commands that people type to manage a running cluster, its certificates and any ZooKeeper.
//!
//! Invariant: a command reaches the cluster only through its public ports.

pub(crate) mod ca;
mod client;
pub(crate) mod flags;
pub(crate) mod members;
mod secrets;
mod switches;
mod users;
pub(crate) mod zk;

pub(crate) use self::client::Client;
pub(crate) use self::members::run as manage;
