//! Compose projects from before 0.25.0 get named volumes.

use model::docker::HOLDER_IMAGE;
use model::protocol::OwnLabel;
use serde_json::{Value, json};
use wire::volumes::Protection;

use super::copying::MOVE;
use super::residents::with_volume;
use super::world::{World, app, id};
use crate::Command;
use crate::command::{CopyChange, Restore, VolumeChange};
use crate::records::put_version;
use crate::run_spec::{RunSpec, VersionedRunSpec};

/// `/shop/db` has two volumes with snapshots, and two instances of `/shop/web` borrow one.
fn project(image: &str) -> World {
    let mut world = World::with_disks();
    let own = |name| {
        [
            json!({"containerPath": name, "persistent": {"size": 100}}),
            json!({"containerPath": format!("/{name}"), "hostPath": name, "mode": "RW"}),
        ]
    };
    let volumes = ["data", "log"].map(own).concat();
    let container = json!({"docker": {"image": image}, "volumes": volumes});
    let mut db = json!({"container": container, "taskKillGracePeriodSeconds": 10});
    world.roll_out(app("/shop/db", 1, db.clone()));
    world.roll_out(web(json!({"hostPath": "volume:db/log"}), &["/shop/db"]));
    let protection = Protection { every_seconds: Some(3_600), ..Protection::default() };
    world.send_request(|request| Command::SetProtection {
        request,
        app: id("/shop/db"),
        protection,
    });
    world.rest();
    // With this label, the running leader would have converted it at once. So only the next one finds it.
    db["labels"] = json!({OwnLabel::DockerDefaults.key(): "true"});
    let present = world.core.state.tree.get(&id("/shop/db")).unwrap();
    let write = put_version(&VersionedRunSpec { spec: app("/shop/db", 1, db), ..**present });
    world.records.insert(write.path.to_string(), write.value.unwrap());
    world
}

/// A service of a compose file that mounts a volume from `source`.
fn web(mut source: Value, dependencies: &[&str]) -> RunSpec {
    (source["containerPath"], source["mode"]) = ("/log".into(), "RW".into());
    let labels = json!({OwnLabel::DockerDefaults.key(): "true"});
    let strategy = json!({"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0});
    let more = json!({"labels": labels, "dependencies": dependencies, "upgradeStrategy": strategy});
    with_volume("/shop/web", 2, source, more)
}

impl World {
    fn upgrade(&mut self) {
        self.restart();
        self.rest();
    }
}

#[test]
fn a_project_is_converted_in_place_without_a_restart_despite_a_crash_after_any_effect() {
    for effects in 0.. {
        let mut world = project("db");
        let before = (world.live_tasks(), world.stored_volumes());
        world.crashes_after = Some(world.performed + effects);
        world.upgrade();
        let has_crashed = world.crashes_after.take().is_none();
        assert_eq!((world.live_tasks(), world.uuids(&["data", "log"])), before, "{effects}");
        world.fail_tasks();
        world.home_of_shop();
        assert_eq!(world.stored_volumes(), before.1, "{effects}");
        if !has_crashed {
            break;
        }
    }
}

#[test]
fn a_holder_goes_and_its_borrowers_stay() {
    let mut world = project(HOLDER_IMAGE);
    let (launches, volumes) = (world.tasks.len(), world.stored_volumes());
    world.upgrade();
    world.wait(2_000);
    assert!(world.core.state.tree.get(&id("/shop/db")).is_none());
    assert_eq!(
        (world.tasks.len(), world.running_on().len(), world.stored_volumes()),
        (launches, 2, volumes)
    );
    world.restart();
    world.fail_tasks();
    assert_eq!((world.running_on().len(), world.in_use()), (2, world.uuids(&["log"])));
}

#[test]
fn borrowers_keep_the_data_of_a_holder_despite_a_crash_after_any_effect() {
    for effects in 0.. {
        let mut world = project(HOLDER_IMAGE);
        let volumes = world.stored_volumes();
        world.crashes_after = Some(world.performed + effects);
        world.upgrade();
        let has_crashed = world.crashes_after.take().is_none();
        world.fail_tasks();
        assert!(world.core.state.tree.get(&id("/shop/db")).is_none(), "{effects}");
        assert_eq!((world.running_on().len(), world.stored_volumes()), (2, volumes), "{effects}");
        assert_eq!(world.in_use(), world.uuids(&["log"]), "{effects}");
        if !has_crashed {
            break;
        }
    }
}

#[test]
fn the_next_deploy_restarts_no_borrower_despite_a_crash_after_any_effect() {
    for (image, dependencies) in [("db", &["/shop/db"][..]), (HOLDER_IMAGE, &[])] {
        for effects in 0.. {
            let mut world = project(image);
            world.crashes_after = Some(world.performed + effects);
            world.upgrade();
            let has_crashed = world.crashes_after.take().is_none();
            let before = world.live_tasks();
            let source = json!({"hostPath": "volume:log", "persistent": {"size": 100}});
            world.roll_out(web(source, dependencies));
            assert_eq!(world.live_tasks(), before, "{image}, {effects}");
            if !has_crashed {
                break;
            }
        }
    }
}

#[test]
fn converted_volumes_keep_their_snapshots_and_move() {
    let mut world = project("db");
    let snapshot = world.core.state.volumes.all().next().map(|it| it.snapshots()[0].id);
    world.upgrade();
    let old = world.uuids(&["data"]);
    world.asks(
        "data",
        VolumeChange::Copy(CopyChange::Restore(Restore { snapshot, ..Restore::default() })),
    );
    assert_ne!(world.uuids(&["data"]), old);
    let home = world.home_of_shop();
    world.asks("log", VolumeChange::Copy(MOVE));
    assert_ne!(world.home_of_shop(), home);
}

#[test]
fn masters_from_before_the_conversion_go_on_with_the_newest_data() {
    for moves in [false, true] {
        let mut world = project("db");
        let backup = world.records.clone();
        world.upgrade();
        if moves {
            world.asks("log", VolumeChange::Copy(MOVE));
        }
        let newest = world.uuids(&["data", "log"]);
        world.restore_masters(&backup);
        world.fail_tasks();
        world.home_of_shop();
        assert_eq!(world.in_use(), newest, "{moves}");
    }
}
