//! What definitions and agents agree on about the end and the health of a service.

use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// What an agent has to know of `service.lifetime`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Rules {
    /// Whether an exit can be final, so that a reboot must not pass for one.
    pub may_end: bool,
    /// `None` if failures of the health check count as under Mesos.
    pub patient_check: Option<Patience>,
}

/// Makes a health check count as under Docker. Until it has passed once, it is probed often and kills nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Patience {
    /// How many failures in a row make a healthy instance unhealthy.
    pub retries: NonZeroU32,
    /// The longest pause between two probes of the grace period.
    pub start_interval_seconds: NonZeroU32,
}

/// An image's `HEALTHCHECK`, as its configuration has it. Times are in nanoseconds, and 0 leaves a value open.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub struct ImageCheck {
    /// `CMD`, `CMD-SHELL` or `NONE`, and what follows that.
    pub test: Option<Vec<String>>,
    /// Between two probes.
    pub interval: u64,
    /// Of one probe.
    pub timeout: u64,
    /// In which failures do not count.
    pub start_period: u64,
    /// Between two probes of that period.
    pub start_interval: u64,
    /// How many failures in a row make it unhealthy.
    pub retries: u32,
}

impl ImageCheck {
    /// Reads the member `Healthcheck` of a configuration. An image without one has the default.
    pub fn of(json: &Value) -> Self {
        Self::deserialize(json).unwrap_or_default()
    }
}
