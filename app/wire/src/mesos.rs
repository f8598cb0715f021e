//! The data formats of both generations of the Mesos API.

#[cfg(feature = "v1")]
mod task_secrets;
pub mod v0;
#[cfg(feature = "v1")]
pub mod v1;

/// Frameworks that set this label to `true` are informed about the progress of launches: the master sends them
/// TASK_STAGING updates that have a message but no uuid. This is opt-in because Apache Mesos does not send such
/// updates, so other frameworks may not expect them.
pub const PROGRESS_LABEL: &str = "ekiden.launch-progress";

/// A framework sets this label to `true` to declare that it responds to an inverse offer by moving its own tasks off
/// the draining agent.
pub const MOVES_TASKS_LABEL: &str = "ekiden.moves-tasks";
