//! The Mesos master as a state machine: agents, frameworks, offers, tasks.
//!
//! [`Master::apply`] takes a [`Command`] and the time, and returns the [`Effect`]s to perform. The effects are ordered:
//! a durable write comes before everything that depends on it. Nothing here does I/O, reads a clock or uses randomness.
//!
//! Only agents, frameworks and operator settings (switches) are stored, as small records ([`record`]). Tasks,
//! executors, reservations and volumes are rebuilt from what agents report when they re-register.
//!
//! **Invariants**, checked after random commands in `invariants.rs`:
//! * on every agent, offered + used + free = total, where tasks and custom executors are what uses resources;
//! * no task is on two agents, and only connected frameworks and agents have offers;
//! * a deactivated agent has no offers, and no agent is registered on a machine that is down;
//! * no framework learns that an agent is unreachable before that has been stored.
//!
//! **Not here, on purpose:** HTTP, JSON, heartbeats (the event streams send them), and the contents of a task's command
//! or container (the agent interprets them).
#![forbid(unsafe_code)]
#![deny(missing_docs)]
#![warn(clippy::wildcard_enum_match_arm)]

mod agents;
mod calls;
mod command;
mod config;
mod convert;
mod counters;
mod effect;
mod executors;
#[cfg(test)]
mod fixture;
mod frameworks;
#[cfg(test)]
mod invariants;
mod ledger;
mod master;
mod offers;
mod operations;
pub mod record;
mod recover;
mod roster;
mod snapshot;
mod storage_full;
mod subscribers;
mod switches;
mod tasks;
mod update;
pub mod validation;
pub mod view;

pub use agents::{Agent, UnreachableAgent, silence};
pub use command::{Command, LinkId, Rules, StreamId, Timer};
pub use config::Config;
pub use counters::Counters;
pub use effect::{Effect, Refusal, Reply};
pub use executors::Executor;
pub use frameworks::{
    Capabilities, Connection, Framework, InvalidConstraints, OfferConstraints, UnreachableTasks,
    roles_of,
};
pub use master::Master;
pub use offers::Offer;
pub use operations::{InvalidOperation, OperatorOperation};
pub use recover::Recovery;
pub use snapshot::Snapshot;
pub use subscribers::{Change, InitialState};
pub use switches::{
    Drain, InvalidSwitch, InverseOffer, InverseOfferAnswer, Machine, Maintenance, Switch, Switches,
};
pub use tasks::Task;
