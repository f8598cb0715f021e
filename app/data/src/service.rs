//! What `ekiden deploy` has to know of a service, to tell whether it has come up.

use serde::{Deserialize, Serialize};

/// About the instances that have the present configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceState {
    /// Whether it has a health check.
    pub is_checked: bool,
    /// Since when the youngest of those that run has been running, in milliseconds before now.
    pub up_ms: Option<u64>,
    /// How many have ended with a failure.
    pub failed: u32,
    /// The app that holds its deployment back, by being unhealthy or having ended. It may be this one.
    pub obstacle: Option<String>,
}
