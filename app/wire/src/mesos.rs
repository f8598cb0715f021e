//! The JSON of the original Mesos endpoints, and the labels that frameworks may set.

pub mod v0;

/// Frameworks that set this label to `true` are informed about the progress of launches: the master sends them
/// TASK_STAGING updates that have a message but no uuid. This is opt-in because Apache Mesos does not send such
/// updates, so other frameworks may not expect them.
pub const PROGRESS_LABEL: &str = "ekiden.launch-progress";

/// A framework sets this label to `true` to declare that it responds to an inverse offer by moving its own tasks off
/// the draining agent.
pub const MOVES_TASKS_LABEL: &str = "ekiden.moves-tasks";

/// A framework that sets this label to `true` is told which agents there are, whether or not they have anything to offer.
pub const FOLLOWS_AGENTS_LABEL: &str = "ekiden.follows-agents";

/// A drain kills a task with this label set to `true` only after the tasks without it have ended.
pub const LEAVES_LAST_LABEL: &str = "ekiden.leaves-last";

/// On the task of a job, the framework id of the Marathon that keeps the map of the cluster's network.
pub const NETWORK_KEEPER_LABEL: &str = "ekiden.network-keeper";
