//! Tests that failures are counted as in Mesos.

use proptest::prelude::*;

use super::*;

fn plan(grace: u64, max_failures: u32) -> Plan {
    Plan {
        action: ProbeAction::Tcp { port: 80, is_v6: false },
        delay: Duration::ZERO,
        interval: Duration::from_secs(1),
        timeout: None,
        grace: Duration::from_secs(grace),
        max_failures,
    }
}

/// Feeds in `(second, good)` results and returns one character per verdict:
/// - `.`: nothing to report
/// - `h`: healthy
/// - `u`: unhealthy
/// - `k`: unhealthy, and the task is killed
fn verdicts(plan: &Plan, last_reported: Option<bool>, results: &[(u64, bool)]) -> String {
    let mut count = HealthCount::resumed(last_reported);
    let verdicts = results.iter().map(|(second, good)| {
        let verdict =
            if *good { count.success() } else { count.failure(plan, Duration::from_secs(*second)) };
        match verdict {
            Verdict::NoChange => '.',
            Verdict::Healthy => 'h',
            Verdict::Unhealthy { kills: false } => 'u',
            Verdict::Unhealthy { kills: true } => 'k',
        }
    });
    verdicts.collect()
}

#[test]
fn failures_are_counted_as_in_mesos() {
    let (good, bad) = (true, false);
    for (grace, limit, last_reported, results, expected) in [
        // Only the first success is reported.
        (10, 3, None, vec![(1, good), (2, good), (3, good)], "h.."),
        // Each failure that counts is reported; the third one kills the task.
        (0, 3, None, vec![(1, bad), (2, bad), (3, bad)], "uuk"),
        // With a failure limit of 0 or 1, the first failure kills the task.
        (0, 0, None, vec![(1, bad)], "k"),
        (0, 1, None, vec![(1, bad)], "k"),
        // Failures do not count until the grace period is over.
        (10, 1, None, vec![(1, bad), (10, bad), (11, bad)], "..k"),
        // The first success ends the grace period.
        (10, 2, None, vec![(1, good), (2, bad), (3, bad)], "huk"),
        // A success in between resets the count, and is reported.
        (0, 2, None, vec![(1, bad), (2, good), (3, bad), (4, bad)], "uhuk"),
        // After the agent restarts, it knows the last reported health, but has lost the count of consecutive failures.
        (10, 2, Some(true), vec![(1, good), (2, bad), (3, bad)], ".uk"),
        (10, 2, Some(false), vec![(1, bad)], "k"),
        (10, 2, Some(false), vec![(1, good), (2, bad)], "hu"),
    ] {
        assert_eq!(
            verdicts(&plan(grace, limit), last_reported, &results),
            expected,
            "{grace} {limit} {results:?}"
        );
    }
}

proptest! {
    #[test]
    fn a_kill_needs_enough_consecutive_failures_after_the_grace_period(
        grace in 0..10_u64,
        limit in 0..4_u32,
        results in prop::collection::vec((0..4_u64, any::<bool>()), 0..30),
    ) {
        let mut second = 0;
        let results: Vec<(u64, bool)> =
            results.into_iter().map(|(step, good)| { second += step; (second, good) }).collect();
        let verdicts = verdicts(&plan(grace, limit), None, &results);
        for (index, verdict_char) in verdicts.char_indices() {
            let before = &results[..=index];
            let in_a_row = before.iter().rev().take_while(|(_, good)| !good).count();
            let had_success = before.iter().any(|(_, good)| *good);
            let counted = before[index + 1 - in_a_row..]
                .iter()
                .filter(|(second, _)| had_success || grace == 0 || *second > grace)
                .count();
            let must_kill = counted > 0 && counted >= limit as usize;
            prop_assert_eq!(verdict_char == 'k', must_kill, "{} at {} of {:?}", verdicts, index, results);
        }
    }
}

#[test]
fn a_health_check_is_parsed_with_the_mesos_defaults() {
    let http = v1::health_check::HttpCheckInfo { port: 80, ..Default::default() };
    let check = v1::HealthCheck {
        r#type: Some(v1::health_check::Type::Http.into()),
        http: Some(http),
        ..Default::default()
    };
    let plan = Plan::of_health(&check).unwrap();
    let path = "/".to_owned();
    assert_eq!(plan.action, ProbeAction::Http { is_tls: false, port: 80, path, is_v6: false });
    let seconds = |time: Duration| time.as_secs();
    assert_eq!((seconds(plan.delay), seconds(plan.interval)), (15, 10));
    assert_eq!((plan.timeout.map(seconds), seconds(plan.grace)), (Some(20), 10));
    assert_eq!(plan.max_failures, 3);
    let forever = v1::HealthCheck { timeout_seconds: Some(0.0), ..check.clone() };
    assert_eq!(Plan::of_health(&forever).unwrap().timeout, None, "0 means no limit");
    for (bad, error) in [
        (v1::HealthCheck { http: None, ..check.clone() }, "the HTTP health check has no `http`"),
        (
            v1::HealthCheck { r#type: None, ..check.clone() },
            "the health check has a missing or unknown `type`",
        ),
        (
            v1::HealthCheck { interval_seconds: Some(-1.0), ..check },
            "-1 is not a valid number of seconds",
        ),
    ] {
        assert_eq!(Plan::of_health(&bad).unwrap_err(), error);
    }
}

#[test]
fn commands_are_run_by_a_shell_or_directly() {
    let line = |shell, value: &str, arguments: &[&str]| {
        let command = v1::CommandInfo {
            shell,
            value: Some(value.to_owned()),
            arguments: arguments.iter().map(|argument| (*argument).to_owned()).collect(),
            ..Default::default()
        };
        match super::command(Some(&command)).unwrap() {
            ProbeAction::Command { line, .. } => line,
            other @ (ProbeAction::Http { .. } | ProbeAction::Tcp { .. }) => panic!("{other:?}"),
        }
    };
    assert_eq!(line(None, "test -f /ok", &[]), ["/bin/sh", "-c", "test -f /ok"]);
    assert_eq!(line(Some(false), "/bin/test", &["test", "-f", "/ok"]), ["/bin/test", "-f", "/ok"]);
}

#[test]
fn secrets_invalid_names_and_nuls_in_a_check_command_are_rejected() {
    let refusal = |change: fn(&mut v1::CommandInfo)| {
        let mut given = v1::CommandInfo { value: Some("true".into()), ..Default::default() };
        change(&mut given);
        command(Some(&given)).unwrap_err()
    };
    let variable = |command: &mut v1::CommandInfo, name: &str, secret: bool| {
        let kind = v1::environment::variable::Type::Secret as i32;
        let variable = v1::environment::Variable {
            name: name.into(),
            r#type: secret.then_some(kind),
            ..Default::default()
        };
        command.environment = Some(v1::Environment { variables: vec![variable] });
    };
    let mut secret = v1::CommandInfo { value: Some("true".into()), ..Default::default() };
    variable(&mut secret, "PASSWORD", true);
    assert!(command(Some(&secret)).unwrap_err().contains("`PASSWORD`"));
    variable(&mut secret, "A=B", false);
    assert!(command(Some(&secret)).unwrap_err().contains("'A=B'"));
    assert!(refusal(|command| command.value = Some("a\0b".into())).contains("NUL"));
}

#[test]
fn fields_that_mesos_ignores_are_accepted_and_listed_as_ignored() {
    let command = v1::CommandInfo {
        value: Some("true".into()),
        user: Some("nobody".into()),
        uris: vec![Default::default()],
        ..Default::default()
    };
    let command_check = v1::HealthCheck {
        r#type: Some(v1::health_check::Type::Command.into()),
        command: Some(command.clone()),
        ..Default::default()
    };
    let statuses =
        v1::health_check::HttpCheckInfo { port: 80, statuses: vec![200], ..Default::default() };
    let http_check = v1::HealthCheck {
        r#type: Some(v1::health_check::Type::Http.into()),
        http: Some(statuses),
        ..Default::default()
    };
    let plain = v1::CheckInfo {
        r#type: Some(v1::check_info::Type::Command.into()),
        command: Some(v1::check_info::Command { command }),
        ..Default::default()
    };
    let health = |check| v1::TaskInfo { health_check: Some(Box::new(check)), ..Default::default() };
    let status = v1::TaskInfo { check: Some(Box::new(plain)), ..Default::default() };
    for (task, expected) in [
        (health(command_check), &["health_check.command.user", "health_check.command.uris"][..]),
        (health(http_check), &["health_check.http.statuses"]),
        (status, &["check.command.user", "check.command.uris"]),
        (v1::TaskInfo::default(), &[]),
    ] {
        assert_eq!(validate(&task), Ok(()));
        assert_eq!(ignored(&task), expected);
    }
}

#[test]
fn a_report_only_check_reports_its_result_or_leaves_it_unset() {
    let json = |outcome: Outcome, action: &ProbeAction| {
        serde_json::to_value(outcome.status(action)).unwrap()
    };
    let command = ProbeAction::Command { line: Vec::new(), environment: Vec::new() };
    let http = ProbeAction::Http { is_tls: false, port: 1, path: "/".to_owned(), is_v6: false };
    let tcp = ProbeAction::Tcp { port: 1, is_v6: false };
    let failed = || Outcome::Failed("x".to_owned());
    for (outcome, action, expected) in [
        (Outcome::Exited(3), &command, r#"{"type":"COMMAND","command":{"exit_code":3}}"#),
        (failed(), &command, r#"{"type":"COMMAND","command":{}}"#),
        (Outcome::Responded(503), &http, r#"{"type":"HTTP","http":{"status_code":503}}"#),
        (failed(), &http, r#"{"type":"HTTP","http":{}}"#),
        (Outcome::Connected, &tcp, r#"{"type":"TCP","tcp":{"succeeded":true}}"#),
        (failed(), &tcp, r#"{"type":"TCP","tcp":{"succeeded":false}}"#),
    ] {
        let expected: serde_json::Value = serde_json::from_str(expected).unwrap();
        assert_eq!(json(outcome, action), expected);
    }
}

#[test]
fn http_statuses_from_200_to_399_are_healthy() {
    for (status, is_good) in [
        (199, false),
        (200, true),
        (204, true),
        (300, true),
        (302, true),
        (399, true),
        (400, false),
        (503, false),
    ] {
        let result = Outcome::Responded(status).health_result().unwrap();
        let wanted = format!("Unexpected HTTP response code: {status}");
        assert_eq!(result, if is_good { Ok(()) } else { Err(wanted) }, "{status}");
    }
}
