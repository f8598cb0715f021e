//! Per-app settings for upgrades, rebalancing and draining. They are kept outside the app definition.
//!
//! A strategy is not part of the definition: changing it restarts nothing, and clients of `/v2` neither see nor
//! overwrite it.
#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm)]

use std::time::Duration;

use model::Instant;
use wire::strategy::{self as posted, MAX_SECONDS, MAX_STEPS, Upgrade};

/// A strategy that has passed validation.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Strategy(posted::Strategy);

/// Why a strategy was refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the strategy field {path} {problem}")]
pub struct InvalidStrategy {
    /// The path of the invalid field, such as `/upgrade/steps(0)/share`.
    pub path: String,
    /// What is wrong with it.
    pub problem: String,
}

/// One stage of a canary or blue/green upgrade.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Stage {
    /// Which instances run, and which get traffic.
    pub split: Split,
    /// How long the new instances may take to become ready.
    pub timeout: Duration,
    /// How long the new instances must stay healthy once ready. If `None`, the stage waits for a manual promotion.
    pub wait: Option<Duration>,
}

/// How instances and traffic are divided between the old and the new definition.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Split {
    /// The new definition gets this share of the instances and of the traffic.
    Share(f64),
    /// The old and the new version of the app both run with their full instance count, and the old instances get all
    /// the traffic.
    Blue,
    /// Both versions run with their full instance count, and the new instances get the traffic.
    Green,
}

impl Strategy {
    /// Validates what a client has sent.
    ///
    /// # Errors
    /// If a value is out of range. Only the first such value is reported.
    pub fn parse(posted: posted::Strategy) -> Result<Self, InvalidStrategy> {
        check_seconds("/drain_seconds", 0, posted.drain_seconds)?;
        match &posted.upgrade {
            Upgrade::Rolling {} => {}
            Upgrade::Canary { steps, timeout_seconds } => {
                check_steps(steps)?;
                check_seconds("/upgrade/timeout_seconds", 1, *timeout_seconds)?;
            }
            Upgrade::BlueGreen { wait_seconds, keep_seconds, timeout_seconds } => {
                check_seconds("/upgrade/wait_seconds", 0, wait_seconds.unwrap_or(0))?;
                check_seconds("/upgrade/keep_seconds", 0, *keep_seconds)?;
                check_seconds("/upgrade/timeout_seconds", 1, *timeout_seconds)?;
            }
        }
        Ok(Self(posted))
    }

    /// The strategy as clients see it.
    pub fn json(&self) -> &posted::Strategy {
        &self.0
    }

    /// Whether instances are moved to restore their spread.
    pub fn rebalances(&self) -> bool {
        self.0.rebalance
    }

    /// How long a kill waits for the load balancers.
    pub fn drain_timeout(&self) -> Duration {
        seconds(self.0.drain_seconds)
    }

    /// The stages of an upgrade; empty for a rolling upgrade.
    pub fn stages(&self) -> Vec<Stage> {
        let stage = |split, timeout: &u32, wait: Option<u32>| Stage {
            split,
            timeout: seconds(*timeout),
            wait: wait.map(seconds),
        };
        match &self.0.upgrade {
            Upgrade::Rolling {} => Vec::new(),
            Upgrade::Canary { steps, timeout_seconds: timeout } => {
                let given = steps
                    .iter()
                    .map(|step| stage(Split::Share(step.share), timeout, step.wait_seconds));
                // If the last step leaves some instances on the old version, add a final stage for them. That way, a
                // failure while they are being replaced also triggers a rollback.
                let rest = steps.last().filter(|last| last.share < 1.0);
                given.chain(rest.map(|_| stage(Split::Share(1.0), timeout, Some(0)))).collect()
            }
            Upgrade::BlueGreen { wait_seconds, keep_seconds, timeout_seconds: timeout } => vec![
                stage(Split::Blue, timeout, *wait_seconds),
                stage(Split::Green, timeout, Some(*keep_seconds)),
            ],
        }
    }
}

/// The progress of one app's canary or blue/green upgrade.
#[derive(Debug, Clone, PartialEq)]
pub struct StagedUpgrade {
    /// The app's strategy when the deployment started.
    pub strategy: Strategy,
    /// Position of the current stage in [`Strategy::stages`].
    pub index: usize,
    /// The current stage.
    pub stage: Stage,
    /// Progress within the current stage. It is not stored, so a new leader restarts the stage.
    pub phase: Phase,
}

/// What a stage waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// The deployment is paused, or has not yet reached the step that upgrades this app.
    Pending,
    /// The new instances are starting. If they are not ready by `deadline`, the upgrade is rolled back.
    Starting { deadline: Instant },
    /// The new instances are ready. The stage ends at `until`, or when the deployment is promoted.
    Holding { until: Option<Instant> },
}

impl StagedUpgrade {
    /// Creates the state for the start of stage `index`; `None` if the strategy has no such stage.
    pub fn at(strategy: Strategy, index: usize) -> Option<Self> {
        let stage = *strategy.stages().get(index)?;
        Some(Self { strategy, index, stage, phase: Phase::Pending })
    }
}

fn seconds(count: u32) -> Duration {
    Duration::from_secs(count.into())
}

fn check_steps(steps: &[posted::CanaryStep]) -> Result<(), InvalidStrategy> {
    if !(1..=MAX_STEPS).contains(&steps.len()) {
        let problem = format!("must have 1 to {MAX_STEPS} steps, got {}", steps.len());
        return Err(InvalidStrategy { path: "/upgrade/steps".to_owned(), problem });
    }
    let mut previous = 0.0;
    for (index, step) in steps.iter().enumerate() {
        let (path, share) = (format!("/upgrade/steps({index})"), step.share);
        if !(share > previous && share <= 1.0) {
            let problem = format!(
                "must be above {previous} and at most 1, got {share}; each share must exceed the previous one (0.25 means 25 %)"
            );
            return Err(InvalidStrategy { path: format!("{path}/share"), problem });
        }
        check_seconds(&format!("{path}/wait_seconds"), 0, step.wait_seconds.unwrap_or(0))?;
        previous = share;
    }
    Ok(())
}

fn check_seconds(path: &str, min: u32, value: u32) -> Result<(), InvalidStrategy> {
    if (min..=MAX_SECONDS).contains(&value) {
        return Ok(());
    }
    let problem = format!("must be between {min} and {MAX_SECONDS} (one week), got {value}");
    Err(InvalidStrategy { path: path.to_owned(), problem })
}
