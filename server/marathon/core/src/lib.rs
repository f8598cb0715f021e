//! Marathon's pure core: groups, instances, deployments, the launch queue.
//!
//! Synchronous and deterministic: no I/O, no clock, no randomness; time and ids come in as parameters.
#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm)]

pub mod access;
mod apps;
pub mod change;
pub mod command;
mod content_rules;
pub mod deployment;
pub mod document;
pub mod domains;
pub mod edit;
pub mod effect;
mod endpoint;
mod events;
pub mod folders;
pub mod forecast;
pub mod identity;
mod job_rules;
pub mod left_behind;
pub mod lifetime;
mod marathon;
mod network;
mod plan;
mod posted_group;
pub mod project;
pub mod records;
pub mod render;
pub mod roles;
pub mod rollout;
pub mod roster;
pub mod scaling;
pub mod secret;
mod settings;
pub mod snapshot;
mod spread;
pub mod traffic;
pub mod tree;
mod wall_clock;

pub use command::{Command, Framework};
pub use content_core as content;
pub use effect::Effect;
pub use entropy::Entropy;
pub use identity::DeploymentId;
pub use marathon::{Marathon, Start};
pub use marathon_health as health;
pub use marathon_instance as instance;
pub use marathon_strategy as strategy;
pub use matching::ports::fixed_ports;
pub use matching::{entropy, offer, queue};
pub use posted_group::parse_group;
pub use run_spec::{self, difference};
pub use settings::{OLD_APP_FORM, Settings};
pub use snapshot::Snapshot;
pub use wall_clock::WallClock;
