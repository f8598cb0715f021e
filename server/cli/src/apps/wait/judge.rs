//! Decides from a series of observations whether a change has worked.
//!
//! Marathon's own verdict is not enough. It retries a failing app for ever, and without a health check it calls a
//! deployment successful as soon as a task has started.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use console_data::{Activity, AppRow, Tally};
use wire::attention::{Cause, Witness};
use wire::changes::Outcome;

use super::services::{Services, Standing};

/// How long instances without a health check must stay up.
pub(super) const STEADY: Duration = Duration::from_secs(3);
/// How often an instance may fail, as it might while its database starts.
pub(super) const TOLERATED: u32 = 2;
/// A next attempt that is further away is not waited for.
const MAX_DELAY_SECONDS: u64 = 30;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Done,
    AwaitsPromotion,
    /// Everything runs, but a service fails its check.
    Unhealthy,
    /// A service has ended with a failure, and is not started again.
    HasFailed,
    /// The deployment waits for the health of a service that has none.
    HeldBack,
    KeepsFailing,
    TimedOut,
    /// The cluster or somebody else has ended the deployment.
    Ended(Outcome),
}

#[derive(Debug, Default)]
pub(super) struct Judge {
    /// For each app, the attempts and tasks that were seen to have failed.
    failures: BTreeMap<String, BTreeSet<(u64, String)>>,
    up_since: Option<Duration>,
    services: Services,
}

impl Judge {
    /// `None` while it is too early to say.
    pub(super) fn observe(
        &mut self,
        now: Duration,
        outcome: Outcome,
        rows: &[AppRow],
    ) -> Option<Verdict> {
        if !matches!(outcome, Outcome::Running | Outcome::Succeeded | Outcome::Unknown) {
            return Some(Verdict::Ended(outcome));
        }
        let plain = || rows.iter().filter(|it| it.service.is_none());
        if plain().any(|it| self.keeps_failing(it)) {
            return Some(Verdict::KeepsFailing);
        }
        let of_services = match self.services.observe(now, rows) {
            Standing::Stuck(verdict) => return Some(verdict),
            Standing::Settled(verdict) => Some(verdict),
            Standing::Open => None,
        };
        let activities = || {
            rows.iter().filter_map(|it| it.activity).filter(|it| *it != Activity::WaitingForOthers)
        };
        if activities().next().is_some() && activities().all(|it| it == Activity::AwaitingPromotion)
        {
            let is_proven = rows.iter().all(|it| it.tally.healthy >= it.tally.running);
            return (is_proven || self.is_steady(now)).then_some(Verdict::AwaitsPromotion);
        }
        let is_up = |it: &AppRow| {
            it.step.is_none() && it.tally.running >= it.tally.wanted && it.tally.unhealthy == 0
        };
        if outcome == Outcome::Running || !plain().all(is_up) {
            self.up_since = None;
            return None;
        }
        let is_proven = plain().all(|it| it.tally.healthy >= it.tally.wanted);
        let is_steady = is_proven || self.is_steady(now);
        of_services.filter(|_| is_steady && rows.iter().all(|it| it.step.is_none()))
    }

    fn is_steady(&mut self, now: Duration) -> bool {
        now >= *self.up_since.get_or_insert(now) + STEADY
    }

    fn keeps_failing(&mut self, row: &AppRow) -> bool {
        let Some(task) = failed_task(row) else { return false };
        let seen = self.failures.entry(row.id.clone()).or_default();
        if seen.insert((task.attempt, task.id.clone())) {
            self.up_since = None;
        }
        // Only the latest failure is told. Among many instances most go unseen, but their attempts count up.
        let has_repeated =
            seen.first().is_some_and(|it| task.attempt >= it.0 + u64::from(TOLERATED));
        let allowed = TOLERATED * if has_repeated { 1 } else { row.tally.wanted.max(1) };
        seen.len() > allowed as usize || row.delay_seconds.is_some_and(|it| it > MAX_DELAY_SECONDS)
    }
}

pub(super) fn failed_task(row: &AppRow) -> Option<&Witness> {
    let concern = row.concern.as_ref()?;
    let is_failure = !matches!(
        concern.cause,
        Cause::CheckInGrace { .. } | Cause::Unreachable { .. } | Cause::RolledBack { .. }
    );
    concern.task.as_ref().filter(|_| is_failure)
}

/// "3 of 3 running, 2 healthy, 1 to replace"
pub(crate) fn summary(rows: &[AppRow]) -> String {
    let sum = rows.iter().map(|it| it.tally).fold(Tally::default(), Tally::plus);
    // During an upgrade, the old instances run beside the new ones.
    let wanted = |it: &Tally| it.wanted.saturating_sub(it.ended);
    let running: u32 = rows.iter().map(|it| it.tally.running.min(wanted(&it.tally))).sum();
    let mut text = format!("{running} of {} running", wanted(&sum));
    let old = rows
        .iter()
        .map(|it| if let Some(Activity::Replacing(old)) = it.activity { old } else { 0 });
    for (count, what) in [
        (sum.ended, "ended"),
        (sum.staged, "starting"),
        (sum.healthy, "healthy"),
        (sum.unhealthy, "unhealthy"),
        (old.clone().sum(), "to replace"),
        ((sum.running - running).saturating_sub(old.sum()), "to stop"),
    ] {
        text.extend((count > 0).then(|| format!(", {count} {what}")));
    }
    for (activity, what) in [
        (Activity::Paused, "; paused"),
        (Activity::AwaitingJob, "; waiting for a job"),
        (Activity::AwaitingPromotion, "; waiting for promotion"),
    ] {
        text.extend(rows.iter().any(|it| it.activity == Some(activity)).then_some(what));
    }
    text
}

#[cfg(test)]
mod tests {
    use wire::attention::{Concern, Severity, Subject};

    use super::*;

    /// An app that runs, and whose latest failure was this attempt; 0 for none.
    fn row(attempt: u64) -> AppRow {
        let subject = Subject::App { id: String::new(), running: 1, wanted: 1 };
        let task = Witness {
            id: attempt.to_string(),
            host: String::new(),
            attempt,
            next_attempt_ms: None,
            output: None,
        };
        let concern = Concern {
            task: Some(task),
            ..Concern::new(Severity::Critical, subject, Cause::Failed)
        };
        AppRow {
            tally: Tally { wanted: 1, running: 1, ..Tally::default() },
            concern: (attempt > 0).then_some(concern),
            ..AppRow::default()
        }
    }

    /// The verdict and its second, with one observation a second.
    fn verdict<const N: usize>(outcome: Outcome, rows: [AppRow; N]) -> Option<(u64, Verdict)> {
        let mut judge = Judge::default();
        (0..).zip(rows).find_map(|(at, row)| {
            Some((at, judge.observe(Duration::from_secs(at), outcome, &[row])?))
        })
    }

    #[test]
    fn an_app_must_be_healthy_or_stay_up() {
        assert_eq!(verdict(Outcome::Running, [0; 9].map(row)), None);
        assert_eq!(verdict(Outcome::Succeeded, [0; 9].map(row)), Some((3, Verdict::Done)));
        assert_eq!(
            verdict(Outcome::Succeeded, [0, 1, 2, 2, 2, 2].map(row)),
            Some((5, Verdict::Done))
        );
        let mut healthy = row(0);
        healthy.tally.healthy = 1;
        assert_eq!(verdict(Outcome::Succeeded, [healthy]), Some((0, Verdict::Done)));
    }

    #[test]
    fn three_failures_or_a_long_delay_end_the_wait_but_an_old_failure_does_not() {
        assert_eq!(
            verdict(Outcome::Succeeded, [1, 1, 2, 3].map(row)),
            Some((3, Verdict::KeepsFailing))
        );
        assert_eq!(
            verdict(Outcome::Running, [AppRow { delay_seconds: Some(60), ..row(1) }]),
            Some((0, Verdict::KeepsFailing))
        );
        assert_eq!(verdict(Outcome::Succeeded, [40; 9].map(row)), Some((3, Verdict::Done)));
    }

    #[test]
    fn a_canary_must_stay_up_too() {
        let canary =
            |attempt| AppRow { activity: Some(Activity::AwaitingPromotion), ..row(attempt) };
        assert_eq!(
            verdict(Outcome::Running, [0; 9].map(canary)),
            Some((3, Verdict::AwaitsPromotion))
        );
        assert_eq!(verdict(Outcome::Running, [0, 0, 1, 1].map(canary)), None);
    }

    #[test]
    fn old_instances_that_run_after_a_rollback_are_no_success() {
        assert_eq!(verdict(Outcome::Failed, [row(0)]), Some((0, Verdict::Ended(Outcome::Failed))));
    }
}
