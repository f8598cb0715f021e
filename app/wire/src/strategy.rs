//! `/ekiden/v1/strategies/APP`: how an app is upgraded, how it is rebalanced across agents, and how it is drained.

use serde::{Deserialize, Serialize};

/// Maximum number of canary steps.
pub const MAX_STEPS: usize = 20;
/// The longest wait or timeout: one week.
pub const MAX_SECONDS: u32 = 7 * 24 * 60 * 60;

/// The strategy of one app. Omitted members take their default values.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Strategy {
    pub upgrade: Upgrade,
    /// Whether instances are rebalanced when a machine joins or rejoins the cluster.
    pub rebalance: bool,
    /// The maximum time, in seconds, that Marathon waits before killing an instance, so that the load balancers can
    /// finish the requests already sent to that instance.
    pub drain_seconds: u32,
}

impl Default for Strategy {
    fn default() -> Self {
        Self { upgrade: Upgrade::Rolling {}, rebalance: false, drain_seconds: 30 }
    }
}

/// How a new definition replaces the old one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case", deny_unknown_fields)]
pub enum Upgrade {
    /// A rolling upgrade, as in the original Marathon. The empty braces make serde reject unknown fields, which it
    /// would not do for a unit variant.
    Rolling {},
    /// A growing share of the instances runs the new definition.
    Canary {
        steps: Vec<CanaryStep>,
        /// How long the instances of a step may take to become ready.
        #[serde(default = "default_timeout")]
        timeout_seconds: u32,
    },
    /// All new instances start alongside the old ones, and then all traffic switches over in one step.
    BlueGreen {
        /// How long the new instances must stay healthy before traffic switches; null means wait for a manual
        /// promotion.
        wait_seconds: Option<u32>,
        /// How long the old instances keep running after traffic has switched.
        #[serde(default)]
        keep_seconds: u32,
        /// How long the new instances may take to become ready.
        #[serde(default = "default_timeout")]
        timeout_seconds: u32,
    },
}

/// One step of a canary upgrade.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CanaryStep {
    /// The new definition's share of instances and traffic, between 0 and 1.
    pub share: f64,
    /// How long the new instances must stay healthy before the next step; null means wait for a manual promotion.
    pub wait_seconds: Option<u32>,
}

/// The default of `timeout_seconds`.
pub const fn default_timeout() -> u32 {
    600
}
