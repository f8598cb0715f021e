//! Tests that the leader can crash at any point and the next leader continues its work.

use std::time::Duration;

use model::{AppId, TaskState};
use serde_json::json;

use super::world::{World, app, id, world};
use crate::command::{AfterKill, AppChange, TaskSelection};
use crate::effect::{Call, Reply};
use crate::instance::Condition;
use crate::run_spec::RunSpec;
use crate::{Command, Snapshot};

/// The scenario: create, scale up, upgrade and scale down an app; add and delete a second app; change two apps at once.
fn scenario(world: &mut World) {
    let unique = |label: &str| json!({"constraints": [["hostname", "UNIQUE"]], "labels": {"a": label}, "instances": 2});
    let put = |spec: RunSpec| AppChange::Put { spec: Box::new(spec), based_on: None };
    let steps = [
        vec![AppChange::Create(app("/nginx", 1, json!({"labels": {"a": "a"}})))],
        vec![AppChange::Create(app("/extra", 2, json!({})))],
        vec![AppChange::Scale { app: id("/extra"), instances: 3 }],
        vec![put(app("/nginx", 2, unique("b"))), put(app("/extra", 1, json!({"cpus": 0.2})))],
        vec![AppChange::Delete(id("/extra")), AppChange::Restart(id("/nginx"))],
        vec![AppChange::Scale { app: id("/nginx"), instances: 1 }],
    ];
    for changes in steps {
        let before = world.core.snapshot();
        if world.try_change(changes.clone(), true).is_none() {
            assert_all_or_nothing(world, &before, &changes);
            // A client that got no reply does not know what happened, so it sends the request again.
            drop(world.try_change(changes, true));
        }
        world.advance(Duration::from_secs(1));
        world.advance(Duration::from_secs(30));
    }
}

/// Asserts that an unanswered change was applied either to all of its apps or to none.
fn assert_all_or_nothing(world: &World, before: &Snapshot, changes: &[AppChange]) {
    let after = world.core.snapshot();
    let version =
        |snapshot: &Snapshot, app: &AppId| snapshot.apps.get(app).map(|app| app.definition.version);
    let changed: Vec<bool> = changes
        .iter()
        .map(|change| version(before, change.app()) != version(&after, change.app()))
        .collect();
    assert!(
        changed.iter().all(|it| *it == changed[0]),
        "the change was applied to some apps only: {changed:?}"
    );
    let is_deploying = changes.iter().all(|change| after.locks.contains_key(change.app()));
    assert!(!changed[0] || is_deploying, "a change without its deployment");
}

fn assert_converged(world: &mut World, context: &str) {
    assert_eq!(world.conditions("/nginx"), [Condition::Running], "{context}");
    assert_eq!(world.live_tasks().len(), 1, "{context}");
    assert!(world.deployments().is_empty(), "{context}");
    assert!(world.instances("/extra").is_empty(), "{context}");
    let definition = world.core.snapshot().apps[&id("/nginx")].definition.clone();
    assert_eq!(definition.spec.labels()["a"], "b", "{context}");
    world.crashes_after = None;
    world.expire_changes();
    assert!(!world.records.keys().any(|path| path.contains("extra")), "{context}");
    let instances = world.records.keys().filter(|path| path.contains("/instances/")).count();
    assert_eq!(instances, 1, "{context}");
}

/// Runs the scenario repeatedly, crashing after a different effect each time. This covers a crash between any two
/// durable writes, and between any two calls.
#[test]
fn a_crash_after_any_effect_converges_to_one_task_per_instance() {
    let mut uninterrupted = world(3);
    scenario(&mut uninterrupted);
    let effects = uninterrupted.performed;
    assert_converged(&mut uninterrupted, "without a crash");
    assert!(effects > 200, "the scenario has only {effects} effects");
    for last in 3..=effects {
        let mut world = world(3);
        world.crashes_after = Some(last);
        scenario(&mut world);
        assert_eq!(world.crashes, usize::from(last < effects), "at {last}");
        assert_converged(&mut world, &format!("crash after effect {last}"));
    }
}

#[test]
fn a_recovered_core_has_the_same_state_as_the_old_one() {
    let mut world = world(2);
    world.create(app("/web/nginx", 2, json!({}))).unwrap();
    world.settle();
    world.advance(Duration::from_secs(1)); // Flushes the deferred writes.
    let before = world.core.snapshot();
    world.restart();
    let after = world.core.snapshot();
    assert_eq!(after.framework, before.framework);
    assert_eq!(after.root_version, before.root_version);
    assert_eq!(after.versions, before.versions);
    assert_eq!(after.instances, before.instances);
    let counts = |snapshot: &Snapshot| snapshot.apps[&id("/web/nginx")].counts;
    assert_eq!(counts(&after), counts(&before));
    world.take_events();
    world.reconcile();
    assert!(world.take_events().is_empty(), "nothing has changed");
}

#[test]
fn a_task_that_was_accepted_and_never_launched_is_launched_again() {
    let mut world = world(1);
    world.create(app("/nginx", 1, json!({}))).unwrap();
    world.crashes_after = Some(world.performed + 1);
    world.settle();
    world.advance(Duration::from_secs(2));
    let launched: Vec<_> = world.tasks.keys().map(ToString::to_string).collect();
    assert_eq!((world.crashes, launched.len()), (1, 1), "{launched:?}");
    let instance = world.instances("/nginx")[0].clone();
    assert_eq!((instance.condition, instance.incarnation), (Condition::Running, 2));
}

#[test]
fn in_flight_kills_are_sent_again_after_a_crash() {
    for count in 1..12 {
        let mut world = world(1);
        world.create(app("/nginx", 2, json!({}))).unwrap();
        world.settle();
        world.advance(Duration::from_secs(1));
        let scale = vec![AppChange::Scale { app: id("/nginx"), instances: 1 }];
        world.crashes_after = Some(world.performed + count);
        if world.try_change(scale.clone(), false).is_none() {
            world.settle();
            drop(world.try_change(scale, false));
        }
        world.settle();
        assert_eq!((world.live_tasks().len(), world.deployments().len()), (1, 0), "{count}");
    }
}

#[test]
fn a_kill_confirmed_to_the_client_survives_a_crash() {
    let mut world = world(1);
    world.create(app("/nginx", 2, json!({}))).unwrap();
    world.settle();
    world.advance(Duration::from_secs(1));
    let chosen = world.live_tasks()[0].clone();
    let named = TaskSelection::Named(vec![chosen.clone()]);
    world.send(Command::Disconnected);
    let reply = world.kill(named, AfterKill::Relaunch);
    assert!(matches!(reply, Reply::Killing { .. }));
    world.restart();
    world.advance(Duration::from_secs(2));
    assert!(!world.live_tasks().contains(&chosen));
    assert_eq!(world.conditions("/nginx"), [Condition::Running; 2]);
    let killed = |call: &&Call| matches!(call, Call::Kill { .. });
    assert_eq!(world.calls.iter().filter(killed).count(), 1, "the kill is sent once");
}

#[test]
fn a_task_that_started_while_there_was_no_leader_does_not_time_out() {
    let mut world = world(1);
    world.holds_tasks = true;
    world.create(app("/nginx", 1, json!({}))).unwrap();
    world.settle();
    let task = world.live_tasks().pop().unwrap();
    world.advance(Duration::from_secs(1));
    // The task comes up, but its status update is not delivered; much later another process becomes the leader.
    world.set_state(&task, TaskState::Running);
    world.now = world.now + Duration::from_secs(3_600);
    world.restart();
    world.advance(Duration::from_secs(60));
    assert_eq!(world.live_tasks(), [task]);
    assert_eq!(world.conditions("/nginx"), [Condition::Running]);
}

#[test]
fn an_agent_that_returned_while_there_was_no_leader_keeps_its_task() {
    let mut world = world(1);
    let strategy =
        json!({"unreachableStrategy": {"inactiveAfterSeconds": 60, "expungeAfterSeconds": 120}});
    world.create(app("/nginx", 1, strategy)).unwrap();
    world.settle();
    let task = world.live_tasks();
    world.lose_agent("S0");
    world.advance(Duration::from_secs(30));
    world.now = world.now + Duration::from_secs(3_600);
    world.set_reachable("S0", true);
    world.restart();
    world.advance(Duration::from_secs(60));
    assert_eq!(world.live_tasks(), task);
    assert_eq!(world.conditions("/nginx"), [Condition::Running]);
    // If the agent is still unreachable, the instance expires when the first reconciliation reply arrives.
    world.lose_agent("S0");
    world.advance(Duration::from_secs(30));
    world.now = world.now + Duration::from_secs(3_600);
    world.restart();
    world.settle();
    assert_eq!(world.conditions("/nginx"), [Condition::Scheduled]);
}

#[test]
fn unanswered_reconcile_requests_are_retried_with_back_off() {
    let reconciles_after = |world: &mut World, millis: u64| {
        world.calls.clear();
        world.now = world.now + Duration::from_millis(millis);
        world.send(Command::Tick);
        let is_explicit = |call: &Call| matches!(call, Call::Reconcile(tasks) if !tasks.is_empty());
        world.calls.iter().filter(|call| is_explicit(call)).count()
    };
    let mut world = world(1);
    world.create(app("/nginx", 1, json!({}))).unwrap();
    world.settle();
    world.advance(Duration::from_secs(1));
    world.restart();
    assert_eq!(
        [500, 500, 500, 2_000].map(|millis| reconciles_after(&mut world, millis)),
        [1, 0, 1, 1]
    );
    world.reconcile();
    assert_eq!(reconciles_after(&mut world, 4_000), 0);
}

#[test]
fn a_recovery_error_names_the_damaged_record() {
    let mut world = world(1);
    world.create(app("/nginx", 1, json!({}))).unwrap();
    let path = world.records.keys().find(|path| path.contains("/versions/")).unwrap().clone();
    world.records.insert(path.clone(), bytes::Bytes::from_static(&[9, 9]));
    let start = crate::Start {
        generation: 0,
        settings: crate::Settings::default(),
        seed: 1,
        now: world.now,
        wall: model::Timestamp::from_millis(0),
    };
    let stored = world.records.iter().map(|(path, value)| (path.as_str(), value));
    let error = crate::Marathon::recover(start, stored).unwrap_err();
    assert_eq!(error.path, path);
}
