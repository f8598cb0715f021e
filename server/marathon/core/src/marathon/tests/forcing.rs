//! Tests of changes that conflict with a running deployment: refusal, forcing, rollback, and crashes along the way.

use std::time::Duration;

use serde_json::{Value, json};

use super::operator::{apps, canary, cluster, marked};
use super::world::{World, app, id, world_of};
use crate::Command;
use crate::command::{AppChange, Control};
use crate::effect::{Deploying, Refusal, Reply};
use crate::identity::DeploymentId;
use crate::instance::Condition;
use crate::snapshot::Rollback;

fn put(more: Value) -> AppChange {
    AppChange::Put { spec: Box::new(app("/nginx", 1, more)), based_on: None }
}

/// Sets up an upgrade that waits forever. The only agent has a single port, which the old instance holds, so the new
/// instance cannot start.
fn stuck_upgrade() -> (World, Deploying) {
    let mut world = world_of(&["cpus:1;mem:64;ports:[31000-31000]"]);
    world.create(app("/nginx", 1, json!({"env": {"A": "old"}}))).unwrap();
    world.advance(Duration::from_secs(1));
    let upgrade = world.change(vec![put(json!({"env": {"A": "stuck"}}))], false).unwrap();
    world.advance(Duration::from_secs(1));
    assert_eq!(world.conditions("/nginx").len(), 2);
    (world, upgrade)
}

fn env(world: &World) -> String {
    world.core.snapshot().apps[&id("/nginx")].definition.spec.workload().env["A"].clone()
}

/// Runs `act` on a stuck upgrade several times. In each run, Marathon crashes one effect later than in the previous
/// run. The last run is the first one that finishes without a crash.
fn with_crash_at_each_effect(act: impl Fn(&mut World, &Deploying), verify: impl Fn(&World, &str)) {
    for count in 0.. {
        let (mut world, upgrade) = stuck_upgrade();
        let crashes = world.crashes;
        world.crashes_after = Some(world.performed + count);
        act(&mut world, &upgrade);
        world.advance(Duration::from_secs(1));
        world.advance(Duration::from_secs(30));
        verify(&world, &format!("crash after {count} effects"));
        assert!(world.deployments().len() == world.core.snapshot().locks.len());
        if world.crashes == crashes {
            assert!(count > 10, "only {count} effects were tested");
            return;
        }
    }
}

#[test]
fn changes_to_a_locked_app_are_refused_with_the_deployment_id() {
    let (mut world, upgrade) = stuck_upgrade();
    for change in [
        put(json!({"env": {"A": "new"}})),
        AppChange::Scale { app: id("/nginx"), instances: 3 },
        AppChange::Restart(id("/nginx")),
        AppChange::Delete(id("/nginx")),
    ] {
        let refused = world.change(vec![change], false);
        assert_eq!(refused, Err(Refusal::Locked(vec![upgrade.id.clone()])));
    }
    assert_eq!(env(&world), "stuck");
    // Other apps can still be changed.
    world.create(app("/other", 0, json!({}))).unwrap();
}

#[test]
fn a_forced_change_takes_over_despite_a_crash_at_any_point() {
    let recreate = || {
        put(json!({"env": {"A": "forced"},
            "upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0}}))
    };
    let act = |world: &mut World, _: &Deploying| {
        if world.try_change(vec![recreate()], true).is_none() {
            drop(world.try_change(vec![recreate()], true));
        }
    };
    with_crash_at_each_effect(act, |world, context| {
        assert_eq!(env(world), "forced", "{context}");
        assert_eq!(world.conditions("/nginx"), [Condition::Running], "{context}");
        assert!(world.deployments().is_empty(), "{context}");
        assert_eq!(world.live_tasks().len(), 1, "{context}");
    });
}

fn cancel(world: &mut World, upgrade: &Deploying, force: bool) -> Option<Reply> {
    let deployment = upgrade.id.clone();
    world.send_request(|request| Command::CancelDeployment {
        request,
        deployment,
        force,
        caller: None,
    })
}

#[test]
fn a_rollback_restores_the_old_definition_despite_a_crash_at_any_point() {
    let act = |world: &mut World, upgrade: &Deploying| {
        if cancel(world, upgrade, false).is_none() {
            // The process crashed before it replied, so retry. The rollback is atomic: the retry either starts the
            // rollback, or finds that the first attempt has already removed the deployment.
            let again = cancel(world, upgrade, false);
            let unknown = Reply::Refused(Refusal::DeploymentUnknown(upgrade.id.clone()));
            assert!(matches!(again, Some(Reply::Deploying(_))) || again == Some(unknown));
        }
    };
    with_crash_at_each_effect(act, |world, context| {
        assert_eq!(env(world), "old", "{context}");
        // The original instance, which holds the only port, was never replaced and is still running.
        let instances = world.instances("/nginx");
        assert_eq!(instances.len(), 1, "{context}");
        assert_eq!((instances[0].condition, instances[0].incarnation), (Condition::Running, 1));
        assert_eq!(
            world.live_tasks(),
            [instances[0].run.as_ref().unwrap().lead().clone()],
            "{context}"
        );
        assert!(world.deployments().is_empty(), "{context}");
        assert_eq!(world.tasks.len(), 1, "no other task was launched: {context}");
    });
}

#[test]
fn reverting_an_upgrade_manually_keeps_the_old_instances() {
    let (mut world, _) = stuck_upgrade();
    world.change(vec![put(json!({"env": {"A": "old"}}))], true).unwrap();
    world.advance(Duration::from_secs(1));
    assert!(world.deployments().is_empty());
    assert_eq!(world.tasks.len(), 1);
    // After the revert, the original instance counts as running the current version. Check that the next change
    // replaces that instance as usual.
    let recreate = json!({"env": {"A": "new"},
        "upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0}});
    world.change(vec![put(recreate)], false).unwrap();
    world.advance(Duration::from_secs(1));
    assert_eq!((world.tasks.len(), world.live_tasks().len()), (2, 1));
}

#[test]
fn a_restart_also_replaces_instances_launched_before_the_app_was_scaled() {
    let mut world = world_of(&["cpus:4;mem:1024;ports:[31000-31009]"]);
    world.create(app("/nginx", 1, json!({}))).unwrap();
    world.advance(Duration::from_secs(1));
    world.scale("/nginx", 2).unwrap();
    world.advance(Duration::from_secs(1));
    world.change(vec![AppChange::Restart(id("/nginx"))], false).unwrap();
    world.advance(Duration::from_secs(5));
    assert_eq!((world.tasks.len(), world.live_tasks().len()), (4, 2));
}

#[test]
fn a_rollback_can_be_previewed() {
    let (mut world, upgrade) = stuck_upgrade();
    let created = world.create(app("/new", 1, json!({}))).unwrap();
    let snapshot = world.core.snapshot();
    let restored = Rollback { restored: vec![id("/nginx")], deleted: Vec::new() };
    assert_eq!(snapshot.rollback_of(&upgrade.id), Some(restored));
    let deleted = Rollback { restored: Vec::new(), deleted: vec![id("/new")] };
    assert_eq!(snapshot.rollback_of(&created.id), Some(deleted));
    assert_eq!(snapshot.rollback_of(&DeploymentId::new("nope")), None);
}

#[test]
fn a_stopped_deployment_leaves_things_as_they_are() {
    let act = |world: &mut World, upgrade: &Deploying| {
        if cancel(world, upgrade, true).is_none() {
            drop(cancel(world, upgrade, true));
        }
    };
    let (mut world, upgrade) = stuck_upgrade();
    act(&mut world, &upgrade);
    world.advance(Duration::from_secs(30));
    assert_eq!((env(&world).as_str(), world.live_tasks().len()), ("stuck", 1));
    assert!(world.deployments().is_empty() && world.core.snapshot().locks.is_empty());
}

#[test]
fn the_creation_and_the_deletion_of_an_app_can_be_rolled_back() {
    let mut world = world_of(&["cpus:1;mem:64;ports:[31000-31000]"]);
    let created = world.create(app("/new", 2, json!({}))).unwrap();
    world.advance(Duration::from_secs(1));
    assert_eq!(world.live_tasks().len(), 1, "there is no port for the second instance");
    assert!(matches!(cancel(&mut world, &created, false), Some(Reply::Deploying(_))));
    world.advance(Duration::from_secs(1));
    assert!(world.core.snapshot().apps.is_empty() && world.live_tasks().is_empty());
    world.expire_changes();
    assert!(!world.records.keys().any(|path| path.contains("new")), "no record of the app is left");

    world.create(app("/old", 1, json!({}))).unwrap();
    world.advance(Duration::from_secs(1));
    world.send(Command::Disconnected);
    let deleted = world.change(vec![AppChange::Delete(id("/old"))], true).unwrap();
    assert!(matches!(cancel(&mut world, &deleted, false), Some(Reply::Deploying(_))));
    world.subscribe();
    world.advance(Duration::from_secs(5));
    assert_eq!(world.conditions("/old"), [Condition::Running]);
    assert!(world.deployments().is_empty());
}

fn force_scale(world: &mut World, instances: u32) -> Deploying {
    world.change(vec![AppChange::Scale { app: id("/a"), instances }], true).unwrap()
}

#[test]
fn forced_scaling_finishes_the_upgrades_of_the_superseded_deployment() {
    let both = |mark| apps([marked("/a", 2, mark), marked("/b", 2, mark)]);
    let mut world = cluster();
    world.keep(1, 1);
    world.deploy_group("/", both('a'));
    world.holds_tasks = true;
    world.deploy_group("/", both('b'));
    force_scale(&mut world, 4);
    force_scale(&mut world, 3);
    world.restart();
    world.holds_tasks = false;
    world.release();
    assert_eq!([world.marks("/a"), world.marks("/b")], ["bbb", "bb"]);
    assert!(world.deployments().is_empty());
}

#[test]
fn forced_scaling_does_not_promote_a_canary() {
    let mut world = cluster();
    world.deploy(marked("/a", 4, 'a'));
    world.set_strategy("/a", canary(&[(0.5, None)]));
    world.deploy(marked("/a", 4, 'b'));
    let scaling = force_scale(&mut world, 6);
    world.wait(100);
    assert_eq!(world.marks("/a"), "aaabbb");
    world.control(&scaling.id, Control::Promote);
    world.wait(2);
    assert_eq!(world.marks("/a"), "bbbbbb");
}
