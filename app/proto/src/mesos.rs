//! The messages of the Mesos v1 APIs, and of the drivers that came before them.

pub mod internal;
mod task_secrets;
pub mod v1;

/// An executor with this label set to `true` is shut down if it does not end a task within the grace period of its kill.
pub const ENFORCE_KILLS_LABEL: &str = "ekiden.enforce-kills";

/// A label of reservations. The framework whose id it holds waits by itself before it destroys their volumes, so the
/// agent need not keep the data of those any longer.
pub const DELAYS_REMOVAL_LABEL: &str = "ekiden.delays-removal";
