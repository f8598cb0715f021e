//! Volumes with names, and the apps, pods and jobs that mount them.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::copying::{Order, Status};
use model::{Role, Scalar, TaskState, VolumePath};
use serde_json::{Value, json};
use volumes_core::{NewVolume, VolumeSet};
use wire::volumes::Protection;

use super::copying::{MOVE, RESCUED};
use super::residents::db;
use super::world::{World, app, id, pod};
use crate::access::Scope;
use crate::command::{AppChange, CopyChange, GroupChange, Restore, VolumeChange};
use crate::effect::{Call, Refusal, Reply, VolumeRefusal};
use crate::run_spec::RunSpec;

fn container(names: &[&str]) -> Value {
    let mount = |name| json!({"containerPath": format!("/{name}"), "hostPath": format!("volume:{name}"), "mode": "RW", "persistent": {"size": 100}});
    json!({"docker": {"image": "db"}, "volumes": Vec::from_iter(names.iter().map(mount))})
}

/// An app of `/shop` that mounts these volumes.
pub(super) fn user(name: &str, instances: u32, volumes: &[&str]) -> RunSpec {
    app(&format!("/shop/{name}"), instances, json!({"container": container(volumes)}))
}

fn path(name: &str) -> VolumePath {
    VolumePath::new(id("/shop"), name).unwrap()
}

impl World {
    /// `/shop/db` has `data` and `log`, and two instances of `/shop/web` share `log`.
    pub(super) fn with_shop(protection: Protection) -> Self {
        let mut world = Self::with_disks();
        world.roll_out(user("db", 1, &["data", "log"]));
        world.roll_out(user("web", 2, &["log"]));
        for name in ["data", "log"] {
            world.asks(name, VolumeChange::Protect(protection));
        }
        world
    }

    pub(super) fn named(&self, name: &str) -> Arc<VolumeSet> {
        Arc::clone(self.core.state.volumes.held_by(&path(name)).expect(name))
    }

    pub(super) fn uuids(&self, names: &[&str]) -> BTreeSet<String> {
        names.iter().map(|it| self.named(it).volumes[0].uuid().to_owned()).collect()
    }

    pub(super) fn asks(&mut self, name: &str, change: VolumeChange) {
        assert_eq!(self.change_volume(&path(name).to_string(), change), Some(Reply::Done));
    }

    /// The uuids of the volumes with which the live tasks were launched by name.
    pub(super) fn in_use(&self) -> BTreeSet<String> {
        let launches = self.calls.iter().flat_map(|it| {
            if let Call::Accept { launches, .. } = it { &launches[..] } else { &[] }
        });
        let live = self.live_tasks();
        let running =
            launches.filter(|it| live.contains(&it.instance.run.as_ref().unwrap().tasks[0].id));
        running
            .flat_map(|it| &it.mounted)
            .flat_map(|it| &it.volumes)
            .map(|it| it.uuid().to_owned())
            .collect()
    }

    /// Checks that the shop runs on both its volumes, and returns their agent.
    #[track_caller]
    pub(super) fn home_of_shop(&self) -> String {
        let agent = self.named("data").agent.clone();
        assert_eq!(
            (&self.named("log").agent, self.running_on()),
            (&agent, vec![agent.as_str(); 3])
        );
        assert_eq!(self.in_use(), self.uuids(&["data", "log"]));
        agent.to_string()
    }

    fn make(&mut self, name: &str, size: u32, host: &str) {
        self.asks(
            name,
            VolumeChange::Create(NewVolume::new(
                size,
                Some(host.to_owned()),
                Role::from(volumes_core::ROLE),
            )),
        );
    }
}

#[test]
fn apps_pods_and_jobs_run_where_their_volume_is() {
    let mut world = World::with_disks();
    world.make("data", 200, "host2");
    world.roll_out(user("web", 2, &["data"]));
    let side = json!({"name": "side", "resources": {"cpus": 0.1, "mem": 32}, "image": {"id": "nginx"}, "volumeMounts": [{"name": "v", "mountPath": "/v"}]});
    world.roll_out(pod(
        "/shop/pod",
        1,
        json!({"volumes": [{"name": "v", "host": "volume:data"}], "containers": [side]}),
    ));
    assert_eq!((world.running_on(), world.in_use()), (vec!["S2"; 3], world.uuids(&["data"])));
    world.put_job(json!({"id": "/shop/dump", "schedules": [{"cron": "* * * * *"}], "task": {"container": container(&["data"])}})).unwrap();
    world.wait(61);
    world.end_run("/shop/dump", TaskState::Finished);
    assert_eq!(
        world.core.state.jobs.jobs[&id("/shop/dump")].runs[&1].attempts[0].agent.as_str(),
        "S2"
    );
    world.make("data", 300, "host2");
    assert_eq!((world.reserved()[0].disk(), world.tasks.len()), (Scalar::from_units(300), 3));
}

#[test]
fn a_volume_outlasts_its_mounts_and_its_apps_until_a_person_deletes_it() {
    let mut world = World::with_disks();
    world.roll_out(user("db", 1, &["data"]));
    let first = world.in_use();
    for mounts in [&["data", "log"][..], &["log"], &[], &["data"]] {
        world.roll_out(user("db", 1, mounts));
        assert_eq!((world.in_use(), world.running_on().len()), (world.uuids(mounts), 1));
    }
    let refusal = world.change_volume("/shop/data", VolumeChange::Delete);
    assert!(
        matches!(refusal, Some(Reply::Refused(Refusal::Volume(VolumeRefusal::Mounted(..))))),
        "{refusal:?}"
    );
    world.change(vec![AppChange::Delete(id("/shop/db"))], true).unwrap();
    world.asks("log", VolumeChange::Delete);
    assert_eq!(world.stored_volumes().len(), 2);
    world.restart();
    world.wait(2_000);
    world.roll_out(user("renamed", 1, &["data"]));
    assert_eq!((world.in_use(), world.stored_volumes()), (first.clone(), first));
}

#[test]
fn a_task_cannot_mount_volumes_of_two_agents() {
    let mut world = World::with_disks();
    world.make("data", 100, "host1");
    world.make("log", 100, "host2");
    let refusal = world.put(user("db", 1, &["data", "log"])).unwrap_err();
    assert!(matches!(refusal, Refusal::Volume(VolumeRefusal::Apart(_))), "{refusal}");
    world.asks("log", VolumeChange::Copy(CopyChange::Move { host: Some("host1".to_owned()) }));
    world.roll_out(user("db", 1, &["data", "log"]));
    assert_eq!(world.running_on(), ["S1"]);
}

#[test]
fn linked_volumes_move_together_despite_a_crash_after_any_effect() {
    for effects in 0.. {
        let mut world = World::with_shop(Protection::default());
        let old = world.home_of_shop();
        world.crashes_after = Some(world.performed + effects);
        let reply = world.change_volume("/shop/data", VolumeChange::Copy(MOVE));
        let has_crashed = world.crashes_after.take().is_none();
        world.wait(120);
        let has_failed = reply.is_none() || !world.named("data").copies.problems.is_empty();
        assert!(world.home_of_shop() != old || (has_crashed && has_failed), "{effects}");
        if !has_crashed {
            break;
        }
    }
}

#[test]
fn a_failed_move_leaves_all_where_they_are_and_a_drain_takes_all_away() {
    let mut world = World::with_shop(Protection { move_on_drain: true, ..Protection::default() });
    let old = world.home_of_shop();
    world.errands.upset = Some((
        |it| matches!(it, Order::Fill { is_final: true, .. }),
        Status::Ended(Err("disk full".to_owned())),
    ));
    world.asks("log", VolumeChange::Copy(MOVE));
    assert_eq!((&world.home_of_shop(), world.stored_volumes().len()), (&old, 2));
    world.errands.upset = None;
    world.drain(&old);
    world.wait(120);
    assert_ne!(world.home_of_shop(), old);
}

#[test]
fn linked_volumes_have_snapshots_of_one_moment_and_are_rescued_together() {
    let mut world = World::with_shop(RESCUED);
    world.wait(100);
    let [data, log] = ["data", "log"].map(|it| world.named(it).snapshots()[0].id);
    assert_eq!(data, log);
    assert!(world.orders().any(|(_, it)| matches!(it, Order::Take { snapshot, with, .. } if *snapshot == data && with.len() == 1)));
    let old = world.home_of_shop();
    // A growth that fits nowhere is no obstacle.
    world.make("data", 99_999, &old.replace('S', "host"));
    world.switch_off(&old);
    world.wait(120);
    assert_ne!(world.home_of_shop(), old);
}

#[test]
fn a_machine_that_is_lost_between_two_linked_snapshots_is_rescued_from_one_moment() {
    let mut world = World::with_shop(RESCUED);
    world.wait(100);
    let is_second = |it: &Order| matches!(it, Order::Take { with, .. } if with.is_empty());
    world.errands.upset = Some((is_second, Status::Running(None)));
    world.wait(30);
    let [data, log] = ["data", "log"].map(|it| world.named(it).snapshots()[0].id);
    assert_ne!(data, log);
    world.switch_off(&world.home_of_shop());
    world.wait(60);
    let restored = world.core.state.volumes.all().filter_map(|it| it.copies.forked_at);
    assert_eq!(Vec::from_iter(restored), [data.min(log); 2]);
}

#[test]
fn an_unfinished_upload_of_one_linked_volume_does_not_part_their_moments() {
    let mut world =
        World::with_shop(Protection { offsite: true, every_seconds: Some(3_600), ..RESCUED });
    world.asks("data", VolumeChange::Copy(super::copying::SNAPSHOT));
    let shared = world.named("data").snapshots()[0].id;
    world.wait(200);
    world.errands.upset = Some((|it| matches!(it, Order::Take { .. }), Status::Running(None)));
    world.asks("data", VolumeChange::Copy(super::copying::SNAPSHOT));
    // By this schedule, the two snapshots are many intervals apart.
    for name in ["data", "log"] {
        world.asks(name, VolumeChange::Protect(Protection { offsite: true, ..RESCUED }));
    }
    world.switch_off(&world.home_of_shop());
    world.wait(60);
    let restored = world.core.state.volumes.all().filter_map(|it| it.copies.forked_at);
    assert_eq!(Vec::from_iter(restored), [shared; 2]);
}

#[test]
fn a_restore_replaces_one_volume_unless_all_are_asked_for() {
    for together in [false, true] {
        let mut world = World::with_shop(RESCUED);
        let (home, old) = (world.home_of_shop(), world.in_use());
        world.asks(
            "data",
            VolumeChange::Copy(CopyChange::Restore(Restore { together, ..Restore::default() })),
        );
        assert_eq!(
            (world.home_of_shop(), (&world.in_use() - &old).len()),
            (home, 1 + usize::from(together))
        );
    }
}

#[test]
fn a_change_that_does_not_fit_beside_the_data_stops_nothing_until_it_does() {
    let named =
        |mem: u32| app("/shop/db", 1, json!({"mem": mem, "container": container(&["data"])}));
    let own = |mem: u32| db(1, json!({"mem": mem}));
    for spec in [named, own] {
        let mut world = World::with_disks();
        world.roll_out(spec(300));
        let host = world.running_on()[0].replace('S', "host");
        world.roll_out(app(
            "/other",
            1,
            json!({"mem": 500, "constraints": [["hostname", "CLUSTER", host]]}),
        ));
        let before = world.live_tasks();
        world.roll_out(spec(900));
        world.restart();
        world.rest();
        assert_eq!((world.live_tasks(), world.deployments().len()), (before, 1));
        world.scale("/other", 0).unwrap();
        world.rest();
        assert_eq!((world.running_on().len(), world.deployments().len()), (1, 0));
    }
}

#[test]
fn a_person_can_repeat_a_restore_at_once_on_the_last_agent() {
    let mut world =
        World::with_shop(Protection { offsite: true, restore_on_loss: false, ..RESCUED });
    let home = world.home_of_shop();
    world.switch_off(&home);
    world.switch_off(if home == "S0" { "S1" } else { "S0" });
    let failure = Status::Ended(Err("no answer".to_owned()));
    world.errands.upset = Some((|it| matches!(it, Order::Fill { .. }), failure));
    let restore = VolumeChange::Copy(CopyChange::Restore(Restore {
        machine_is_off: true,
        ..Restore::default()
    }));
    world.send_request(|request| crate::Command::ChangeVolume {
        request,
        volume: "/shop/data".into(),
        change: restore.clone(),
    });
    world.wait(5);
    world.errands.upset = None;
    world.asks("data", restore);
    assert_ne!(world.home_of_shop(), home);
}

#[test]
fn a_volume_that_is_mounted_later_is_protected_alike_and_never_left_out_of_a_restore() {
    let mut world = World::with_shop(RESCUED);
    let (host, earlier) =
        (world.named("data").host.to_string(), world.named("data").snapshots()[0].id);
    world.make("more", 100, &host);
    world.roll_out(user("db", 1, &["data", "log", "more"]));
    assert_eq!(world.core.state.volumes.protection_of(&world.named("more").owner), RESCUED);

    let restore = Restore { snapshot: Some(earlier), together: true, ..Restore::default() };
    let reply = world.change_volume("/shop/data", VolumeChange::Copy(CopyChange::Restore(restore)));
    assert!(
        matches!(&reply, Some(Reply::Refused(it)) if it.to_string().contains("/shop/more has to go along")),
        "{reply:?}"
    );
}

#[test]
fn a_service_mounts_a_volume_by_its_id_and_down_leaves_that() {
    let reader = |name: &str, own: &[&str]| {
        let mut container = container(own);
        let theirs =
            json!({"containerPath": "/theirs", "hostPath": "volume:/shop/data", "mode": "RW"});
        container["type"] = "DOCKER".into();
        container["volumes"].as_array_mut().unwrap().push(theirs);
        app(name, 1, json!({"container": container, "service": {"dockerDefaults": true}}))
    };
    let down = |world: &mut World, group: &str| {
        world.group(group, GroupChange::Down { with_volumes: true }).unwrap();
        (0..2).for_each(|_| world.rest());
    };
    let mut world = World::with_disks();
    world.roll_out(user("db", 1, &["data"]));
    let (data, blog) = (world.uuids(&["data"]), reader("/blog/web", &["data"]));
    let may =
        |group| Scope::from_iter([id(group)]).check_definition(&world.core.state, &blog).is_ok();
    assert_eq!([may("/blog"), may("/")], [false, true]);
    world.roll_out(blog);
    down(&mut world, "/shop");
    assert!(world.in_use().len() == 2 && world.in_use().is_superset(&data));
    down(&mut world, "/blog");
    world.roll_out(reader("/shop/db", &[]));
    down(&mut world, "/shop");
    assert_eq!(world.uuids(&["data"]), data);
}

#[test]
fn a_volume_from_before_the_upgrade_gets_the_size_that_it_uses_once() {
    let mut world = World::with_shop(Protection::default());
    let old = VolumeSet { has_firm_size: false, ..(*world.named("data")).clone() };
    let record =
        world.records.iter_mut().find(|(path, _)| path.ends_with(old.label.as_str())).unwrap();
    *record.1 = model::stored::to_record(&old).into();
    world.restart();
    for used in [150, 200] {
        world.errands.disks.used_bytes = Some(used << 20);
        world.wait(70);
        assert_eq!(["data", "log"].map(|it| world.named(it).whole_size()), [150, 100]);
    }
}
