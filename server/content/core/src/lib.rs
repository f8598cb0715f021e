//! The pure core of the content store: which images and trees there are, who may use them, and which agents hold them.
//!
//! The core runs inside Marathon's and writes into the same log entries. It never sees a byte of the content. It knows
//! nothing of Marathon, and learns what is needed through [`Needs`].

#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm)]

mod content;
mod event;
mod item;
mod records;
mod request;
mod snapshot;

pub use content::{Content, Member, Needs};
pub use event::Event;
pub use item::{Item, Kind, Name};
pub use records::{PREFIX, Records, without_machines};
pub use request::{Change, Refusal};
pub use snapshot::{Agent, Snapshot};

/// What the scheduler lends [`Content`] for a command.
pub type Context = runtime::Context<Content>;
