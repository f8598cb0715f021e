//! The pure core of jobs: schedules, runs and their attempts.
//!
//! Jobs are a framework with a subscription of their own. [`Jobs`] is nevertheless a [`runtime::Part`] of the same
//! scheduler as the apps, because the two share ids, secrets and the network, and a deployment can wait for a run. Each
//! command leaves its writes and events in a [`Context`]. It knows no other part.

#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm)]

mod batch;
mod definition;
pub mod dialect;
mod event;
mod job;
mod jobs;
pub mod one_off;
pub mod records;
pub mod render;
mod request;
mod run;
mod schedule;
mod task;

pub use batch::Batch;
pub use definition::{Defaults, Definition};
pub use event::{Call, Event};
pub use job::{Job, JobId, Snapshot};
pub use jobs::{Jobs, Surroundings, Update};
pub use request::{Expected, Refusal, Request};
pub use run::{Attempt, End, Outcome, Phase, Run, Trigger};
pub use schedule::Schedule;

/// What the scheduler lends [`Jobs`] for a command.
pub type Context = runtime::Context<Jobs>;
