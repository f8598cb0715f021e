//! The Mesos agent as a pure state machine: executors, tasks, status update streams, recovery.
//!
//! [`Agent::apply`] takes a [`Command`] and the current time and returns [`Effect`]s. The driver (the caller, which
//! does all I/O) carries them out and reports the results as further commands. [`container`] defines the requests that
//! the agent sends to a containerizer; a [`Launch`] is a `TaskInfo` translated into such a request.
//! [`Record`]s are the journal entries from which a restarted agent recovers its state.
//!
//! Nothing here reads a clock, a file or a socket, and nothing here depends on bollard, HTTP or the file format of the
//! journal.
#![forbid(unsafe_code)]
#![deny(missing_docs)]
#![warn(clippy::wildcard_enum_match_arm)]

mod agent;
pub mod check;
mod command;
pub mod container;
pub mod content;
pub mod description;
pub mod docker_task;
mod effect;
pub mod engine_options;
mod environment;
pub mod errand;
mod executor;
mod executor_api;
pub mod fetch;
#[cfg(test)]
mod fixtures;
pub mod holdings;
mod hooks;
mod image_task;
mod launch;
mod linux_info;
pub mod network;
mod network_dns;
mod one_off;
mod process_task;
mod record;
pub mod secrets;
pub mod session;
mod settings;
mod snapshot;
mod task;
mod update_stream;
mod uuids;
mod wait_status;

pub use crate::agent::Agent;
pub use crate::command::{Command, ConnectionId, LaunchFailure, Timer};
pub use crate::effect::Effect;
pub use crate::executor::{Custom, End, Ending, Executor, Parent, Phase, Session};
pub use crate::executor_api::{CallRefusal, ExecutorCall};
pub use crate::launch::{Launch, Spec, Step};
pub use crate::network_dns::{DnsNetwork, NetworkDns};
pub use crate::record::{Entry, Proto, Record, UnreadableRecord};
pub use crate::settings::Settings;
pub use crate::snapshot::{Counts, Snapshot};
pub use crate::task::{Task, TaskKey};
pub use crate::update_stream::UpdateStream;
