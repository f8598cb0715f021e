//! Checks, from the first probe to the end of the task.

use model::TaskState;
use model::protocol::OwnLabel;
use proto::link::{Ping, RunTask, master_frame};
use proto::mesos::v1;
use proto::mesos::v1::task_status::Reason;

use super::harness::{Begun, Harness, key, launch, state_of, update, updates};
use crate::check::{CheckKind, Outcome, Probe, ProbeAction};
use crate::container::{ContainerName, FoundContainer, FoundState, Kind};
use crate::fixtures::{marathon, nginx_task};
use crate::{Command, Effect};

/// An nginx task with an HTTP health check: first probe after 15 s, then every 10 s, with a grace period of 10 s. The
/// second failure kills the task.
pub(super) fn checked(task: &str) -> v1::TaskInfo {
    let http = v1::health_check::HttpCheckInfo {
        port: 80,
        path: Some("/health".to_owned()),
        ..Default::default()
    };
    let check = v1::HealthCheck {
        r#type: Some(v1::health_check::Type::Http.into()),
        http: Some(http),
        consecutive_failures: Some(2),
        ..Default::default()
    };
    v1::TaskInfo { health_check: Some(Box::new(check)), ..nginx_task(task, 31_000) }
}

fn running(info: v1::TaskInfo) -> (Harness, ContainerName) {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run_info(info));
    harness.prepared(&launch.container);
    harness
        .apply(Command::ContainerLaunched(launch.container.clone(), super::harness::inspection()));
    harness.acknowledge_head("t");
    harness.acknowledge_head("t");
    (harness, launch.container)
}

/// Lets time pass second by second, while the master keeps pinging.
pub(super) fn pass(harness: &mut Harness, seconds: u64) -> Vec<Effect> {
    let mut effects = Vec::new();
    for _ in 0..seconds {
        harness.answer(master_frame::Body::Ping(Ping::default()));
        effects.extend(harness.pass(1));
    }
    effects
}

pub(super) fn probe(effects: &[Effect]) -> Option<Probe> {
    effects.iter().find_map(|effect| match effect {
        Effect::Probe(probe) => Some(Probe::clone(probe)),
        _ => None,
    })
}

pub(super) fn answer(harness: &mut Harness, probe: &Probe, outcome: Outcome) -> Vec<Effect> {
    let (task, kind, number) = (probe.task.clone(), probe.kind, probe.number);
    harness.apply(Command::Probed { task, kind, number, outcome })
}

#[test]
fn a_task_is_probed_on_schedule_and_its_health_is_reported() {
    let (mut harness, container) = running(checked("t"));
    assert_eq!(probe(&pass(&mut harness, 14)), None);
    let first = probe(&pass(&mut harness, 1)).unwrap();
    let path = "/health".to_owned();
    assert_eq!(first.action, ProbeAction::Http { is_tls: false, port: 80, path, is_v6: false });
    assert_eq!((&first.name, first.kind), (&container, CheckKind::Health));
    let reported = update(&answer(&mut harness, &first, Outcome::Responded(200))).status;
    assert_eq!((reported.state(), reported.healthy), (v1::TaskState::TaskRunning, Some(true)));
    assert_eq!(reported.reason(), Reason::TaskHealthCheckStatusUpdated);
    let network = &reported.container_status.unwrap().network_infos[0];
    assert_eq!(network.ip_addresses[0].ip_address(), "172.17.0.2", "the container's own address");
    harness.acknowledge_head("t");
    // The next probe starts after the interval. The first probe's stale timer has no effect.
    let second = probe(&pass(&mut harness, 10)).unwrap();
    assert!(
        updates(&answer(&mut harness, &second, Outcome::Responded(302))).is_empty(),
        "already reported"
    );
    assert_eq!(probe(&pass(&mut harness, 9)), None);
    assert!(probe(&pass(&mut harness, 1)).is_some());
}

#[test]
fn every_counted_failure_is_reported_and_the_last_one_kills_the_task() {
    let (mut harness, container) = running(checked("t"));
    let mut failures = Vec::new();
    let mut probed = probe(&pass(&mut harness, 15)).unwrap();
    for _ in 0..2 {
        failures = answer(&mut harness, &probed, Outcome::Responded(503));
        let reported = update(&failures).status;
        assert_eq!((reported.state(), reported.healthy), (v1::TaskState::TaskRunning, Some(false)));
        assert_eq!(reported.message(), "Unexpected HTTP response code: 503");
        harness.acknowledge_head("t");
        if let Some(next) = probe(&pass(&mut harness, 10)) {
            probed = next;
        }
    }
    assert!(failures.iter().any(|effect| matches!(effect, Effect::Stop { .. })), "{failures:?}");
    assert_eq!(harness.state("t"), TaskState::Killing);
    assert_eq!(
        probe(&pass(&mut harness, 60)),
        None,
        "a task that is being killed is not probed any more"
    );
    let reported = harness.ended(&container, 137);
    harness.acknowledge_head("t");
    let last = harness.agent.snapshot().tasks[&key("t")].statuses.last().unwrap().clone();
    assert_eq!(
        (last.state(), last.healthy),
        (v1::TaskState::TaskKilled, Some(false)),
        "{reported:?}"
    );
}

/// Launches a task that reuses the id of an earlier task.
fn run_again(harness: &mut Harness, info: v1::TaskInfo) -> Begun<crate::container::ContainerSpec> {
    let request = RunTask {
        framework: marathon(),
        task: info,
        launch_id: "another".to_owned(),
        executor_launch_id: None,
    };
    let launch = launch(&harness.answer(master_frame::Body::RunTask(Box::new(request))));
    harness.prepared(&launch.container);
    harness
        .apply(Command::ContainerLaunched(launch.container.clone(), super::harness::inspection()));
    launch
}

#[test]
fn a_delayed_probe_result_counts_and_no_other_probe_starts_meanwhile() {
    let (mut harness, _) = running(checked("t"));
    let first = probe(&pass(&mut harness, 15)).unwrap();
    assert_eq!(probe(&pass(&mut harness, 600)), None, "a probe is outstanding");
    let failed = Outcome::Failed("no answer within 20 s".to_owned());
    assert_eq!(update(&answer(&mut harness, &first, failed.clone())).status.healthy, Some(false));
    assert!(answer(&mut harness, &first, failed).is_empty(), "answered twice");
    harness.acknowledge_head("t");
    assert!(probe(&pass(&mut harness, 10)).is_some(), "after the interval");
}

#[test]
fn a_task_with_a_reused_id_is_checked_on_its_own_schedule() {
    let (mut harness, container) = running(checked("t"));
    pass(&mut harness, 5);
    harness.ended(&container, 0);
    harness.acknowledge_head("t");
    let again = run_again(&mut harness, checked("t"));
    // The check timer from the task's previous launch fires during this wait, and must not trigger a probe.
    assert_eq!(probe(&pass(&mut harness, 14)), None);
    let first = probe(&pass(&mut harness, 1)).expect("the check of the new run");
    assert_eq!(first.name, again.container);
}

#[test]
fn a_probe_result_from_an_earlier_launch_is_ignored() {
    let (mut harness, container) = running(checked("t"));
    let late = probe(&pass(&mut harness, 15)).unwrap();
    harness.ended(&container, 0);
    harness.acknowledge_head("t");
    run_again(&mut harness, checked("t"));
    assert!(answer(&mut harness, &late, Outcome::Responded(503)).is_empty());
    let first = probe(&pass(&mut harness, 15)).unwrap();
    assert!(answer(&mut harness, &late, Outcome::Responded(503)).is_empty());
    answer(&mut harness, &first, Outcome::Responded(200));
    let snapshot = harness.agent.snapshot();
    assert_eq!(snapshot.tasks[&key("t")].statuses.last().unwrap().healthy, Some(true));
}

#[test]
fn a_task_that_exits_is_no_longer_probed() {
    let (mut harness, container) = running(checked("t"));
    let pending = probe(&pass(&mut harness, 15)).unwrap();
    let ended = harness.ended(&container, 0);
    assert_eq!(update(&ended).status.healthy, None);
    assert!(answer(&mut harness, &pending, Outcome::Responded(200)).is_empty());
    assert_eq!(probe(&pass(&mut harness, 60)), None);
}

#[test]
fn a_restarted_agent_resumes_checks_from_the_last_reported_result() {
    let (mut harness, container) = running(checked("t"));
    let first = probe(&pass(&mut harness, 15)).unwrap();
    answer(&mut harness, &first, Outcome::Responded(200));
    harness.acknowledge_head("t");
    harness.restart();
    harness.apply(Command::ContainersFound(
        Kind::Docker,
        vec![FoundContainer {
            name: container.to_string(),
            labels: Default::default(),
            state: FoundState::Running,
        }],
    ));
    harness.reconnect();
    let second = probe(&pass(&mut harness, 15)).unwrap();
    assert!(
        updates(&answer(&mut harness, &second, Outcome::Responded(200))).is_empty(),
        "already reported as healthy"
    );
    let third = probe(&pass(&mut harness, 10)).unwrap();
    let reported = update(&answer(&mut harness, &third, Outcome::Responded(500)));
    assert_eq!((state_of(&reported), reported.status.healthy), (TaskState::Running, Some(false)));
}

#[test]
fn invalid_checks_are_refused_at_launch() {
    let mut harness = Harness::admitted();
    let mut info = checked("t");
    info.health_check.as_mut().unwrap().http.as_mut().unwrap().port = 70_000;
    let reported = update(&harness.run_info(info));
    assert_eq!(state_of(&reported), TaskState::Error);
    assert_eq!(reported.status.message(), "70000 is not a valid port number");
}

/// `checked`, as a service with these rules.
fn service(rules: &str) -> v1::TaskInfo {
    let key = OwnLabel::Lifetime.key().to_owned();
    let labels = vec![v1::Label { key, value: Some(rules.to_owned()) }];
    v1::TaskInfo { labels: Some(v1::Labels { labels }), ..checked("t") }
}

#[test]
fn a_service_is_killed_by_its_check_only_after_it_has_passed() {
    let (mut harness, _) =
        running(service(r#"{"patientCheck": {"retries": 1, "startIntervalSeconds": 1}}"#));
    let mut state_after = |status| {
        let next = probe(&pass(&mut harness, 15)).unwrap();
        if !updates(&answer(&mut harness, &next, Outcome::Responded(status))).is_empty() {
            harness.acknowledge_head("t");
        }
        harness.state("t")
    };
    assert_eq!([503, 503, 503, 503, 200, 503].map(&mut state_after), [TaskState::Running; 6]);
    assert_eq!(state_after(503), TaskState::Killing);
}

#[test]
fn a_reboot_is_no_exit_of_a_service() {
    for (rules, boot, state) in [
        (r#"{"mayEnd": true}"#, "second", TaskState::Failed),
        (r#"{"mayEnd": true}"#, "first", TaskState::Finished),
        ("{}", "second", TaskState::Finished),
    ] {
        let mut harness = Harness::admitted();
        harness.boot("first", usize::MAX);
        harness.reconnect();
        let container = launch(&harness.run_info(service(rules))).container;
        harness.prepared(&container);
        harness.apply(Command::ContainerLaunched(container.clone(), super::harness::inspection()));
        harness.boot(boot, usize::MAX);
        let (name, labels) = (container.to_string(), Default::default());
        let found = FoundContainer { name, labels, state: FoundState::Exited };
        harness.apply(Command::ContainersFound(Kind::Docker, vec![found]));
        harness.ended(&container, 0);
        assert_eq!(harness.state("t"), state, "{rules} {boot}");
    }
}
