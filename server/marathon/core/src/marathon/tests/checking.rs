//! Tests of health and readiness checks, from sending probes to replacing unhealthy instances.

use std::time::Duration;

use model::TaskState;
use serde_json::{Value, json};
use wire::marathon::Event;

use super::world::{World, app, id, update, world};
use crate::Command;
use crate::command::{AfterKill, AppChange, StatusUpdate, TaskSelection};
use crate::health::{CheckResult, Outcome, ProbeAction, ProbeRequest, ProbeResponse};
use crate::instance::Condition;
use crate::render;
use crate::run_spec::Scheme;

fn status(status: u16) -> Outcome {
    let reason = if status == 503 { "Service Unavailable" } else { "" };
    let (reason, content_type) = (reason.to_owned(), "text/plain".to_owned());
    Outcome::Responded(ProbeResponse { status, reason, content_type, body: "body".to_owned() })
}

fn checked(more: Value) -> Value {
    let mut check = json!({"path": "/health", "intervalSeconds": 10, "gracePeriodSeconds": 0});
    check.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    json!({"healthChecks": [check]})
}

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

/// A test world in which probes stay pending until the test answers them.
fn with_manual_probes() -> World {
    let mut world = world(3);
    world.probe_result = None;
    world
}

/// Refuses all probes for so long, and returns their number.
fn refuse_probes(world: &mut World, time: Duration) -> usize {
    let mut count = 0;
    for _ in 0..time.as_millis() / 50 {
        for ProbeRequest { id: probe, .. } in std::mem::take(&mut world.probes) {
            world.send(Command::Probed { probe, outcome: status(503) });
            count += 1;
        }
        world.advance(Duration::from_millis(50));
    }
    count
}

fn first_regular_probe(world: &mut World) -> ProbeRequest {
    refuse_probes(world, seconds(5));
    world.probes.pop().unwrap()
}

fn healths(world: &World) -> Vec<Option<bool>> {
    world.instances("/a").iter().map(|instance| instance.healthy).collect()
}

fn counts(world: &World) -> (u32, u32) {
    let counts = world.core.snapshot().apps[&id("/a")].counts;
    (counts.healthy, counts.unhealthy)
}

#[test]
fn an_instance_is_healthy_a_quarter_second_after_it_listens_and_its_early_failures_do_not_count() {
    for wait in [1, 4, 8] {
        let mut world = with_manual_probes();
        world.create(app("/a", 1, checked(json!({"maxConsecutiveFailures": 1})))).unwrap();
        world.settle();
        let task = world.live_tasks();
        let refused = refuse_probes(&mut world, seconds(wait));
        assert!((8..50).contains(&refused), "{refused} probes in {wait} s");
        assert_eq!(healths(&world), [(wait > 5).then_some(false)]);
        world.advance(Duration::from_millis(250));
        let probe = world.probes.pop().unwrap().id;
        world.send(Command::Probed { probe, outcome: status(200) });
        assert_eq!((world.live_tasks(), counts(&world)), (task, (1, 0)));
        assert_eq!(refuse_probes(&mut world, seconds(9)), 0, "from now on, the interval holds");
    }
}

#[test]
fn an_instance_is_probed_at_its_host_port_and_is_healthy_once_it_responds() {
    let mut world = with_manual_probes();
    world.create(app("/a", 1, checked(json!({})))).unwrap();
    world.settle();
    let request = first_regular_probe(&mut world);
    let instance = &world.instances("/a")[0];
    let run = instance.run.as_ref().unwrap();
    assert_eq!((request.host.as_str(), request.port), (&*run.host, run.ports[0]));
    let path = "/health".to_owned();
    assert_eq!(request.action, ProbeAction::Http { scheme: Scheme::Http, path, wants_body: false });
    assert_eq!(request.timeout, seconds(20));
    assert_eq!(
        (world.deployments().len(), counts(&world)),
        (1, (0, 0)),
        "the deployment waits for the health check"
    );
    world.take_events();
    world.send(Command::Probed { probe: request.id, outcome: status(200) });
    assert_eq!((world.deployments().len(), counts(&world)), (0, (1, 0)));
    assert_eq!(
        world.take_events(),
        [
            "health_status_changed_event",
            "instance_health_changed_event",
            "deployment_step_success",
            "deployment_success"
        ]
    );
    world.advance(seconds(9));
    assert!(world.probes.is_empty());
    world.advance(seconds(1));
    assert_eq!(world.probes.len(), 1, "again after the interval");
}

#[test]
fn creating_and_deleting_an_app_publishes_health_check_events() {
    let mut world = world(1);
    world.create(app("/a", 1, checked(json!({})))).unwrap();
    world.settle();
    world.advance(seconds(6));
    let events = world.take_events();
    let added: Vec<_> =
        events.iter().filter(|events| *events == "add_health_check_event").collect();
    assert_eq!(added.len(), 1, "{events:?}");
    let first = events.iter().position(|events| events == "deployment_info").unwrap();
    assert_eq!(events[first + 1], "add_health_check_event");
    world.change(vec![AppChange::Delete(id("/a"))], true).unwrap();
    assert!(world.take_events().contains(&"remove_health_check_event".to_owned()));
}

#[test]
fn an_instance_that_fails_too_often_is_killed_and_replaced() {
    let mut world = world(3);
    world.create(app("/a", 1, checked(json!({"maxConsecutiveFailures": 2})))).unwrap();
    world.settle();
    world.advance(seconds(1));
    let first = world.live_tasks();
    assert_eq!(counts(&world), (1, 0));
    world.probe_result = Some(status(503));
    world.advance(seconds(20));
    assert_eq!(
        (world.live_tasks(), counts(&world)),
        (first.clone(), (0, 1)),
        "two failures are tolerated"
    );
    world.take_events();
    world.advance(seconds(10));
    let events = world.take_events();
    assert_eq!(
        events[..2],
        ["failed_health_check_event", "unhealthy_instance_kill_event"],
        "{events:?}"
    );
    assert!(events.contains(&"TASK_KILLED".to_owned()));
    assert_ne!(world.live_tasks(), first);
    assert_eq!(world.conditions("/a"), [Condition::Running]);
    assert_eq!(
        (healths(&world), counts(&world)),
        (vec![None], (0, 0)),
        "the new run has no results yet"
    );
    let failure = world.core.snapshot().apps[&id("/a")].last_failure.clone().unwrap();
    assert_eq!(failure.state, TaskState::Killed);
    assert_eq!(
        failure.message,
        "Task was killed since health check failed. Reason: 503 Service Unavailable"
    );
    world.probe_result = Some(status(200));
    world.advance(seconds(6));
    assert_eq!(counts(&world), (1, 0));
}

#[test]
fn no_task_is_killed_during_the_grace_period_or_without_a_failure_limit() {
    for more in [json!({"gracePeriodSeconds": 3_600}), json!({"maxConsecutiveFailures": 0})] {
        let mut world = world(1);
        world.probe_result = Some(status(500));
        world.create(app("/a", 1, checked(more.clone()))).unwrap();
        world.settle();
        world.advance(seconds(6));
        let task = world.live_tasks();
        world.advance(seconds(600));
        assert_eq!(world.live_tasks(), task, "{more}");
        assert_eq!(counts(&world), (0, 1));
        let shown = render::tasks_of(&world.core.snapshot(), &id("/a"));
        assert!(!shown[0].health_check_results[0].alive);
    }
}

#[test]
fn a_late_probe_result_counts_and_no_other_probe_is_sent_meanwhile() {
    let mut world = with_manual_probes();
    let no_limit = json!({"maxConsecutiveFailures": 0});
    world.create(app("/a", 1, checked(no_limit))).unwrap();
    world.settle();
    let first = first_regular_probe(&mut world);
    world.advance(seconds(600));
    assert!(world.probes.is_empty(), "one probe is outstanding");
    let outcome = Outcome::Failed("no answer within 20 s".to_owned());
    world.send(Command::Probed { probe: first.id, outcome });
    assert_eq!(counts(&world), (0, 1));
    world.advance(seconds(1));
    assert_eq!(world.probes.len(), 1, "the interval ended long ago");
}

#[test]
fn stale_and_duplicate_probe_results_are_ignored() {
    let mut world = with_manual_probes();
    world.create(app("/a", 1, checked(json!({})))).unwrap();
    world.settle();
    world.advance(seconds(5));
    let late = world.probes.pop().unwrap();
    let task = world.live_tasks()[0].clone();
    world.set_state(&task, TaskState::Killed);
    world.advance(seconds(1));
    assert_ne!(world.live_tasks(), [task]);
    world.send(Command::Probed { probe: late.id, outcome: status(200) });
    assert_eq!(healths(&world), [None], "the result belongs to the previous run");
    world.advance(seconds(5));
    let answered = world.probes.pop().unwrap();
    for status_code in [200, 503] {
        let outcome = status(status_code);
        world.send(Command::Probed { probe: answered.id, outcome });
    }
    assert_eq!(healths(&world), [Some(true)], "the second result is ignored");
}

#[test]
fn each_health_check_has_its_own_result() {
    let two = json!({"healthChecks": [{"path": "/a", "intervalSeconds": 5}, {"protocol": "TCP", "intervalSeconds": 3}]});
    let mut world = with_manual_probes();
    world.create(app("/a", 1, two)).unwrap();
    world.settle();
    world.advance(seconds(5));
    let probe_of = |world: &World, http: bool| -> ProbeRequest {
        let is_http = |request: &&ProbeRequest| (request.action != ProbeAction::Tcp) == http;
        world.probes.iter().find(is_http).unwrap().clone()
    };
    let (http, tcp) = (probe_of(&world, true), probe_of(&world, false));
    world.send(Command::Probed { probe: tcp.id, outcome: Outcome::Connected });
    assert_eq!((healths(&world), world.deployments().len()), (vec![None], 1));
    assert_eq!(counts(&world), (1, 0), "all results so far are good");
    world.send(Command::Probed { probe: http.id, outcome: status(200) });
    assert_eq!((healths(&world), world.deployments().len()), (vec![Some(true)], 0));
}

#[test]
fn a_rolling_upgrade_keeps_the_old_instances_until_the_new_ones_are_healthy() {
    let mut world = world(3);
    world.create(app("/a", 2, checked(json!({"gracePeriodSeconds": 600})))).unwrap();
    world.settle();
    world.advance(seconds(6));
    let old = world.live_tasks();
    world.probe_result = Some(status(503));
    let mut next = checked(json!({"gracePeriodSeconds": 600}));
    next["env"] = json!({"A": "1"});
    world.put(app("/a", 2, next)).unwrap();
    world.settle();
    world.probe_result = None;
    world.advance(seconds(60));
    let live = world.live_tasks();
    assert_eq!(live.len(), 4, "both old ones and both new ones");
    assert!(old.iter().all(|task| live.contains(task)));
    assert_eq!(world.deployments().len(), 1);
    world.probe_result = Some(status(200));
    world.advance(seconds(60));
    assert!(old.iter().all(|task| !world.live_tasks().contains(task)));
    assert_eq!((world.live_tasks().len(), world.deployments().len()), (2, 0));
}

#[test]
fn unhealthy_instances_do_not_block_scaling_down() {
    let mut world = world(3);
    world.create(app("/a", 2, checked(json!({"maxConsecutiveFailures": 0})))).unwrap();
    world.settle();
    world.advance(seconds(6));
    world.probe_result = Some(status(503));
    world.advance(seconds(10));
    assert_eq!(counts(&world), (0, 2));
    world.scale("/a", 1).unwrap();
    world.advance(seconds(1));
    assert_eq!((world.live_tasks().len(), world.deployments().len()), (1, 0));
}

#[test]
fn a_new_leader_trusts_the_stored_health_and_resumes_probing() {
    let mut world = world(1);
    world.create(app("/a", 1, checked(json!({"maxConsecutiveFailures": 1})))).unwrap();
    world.settle();
    world.advance(seconds(6));
    world.restart();
    world.settle();
    assert_eq!((healths(&world), counts(&world)), (vec![Some(true)], (1, 0)));
    assert!(render::tasks_of(&world.core.snapshot(), &id("/a"))[0].health_check_results.is_empty());
    let task = world.live_tasks();
    world.probe_result = Some(status(503));
    world.advance(seconds(6));
    assert_eq!(
        (world.live_tasks(), counts(&world)),
        (task.clone(), (0, 1)),
        "the new leader has seen only one failure"
    );
    world.advance(seconds(10));
    assert_ne!(world.live_tasks(), task);
}

#[test]
fn the_pending_kill_of_an_unhealthy_task_survives_a_failover() {
    let mut world = world(1);
    world.create(app("/a", 1, checked(json!({"maxConsecutiveFailures": 1})))).unwrap();
    world.settle();
    world.advance(seconds(6));
    let task = world.live_tasks();
    world.probe_result = Some(status(503));
    world.advance(seconds(10));
    world.loses_kills = true;
    world.advance(seconds(10));
    assert_eq!(world.live_tasks(), task);
    world.loses_kills = false;
    world.restart();
    world.settle();
    assert_ne!(world.live_tasks(), task);
}

#[test]
fn mesos_health_check_results_are_recorded_without_probing_or_killing() {
    let mut world = world(1);
    world.holds_tasks = true;
    let check = json!({"healthChecks": [{"protocol": "MESOS_HTTP", "path": "/"}]});
    world.create(app("/a", 1, check)).unwrap();
    world.settle();
    let (task, agent) =
        world.tasks.iter().map(|(id, task)| (id.clone(), task.agent.clone())).next().unwrap();
    let report = |world: &mut World, healthy, reason: Option<&str>| {
        let reason = reason.map(str::to_owned);
        let update = StatusUpdate { healthy, reason, ..update(&task, &agent, TaskState::Running) };
        world.send(Command::StatusUpdate(update));
    };
    const REPORT: Option<&str> = Some("REASON_TASK_HEALTH_CHECK_STATUS_UPDATED");
    report(&mut world, None, None);
    world.advance(seconds(60));
    assert!(world.probes.is_empty(), "Marathon sends no probes");
    assert_eq!((healths(&world), world.deployments().len()), (vec![None], 1));
    report(&mut world, Some(true), REPORT);
    assert_eq!((healths(&world), world.deployments().len()), (vec![Some(true)], 0));
    world.advance(seconds(600));
    report(&mut world, Some(false), REPORT);
    report(&mut world, Some(false), REPORT);
    let failures = |world: &World| {
        render::tasks_of(&world.core.snapshot(), &id("/a"))[0].health_check_results[0]
            .consecutive_failures
    };
    assert_eq!(failures(&world), 2);
    report(&mut world, Some(false), Some("REASON_RECONCILIATION"));
    assert_eq!(failures(&world), 2, "a repeated result does not count");
    let of_check = |event: &Event| {
        if let Event::HealthStatusChanged(it) = event {
            return Some(if it.alive { "alive" } else { "not alive" });
        }
        matches!(event, Event::FailedHealthCheck(_)).then_some("failed")
    };
    let published: Vec<_> = world.events.iter().filter_map(of_check).collect();
    assert_eq!(published, ["alive", "failed", "not alive", "failed"]);
    assert_eq!(world.live_tasks(), std::slice::from_ref(&task), "Mesos kills, not Marathon");
}

#[test]
fn the_agents_result_counts_for_all_of_its_checks() {
    let command = json!({"protocol": "COMMAND", "command": {"value": "true"}});
    for second in [command.clone(), json!({"protocol": "MESOS_TCP"})] {
        let mut world = world(1);
        world.create(app("/a", 1, json!({"healthChecks": [command, second]}))).unwrap();
        world.settle();
        let task = world.live_tasks().pop().unwrap();
        let update = update(&task, &world.tasks[&task].agent, TaskState::Running);
        world.send(Command::StatusUpdate(StatusUpdate { healthy: Some(true), ..update }));
        assert_eq!((healths(&world), world.deployments().len()), (vec![Some(true)], 0));
    }
}

#[test]
fn health_that_mesos_reports_without_a_check_is_published_when_it_changes() {
    let mut world = world(1);
    world.create(app("/a", 1, json!({}))).unwrap();
    world.settle();
    let task = world.live_tasks().pop().unwrap();
    let agent = world.tasks[&task].agent.clone();
    world.take_events();
    let mut events_after = |is_healthy| {
        let update = update(&task, &agent, TaskState::Running);
        world.send(Command::StatusUpdate(StatusUpdate { healthy: Some(is_healthy), ..update }));
        world.take_events()
    };
    assert_eq!(events_after(true), ["instance_health_changed_event"]);
    assert!(events_after(true).is_empty(), "nothing has changed");
    assert_eq!(events_after(false), ["instance_health_changed_event"]);
}

/// Has a task killed while its health check is failing, and returns the message of the app's last recorded failure.
/// `is_requested` says whether a user requested the kill.
fn failure_of_killed(is_requested: bool) -> Option<String> {
    const REPORT: Option<&str> = Some("REASON_TASK_HEALTH_CHECK_STATUS_UPDATED");
    let mut world = world(1);
    world.holds_tasks = true;
    let check =
        json!({"protocol": "COMMAND", "command": {"value": "false"}, "gracePeriodSeconds": 0});
    world.create(app("/a", 1, json!({"healthChecks": [check]}))).unwrap();
    world.settle();
    let (task, agent) =
        world.tasks.iter().map(|(id, task)| (id.clone(), task.agent.clone())).next().unwrap();
    let report = |world: &mut World, state, healthy, reason: Option<&str>| {
        let (reason, message) = (reason.map(str::to_owned), Some("exit code 1".to_owned()));
        let update = StatusUpdate { healthy, reason, message, ..update(&task, &agent, state) };
        world.send(Command::StatusUpdate(update));
    };
    report(&mut world, TaskState::Running, None, None);
    report(&mut world, TaskState::Running, Some(false), REPORT);
    assert_eq!(world.core.snapshot().apps[&id("/a")].last_failure, None, "it still runs");
    if is_requested {
        let selection = TaskSelection::One { app: id("/a"), task: task.clone() };
        world.kill(selection, AfterKill::Relaunch);
    }
    report(&mut world, TaskState::Killed, None, None);
    let failure = world.core.snapshot().apps[&id("/a")].last_failure.clone();
    failure.map(|failure| failure.message.clone())
}

#[test]
fn an_unhealthy_task_killed_by_its_agent_is_recorded_as_a_failure() {
    assert_eq!(
        failure_of_killed(false).as_deref(),
        Some("Task was killed since health check failed. Reason: exit code 1")
    );
    assert_eq!(failure_of_killed(true), None, "the kill was requested");
}

#[test]
fn a_general_check_result_is_shown_but_has_no_other_effect() {
    let mut world = world(1);
    world.holds_tasks = true;
    let checked =
        json!({"container": null, "networks": null, "cmd": "sleep 1", "check": {"http": {}}});
    world.create(app("/a", 1, checked)).unwrap();
    world.settle();
    let (task, agent) =
        world.tasks.iter().map(|(id, task)| (id.clone(), task.agent.clone())).next().unwrap();
    let report = |world: &mut World, state, check, reason: Option<&str>| {
        let reason = reason.map(str::to_owned);
        let update = StatusUpdate { check, reason, ..update(&task, &agent, state) };
        world.send(Command::StatusUpdate(update));
    };
    let shown = |world: &World| {
        let task = render::tasks_of(&world.core.snapshot(), &id("/a"))[0].clone();
        serde_json::to_value(task).unwrap().get("checkResult").cloned()
    };
    const REPORT: Option<&str> = Some("REASON_TASK_CHECK_STATUS_UPDATED");
    report(&mut world, TaskState::Running, None, None);
    assert_eq!(
        (shown(&world), world.deployments().len()),
        (None, 0),
        "the deployment does not wait for the check"
    );
    let events = world.events.len();
    report(&mut world, TaskState::Running, Some(CheckResult::Http { status: Some(503) }), REPORT);
    assert_eq!(shown(&world), Some(json!({"http": {"statusCode": 503}})));
    assert_eq!(world.events.len(), events + 1, "a status update is published");
    assert_eq!(healths(&world), [None]);
    // A reconciliation reply repeats the last check result, in case the original update was missed.
    const RECONCILED: Option<&str> = Some("REASON_RECONCILIATION");
    report(&mut world, TaskState::Running, Some(CheckResult::Http { status: None }), RECONCILED);
    assert_eq!(shown(&world), Some(json!({})), "the check got no response");
    report(&mut world, TaskState::Running, None, RECONCILED);
    assert_eq!(shown(&world), Some(json!({})));
    report(&mut world, TaskState::Failed, None, None);
    assert_eq!(shown(&world), None, "the run has ended");
}

fn ready_app(name: &str) -> Value {
    json!({"env": {"NAME": name},
        "container": {"type": "DOCKER", "docker": {"image": "nginx"},
            "portMappings": [{"containerPort": 80, "hostPort": 0, "name": "http-api"}]},
        "readinessChecks": [{"path": "/ready", "intervalSeconds": 5, "timeoutSeconds": 2, "preserveLastResponse": true}]})
}

#[test]
fn a_deployment_waits_for_readiness_and_shows_the_last_response() {
    let mut world = world(2);
    world.probe_result = Some(status(503));
    world.create(app("/a", 1, ready_app("one"))).unwrap();
    world.settle();
    world.advance(seconds(20));
    assert_eq!(world.deployments().len(), 1);
    let snapshot = world.core.snapshot();
    let shown = serde_json::to_value(render::deployments(&snapshot)).unwrap();
    let task = world.live_tasks()[0].to_string();
    assert_eq!(
        shown[0]["currentActions"][0]["readinessCheckResults"],
        json!([{"name": "readinessCheck", "taskId": task, "ready": false,
            "lastResponse": {"status": 503, "contentType": "text/plain", "body": "body"}}])
    );
    let embed = render::Embed::LIST.with("apps.readiness");
    let shown = render::app_with_status(&snapshot, &snapshot.apps[&id("/a")], embed);
    assert_eq!(shown.readiness_check_results.unwrap().len(), 1);
    world.probe_result = Some(status(200));
    world.advance(seconds(5));
    assert_eq!(world.deployments().len(), 0);
    world.probe_result = None;
    world.advance(seconds(60));
    assert!(world.probes.is_empty(), "a ready instance is not probed again");
    let snapshot = world.core.snapshot();
    let shown = render::app_with_status(&snapshot, &snapshot.apps[&id("/a")], embed);
    assert_eq!(shown.readiness_check_results, None, "only while deploying");
}

#[test]
fn an_upgrade_keeps_waiting_for_readiness_after_a_failover() {
    let mut world = world(2);
    world.probe_result = Some(status(200));
    world.create(app("/a", 1, ready_app("one"))).unwrap();
    world.settle();
    world.advance(seconds(5));
    let old = world.live_tasks()[0].clone();
    world.probe_result = Some(Outcome::Failed("connection refused".to_owned()));
    world.put(app("/a", 1, ready_app("two"))).unwrap();
    world.settle();
    world.advance(seconds(20));
    world.restart();
    world.advance(seconds(20));
    assert_eq!((world.live_tasks().len(), world.deployments().len()), (2, 1));
    assert!(world.live_tasks().contains(&old));
    world.probe_result = Some(status(200));
    world.advance(seconds(10));
    assert_eq!((world.live_tasks().len(), world.deployments().len()), (1, 0));
    assert!(!world.live_tasks().contains(&old));
}
