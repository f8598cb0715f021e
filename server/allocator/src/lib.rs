//! Decides who gets the next offer: hierarchical dominant resource fairness, offer filters and suppression.
//!
//! [`Allocator`] tracks the free resources of every agent, the resources that each framework holds, and the offers that
//! frameworks do not want. Resources are allocated to (framework, role) pairs, which this crate calls "shares".
//! [`Allocator::allocate`] grants all free resources of an agent to the eligible pair that has the lowest dominant
//! share. Callers use ids; internally, agents and pairs are integer indices. The pairs are kept sorted whenever
//! resources are granted or released.
//!
//! **Invariant:** for every agent, the free resources plus those held by all frameworks equal its total. The exception
//! is an agent that reported more tasks than it has resources for: nothing on it counts as free.
//!
//! The allocator has no concept of offers: an offer is simply resources that a framework holds. Quota is not supported
//! yet; it would need an extra allocation pass before the existing ones, and a limit within each pass.
#![forbid(unsafe_code)]
#![deny(missing_docs)]
#![warn(clippy::wildcard_enum_match_arm)]

mod accounts;
mod allocator;
mod filters;
mod minimum;
mod quantities;
mod slots;
mod tree;
mod weights;

pub use accounts::Share;
pub use allocator::{Allocator, Grant, Settings};
pub use filters::{DEFAULT_REFUSAL, MAX_REFUSAL, refusal};
pub use minimum::{MalformedMinimum, MinimumAllocatable};
pub use weights::{InvalidWeight, Weight};
