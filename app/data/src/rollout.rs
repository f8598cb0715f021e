//! An upgrade in progress: the old and the new instances of an app, side by side.

use serde::{Deserialize, Serialize};
use wire::consumers::Traffic;

use super::deployments::StageSplit;
use super::timeline::ChangeRow;

/// An upgrade of one app.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Rollout {
    /// Empty for a rolling upgrade.
    pub stages: Vec<PlannedStage>,
    /// The position of the current stage in `stages`.
    pub current: usize,
    /// How much of the current stage has passed.
    pub percent: u64,
    pub old: Cohort,
    pub new: Cohort,
    /// The change that it carries out.
    pub change: Option<ChangeRow>,
}

impl Rollout {
    /// Whether the new instances are on trial with a part of the traffic.
    pub fn is_canary(&self) -> bool {
        let is_share = |stage: &PlannedStage| matches!(stage.split, StageSplit::Canary(_));
        self.stages.get(self.current).is_some_and(is_share)
    }
}

/// A stage of a canary or blue/green upgrade.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedStage {
    pub split: StageSplit,
    /// How long it lasts once its instances are ready; `None` if it waits for a promotion.
    pub wait_ms: Option<u64>,
}

/// The instances that run the old definition, or those that run the new one.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Cohort {
    /// The definition's image, or else its command.
    pub runs: Option<String>,
    /// How many there are, without those that are being stopped.
    pub instances: u32,
    /// How many of them run and pass their health checks.
    pub healthy: u32,
    pub has_health_checks: bool,
    /// The part of the requests that balancers are told to send to them; `None` if no balancer serves the app.
    pub share: Option<f64>,
    /// The sum over all balancers; `None` if none counts the app's requests.
    pub traffic: Option<Traffic>,
    /// What the busiest of them uses, in CPUs.
    pub cpus: Option<f64>,
    /// What the largest of them uses, in MiB.
    pub mem: Option<f64>,
    /// `host:port` of one that runs.
    pub endpoint: Option<String>,
}
