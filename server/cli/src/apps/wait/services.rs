//! Decides whether the services of a compose project have come up.
//!
//! One that exits may only be waiting for its database, so it is given up when nothing is left that it could wait for.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use console_data::{Activity, AppRow, ServiceState};
use wire::attention::Cause;

use super::judge::{STEADY, TOLERATED, Verdict, failed_task};

/// How long a service must have run although its check passes. Docker's first probe comes no sooner.
const CHECKED: Duration = Duration::from_secs(1);
/// The most that is asked of a service that has exited before. Docker too takes such a run for a successful start.
const GOOD_RUN: Duration = Duration::from_secs(10);
/// For how long a service without a check may still be starting, for all that anybody knows.
const UNCHECKED: Duration = Duration::from_secs(60);
/// How long a service may go on exiting when nothing in the project explains that. Its database may be elsewhere.
const UNEXPLAINED: Duration = Duration::from_secs(15);

/// What one observation says of the services.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Standing {
    /// It is too early to say.
    Open,
    /// Waiting is of no use.
    Stuck(Verdict),
    /// This is the verdict once the deployment has ended.
    Settled(Verdict),
}

/// What has been seen of each service, by its id.
#[derive(Debug, Default)]
pub(super) struct Services(BTreeMap<String, Seen>);

#[derive(Debug, Default)]
struct Seen {
    /// The tasks that have failed.
    failures: BTreeSet<String>,
    /// When the present series of failures began, and how many it has. It begins anew while there is hope.
    series: Option<(Duration, u32)>,
    /// How long it had run at the last observation.
    up: Duration,
    /// The longest that it has run before a failure.
    longest: Duration,
}

impl Services {
    /// `rows` may have other apps too, which only count as something to wait for.
    pub(super) fn observe(&mut self, now: Duration, rows: &[AppRow]) -> Standing {
        let services = || rows.iter().filter_map(|it| Some((it, it.service.as_ref()?)));
        for (row, state) in services() {
            self.0.entry(row.id.clone()).or_default().note(now, row, state);
        }
        let has_hope = rows.iter().any(|it| self.is_starting(it));
        let mut is_settled = true;
        for (row, state) in services() {
            let Some(seen) = self.0.get_mut(&row.id) else { continue };
            if seen.is_settled(row, state) {
                seen.series = None;
                continue;
            }
            is_settled = false;
            let has_run = row.concern.as_ref().is_none_or(|it| !is_launch_failure(&it.cause));
            seen.series.take_if(|_| has_hope && has_run);
            let is_over = |since: Duration| !has_run || now >= since + UNEXPLAINED;
            // Its present attempt may be the one that works.
            let is_down = running_anew(row) + row.tally.staged + row.tally.ended < row.tally.wanted;
            if is_down
                && seen.series.is_some_and(|(since, count)| count > TOLERATED && is_over(since))
            {
                return Standing::Stuck(Verdict::KeepsFailing);
            }
        }
        // A check may be failing for want of a peer whose image is still on its way.
        if services().any(|it| it.1.obstacle.is_some())
            && rows.iter().all(|it| it.tally.staged == 0)
        {
            Standing::Stuck(Verdict::HeldBack)
        } else if !is_settled {
            Standing::Open
        } else if services().any(|it| it.1.failed > 0) {
            Standing::Settled(Verdict::HasFailed)
        } else if services().any(|it| it.0.tally.unhealthy > 0) {
            Standing::Settled(Verdict::Unhealthy)
        } else {
            Standing::Settled(Verdict::Done)
        }
    }

    /// Whether `row` may yet become ready by itself, and so may be what another one waits for.
    fn is_starting(&self, AppRow { id, tally, service, activity, .. }: &AppRow) -> bool {
        let seen = self.0.get(id);
        let is_unready = match service {
            Some(ServiceState { is_checked: true, .. }) => tally.unknown() > 0,
            Some(ServiceState { up_ms, .. }) => {
                up_ms.is_some_and(|it| Duration::from_millis(it) < UNCHECKED)
            }
            None => false,
        };
        let is_failing = seen.is_some_and(|it| !it.failures.is_empty() && it.up < GOOD_RUN);
        *activity == Some(Activity::AwaitingJob)
            || (!is_failing && (tally.staged > 0 || is_unready))
    }
}

impl Seen {
    fn note(&mut self, now: Duration, row: &AppRow, state: &ServiceState) {
        let is_check = |it: &Cause| matches!(it, Cause::CheckFailing { instances: 1.., .. });
        let failed = failed_task(row).filter(|_| !row.concern.iter().any(|it| is_check(&it.cause)));
        if failed.is_some_and(|it| self.failures.insert(it.id.clone())) {
            self.longest = self.longest.max(self.up);
            self.series.get_or_insert((now, 0)).1 += 1;
        }
        self.up = Duration::from_millis(state.up_ms.unwrap_or_default());
    }

    /// Whether each instance has ended, or has run for long enough and has a verdict if it has a check.
    fn is_settled(&self, row @ AppRow { tally, .. }: &AppRow, state: &ServiceState) -> bool {
        let steady = (2 * self.longest).clamp(STEADY, GOOD_RUN);
        let is_proven = match state {
            ServiceState { up_ms: None, .. } => tally.running == 0,
            ServiceState { is_checked: false, .. } => self.up >= steady,
            _ => {
                tally.unknown() == 0
                    && self.up >= if tally.unhealthy > 0 { steady } else { CHECKED }
            }
        };
        running_anew(row) + tally.ended >= tally.wanted && is_proven
    }
}

/// The old instances that still serve during an upgrade say nothing about the new version.
fn running_anew(row: &AppRow) -> u32 {
    let old = if let Some(Activity::Replacing(old)) = row.activity { old } else { 0 };
    row.tally.running.saturating_sub(old)
}

/// No other service can cure these.
fn is_launch_failure(cause: &Cause) -> bool {
    matches!(
        cause,
        Cause::ImageNotFound { .. }
            | Cause::PullLimited { .. }
            | Cause::PullFailed { .. }
            | Cause::FetchFailed { .. }
            | Cause::LaunchFailed
    )
}

#[cfg(test)]
mod tests {
    use console_data::Tally;
    use wire::attention::{Concern, Severity, Subject, Witness};
    use wire::changes::Outcome;

    use super::super::judge::Judge;
    use super::*;

    /// A service without a check that has run for so many seconds.
    fn up(id: &str, seconds: Option<u64>) -> AppRow {
        AppRow {
            id: id.to_owned(),
            tally: Tally { wanted: 1, running: seconds.is_some().into(), ..Tally::default() },
            service: Some(ServiceState {
                up_ms: seconds.map(|it| it * 1_000),
                ..ServiceState::default()
            }),
            ..AppRow::default()
        }
    }

    fn checked(seconds: u64, health: Option<bool>) -> AppRow {
        let mut row = up("/db", Some(seconds));
        (row.tally.healthy, row.tally.unhealthy) =
            ((health == Some(true)).into(), (health == Some(false)).into());
        row.service.as_mut().unwrap().is_checked = true;
        row
    }

    /// Runs for `life` seconds and is down for one, until second `until`.
    fn exiting(at: u64, life: u64, until: u64) -> AppRow {
        let round = life + 1;
        let seconds =
            if at >= until { Some(at - until) } else { Some(at % round).filter(|it| *it < life) };
        let attempt = (at.min(until) + 1) / round;
        let task = Witness {
            id: attempt.to_string(),
            host: String::new(),
            attempt,
            next_attempt_ms: None,
            output: None,
        };
        let subject = Subject::App { id: String::new(), running: 0, wanted: 1 };
        let concern = Concern {
            task: Some(task),
            ..Concern::new(Severity::Critical, subject, Cause::Failed)
        };
        AppRow { concern: (attempt > 0).then_some(concern), ..up("/web", seconds) }
    }

    /// The verdict and its second, with one observation a second.
    fn verdict(outcome: Outcome, rows: impl Fn(u64) -> Vec<AppRow>) -> Option<(u64, Verdict)> {
        let mut judge = Judge::default();
        (0..300)
            .find_map(|at| Some((at, judge.observe(Duration::from_secs(at), outcome, &rows(at))?)))
    }

    fn after_deployment(rows: impl Fn(u64) -> Vec<AppRow>) -> (u64, Verdict) {
        verdict(Outcome::Succeeded, rows).unwrap()
    }

    #[test]
    fn healthy_services_and_those_that_have_run_for_a_while_are_done_at_once() {
        assert_eq!(
            after_deployment(|at| vec![checked(at, Some(true)), up("/old", Some(99))]),
            (1, Verdict::Done)
        );
        assert_eq!(after_deployment(|at| vec![up("/new", Some(at))]), (3, Verdict::Done));
        assert_eq!(
            after_deployment(|at| vec![checked(at, (at >= 40).then_some(true))]),
            (40, Verdict::Done)
        );
    }

    #[test]
    fn a_service_that_exits_until_its_database_is_up_is_waited_for() {
        let silent = after_deployment(|at| vec![up("/db", Some(at)), exiting(at, 1, 50)]);
        let slow = after_deployment(|at| {
            vec![checked(at, (at >= 198).then_some(true)), exiting(at, 1, 200)]
        });
        assert_eq!((silent, slow), ((53, Verdict::Done), (203, Verdict::Done)));
    }

    #[test]
    fn a_service_that_crashes_just_after_its_start_is_never_done() {
        assert_eq!(after_deployment(|at| vec![exiting(at, 3, 999)]), (19, Verdict::KeepsFailing));
        let beside_other = after_deployment(|at| vec![up("/db", Some(at)), exiting(at, 1, 999)]);
        assert_eq!(beside_other, (77, Verdict::KeepsFailing));
    }

    #[test]
    fn an_old_instance_that_serves_does_not_hide_that_its_successor_cannot_start() {
        let upgrade = |at| {
            let (mut row, old) = (exiting(at, 0, 999), up("/web", Some(99 + at)));
            (row.tally, row.service, row.activity) =
                (old.tally, old.service, Some(Activity::Replacing(1)));
            row.concern.iter_mut().for_each(|it| it.cause = Cause::LaunchFailed);
            vec![row]
        };
        assert_eq!(verdict(Outcome::Running, upgrade), Some((2, Verdict::KeepsFailing)));
    }

    #[test]
    fn an_end_or_a_check_that_never_passes_is_told_as_it_is() {
        for (failed, expected) in [(0, Verdict::Done), (1, Verdict::HasFailed)] {
            let mut ended = up("/seed", None);
            (ended.tally.ended, ended.service.as_mut().unwrap().failed) = (1, failed);
            assert_eq!(after_deployment(|_| vec![ended.clone()]), (0, expected));
        }
        let failing = |at| checked(at, (at >= 5).then_some(false));
        assert_eq!(after_deployment(|at| vec![failing(at)]), (5, Verdict::Unhealthy));
        let waiting = |at| {
            let mut web = up("/web", None);
            web.service.as_mut().unwrap().obstacle = (at >= 5).then(|| "/db".to_owned());
            vec![failing(at), web]
        };
        assert_eq!(verdict(Outcome::Running, waiting), Some((5, Verdict::HeldBack)));
    }
}
