//! The pure core of the cluster's network: who has which subnet and address, and what each agent is told.
//!
//! The core runs inside Marathon's and writes into the same log entries. It knows nothing of Marathon, and reads what
//! belongs in the map through [`Apps`].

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
