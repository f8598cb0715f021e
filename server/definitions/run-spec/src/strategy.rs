//! An app's strategies for launch back-off, for restarts, for handling unreachable agents and for scaling down.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// Delay between launches after failures: starts at `initial` and is multiplied by `factor` each time, up to `max`.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Backoff {
    /// Delay after the first failure.
    pub initial: Duration,
    /// Multiplier applied to the delay after each further failure; at least 1.
    pub factor: f64,
    /// Longest delay.
    pub max: Duration,
}

impl Default for Backoff {
    fn default() -> Self {
        Self { initial: Duration::from_secs(1), factor: 1.15, max: Duration::from_secs(300) }
    }
}

/// Capacity limits during a restart. Each is a fraction of the instance count, between 0 and 1 inclusive.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct UpgradeStrategy {
    /// Instances that must stay healthy, as a fraction of the instance count. The resulting number of instances is
    /// rounded up.
    pub minimum_health_capacity: f64,
    /// Extra instances allowed, as a fraction of the instance count. The resulting number of instances is rounded down.
    pub maximum_over_capacity: f64,
}

impl Default for UpgradeStrategy {
    fn default() -> Self {
        Self { minimum_health_capacity: 1.0, maximum_over_capacity: 1.0 }
    }
}

/// What happens to instances on an unreachable agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum UnreachableStrategy {
    /// Wait forever.
    Disabled,
    /// Replace the instance after `inactive_after`, and remove it after `expunge_after`. `expunge_after` is never
    /// shorter than `inactive_after`.
    Window {
        /// Time until a replacement starts.
        inactive_after: Duration,
        /// Time until the instance is removed.
        expunge_after: Duration,
    },
}

impl Default for UnreachableStrategy {
    fn default() -> Self {
        Self::Window { inactive_after: Duration::ZERO, expunge_after: Duration::ZERO }
    }
}

/// The tie-breaker that decides which instance to kill first when scaling down.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum KillSelection {
    /// Kill the most recently started instance first.
    #[default]
    YoungestFirst,
    /// Kill the longest-running instance first.
    OldestFirst,
}

impl KillSelection {
    /// The allowed values of `killSelection`.
    pub const NAMES: [&'static str; 2] = ["YOUNGEST_FIRST", "OLDEST_FIRST"];

    /// The value of `killSelection` in an app definition.
    pub fn name(self) -> &'static str {
        match self {
            Self::YoungestFirst => "YOUNGEST_FIRST",
            Self::OldestFirst => "OLDEST_FIRST",
        }
    }

    /// Parses the name, ignoring case.
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::YoungestFirst, Self::OldestFirst]
            .into_iter()
            .find(|selection| selection.name().eq_ignore_ascii_case(name))
    }
}
