//! Tests of the change history and of rolling back to an earlier change.

use super::operator::{apps, cluster, deploying, groups, marked};
use super::world::id;
use crate::Command;
use crate::change::{Kind, Moment, Outcome, Transition};
use crate::command::{AppChange, Caller, ChangeApps, GroupChange};
use crate::effect::{Deploying, Refusal};

fn before(change: &Deploying) -> GroupChange {
    GroupChange::Rollback(Moment::Before(change.version))
}

fn after(change: &Deploying) -> GroupChange {
    GroupChange::Rollback(Moment::After(change.version))
}

#[test]
fn a_change_records_who_changed_what_and_how_long_it_took() {
    let mut world = cluster();
    let first = world.deploy(marked("/a", 1, 'a')).version;
    world.holds_tasks = true;
    let caller = Some(Caller {
        ip: "10.0.0.9".to_owned(),
        uri: "/v2/apps/a/restart".to_owned(),
        user: None,
    });
    let changes = vec![AppChange::Restart(id("/a"))];
    let reply = world.send_request(|request| {
        Command::ChangeApps(ChangeApps { request, changes, force: false, caller: caller.clone() })
    });
    let restart = deploying(reply.unwrap()).unwrap();
    world.wait(7);
    assert_eq!(world.outcome(&restart), None);
    world.release();
    world.restart();
    let change = &world.core.state.changes[&restart.version];
    assert_eq!((&change.caller, &change.deployment), (&caller, &restart.id));
    assert_eq!(
        change.apps[&id("/a")],
        Transition { before: Some(first), after: Some(restart.version) }
    );
    assert_eq!(change.end.as_ref().unwrap().at.as_millis() - change.version.as_millis(), 7_000);
    assert_eq!(world.outcome(&restart), Some(Outcome::Succeeded));
    assert_eq!(world.kinds(), [Kind::Create, Kind::Restart]);
}

#[test]
fn a_change_records_whether_it_was_stopped_rolled_back_or_superseded() {
    let mut world = cluster();
    world.holds_tasks = true;
    let changes = ["/a", "/b", "/c"].map(|app| world.deploy(marked(app, 1, 'a')));
    world.cancel(&changes[0], true);
    world.cancel(&changes[1], false);
    world.change(vec![AppChange::Delete(id("/c"))], true).unwrap();
    assert_eq!(
        changes.map(|it| world.outcome(&it).unwrap()),
        [Outcome::Stopped, Outcome::RolledBack, Outcome::Superseded]
    );
    assert_eq!(world.kinds()[3..], [Kind::Rollback, Kind::Delete]);
    assert_eq!(world.take_events().iter().filter(|it| *it == "deployment_step_failure").count(), 3);
}

#[test]
fn the_newest_50_changes_are_kept_and_scaling_changes_count_separately() {
    let mut world = cluster();
    let [expired, oldest] = ['a', 'b'].map(|mark| world.deploy(marked("/a", 1, mark)));
    for mark in "cd".chars().cycle().take(49) {
        world.deploy(marked("/a", 0, mark));
    }
    for round in 1..=60 {
        world.deploy(marked("/a", round % 2, 'c'));
    }
    assert_eq!(world.kinds(), [[Kind::Update; 50], [Kind::Scale; 50]].concat());
    assert_eq!(world.group("/a", after(&expired)), Err(Refusal::ChangeUnknown(expired.version)));
    world.group("/a", before(&oldest)).unwrap();
    assert_eq!(world.marks("/a"), "a");
}

#[test]
fn a_rollback_can_target_an_app_a_group_or_the_root() {
    let mut world = cluster();
    let names = ["/g/a", "/g/b", "/c"];
    let [.., last] = names.map(|app| world.deploy(marked(app, 1, 'a')));
    for app in names.into_iter().chain(["/later/d"]) {
        world.deploy(marked(app, 1, 'b'));
    }
    for (scope, expected) in [("/g/a", "abb"), ("/g", "aab"), ("/", "aaa")] {
        let launched = world.tasks.len();
        world.group(scope, after(&last)).unwrap();
        assert_eq!(names.map(|app| world.marks(app)).concat(), expected);
        assert_eq!(world.tasks.len(), launched + 1, "restored apps are not restarted again");
    }
    assert_eq!(world.listing(), ["/g/", "/c", "/g/a", "/g/b"]);
}

#[test]
fn restoring_a_deleted_group_takes_no_service_port_from_another_app() {
    let mut world = cluster();
    world.deploy_group("/g", apps([marked("/g/a", 1, 'a'), marked("/g/b", 1, 'a')]));
    let deletion = world.group("/g", GroupChange::Delete).unwrap();
    world.deploy(marked("/other", 1, 'a'));
    world.restart();
    let restored = world.group("/g", before(&deletion)).unwrap();
    let ports: Vec<_> = restored.apps.iter().flat_map(|app| app.spec.service_ports()).collect();
    assert_eq!((ports, world.live_tasks().len()), (vec![10_002, 10_001], 3));
}

#[test]
fn a_cancelled_deletion_takes_no_service_port_from_another_app() {
    let mut world = cluster();
    world.deploy(marked("/g/a", 1, 'a'));
    world.loses_kills = true;
    let deletion = world.group("/g", GroupChange::Delete).unwrap();
    let other = world.deploy(marked("/other", 1, 'a'));
    let restored = deploying(world.cancel(&deletion, false)).unwrap();
    assert_ne!(restored.apps[0].spec.service_ports(), other.apps[0].spec.service_ports());
}

#[test]
fn a_rollback_turns_an_app_into_the_group_that_it_replaced_and_back() {
    let mut world = cluster();
    world.deploy(marked("/x/a", 1, 'a'));
    let mut update = groups([]);
    update.apps = Some(vec![marked("/x", 1, 'a')]);
    let swap = world.deploy_group("/", update);
    world.group("/x", before(&swap)).unwrap();
    assert_eq!(world.listing(), ["/x/", "/x/a"]);
    world.group("/x", after(&swap)).unwrap();
    assert_eq!(world.listing(), ["/x"]);
}

#[test]
fn cancelling_a_creation_removes_its_groups_unless_they_are_in_use() {
    let mut world = cluster();
    world.holds_tasks = true;
    let creation = world.deploy(marked("/g/h/a", 1, 'a'));
    world.deploy(marked("/g/b", 0, 'a'));
    world.cancel(&creation, false);
    assert_eq!(world.listing(), ["/g/", "/g/b"]);
}

#[test]
fn a_recreated_app_does_not_inherit_the_versions_of_the_deleted_one() {
    let mut world = cluster();
    world.deploy(marked("/a", 1, 'a'));
    world.change(vec![AppChange::Delete(id("/a"))], false).unwrap();
    world.wait(1);
    let created = world.deploy(marked("/a", 1, 'b')).version;
    for _ in 0..2 {
        let shown: Vec<_> = world.core.state.own_versions(&id("/a")).map(|it| it.version).collect();
        assert_eq!(shown, [created]);
        world.expire_changes();
        world.restart();
    }
}
