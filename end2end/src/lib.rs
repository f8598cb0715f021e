//! Tools for the end-to-end tests: a cluster, `curl`, a browser, and the Docker Engine's view of the containers.
//!
//! Each cluster is built and started by the same code as `cargo xtask up`, with its own loopback network and data
//! folder. Tests never sleep for a fixed time. They wait for a condition, and if the wait times out, the error
//! describes what was found instead.

#![forbid(unsafe_code)]

pub mod axe;
pub mod balancer;
pub mod browser;
pub mod builds;
pub mod clients;
pub mod cluster;
pub mod commands;
pub mod comparison;
pub mod containers;
pub mod crowd;
pub mod curl;
pub mod data_folders;
pub mod debian_machine;
pub mod engine_hosts;
pub mod engine_proxy;
pub mod ensemble;
pub mod guide_file_lock;
pub mod hosts;
pub mod hosts_file;
pub mod isolated_machine;
pub mod linearizability;
pub mod network;
pub mod nodes;
pub mod pebble;
pub mod plain_http;
pub mod postgres;
pub mod private_engine;
pub mod registry;
pub mod reverse_proxy;
pub mod shape;
pub mod small_disk;
pub mod spark;
pub mod stage;
pub mod terminal;
pub mod trio;
pub mod tutorial;
pub mod upgrade;
pub mod visitor;
pub mod waiting;
pub mod workshop;
pub mod zookeeper;

use std::path::{Path, PathBuf};

/// Path of a file in `end2end/fixtures`.
pub fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(name)
}
