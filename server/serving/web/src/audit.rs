//! The audit trail: one entry in the history for each request that changes something, or tries to.
//!
//! [`record`] opens a draft entry. The authentication layer adds the caller, and handlers add a [`Note`]. The draft is
//! stored on drop, so a client cannot evade auditing by disconnecting. New routes are recorded automatically.
//!
//! Invariant: apart from the names in a note, an entry never contains text from a body, header or query.

mod draft;
mod layer;
mod note;
pub mod samples;
mod subscription;
#[cfg(test)]
mod tests;
mod trail;

pub use self::draft::note;
pub(crate) use self::draft::{admitted, arrived, carry, reported};
pub(crate) use self::layer::record;
pub use self::note::Note;
pub use self::trail::Trail;
