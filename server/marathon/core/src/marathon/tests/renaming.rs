//! Changes that would leave data behind, and the renames that take it along.

use std::collections::BTreeSet;

use model::TaskState;
use serde_json::{Value, json};
use wire::volumes::{DataChoice, Protection, Reason};

use super::operator::apps;
use super::residents::with_volume;
use super::world::{World, app, id};
use crate::access::Scope;
use crate::change::Moment;
use crate::command::{AppChange, GroupChange, VolumeChange};
use crate::effect::{Refusal, VolumeRefusal};
use crate::project::Project;
use crate::run_spec::{RunSpec, keep_image_volumes};

/// Has the host path `source` at `/data`.
fn service(id: &str, source: &str) -> RunSpec {
    let mut mount = json!({"containerPath": "/data", "hostPath": source, "mode": "RW"});
    if source.starts_with("volume:") {
        mount["persistent"] = json!({"size": 10});
    }
    app(id, 1, json!({"container": {"docker": {"image": "db"}, "volumes": [mount]}}))
}

fn resident(id: &str) -> RunSpec {
    with_volume(id, 2, json!({"containerPath": "data", "persistent": {"size": 10}}), json!({}))
}

pub(super) fn up(specs: impl IntoIterator<Item = RunSpec>) -> GroupChange {
    GroupChange::Up(Box::new(Project { group: apps(specs), ..Project::default() }))
}

impl World {
    pub(super) fn with_project(specs: impl IntoIterator<Item = RunSpec>) -> Self {
        let mut world = Self::with_disks();
        world.group("/shop", up(specs)).unwrap();
        world.rest();
        world
    }

    /// The source and the transfer of all that `change` would leave behind.
    pub(super) fn left_by(&self, group: &str, change: &GroupChange) -> Value {
        let preview = self.core.state.preview(&id(group), change.clone()).unwrap();
        let all = self.core.state.left_behind_by(&preview);
        all.iter().map(|data| json!([data.rename.from.to_string(), data.transfer])).collect()
    }

    /// `change` as with `--keep-data`.
    pub(super) fn keeping(&self, group: &str, change: GroupChange) -> GroupChange {
        let preview = self.core.state.preview(&id(group), change.clone()).unwrap();
        let all = self.core.state.left_behind_by(&preview).into_iter();
        let renames =
            all.filter(|data| DataChoice::Keep.takes(data.transfer)).map(|data| data.rename);
        GroupChange::Renaming(Vec::from_iter(BTreeSet::from_iter(renames)), Box::new(change))
    }
}

#[test]
fn a_new_name_at_the_place_of_data_is_found_with_what_can_be_done_about_it() {
    let (db, backup) = (|name| service("/shop/db", name), |name| service("/shop/backup", name));
    for (before, after, wanted) in [
        (vec![db("volume:a")], vec![db("volume:b")], json!([["/shop/a", "on_request"]])),
        (
            vec![db("volume:a")],
            vec![service("/shop/pg", "volume:b")],
            json!([["/shop/a", "on_request"]]),
        ),
        (
            vec![db("volume:db.data")],
            vec![service("/shop/pg", "volume:pg.data")],
            json!([["/shop/db.data", "automatic"]]),
        ),
        (
            vec![db("volume:db.data")],
            vec![db("copy:db.data")],
            json!([["/shop/db.data", "automatic"]]),
        ),
        (
            vec![db("copy:db.data")],
            vec![service("/shop/pg", "copy:pg.data")],
            json!([["/shop/db.1~db.data", "automatic"]]),
        ),
        (vec![db("copy:a")], vec![db("copy:b")], json!([["/shop/db.1~a", "on_request"]])),
        (
            vec![db("volume:a"), backup("volume:a")],
            vec![db("volume:b"), backup("volume:a")],
            json!([["/shop/a", "still_mounted"]]),
        ),
        (
            vec![db("volume:a"), backup("volume:a")],
            vec![db("volume:b"), backup("volume:b")],
            json!([["/shop/a", "on_request"], ["/shop/a", "on_request"]]),
        ),
        (
            vec![db("volume:a"), backup("volume:a")],
            vec![db("volume:b"), backup("volume:c")],
            json!([["/shop/a", "ambiguous"], ["/shop/a", "ambiguous"]]),
        ),
        (
            vec![resident("/shop/db")],
            vec![resident("/shop/pg")],
            json!([["/shop/db", "on_request"]]),
        ),
        (vec![db("volume:a")], vec![service("/shop/pg", "volume:a")], json!([])),
        (vec![db("volume:a")], vec![db("volume:a"), backup("volume:b")], json!([])),
        (vec![db("volume:a")], vec![], json!([])),
    ] {
        let (mut world, after) = (World::with_project(before), up(after));
        assert_eq!(world.left_by("/shop", &after), wanted);
        world.group("/shop", GroupChange::Down { with_volumes: false }).unwrap();
        world.rest();
        // The persistent volumes of a removed app are kept volumes, which `ekiden volume give` brings back.
        if wanted[0][0] != "/shop/db" {
            assert_eq!(world.left_by("/shop", &after), wanted, "after `down`");
        }
    }
}

#[test]
fn a_service_returns_to_its_earlier_name_with_the_volume_that_it_has_kept() {
    let named = |id| up([service(id, "volume:a")]);
    let mut world = World::with_project([service("/shop/db", "volume:a")]);
    world.group("/shop", named("/shop/pg")).unwrap();
    world.rest();
    assert_eq!(world.left_by("/shop", &named("/shop/db")), json!([]));
}

#[test]
fn a_rollback_takes_back_the_choice_to_start_empty() {
    let (mut world, other) = (
        World::with_project([service("/shop/db", "volume:a")]),
        up([service("/shop/db", "volume:b")]),
    );
    let emptied = world.group("/shop", other.clone()).unwrap();
    world.rest();
    world.group("/shop", GroupChange::Rollback(Moment::Before(emptied.version))).unwrap();
    world.rest();
    assert_eq!(world.left_by("/shop", &other), json!([["/shop/a", "occupied"]]));
}

#[test]
fn a_service_that_left_a_running_project_earlier_gives_its_data_only_on_request() {
    let web = || service("/shop/web", "volume:site");
    let mut world = World::with_project([web(), service("/shop/db", "volume:db.data")]);
    world.group("/shop", up([web()])).unwrap();
    world.rest();
    let later = up([web(), service("/shop/pg", "volume:pg.data")]);
    assert_eq!(world.left_by("/shop", &later), json!([["/shop/db.data", "on_request"]]));
}

#[test]
fn masters_from_before_a_rename_go_on_with_the_data_and_know_its_later_name() {
    let mut world = World::with_project([service("/shop/db", "volume:a")]);
    let (data, backup, renamed) =
        (world.in_use(), world.records.clone(), up([service("/prod/db", "volume:a")]));
    world.group("/shop", GroupChange::Down { with_volumes: false }).unwrap();
    world.rest();
    world.group("/prod", world.keeping("/prod", renamed.clone())).unwrap();
    world.rest();
    let under_the_old_name = up([service("/shop/db", "volume:a")]);
    assert_eq!(world.left_by("/shop", &under_the_old_name), json!([["/prod/a", "still_mounted"]]));

    world.restore_masters(&backup);
    world.wait(120);
    assert_eq!((world.named("a").doubt(), world.in_use()), (None, data));
    assert_eq!(world.left_by("/prod", &renamed), json!([["/shop/a", "still_mounted"]]));
}

#[test]
fn masters_from_before_a_start_on_other_data_start_nothing_on_the_older_unless_it_was_returned_to()
{
    for successor in ["/shop/db", "/shop/pg"] {
        for returns in [false, true] {
            let mut world = World::with_project([service("/shop/db", "volume:a")]);
            let (older, backup) = (world.in_use(), world.records.clone());
            world.group("/shop", up([service(successor, "volume:b")])).unwrap();
            world.rest();
            if returns {
                world.group("/shop", up([service("/shop/db", "volume:a")])).unwrap();
                world.rest();
            }
            world.restore_masters(&backup);
            world.wait(120);
            if !returns {
                assert_eq!(world.named("a").doubt(), Some(wire::volumes::Doubt::Superseded));
                assert!(world.in_use() != older, "{successor}");
                world.asks("a", VolumeChange::Accept);
                world.wait(120);
            }
            assert_eq!((world.named("a").doubt(), world.in_use()), (None, older), "{successor}");
        }
    }
}

#[test]
fn masters_from_before_a_rename_and_a_move_go_on_with_the_moved_data() {
    let mut world = World::with_project([service("/shop/db", "volume:a")]);
    let backup = world.records.clone();
    world.group("/shop", world.keeping("/shop", up([service("/shop/db", "volume:b")]))).unwrap();
    world.rest();
    world.asks("b", VolumeChange::Copy(super::copying::MOVE));
    let moved = world.in_use();
    world.restore_masters(&backup);
    world.wait(120);
    assert_eq!([world.uuids(&["a"]), world.in_use()], [moved.clone(), moved]);
}

#[test]
fn a_renamed_volume_keeps_its_data_and_its_protection_despite_a_crash_after_any_effect() {
    let protection = Protection { move_on_drain: true, ..Protection::default() };
    for effects in 0.. {
        let mut world = World::with_project([service("/shop/db", "volume:a")]);
        world.asks("a", VolumeChange::Protect(protection));
        let (data, change) =
            (world.in_use(), world.keeping("/shop", up([service("/shop/pg", "volume:b")])));
        world.crashes_after = Some(world.performed + effects);
        world.try_group("/shop", change, false);
        let has_crashed = world.crashes_after.take().is_none();
        world.wait(30);
        let name = if world.core.state.apps.contains_key(&id("/shop/pg")) { "b" } else { "a" };
        assert_eq!(
            [world.in_use(), world.stored_volumes(), world.uuids(&[name])],
            [data.clone(), data.clone(), data],
            "{effects}"
        );
        assert_eq!(world.core.state.volumes.protection_of(&world.named(name).owner), protection);
        if !has_crashed {
            return assert_eq!(name, "b");
        }
    }
}

#[test]
fn a_renamed_service_waits_until_the_task_under_the_old_name_has_ended() {
    let mut world = World::with_project([service("/shop/db", "volume:a")]);
    let old = world.live_tasks();
    world.loses_kills = true;
    world.group("/shop", world.keeping("/shop", up([service("/shop/pg", "volume:b")]))).unwrap();
    world.wait(20);
    assert_eq!(world.live_tasks(), old);
    world.set_state(&old[0], TaskState::Killed);
    world.wait(2);
    assert_eq!((world.live_tasks().len(), world.in_use()), (1, world.uuids(&["b"])));
}

#[test]
fn a_rollback_and_an_earlier_definition_take_the_data_back_to_its_name() {
    for (before, after) in [
        (service("/shop/db", "volume:a"), service("/shop/db", "volume:b")),
        (resident("/shop/db"), resident("/shop/pg")),
    ] {
        let mut world = World::with_project([before]);
        let data = world.stored_volumes();
        let has_data = |world: &mut World| {
            world.rest();
            let used = &world.in_use() | &world.mounted();
            assert_eq!((&used, &world.stored_volumes()), (&data, &data));
        };
        let renamed = world.group("/shop", world.keeping("/shop", up([after.clone()]))).unwrap();
        has_data(&mut world);
        world.restart();
        world.group("/shop", GroupChange::Rollback(Moment::Before(renamed.version))).unwrap();
        has_data(&mut world);
        world.group("/shop", GroupChange::Update(apps([after]))).unwrap();
        has_data(&mut world);
    }
}

#[test]
fn one_of_two_users_of_a_renamed_volume_cannot_be_rolled_back_alone() {
    let both = |name| [service("/shop/db", name), service("/shop/backup", name)];
    let mut world = World::with_project(both("volume:a"));
    let renamed = world.group("/shop", world.keeping("/shop", up(both("volume:b")))).unwrap();
    world.rest();
    let refusal = world.group("/shop/db", GroupChange::Rollback(Moment::Before(renamed.version)));
    assert!(matches!(refusal, Err(Refusal::Volume(VolumeRefusal::NotRenamed(..)))), "{refusal:?}");
}

#[test]
fn a_project_under_a_new_name_finds_the_data_of_the_one_that_was_taken_down() {
    let mut world = World::with_project([service("/shop/db", "volume:a")]);
    let (data, renamed) = (world.in_use(), up([service("/prod/db", "volume:a")]));
    assert_eq!(
        world.left_by("/prod", &renamed),
        json!([]),
        "beside a running project, it is another"
    );
    world.group("/shop", GroupChange::Down { with_volumes: false }).unwrap();
    world.rest();
    assert_eq!(world.left_by("/prod", &up([service("/prod/cache", "volume:a")])), json!([]));
    assert_eq!(world.left_by("/prod", &renamed), json!([["/shop/a", "on_request"]]));
    let with_its_volume = up([service("/prod/db", "volume:b")]);
    assert_eq!(world.left_by("/prod", &with_its_volume), json!([["/shop/a", "on_request"]]));

    let change = world.keeping("/prod", renamed);
    let stranger = Scope::from_iter([id("/prod")]).check_group(
        &world.core.state,
        &id("/prod"),
        &change,
        false,
    );
    assert!(matches!(stranger, Err(Refusal::Forbidden(_))), "{stranger:?}");
    world.group("/prod", change).unwrap();
    world.rest();
    assert_eq!((world.in_use(), world.stored_volumes()), (data.clone(), data));
}

#[test]
fn only_the_volumes_of_an_app_that_is_destroyed_by_name_expire() {
    for (change, stays) in [
        (Some(up([])), true),
        (Some(GroupChange::Update(apps([]))), true),
        (Some(GroupChange::Down { with_volumes: false }), true),
        (Some(GroupChange::Down { with_volumes: true }), false),
        (Some(GroupChange::Delete), false),
        (None, false),
    ] {
        let mut world = World::with_project([resident("/shop/db")]);
        let data = world.stored_volumes();
        match change {
            Some(change) => world.group("/shop", change),
            None => world.change(vec![AppChange::Delete(id("/shop/db"))], false),
        }
        .unwrap();
        world.wait(2 * world.settings.keep_volumes_for.as_secs());
        let reasons = Vec::from_iter(data.iter().map(|uuid| world.why_kept(uuid)));
        assert_eq!(reasons, [stays.then_some(Reason::Omitted); 2]);
        if stays {
            world.group("/shop", up([resident("/shop/db")])).unwrap();
            world.rest();
            assert_eq!(world.mounted(), data);
        }
    }
}

#[test]
fn services_of_one_image_with_volumes_of_their_own_are_spread() {
    let member = |number| service(&format!("/shop/store{number}"), &format!("volume:data{number}"));
    let mut world = World::with_project([1, 2].map(member));
    world.group("/shop", up((1..=6).map(member))).unwrap();
    world.rest();
    let mut agents = world.running_on();
    agents.sort_unstable();
    assert_eq!(agents, ["S0", "S0", "S1", "S1", "S2", "S2"]);
}

#[test]
fn a_volume_that_its_file_has_named_is_not_taken_for_the_data_of_a_renamed_project() {
    let mut world = World::with_project([service("/shop/db", "volume:name.shared")]);
    world.group("/shop", GroupChange::Down { with_volumes: false }).unwrap();
    world.rest();
    assert_eq!(world.left_by("/blog", &up([service("/blog/db", "volume:data")])), json!([]));
}

#[test]
fn a_service_that_returns_under_its_first_name_after_down_finds_its_data() {
    for (kind, last) in [("volume", "/shop/pg.data"), ("copy", "/shop/pg.1~pg.data")] {
        let named = |name: &str| service(&format!("/shop/{name}"), &format!("{kind}:{name}.data"));
        let mut world = World::with_project([named("db")]);
        for change in
            [world.keeping("/shop", up([named("pg")])), GroupChange::Down { with_volumes: false }]
        {
            world.group("/shop", change).unwrap();
            world.rest();
        }
        assert_eq!(world.left_by("/shop", &up([named("db")])), json!([[last, "automatic"]]));
    }
}

#[test]
fn a_rollback_takes_along_the_data_that_has_come_only_after_the_rename() {
    let idle = app(
        "/shop/db",
        0,
        json!({"container": {"docker": {"image": "db"}, "volumes": [
        {"containerPath": "/data", "hostPath": "copy:db.data", "mode": "RW"}]}}),
    );
    let mut world = World::with_project([idle]);
    world.group("/shop", up([service("/shop/pg", "copy:pg.data")])).unwrap();
    world.rest();
    let written = world.named("pg.1~pg.data").label.clone();
    let last = world.core.state.changes.values().next_back().unwrap().version;
    world.group("/shop", GroupChange::Rollback(Moment::Before(last))).unwrap();
    world.rest();
    assert_eq!(world.named("db.1~db.data").label, written);
}

#[test]
fn only_a_rollback_that_would_return_to_older_data_leaves_any_behind() {
    for keeps_data in [true, false] {
        let (first, other) =
            (|| service("/shop/db", "volume:a"), up([service("/shop/db", "volume:b")]));
        let mut world = World::with_project([first()]);
        let change = if keeps_data { world.keeping("/shop", other) } else { other };
        let version = world.group("/shop", change).unwrap().version;
        world.rest();
        let (state, back) = (&world.core.state, GroupChange::Rollback(Moment::Before(version)));
        let left = state.left_behind_by_rollback(&state.preview(&id("/shop"), back).unwrap());
        let sources = Vec::from_iter(left.iter().map(|data| data.rename.from.to_string()));
        assert_eq!(sources, Vec::from_iter((!keeps_data).then_some("/shop/b")));
        if !keeps_data {
            assert_eq!(world.left_by("/shop", &up([first()])), json!([["/shop/b", "occupied"]]));
        }
    }
}

#[test]
fn a_deploy_does_not_return_to_the_volume_of_an_image_that_an_update_has_dropped() {
    let plain = json!({"container": {"docker": {"image": "db"}}});
    let mut lasting = plain.clone();
    keep_image_volumes(&id("/shop/db"), &mut lasting, &["/data".into()]).unwrap();
    let [plain, lasting] = [plain, lasting].map(|json| app("/shop/db", 1, json));
    let mut world = World::with_project([plain.clone()]);
    for (spec, left) in
        [(&lasting, json!([])), (&plain, json!([])), (&lasting, json!([["/shop/db", "occupied"]]))]
    {
        let change = up([spec.clone()]);
        assert_eq!(world.left_by("/shop", &change), left);
        world.group("/shop", change).unwrap();
        world.rest();
    }
}
