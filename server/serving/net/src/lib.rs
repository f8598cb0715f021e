//! How a process reaches others: TLS and its certificates, the HTTP client, probes of tasks, and finding the leader.
//!
//! Invariant: this crate serves nothing.
#![forbid(unsafe_code)]

pub mod certificate;
pub mod client;
pub mod detector;
pub mod discovery;
pub mod joining;
pub mod keepalive;
pub mod liveness;
pub mod masters;
pub mod media;
pub mod probe;
pub mod tls;
