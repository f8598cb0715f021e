//! The cluster's network, on which apps reach each other by name.
//!
//! Marathon keeps a [`Map`] of it, with addresses from a [`pool`], and each agent follows that through the [`feed`]. What
//! an agent tells the kernel ([`rules`], [`links`]) and its containers ([`names`]) is a function of the map.
//!
//! **Invariant:** nothing that a user has typed reaches a rule or a command, except as a parsed address or port.

#![forbid(unsafe_code)]
#![deny(missing_docs)]
#![warn(clippy::wildcard_enum_match_arm)]

pub mod bindings;
pub mod encryption;
pub mod feed;
#[cfg(test)]
mod fixtures;
pub mod links;
mod map;
pub mod messages;
pub mod names;
mod plan;
pub mod pool;
pub mod ports;
mod ranges;
pub mod refusals;
pub mod rules;
pub mod settings;
mod vip;
mod zones;

pub use self::map::{Endpoint, Entry, Forward, Machine, Map, Service, Transport};
pub use self::plan::{NAME_SERVER_PORT, Plan, Site, TUNNEL_PORT};
pub use self::ranges::{Range, Ranges};
pub use self::vip::{Vip, VipHost};
pub use self::zones::{Member, Seat};

/// What definitions call the network.
pub const NAME: &str = "ekiden";
