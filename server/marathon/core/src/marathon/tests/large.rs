//! Tests of changes that affect many apps: record sizes stay bounded, and the change resumes after a restart just as a
//! small one does.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use model::TaskState;
use serde_json::json;

use super::world::{World, app, id, world, world_of, world_with};
use crate::command::{AfterKill, AppChange, TaskSelection};
use crate::effect::{Refusal, Reply};
use crate::records::Path;

/// The stored deployment records, by path.
fn deployment_records(world: &World) -> BTreeMap<String, Bytes> {
    let records =
        world.records.iter().filter(|(path, _)| path.starts_with("/marathon/deployments/"));
    records.map(|(path, value)| (path.clone(), value.clone())).collect()
}

#[test]
fn a_change_of_10_000_apps_uses_small_records_and_resumes_after_a_restart() {
    let mut world =
        world_with(&["cpus:4;mem:1024;ports:[31000-31009]"], crate::Settings::default());
    let base = AppChange::Create(app("/base", 1, json!({})));
    let many = (0..10_000).map(|n| {
        let more = json!({"dependencies": ["/base"]});
        AppChange::Create(app(&format!("/many/app-{n:05}"), u32::from(n < 5), more))
    });
    let deploying = world.change([base].into_iter().chain(many).collect(), false).unwrap();
    assert_eq!(deploying.apps.len(), 10_001);
    for (path, value) in &world.records {
        // Large records are stored in parts. Allow a larger size for the parts of a change record, because each of them
        // holds up to 256 apps. In this test, each part of a deployment record holds only one app.
        let limit = if path.contains("/changes/") { 256 * 42 } else { 1_000 };
        assert!(value.len() < limit, "{path} has {} bytes", value.len());
    }
    assert_eq!(deployment_records(&world).len(), 1 + 10_001);

    world.restart();
    assert_eq!(world.core.snapshot().locks.len(), 10_001);
    let plan = world.deployments()[0].plan.clone();
    let actions: Vec<usize> = plan.steps.iter().map(|step| step.actions.len()).collect();
    assert_eq!(actions, [10_001, 1, 10_000]);
    world.settle();
    world.advance(Duration::from_secs(1));
    assert_eq!(world.live_tasks().len(), 6);
    assert!(world.deployments().is_empty() && deployment_records(&world).is_empty());
    assert_eq!(world.recovered().unwrap().snapshot().apps.len(), 10_001);
}

#[test]
fn a_step_writes_only_the_head_record_and_finishing_deletes_all_parts() {
    let mut world = world(1);
    world.holds_tasks = true;
    let changes = vec![
        AppChange::Create(app("/a", 1, json!({}))),
        AppChange::Create(app("/b", 1, json!({"dependencies": ["/a"]}))),
    ];
    world.change(changes, false).unwrap();
    let stored = deployment_records(&world);
    assert_eq!(stored.len(), 3, "a head and a part for each app: {stored:?}");
    world.settle();
    world.written.clear();
    start_all_tasks(&mut world);
    world.written.retain(|path| path.starts_with("/marathon/deployments/"));
    assert_eq!(world.written, [stored.keys().next().unwrap().as_str()]);
    world.advance(Duration::from_secs(1));
    start_all_tasks(&mut world);
    assert!(deployment_records(&world).is_empty(), "{:?}", deployment_records(&world));
}

/// Moves every live task to TASK_RUNNING.
fn start_all_tasks(world: &mut World) {
    for task in world.live_tasks() {
        world.set_state(&task, TaskState::Running);
    }
    world.settle();
}

#[test]
fn a_missing_part_fails_recovery_and_an_orphaned_part_is_deleted() {
    let mut world = world(0);
    let changes = vec![
        AppChange::Create(app("/a", 1, json!({}))),
        AppChange::Create(app("/b", 1, json!({}))),
    ];
    let deploying = world.change(changes, false).unwrap();
    let part = Path::DeploymentPart(deploying.id, 1).to_string();
    let value = world.records.remove(&part).unwrap();
    let error = world.recovered().unwrap_err();
    assert_eq!(
        error.to_string(),
        format!(
            "record `{part}` cannot be read: it is missing, although its deployment refers to it"
        )
    );
    world.records.insert(part, value.clone());
    world.records.insert("/marathon/deployments/never-decided/0".to_owned(), value);
    world.restart();
    assert_eq!(deployment_records(&world).len(), 3);
    assert!(!deployment_records(&world).keys().any(|path| path.contains("never-decided")));
}

#[test]
fn stopping_many_instances_spans_commands_and_resumes_after_a_restart() {
    let mut world = world_of(&["cpus:40;mem:10240;disk:1000;ports:[31000-31099]"]);
    world.create(app("/a", 20, json!({}))).unwrap();
    world.advance(Duration::from_secs(2));
    assert_eq!(world.live_tasks().len(), 20);
    world.loses_kills = true;
    world.written.clear();
    world.change(vec![AppChange::Delete(id("/a"))], false).unwrap();
    let instance_writes = |world: &World| {
        world.written.iter().filter(|path| path.starts_with("/marathon/instances/")).count()
    };
    assert_eq!(instance_writes(&world), 3, "{:?}", world.written);
    world.restart();
    assert!(instance_writes(&world) > 3, "{:?}", world.written);
    world.loses_kills = false;
    world.advance(Duration::from_secs(31));
    assert!(world.live_tasks().is_empty() && world.deployments().is_empty());
    assert!(!world.records.keys().any(|path| path.starts_with("/marathon/instances/")));
}

#[test]
fn a_request_with_too_many_kills_is_refused_and_changes_nothing() {
    let mut world = world(1);
    world.create(app("/a", 9, json!({}))).unwrap();
    world.advance(Duration::from_secs(2));
    for after in [AfterKill::Relaunch, AfterKill::Wipe, AfterKill::Scale] {
        world.written.clear();
        let all = TaskSelection::OfApp { app: id("/a"), host: None };
        let Reply::Refused(refusal) = world.kill(all, after) else { panic!("{after:?}") };
        assert_eq!(refusal, Refusal::TooManyKills { count: 9, limit: 8 });
        assert!(world.written.is_empty() && world.live_tasks().len() == 9);
    }
}
