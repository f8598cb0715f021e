//! Decides who gets the next offer: hierarchical dominant resource fairness, quota, offer filters and suppression.
//!
//! [`Allocator`] tracks the free resources of every agent, the resources that each framework holds, and the offers that
//! frameworks do not want. Resources are allocated to (framework, role) pairs, which this crate calls "shares".
//! [`Allocator::allocate`] grants the free resources of an agent to the eligible pair that has the lowest dominant
//! share. Callers use ids; internally, agents and pairs are integer indices. The pairs are kept sorted whenever
//! resources are granted or released.
//!
//! Each agent has one [`Ledger`]. The master books nothing itself, and shows its readers copies of these.
#![forbid(unsafe_code)]
#![deny(missing_docs)]
#![warn(clippy::wildcard_enum_match_arm)]

mod accounts;
mod allocator;
mod filters;
mod ledger;
mod minimum;
mod quantities;
mod quota;
mod slots;
mod tree;
mod weights;

pub use accounts::Share;
pub use allocator::{Abilities, Allocator, Grant, Settings};
pub use filters::{DEFAULT_REFUSAL, MAX_REFUSAL, refusal};
pub use ledger::{Ledger, Unbalanced};
pub use minimum::{MalformedMinimum, MinimumAllocatable};
pub use quota::{AboveLimit, Amounts, Quota};
pub use weights::{InvalidWeight, Weight};
