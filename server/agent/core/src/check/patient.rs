//! Counts the results of a service's health check as Docker does, and paces its first probes.
//!
//! **Invariant:** a check that has never passed kills nothing.

use std::time::Duration;

use model::lifetime::{Patience, Rules};
use model::protocol::OwnLabel;
use proto::mesos::v1;

use super::{Plan, Verdict};

/// The shortest pause while the first success is awaited.
const QUICKEST: Duration = Duration::from_millis(250);
/// A later pause is this part of the time so far, so a slow start costs few probes and is still noticed soon.
const PART: u32 = 5;
/// Only the latest status outlives the agent's process, so its message tells whether there has been a success.
const NEVER_PASSED: &str = " (it has never passed)";

/// What the label of a task says. Marathon writes it, so anything unreadable counts as no label.
pub(crate) fn rules_of(task: &v1::TaskInfo) -> Rules {
    let label = OwnLabel::Lifetime.value_in(task.labels.as_ref());
    label.and_then(|it| model::copying::decode(it.as_bytes())).unwrap_or_default()
}

/// The results during one launch of a task.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Patient {
    patience: Patience,
    has_passed: bool,
    /// In a row, without those of the grace period.
    failures: u32,
    reported: Option<bool>,
}

impl Patient {
    /// `last` is the latest status with a health, if the task has had one.
    pub(crate) fn resumed(patience: Patience, last: Option<&v1::TaskStatus>) -> Self {
        let reported = last.and_then(|it| it.healthy);
        let has_relapsed = reported == Some(false)
            && last
                .and_then(|it| it.message.as_ref())
                .is_some_and(|it| !it.ends_with(NEVER_PASSED));
        let failures = if has_relapsed { patience.retries.get() } else { 0 };
        Self { patience, has_passed: has_relapsed || reported == Some(true), failures, reported }
    }

    /// The time until the next probe; `elapsed` is that since the checks began.
    pub(crate) fn pause(&self, plan: &Plan, elapsed: Duration) -> Duration {
        if self.reported.is_some() {
            return plan.interval;
        }
        let longest = Duration::from_secs(self.patience.start_interval_seconds.get().into());
        (elapsed / PART).max(QUICKEST).min(longest).min(plan.interval)
    }

    /// Counts a result. With a failure comes its message.
    pub(crate) fn count(
        &mut self,
        plan: &Plan,
        elapsed: Duration,
        result: Result<(), String>,
    ) -> (Verdict, Option<String>) {
        let Err(cause) = result else {
            (self.has_passed, self.failures) = (true, 0);
            let is_news = self.reported.replace(true) != Some(true);
            return (if is_news { Verdict::Healthy } else { Verdict::NoChange }, None);
        };
        if self.reported.is_none() && elapsed < plan.grace {
            return (Verdict::NoChange, None);
        }
        self.failures = self.failures.saturating_add(1);
        let (is_news, kills, message) = if self.has_passed {
            let is_unhealthy = self.failures >= self.patience.retries.get();
            (is_unhealthy, self.failures >= plan.max_failures, cause)
        } else {
            // This may go on for years, and each report is written to the journal.
            (self.failures.is_power_of_two(), false, cause + NEVER_PASSED)
        };
        if !is_news {
            return (Verdict::NoChange, None);
        }
        self.reported = Some(false);
        (Verdict::Unhealthy { kills }, Some(message))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::ProbeAction;

    const SECOND: Duration = Duration::from_secs(1);

    fn plan() -> Plan {
        Plan {
            action: ProbeAction::Tcp { port: 80, is_v6: false },
            delay: Duration::ZERO,
            interval: 30 * SECOND,
            timeout: None,
            grace: 2 * SECOND,
            max_failures: 4,
        }
    }

    fn patient(last: Option<&v1::TaskStatus>) -> Patient {
        let [retries, start_interval_seconds] = [2, 5].map(|it: u32| it.try_into().unwrap());
        Patient::resumed(Patience { retries, start_interval_seconds }, last)
    }

    /// One result a second, `+` or `-`. Returns a letter for each verdict, and the last status.
    fn verdicts(last: Option<&v1::TaskStatus>, results: &str) -> (String, v1::TaskStatus) {
        let (mut patient, mut status) = (patient(last), v1::TaskStatus::default());
        let letters = String::from_iter((0..).zip(results.chars()).map(|(at, sign): (u32, _)| {
            let result = if sign == '+' { Ok(()) } else { Err("no".to_owned()) };
            let (verdict, message) = patient.count(&plan(), at * SECOND, result);
            if verdict != Verdict::NoChange {
                (status.healthy, status.message) = (Some(verdict == Verdict::Healthy), message);
            }
            match verdict {
                Verdict::NoChange => '.',
                Verdict::Healthy => 'h',
                Verdict::Unhealthy { kills: false } => 'u',
                Verdict::Unhealthy { kills: true } => 'k',
            }
        }));
        (letters, status)
    }

    #[test]
    fn a_check_that_has_never_passed_kills_nothing_even_after_a_restart_of_the_agent() {
        let (letters, last) = verdicts(None, "----------");
        assert_eq!(letters, "..uu.u...u");
        assert_eq!(verdicts(Some(&last), "-----+").0, "uu.u.h");
    }

    #[test]
    fn a_healthy_task_survives_some_failures_but_not_many() {
        assert_eq!(verdicts(None, "-+-+---+----").0, ".h...uuh.uuk");
        let (_, last) = verdicts(None, "+--");
        assert_eq!(verdicts(Some(&last), "--").0, "uk");
    }

    #[test]
    fn probes_come_quickly_until_the_first_verdict() {
        let mut patient = patient(None);
        let pauses = [0, 10, 600].map(|it| patient.pause(&plan(), Duration::from_secs(it)));
        assert_eq!(pauses, [QUICKEST, 2 * SECOND, 5 * SECOND]);
        patient.count(&plan(), SECOND, Ok(()));
        assert_eq!(patient.pause(&plan(), SECOND), 30 * SECOND);
    }
}
