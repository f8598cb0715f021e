//! Types for all data that is exchanged between processes. This crate contains no logic beyond encoding and decoding.
//!
//! * [`mesos::v0`]: the JSON of the original endpoints of master and agent.
//! * `mesos::v1` (feature `v1`): the protobuf messages of the v1 APIs and their JSON encoding.
//! * `link` (feature `v1`): the messages between master and agent.
//! * [`marathon`]: the JSON of Marathon's API.
//! * [`changes`], [`progress`], [`strategy`]: the JSON of our additions to that API.
//! * [`console`]: the JSON of the consoles' own API.
//! * [`directory`]: the JSON that the master streams to name servers.
//! * [`history`]: the JSON of the history API on both ports.
//! * [`accounts`]: the roles of users.
//! * [`members`]: the JSON about the masters of a cluster.
//! * [`routes`]: the JSON that load balancers exchange with Marathon.
//! * [`certificates`]: the JSON about the certificates of virtual hosts.
//! * [`secrets`]: the JSON about stored secrets.
//! * [`json_text`]: explanations for invalid JSON.
//! * [`recordio`]: the framing of the v1 event streams and of the agent link.
//!
//! The browser bundle uses this crate without `v1`. Domain types are defined elsewhere and never serialize themselves
//! for a public API.
#![forbid(unsafe_code)]

pub mod accounts;
pub mod audit;
pub mod certificates;
pub mod changes;
pub mod console;
pub mod directory;
pub mod history;
#[cfg(feature = "v1")]
mod json;
pub mod json_text;
#[cfg(feature = "v1")]
pub mod link;
pub mod marathon;
pub mod members;
pub mod mesos;
pub mod progress;
pub mod recordio;
pub mod routes;
pub mod secrets;
pub mod strategy;
