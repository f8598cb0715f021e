//! The pure core of the cluster's network: who has which subnet and address, and what each agent is told.
//!
//! [`Network`] is a [`runtime::Part`] of the scheduler: each command leaves its writes, messages and events in a
//! [`Context`]. It knows no other part, and reads what belongs in the map through [`Apps`].

#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm)]

mod apps;
pub mod claims;
pub mod domains;
mod event;
mod network;
mod records;
mod snapshot;
pub mod survey;

pub use apps::Apps;
pub use event::Event;
pub use network::Network;
pub use records::{
    PREFIX, Records, encryption, is_encrypted, isolation, no_encryption, without_machines,
};
pub use snapshot::{Encryption, Refused, Snapshot, Way};

/// What the scheduler lends [`Network`] for a command.
pub type Context = runtime::Context<Network>;
