//! Tests that groups, change records and upgrade stages survive a failover, even if the new leader runs an older
//! release.

use model::TaskState;

use super::operator::{apps, canary, cluster, depending, groups, marked};
use super::world::{World, id};
use crate::change::{Kind, Moment, Outcome};
use crate::command::{AppChange, Control, GroupChange, GroupUpdate};

fn shop(mark: char) -> GroupUpdate {
    groups([
        ("/s/x", apps([marked("/s/x/db", 1, mark)])),
        ("/s/w", depending("/s/x", apps([marked("/s/w/site", 0, mark)]))),
    ])
}

/// Sends a change, and sends it again if it was lost in a crash. Checks that a lost change was not partially applied.
fn change_with_retry(world: &mut World, group: &str, change: &GroupChange) {
    let before = world.core.snapshot();
    if world.try_group(group, change.clone(), false).is_none()
        && world.core.state.root_version == before.root_version
    {
        assert_eq!(world.core.state.subtree(&id("/")), before.subtree(&id("/")));
        assert_eq!(world.core.state.changes, before.changes);
        world.try_group(group, change.clone(), false);
    }
    world.wait(3);
}

/// The scenario: groups are created, one canary fails, a second canary is paused and promoted, and then everything is
/// rolled back.
fn scenario(world: &mut World) {
    change_with_retry(world, "/s", &GroupChange::Create(shop('a')));
    let created = world.core.state.root_version;
    while world.set_strategy("/s/x/db", canary(&[(0.5, None)])).is_none() {}
    change_with_retry(world, "/empty", &GroupChange::Create(GroupUpdate::default()));

    change_with_retry(world, "/s", &GroupChange::Update(shop('b')));
    assert_eq!(world.marks("/s/x/db"), "ab");
    world.set_state(&world.tasks_of("/s/x/db", 'b')[0], TaskState::Failed);
    world.wait(3);
    assert_eq!(world.marks("/s/x/db"), "a");

    change_with_retry(world, "/s", &GroupChange::Update(shop('c')));
    let upgrade = world.deployments()[0].plan.id.clone();
    for control in [Control::Pause, Control::Resume, Control::Promote] {
        assert_eq!(world.marks("/s/x/db"), "ac");
        while world.control(&upgrade, control).is_none() {}
        world.wait(3);
    }
    assert_eq!(world.marks("/s/x/db"), "c");

    change_with_retry(world, "/", &GroupChange::Rollback(Moment::After(created)));
    assert_eq!((world.marks("/s/x/db").as_str(), world.live_tasks().len()), ("a", 1));
    assert_eq!(world.listing(), ["/s/", "/s/w/", "/s/x/", "/s/w/site", "/s/x/db"]);
    assert_eq!(
        world.kinds(),
        [Kind::Create, Kind::Create, Kind::Update, Kind::Rollback, Kind::Update, Kind::Rollback]
    );
    let outcomes: Vec<_> =
        world.core.state.changes.values().map(|it| it.end.clone().unwrap().outcome).collect();
    assert!(matches!(outcomes[2], Outcome::Failed(..)), "{outcomes:?}");
    assert_eq!(outcomes.iter().filter(|it| **it == Outcome::Succeeded).count(), 5, "{outcomes:?}");
}

#[test]
fn groups_canaries_and_rollbacks_survive_a_crash_after_any_effect() {
    for count in 0.. {
        println!("crash after {count} effects");
        let mut world = cluster();
        world.crashes_after = Some(world.performed + count);
        scenario(&mut world);
        world.crashes_after = None;
        world.assert_stored();
        world.assert_nothing_is_left_behind();
        if world.crashes == 0 {
            assert!(count > 200, "the scenario has only {count} effects");
            return;
        }
    }
}

/// Whether the first release ignored this record. The data of a cluster that it has led may have stale ones.
fn is_newer(path: &str) -> bool {
    let known = ["framework", "root", "apps", "instances", "deployments"];
    path.strip_prefix("/marathon/").is_some_and(|rest| !known.iter().any(|it| rest.starts_with(it)))
}

/// Runs `act` as if the leader were running that release.
fn under_an_older_leader(world: &mut World, act: impl FnOnce(&mut World)) {
    let mut hidden = world.records.clone();
    hidden.retain(|path, _| is_newer(path));
    world.records.retain(|path, _| !is_newer(path));
    world.keep(0, 10);
    world.restart();
    world.wait(2);
    act(world);
    world.records.retain(|path, _| !is_newer(path));
    world.records.extend(hidden);
    world.keep(50, 10);
    world.restart();
    world.wait(2);
    world.assert_stored();
}

fn with_canary() -> World {
    let mut world = cluster();
    world.deploy_group("/s", shop('a'));
    world.deploy_group("/empty/inner", GroupUpdate::default());
    world.set_strategy("/s/x/db", canary(&[(0.5, None)]));
    world
}

#[test]
fn an_older_leader_finishes_a_paused_canary_as_a_rolling_upgrade() {
    let mut world = with_canary();
    let upgrade = world.deploy_group("/s", shop('b'));
    world.control(&upgrade.id, Control::Pause);
    let tree = world.core.state.subtree(&id("/"));
    under_an_older_leader(&mut world, |_| {});
    assert_eq!(
        (world.marks("/s/x/db").as_str(), world.outcome(&upgrade)),
        ("b", Some(Outcome::Unknown))
    );
    assert_eq!(world.core.state.subtree(&id("/")), tree);
    world.group("/", GroupChange::Rollback(Moment::Before(upgrade.version))).unwrap();
    assert_eq!(world.marks("/s/x/db"), "a");
    world.assert_nothing_is_left_behind();
}

#[test]
fn a_stage_whose_step_an_older_leader_has_finished_is_forgotten() {
    let mut world = with_canary();
    let mut update = shop('b');
    let site = update.groups.as_mut().unwrap().get_mut(&id("/s/w")).unwrap();
    site.apps = Some(vec![marked("/s/w/site", 1, 'b')]);
    world.deploy_group("/s", update);
    world.holds_tasks = true;
    under_an_older_leader(&mut world, |_| {});
    let deployment = &world.deployments()[0];
    assert_eq!((deployment.current_step, deployment.staged.len()), (2, 0));
    assert!(!world.records.keys().any(|path| path.contains("/stages/")));
}

#[test]
fn changes_under_an_older_leader_clear_the_history_but_keep_the_groups() {
    let mut world = with_canary();
    under_an_older_leader(&mut world, |world| {
        world.change(vec![AppChange::Delete(id("/s/x/db"))], false).unwrap();
        world.deploy(marked("/empty", 1, 'a'));
        world.deploy(marked("/new/app", 1, 'a'));
    });
    assert_eq!(
        world.listing(),
        ["/new/", "/s/", "/s/w/", "/s/x/", "/empty", "/new/app", "/s/w/site"]
    );
    assert_eq!(world.core.state.tree.group(&id("/s/w")).unwrap().dependencies, [id("/s/x")].into());
    assert!(world.kinds().is_empty() && world.core.state.strategies.is_empty());
    world.assert_nothing_is_left_behind();
}

#[test]
fn the_history_is_dropped_if_an_older_leader_deleted_versions_it_needs() {
    let mut world = with_canary();
    world.group("/s/x", GroupChange::Delete).unwrap();
    under_an_older_leader(&mut world, |_| {});
    assert_eq!(world.kinds(), []);
    world.assert_nothing_is_left_behind();
}

#[test]
fn a_record_of_an_unknown_kind_stops_the_leader() {
    let mut world = with_canary();
    world.records.insert("/marathon/pods/a".to_owned(), vec![9].into());
    assert_eq!(world.recovered().unwrap_err().reason, "unknown type of record");
}

#[test]
fn a_field_that_is_unknown_is_skipped_in_every_record() {
    let mut world = with_canary();
    world.deploy_group("/s", shop('b'));
    for (path, value) in &mut world.records {
        // A strategy is stored in the type of the API, which refuses a misspelt member.
        if !path.starts_with("/marathon/strategies/") && !path.starts_with("/jobs/") {
            // The first byte counts the fields.
            *value = [&[value[0] + 1], &b"\xa3new\x92\x01\xa1x"[..], &value[1..]].concat().into();
        }
    }
    world.assert_stored();
}
