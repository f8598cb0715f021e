//! The interface shared by the master, Marathon and agent cores, and the pipeline that runs a core.
//!
//! Nothing here does I/O or reads a clock. The server drives a [`Pipeline`] from a tokio loop, and the simulation
//! drives the same code from its event queue.

#![forbid(unsafe_code)]
#![deny(missing_docs)]
#![warn(clippy::wildcard_enum_match_arm)]

mod channels;
mod core;
mod deadlines;
mod part;
mod pipeline;
mod seeded;
mod timers;

pub use self::core::{Core, Now, Output};
pub use channels::Channels;
pub use deadlines::Deadlines;
pub use part::{Context, Effect, EffectOf, Hosted, Part};
pub use pipeline::{BATCH_COMMANDS, Pipeline, Released};
pub use seeded::Seeded;
