//! The pure core of the content store: which images and trees there are, who may use them, and which agents hold them.
//!
//! [`Content`] is a [`runtime::Part`] of the scheduler: each command leaves its writes, messages and events in a
//! [`Context`]. It never sees a byte of the content. It knows no other part, and learns what is needed through [`Needs`].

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
