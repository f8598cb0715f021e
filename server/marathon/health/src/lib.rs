//! The results of an instance's checks during its current run.
//!
//! Given a result and the time, `Health::judge` decides whether the result counts, and whether the task must be killed.
//! The results are not persisted, so a new leader starts without any.
#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm)]

pub mod early;

use std::time::Duration;

use model::Timestamp;
pub use model::probe::{Outcome, ProbeAction, ProbeId, ProbeRequest, ProbeResponse};

use run_spec::{HealthCheck, RunSpec};

mod ports;

pub use self::ports::{AwaitedPorts, PORT_PATIENCE};

/// Identifies one of the checks in an instance's app definition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CheckId {
    /// A health check, by its index in the definition.
    Health(u32),
    /// The readiness check.
    Readiness,
}

/// How a health check interprets a probe result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Finding {
    Good,
    Bad(String),
    /// Counts neither as a success nor as a failure.
    Nothing,
}

impl Finding {
    /// Interprets the result for a health check: statuses 200 to 399 are good.
    pub fn of(outcome: Outcome, ignores_1xx: bool) -> Self {
        match outcome {
            Outcome::Connected => Self::Good,
            Outcome::Responded(response) if (200..400).contains(&response.status) => Self::Good,
            Outcome::Responded(response)
                if ignores_1xx && (100..200).contains(&response.status) =>
            {
                Self::Nothing
            }
            Outcome::Responded(response) => {
                Self::Bad(format!("{} {}", response.status, response.reason).trim_end().to_owned())
            }
            Outcome::Failed(cause) => Self::Bad(cause),
        }
    }
}

/// The results of one health check so far.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Health {
    /// Whether the check's most recent result was a success. Results that are ignored do not change this flag.
    pub is_alive: bool,
    /// When it first succeeded.
    pub first_success: Option<Timestamp>,
    /// When it last succeeded.
    pub last_success: Option<Timestamp>,
    /// When it last failed.
    pub last_failure: Option<Timestamp>,
    /// Why it last failed.
    pub last_failure_cause: Option<String>,
    /// Failures since the last success.
    pub consecutive_failures: u32,
    /// The cause of the latest failure that did not count.
    pub excused_cause: Option<String>,
    /// Since when Marathon's probes have had no answer at all, which a lost machine would explain too.
    pub unanswered_since: Option<Timestamp>,
}

/// The failure message of a task that was killed because a health check failed.
pub fn kill_message(reason: &str) -> String {
    format!("Task was killed since health check failed. Reason: {reason}")
}

/// The outcome of applying one health check result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Judgement {
    /// The updated health.
    pub health: Health,
    /// Whether the result counted as a failure. Ignored failures, such as those during the grace period, do not count.
    pub has_failed: bool,
    /// Whether the check has failed too often, so that the task must be killed.
    pub should_kill: bool,
}

impl Health {
    /// Applies one health check result. `uptime` is how long the task has been running, or `None` if the task is not
    /// running.
    ///
    /// Failures are ignored while the task is not running. They are also ignored during the grace period, unless the
    /// check has already succeeded once. A failure causes the task to be killed only if `maxConsecutiveFailures`
    /// failures had already happened **before** that failure.
    ///
    /// Source: d2iq-archive/marathon: HealthCheckActor.
    pub fn judge(
        &self,
        check: &HealthCheck,
        uptime: Option<Duration>,
        finding: Finding,
        at: Timestamp,
    ) -> Judgement {
        let unchanged =
            || Judgement { health: self.clone(), has_failed: false, should_kill: false };
        let cause = match finding {
            Finding::Nothing => return unchanged(),
            Finding::Good => {
                let health = Self {
                    is_alive: true,
                    first_success: self.first_success.or(Some(at)),
                    last_success: Some(at),
                    consecutive_failures: 0,
                    ..self.clone()
                };
                return Judgement { health, ..unchanged() };
            }
            Finding::Bad(cause) => cause,
        };
        let is_ignored =
            uptime.is_none_or(|uptime| self.first_success.is_none() && uptime < check.grace_period);
        if is_ignored {
            let health = Self { excused_cause: Some(cause), ..self.clone() };
            return Judgement { health, ..unchanged() };
        }
        let tolerated = check.max_consecutive_failures;
        Judgement {
            should_kill: tolerated > 0 && self.consecutive_failures >= tolerated,
            has_failed: true,
            health: Self {
                is_alive: false,
                last_failure: Some(at),
                last_failure_cause: Some(cause),
                consecutive_failures: self.consecutive_failures.saturating_add(1),
                ..self.clone()
            },
        }
    }
}

/// The result of the readiness check so far.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Readiness {
    /// Name of the check.
    pub name: String,
    /// Whether the task is ready; a ready task is not probed again.
    pub is_ready: bool,
    /// The last response, if `preserveLastResponse` is set.
    pub last_response: Option<ProbeResponse>,
}

/// The last result of an app's general check (the app's `check` field), which Mesos runs. Each variant's field is
/// `None` if the check got no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CheckResult {
    /// Result of an HTTP check.
    Http {
        /// HTTP status.
        status: Option<u32>,
    },
    /// Result of a TCP check.
    Tcp {
        /// Whether the connection was accepted.
        succeeded: Option<bool>,
    },
    /// Result of a command check.
    Command {
        /// Its exit code.
        exit_code: Option<i32>,
    },
}

/// The check results of an instance in its current run.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Checks {
    /// The results of each health check, in the order in which the checks are defined. An entry is `None` until its
    /// check has produced a result.
    pub results: Vec<Option<Health>>,
    /// The result of the readiness check; `None` if there is no such check or no result yet.
    pub readiness: Option<Readiness>,
    needs_readiness: bool,
    /// The ports of its container that have yet to accept a connection before it is ready.
    pub awaited_ports: AwaitedPorts,
    /// Whether traffic is withheld until the instance is ready. True if the instance was launched during a deployment
    /// or while an agent was being vacated. False for an ordinary relaunch.
    is_gated: bool,
    /// Whether the instance has been ready at least once since its current task was launched.
    pub was_ever_ready: bool,
    /// Whether its service has a `patientCheck`.
    pub is_patient: bool,
    /// The finding for which it is being killed, if that counts only when its agent confirms the kill.
    pub condemned_for: Option<String>,
}

impl Checks {
    /// The initial check state for a newly launched task, with no results yet.
    pub fn of(spec: &RunSpec) -> Self {
        Self {
            results: vec![None; spec.health_checks().len()],
            readiness: None,
            needs_readiness: spec.readiness_check().is_some(),
            awaited_ports: AwaitedPorts::default(),
            is_gated: false,
            was_ever_ready: false,
            condemned_for: None,
            is_patient: spec.lifetime().is_some_and(|it| it.patient_check.is_some()),
        }
    }

    /// Clears the check results when the instance's task ends.
    pub fn clear(&mut self) {
        self.results.fill(None);
        self.readiness = None;
        self.awaited_ports = AwaitedPorts::default();
        self.was_ever_ready = false;
        self.condemned_for = None;
    }

    /// Forgets what the loss of the machine has turned out to explain.
    pub fn excuse_silence(&mut self) {
        for result in &mut self.results {
            result.take_if(|it| it.unanswered_since.is_some());
        }
        self.condemned_for = None;
    }

    /// What a check has found that fails for want of an answer.
    pub fn unanswered(&self) -> Option<&str> {
        let silent = self.results.iter().flatten().find(|it| it.unanswered_since.is_some())?;
        silent.last_failure_cause.as_deref().or(silent.excused_cause.as_deref())
    }

    /// Whether the instance's bad health is known from the instance itself or from its agent.
    pub fn is_failure_confirmed(&self) -> bool {
        let mut known = self.results.iter().flatten();
        self.results.is_empty() || known.any(|it| !it.is_alive && it.unanswered_since.is_none())
    }

    /// Whether there are health checks.
    pub fn has_health_checks(&self) -> bool {
        !self.results.is_empty()
    }

    /// Whether a check has not passed yet, but none has had a failure that counts.
    pub fn are_excused(&self) -> bool {
        self.results.iter().flatten().any(|health| !health.is_alive) && self.failure().is_none()
    }

    /// Whether a deployment has to wait for the readiness check, or for a port.
    pub fn waits_for_readiness(&self) -> bool {
        self.lacks_readiness() || !self.awaited_ports.is_empty()
    }

    fn lacks_readiness(&self) -> bool {
        self.needs_readiness && !self.readiness.as_ref().is_some_and(|readiness| readiness.is_ready)
    }

    /// Withholds traffic until the readiness check, if there is one, has passed.
    pub fn gate(&mut self) {
        self.is_gated = self.needs_readiness;
    }

    /// Whether traffic is withheld because the readiness check has not passed. The `is_gated` flag is not stored, so a
    /// new leader does not know after a failover that traffic was being withheld. The new leader withholds traffic only
    /// after one of its own readiness probes has failed.
    pub fn fails_readiness_check(&self) -> bool {
        self.lacks_readiness() && (self.is_gated || self.readiness.is_some())
    }

    /// Whether traffic is withheld for that, or for a port.
    pub fn blocks_traffic(&self) -> bool {
        self.fails_readiness_check() || !self.awaited_ports.is_empty()
    }

    /// Treats the instance as ready without a check. Used for instances that became ready before this process started.
    pub fn assume_ready(&mut self) {
        self.needs_readiness = false;
        self.was_ever_ready = true;
    }

    /// The cause of a failing health check; `None` if no health check is failing.
    pub fn failure(&self) -> Option<String> {
        let mut known = self.results.iter().flatten();
        let failing = known.find(|health| !health.is_alive && health.last_failure.is_some())?;
        Some(failing.last_failure_cause.clone().unwrap_or_else(|| "unknown".to_owned()))
    }

    /// The instance's overall health. The instance is healthy if all its health checks pass. Normally, returns `None`
    /// while any check has no result yet.
    ///
    /// The exception is when `before`, the stored health, says that the instance was healthy. The instance then stays
    /// healthy until a check fails. This matters for a new leader, which knows only the stored health and has no check
    /// results yet.
    pub fn health(&self, before: Option<bool>) -> Option<bool> {
        let is_alive =
            |result: &Option<Health>| result.as_ref().is_some_and(|health| health.is_alive);
        let stays_healthy =
            before == Some(true) && self.results.iter().flatten().all(|it| it.is_alive);
        if stays_healthy || self.results.iter().all(is_alive) {
            return Some(true);
        }
        self.results.iter().all(Option::is_some).then_some(false)
    }
}

#[cfg(test)]
mod tests;
