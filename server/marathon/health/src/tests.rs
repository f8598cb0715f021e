//! Tests that health check failures are counted as in the original Marathon.

use proptest::prelude::*;
use serde_json::json;

use super::*;

fn check(grace: u64, max_failures: u32) -> HealthCheck {
    let posted = json!({"id": "/a", "container": {"docker": {"image": "a", "network": "BRIDGE"}},
        "healthChecks": [{"gracePeriodSeconds": grace, "maxConsecutiveFailures": max_failures}]});
    RunSpec::parse(serde_json::from_value(posted).unwrap()).unwrap().health_checks()[0].clone()
}

fn at(second: u64) -> Timestamp {
    Timestamp::from_millis(i64::try_from(second).unwrap() * 1_000)
}

fn finding(good: bool) -> Finding {
    if good { Finding::Good } else { Finding::Bad("503 Service Unavailable".to_owned()) }
}

/// Applies a series of results, each given as `(second, good)`. Returns one character per result: `.` if it is ignored,
/// `g` if it is good, `f` for a failure that counts, and `k` for a failure that kills the task.
fn verdicts(check: &HealthCheck, results: &[(u64, bool)]) -> String {
    let mut health = Health::default();
    let mut verdicts = String::new();
    for (second, good) in results {
        let uptime = Some(Duration::from_secs(*second));
        let judgement = health.judge(check, uptime, finding(*good), at(*second));
        verdicts.push(match (good, judgement.has_failed, judgement.should_kill) {
            (true, false, false) => 'g',
            (false, false, false) => '.',
            (false, true, false) => 'f',
            (false, true, true) => 'k',
            other => panic!("{other:?}"),
        });
        health = judgement.health;
    }
    verdicts
}

#[test]
fn a_task_is_killed_once_it_exceeds_max_consecutive_failures() {
    let (good, bad) = (true, false);
    for (grace, max_failures, results, expected) in [
        // Without a grace period, every failure counts. If three failures are tolerated, the fourth kills the task.
        (0, 3, vec![(1, bad), (2, bad), (3, bad), (4, bad), (5, bad)], "fffkk"),
        (0, 1, vec![(1, bad), (2, bad)], "fk"),
        // With a failure limit of 0, the task is never killed.
        (0, 0, vec![(1, bad), (2, bad), (3, bad), (4, bad), (5, bad)], "fffff"),
        // A success resets the count.
        (0, 1, vec![(1, bad), (2, good), (3, bad), (4, good), (5, bad), (6, bad)], "fgfgfk"),
        // Until the first success, failures count only once the grace period has ended.
        (10, 1, vec![(1, bad), (9, bad), (10, bad), (11, bad)], "..fk"),
        // The first success ends the grace period.
        (10, 1, vec![(1, bad), (2, good), (3, bad), (4, bad)], ".gfk"),
    ] {
        assert_eq!(
            verdicts(&check(grace, max_failures), &results),
            expected,
            "{grace} {max_failures} {results:?}"
        );
    }
}

#[test]
fn failures_are_ignored_while_the_task_is_not_running() {
    let judgement = Health::default().judge(&check(0, 1), None, finding(false), at(1));
    assert!(judgement.health.excused_cause.is_some());
    assert_eq!(Health { excused_cause: None, ..judgement.health }, Health::default());
    assert!(!judgement.has_failed && !judgement.should_kill);
}

#[test]
fn an_inconclusive_result_leaves_the_health_unchanged() {
    let health = Health { consecutive_failures: 2, ..Health::default() };
    let uptime = Some(Duration::from_secs(9));
    assert_eq!(health.judge(&check(0, 1), uptime, Finding::Nothing, at(1)).health, health);
}

#[test]
fn times_and_causes_are_kept() {
    let (check, uptime) = (check(0, 9), Some(Duration::from_secs(99)));
    let health = Health::default().judge(&check, uptime, finding(true), at(1)).health;
    let health = health.judge(&check, uptime, finding(true), at(2)).health;
    let health = health.judge(&check, uptime, finding(false), at(3)).health;
    assert_eq!((health.first_success, health.last_success), (Some(at(1)), Some(at(2))));
    assert_eq!((health.last_failure, health.is_alive), (Some(at(3)), false));
    assert_eq!(health.last_failure_cause.as_deref(), Some("503 Service Unavailable"));
    let health = health.judge(&check, uptime, finding(true), at(4)).health;
    assert_eq!((health.is_alive, health.consecutive_failures), (true, 0));
}

#[test]
fn http_statuses_from_200_to_399_are_healthy() {
    let response = |status, reason: &str| {
        let (reason, content_type, body) = (reason.to_owned(), String::new(), String::new());
        Outcome::Responded(ProbeResponse { status, reason, content_type, body })
    };
    let bad = |text: &str| Finding::Bad(text.to_owned());
    for (outcome, ignores, expected) in [
        (response(200, "OK"), false, Finding::Good),
        (response(302, "Found"), false, Finding::Good),
        (response(399, ""), false, Finding::Good),
        (response(400, "Bad Request"), false, bad("400 Bad Request")),
        (response(199, ""), false, bad("199")),
        (response(199, ""), true, Finding::Nothing),
        (response(200, "OK"), true, Finding::Good),
        (Outcome::Connected, false, Finding::Good),
        (Outcome::Failed("refused".to_owned()), true, bad("refused")),
    ] {
        assert_eq!(Finding::of(outcome.clone(), ignores), expected, "{outcome:?}");
    }
}

#[test]
fn an_instance_is_healthy_only_if_all_of_its_checks_pass() {
    let result = |is_alive| Some(Health { is_alive, ..Health::default() });
    let health = |results| Checks { results, ..Checks::default() }.health(None);
    assert_eq!(health(vec![result(true), result(true)]), Some(true));
    assert_eq!(health(vec![result(true), result(false)]), Some(false));
    assert_eq!(health(vec![result(false), None]), None);
    assert_eq!(health(vec![result(true), None]), None);
}

proptest! {
    #[test]
    fn only_too_many_consecutive_failures_after_the_grace_period_kill_a_task(
        grace in 0..20_u64,
        max_failures in 0..4_u32,
        results in prop::collection::vec((0..5_u64, any::<bool>()), 0..40),
    ) {
        let check = check(grace, max_failures);
        let mut second = 0;
        let results: Vec<(u64, bool)> = results
            .into_iter()
            .map(|(gap, good)| { second += gap; (second, good) })
            .collect();
        let verdicts = verdicts(&check, &results);
        for (index, verdict) in verdicts.char_indices() {
            let before = &results[..=index];
            let in_a_row = before.iter().rev().take_while(|(_, good)| !good).count();
            let had_success = before.iter().any(|(_, good)| *good);
            // Before the first success, failures during the grace period do not count.
            let counted = before[index + 1 - in_a_row..]
                .iter()
                .filter(|(second, _)| had_success || *second >= grace)
                .count();
            let must_kill = max_failures > 0 && counted > max_failures as usize;
            prop_assert_eq!(verdict == 'k', must_kill, "{} at {} of {:?}", verdicts, index, results);
        }
    }
}
