//! Groups: nesting, merging, dependencies, scaling and versions.

use model::{RequestId, TaskState, Timestamp};
use serde_json::json;

use super::operator::{apps, cluster, depending, groups, marked, marked_with};
use super::world::{World, id, world};
use crate::command::{AppChange, ChangeGroup, GroupChange, GroupUpdate};
use crate::effect::Refusal;
use crate::render::{self, GroupEmbed};
use crate::{Command, Effect};

/// A group tree in which the proxy depends on the site, and the site's group depends on the database's group.
fn shop(mark: char) -> GroupUpdate {
    let proxy =
        marked_with("/shop/web/proxy", 1, mark, json!({"dependencies": ["/shop/web/site"]}));
    groups([
        ("/shop/x", apps([marked("/shop/x/db", 1, mark)])),
        ("/shop/web", depending("/shop/x", apps([proxy, marked("/shop/web/site", 2, mark)]))),
    ])
}

fn marks(world: &World) -> [String; 3] {
    ["/shop/x/db", "/shop/web/site", "/shop/web/proxy"].map(|app| world.marks(app))
}

fn with_shop() -> World {
    let mut world = cluster();
    world.deploy_group("/shop", shop('a'));
    world
}

#[test]
fn nested_groups_start_in_dependency_order_within_one_deployment() {
    let mut world = cluster();
    world.holds_tasks = true;
    world.group("/shop", GroupChange::Create(shop('a'))).unwrap();
    for expected in [["a", "", ""], ["a", "aa", ""], ["a", "aa", "a"]] {
        assert_eq!(marks(&world), expected);
        assert_eq!(world.deployments().len(), 1);
        world.release();
    }
    assert!(world.deployments().is_empty());
}

#[test]
fn an_app_that_waits_for_its_dependency_is_relaunched_with_its_old_definition() {
    let mut world = with_shop();
    world.holds_tasks = true;
    world.deploy_group("/shop", shop('b'));
    world.holds_tasks = false;
    world.set_state(&world.tasks_of("/shop/web/site", 'a')[0], TaskState::Failed);
    world.wait(5);
    assert_eq!(marks(&world), ["ab", "aa", "a"]);
    world.release();
    assert_eq!(marks(&world), ["b", "bb", "b"]);
}

#[test]
fn a_group_update_replaces_the_given_fields_and_keeps_the_others() {
    let mut world = with_shop();
    let site = world.tasks_of("/shop/web/site", 'a');
    world.deploy_group("/shop/web", apps([marked("/shop/web/site", 2, 'a')]));
    world.deploy_group("/shop", apps([]));
    assert_eq!(marks(&world), ["a", "aa", ""]);
    world.deploy_group("/shop", groups([("/shop/web", GroupUpdate::default())]));
    assert_eq!(world.listing(), ["/shop/", "/shop/web/", "/shop/web/site"]);
    assert_eq!(
        world.core.state.tree.group(&id("/shop/web")).unwrap().dependencies,
        [id("/shop/x")].into()
    );
    assert_eq!(world.live_tasks(), site);
}

#[test]
fn sending_the_same_group_again_writes_nothing() {
    let mut world = with_shop();
    world.written.clear();
    world.deploy_group("/shop", shop('a'));
    assert_eq!(world.written, [""; 0]);
}

#[test]
fn empty_groups_stay_until_they_are_deleted() {
    let mut world = cluster();
    world.deploy(marked("/a/b/app", 1, 'a'));
    world.deploy_group("/a-b", GroupUpdate::default());
    world.change(vec![AppChange::Delete(id("/a/b/app"))], false).unwrap();
    world.expire_changes();
    world.restart();
    assert_eq!(world.listing(), ["/a/", "/a-b/", "/a/b/"]);
    let root = render::group(&world.core.state, &id("/"), GroupEmbed::ALL, &|_| ()).unwrap();
    let root = serde_json::to_value(root).unwrap();
    assert_eq!([&root["groups"][0]["groups"][0]["id"], &root["groups"][1]["id"]], ["/a/b", "/a-b"]);
    world.group("/a", GroupChange::Delete).unwrap();
    assert_eq!(world.listing(), ["/a-b/"]);
}

#[test]
fn scaling_a_group_rounds_up_and_restarts_nothing() {
    let mut world = with_shop();
    world.group("/shop/web", GroupChange::ScaleBy(1.5)).unwrap();
    assert_eq!(marks(&world), ["a", "aaa", "aa"]);
    assert_eq!(world.tasks.len(), 6);
    world.group("/", GroupChange::ScaleBy(0.0)).unwrap();
    assert!(world.live_tasks().is_empty());
}

#[test]
fn a_refused_change_writes_nothing_and_its_dry_run_is_refused_too() {
    let mut world = with_shop();
    let (empty, never) = (GroupUpdate::default, Timestamp::from_millis(5));
    world.written.clear();
    for (group, change, refusal) in [
        ("/shop", GroupChange::Create(empty()), Refusal::GroupCreated(id("/shop"))),
        ("/shop/x/db", GroupChange::Create(empty()), Refusal::AppExists(id("/shop/x/db"))),
        ("/shop/x/db", GroupChange::Update(empty()), Refusal::GroupIsApp(id("/shop/x/db"))),
        ("/shop/x/db/y", GroupChange::Update(empty()), Refusal::BelowApp(id("/shop/x/db/y"))),
        (
            "/",
            GroupChange::Update(apps([marked("/shop", 1, 'a')])),
            Refusal::GroupExists(id("/shop")),
        ),
        (
            "/shop/x",
            GroupChange::Update(depending("/shop/web", empty())),
            Refusal::CyclicDependencies(vec![id("/shop/x/db"), id("/shop/web/site")]),
        ),
        (
            "/shop/x",
            GroupChange::Update(depending("/shop", empty())),
            Refusal::CyclicDependencies(vec![id("/shop/x"), id("/shop")]),
        ),
        ("/shop/x", GroupChange::ScaleBy(1e30), Refusal::TooManyInstances(id("/shop/x/db"))),
        ("/none", GroupChange::Delete, Refusal::GroupUnknown(id("/none"))),
        ("/shop", GroupChange::Version(never), Refusal::GroupVersionUnknown(id("/shop"), never)),
    ] {
        assert_eq!(world.core.state.preview(&id(group), change.clone()), Err(refusal.clone()));
        assert_eq!(world.group(group, change), Err(refusal));
    }
    assert_eq!(world.written, [""; 0]);
}

#[test]
fn each_change_inside_a_group_creates_a_version_that_can_be_restored() {
    let mut world = with_shop();
    let first = world.core.state.root_version;
    world.deploy(marked("/other", 1, 'a'));
    let second = world.deploy(marked("/shop/x/db", 2, 'b')).version;
    assert_eq!(world.core.state.group_versions(&id("/shop")), [second, first]);
    assert_eq!(world.core.state.group_versions(&id("/shop/web")), [first]);
    world.group("/shop", GroupChange::Version(first)).unwrap();
    assert_eq!(marks(&world), ["a", "aa", "a"]);
    assert_eq!(world.marks("/other"), "a");
}

#[test]
fn the_writes_for_one_group_do_not_grow_with_the_cluster() {
    let put = |world: &mut World, group: usize, mark| {
        let update = apps((0..5).map(|app| marked(&format!("/g{group:03}/a{app}"), 0, mark)));
        let (id, change) = (id(&format!("/g{group:03}")), GroupChange::Update(update));
        let change = ChangeGroup { request: RequestId(1), id, change, force: false, caller: None };
        world.core.apply(world.now, Command::ChangeGroup(change))
    };
    let [small, large] = [3, 150].map(|count| {
        let mut world = world(0);
        world.keep(2, 10);
        for group in 0..count {
            put(&mut world, group, 'a');
        }
        let sizes = put(&mut world, 0, 'b').into_iter().filter_map(|effect| {
            let Effect::Persist(write) = effect else { return None };
            Some(write.path.len() + write.value.map_or(0, |value| value.len()))
        });
        sizes.collect::<Vec<_>>()
    });
    assert!(small.len() > 10, "{small:?}");
    assert_eq!(small, large);
}

#[test]
fn a_new_app_does_not_inherit_the_instances_of_a_deleted_one() {
    let mut world = cluster();
    world.deploy(marked("/g/a", 5, 'a')); // Too many instances to kill in one command.
    world.try_group("/g", GroupChange::Delete, false);
    world.try_group("/g", GroupChange::Create(apps([marked("/g/a", 2, 'b')])), true);
    world.wait(2);
    assert_eq!(world.marks("/g/a"), "bb");
}

#[test]
fn a_stored_app_that_is_nested_too_deeply_can_still_be_changed_and_restored() {
    use super::world::app;
    use crate::records::{put_pointer, put_root_version, put_version};
    let mut world = world(0);
    let (group, version) = ("/a".repeat(89), Timestamp::from_millis(1));
    let deep = |name: &str| app(&format!("{group}/{name}"), 0, json!({}));
    let stored = run_spec::VersionedRunSpec::new(deep("x"), version);
    for write in
        [put_version(&stored), put_pointer(stored.spec.id(), version), put_root_version(version)]
    {
        world.records.insert(write.path, write.value.unwrap());
    }
    world.restart();
    world.put(app(&format!("{group}/x"), 0, json!({"mem": 64}))).unwrap();
    let before = world.create(deep("y")).unwrap().version;
    assert_eq!(world.create(deep("b/z")), Err(Refusal::TooDeep(deep("b/z").id().clone())));
    world.group("/a", GroupChange::Delete).unwrap();
    world.group("/", GroupChange::Version(before)).unwrap();
    assert_eq!(world.core.snapshot().apps.len(), 2);
}
