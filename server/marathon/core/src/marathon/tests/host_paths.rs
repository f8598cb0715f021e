//! The volumes whose folders are paths of machines, and the apps that only prefer the machine of their `hostPath`.

use std::collections::BTreeMap;

use bytes::Bytes;
use model::copying::Order;
use serde_json::json;
use wire::volumes::{Doubt, Protection};

use super::machines::{SHOP, container, on, service, with_shop_on_last_host};
use super::renaming::up;
use super::world::{World, app, id};
use crate::access::{Forbidden, Scope};
use crate::change::Moment;
use crate::command::{AppChange, CopyChange, GroupChange, Restore, VolumeChange};
use crate::effect::{Refusal, Reply, VolumeRefusal};
use crate::{Command, records};

const SNAPSHOT: VolumeChange = VolumeChange::Copy(CopyChange::Snapshot { user: None });

fn move_to(host: &str) -> VolumeChange {
    VolumeChange::Copy(CopyChange::Move { host: Some(host.to_owned()) })
}

impl World {
    /// The paths of the machine that the jobs of one kind have named, each with those that were left to other jobs.
    fn paths_in(&self, is_meant: fn(&Order) -> bool) -> BTreeMap<String, usize> {
        let jobs = self.copy_jobs().filter(|(_, job)| is_meant(&job.order));
        let paths = jobs.flat_map(|(_, job)| job.host_paths.values());
        paths.map(|it| (it.path.display().to_string(), it.nested.len())).collect()
    }

    fn refusal_of(&mut self, name: &str, change: VolumeChange) -> String {
        match self.change_volume(&format!("/shop/{name}"), change) {
            Some(Reply::Refused(refusal)) => refusal.to_string(),
            other => panic!("{other:?}"),
        }
    }

    /// The machine `S2` comes back under its name, with nothing on its disks.
    fn install_anew(&mut self) {
        let blank = World::with_disks().total_of("S2").clone();
        self.switch_off("S2");
        self.rename_agent("S2", "S9");
        *self.total_of("S9") = blank;
        self.switch_on("S9");
        self.wait(600);
    }
}

#[test]
fn masters_from_before_a_release_go_on_with_the_new_machine() {
    for is_old_machine_lost in [false, true] {
        let mut world = with_shop_on_last_host();
        let backup = world.records.clone();
        if is_old_machine_lost {
            world.switch_off("S2");
        }
        assert_eq!(world.let_go("/shop/db", Some("host1")), Reply::Done);
        assert_eq!(world.machine_of(&SHOP), "host1");
        if is_old_machine_lost {
            world.return_agent("S2");
        }
        world.restore_masters(&backup);
        world.wait(100);
        assert_eq!(world.machine_of(&SHOP), "host1", "{is_old_machine_lost}");
    }
}

#[test]
fn masters_from_before_a_service_find_its_machine() {
    let mut world = World::with_disks();
    let backup = world.records.clone();
    world.bring_up([service("/shop/db", &["/srv/db"])]);
    world.let_go("/shop", Some("host2"));
    world.restore_masters(&backup);
    world.bring_up([service("/shop/db", &["/srv/db"])]);
    world.wait(100);
    assert_eq!(world.machine_of(&["db"]), "host2");
}

#[test]
fn a_machine_that_was_installed_anew_gets_its_services_only_on_request() {
    for is_cluster_new in [false, true] {
        let mut world = with_shop_on_last_host();
        if is_cluster_new {
            let amend = |(path, value): (String, Bytes)| {
                let new = records::without_machines(&path, &value);
                Some((path, new.map_or(Some(value), |it| it.value)?))
            };
            let backup = world.records.clone().into_iter().filter_map(amend).collect();
            world.switch_off("S2");
            world.restore_masters(&backup);
        }
        world.install_anew();
        assert_eq!(world.running_on(), [""; 0], "{is_cluster_new}");
        assert!(world.core.state.volumes.is_lost(&world.named("@srv-db")));
        assert_eq!(world.let_go("/shop/db", Some("host2")), Reply::Done);
        world.wait(30);
        assert_eq!(world.running_on(), ["S9"; 3], "{is_cluster_new}");
    }
}

#[test]
fn a_path_that_another_machine_has_succeeded_waits_for_that() {
    let mut world = with_shop_on_last_host();
    let backup = world.records.clone();
    world.let_go("/shop", Some("host1"));
    world.switch_off("S1");
    world.restore_masters(&backup);
    world.wait(100);
    assert_eq!(
        (world.running_on().len(), world.named("@srv-db").doubt()),
        (0, Some(Doubt::Superseded))
    );
}

#[test]
fn a_service_waits_for_a_path_that_has_vanished_until_that_is_wiped() {
    let mut world = World::with_disks();
    world
        .bring_up([on("host1", "/shop/db", &["/mnt/db"]), service("/shop/cache", &["/tmp/cache"])]);
    world.bring_up([service("/shop/db", &["/mnt/db"])]);
    world.errands.disks.vanished =
        ["@mnt-db", "@tmp-cache"].map(|it| world.named(it).volumes[0].id.clone()).into();
    world.fail_tasks();
    world.wait(600);
    assert_eq!(
        (world.running_on().len(), world.named("@mnt-db").doubt()),
        (1, Some(Doubt::Missing))
    );
    world.asks("@mnt-db", VolumeChange::Wipe);
    world.wait(10);
    assert_eq!(world.machine_of(&["db"]), "host1");
}

#[test]
fn a_service_leaves_its_lost_machine_once_all_its_paths_are_wiped() {
    let mut world = with_shop_on_last_host();
    world.switch_off("S2");
    world.asks("@srv-db", VolumeChange::Wipe);
    world.wait(60);
    assert_eq!(world.running_on(), [""; 0]);
    world.asks("@srv-files", VolumeChange::Wipe);
    world.wait(60);
    assert_ne!(world.machine_of(&SHOP), "host2");
}

#[test]
fn a_project_under_a_new_name_waits_for_the_machine_of_its_paths_and_has_their_snapshots() {
    let mut world = World::with_disks();
    world.bring_up([on("host1", "/old/db", &["/srv/db"])]);
    assert_eq!(world.change_volume("/old/@srv-db", SNAPSHOT), Some(Reply::Done));
    world.wait(25);
    world.change(vec![AppChange::Delete(id("/old/db"))], false).unwrap();
    world.rest();
    let backup = world.records.clone();
    world.switch_off("S1");
    world.bring_up([service("/shop/db", &["/srv/db"])]);
    world.wait(60);
    assert_eq!((world.running_on().len(), world.named("@srv-db").snapshots().len()), (0, 1));
    world.switch_on("S1");
    assert_eq!(
        (world.machine_of(&["db"]), world.core.state.volumes.all().count()),
        ("host1".to_owned(), 1)
    );

    world.restore_masters(&backup);
    world.wait(100);
    world.bring_up([service("/old/db", &["/srv/db"])]);
    assert_eq!(world.running_hosts("/old/db"), ["host1"]);
}

#[test]
fn a_path_is_copied_only_on_request_and_restored_on_another_machine() {
    let mut world = with_shop_on_last_host();
    world.errands.writes.insert("@srv-db", 1);
    world.wait(3_600);
    assert_eq!(world.copy_jobs().count(), 0);
    world.asks("@srv-db", SNAPSHOT);
    world.wait(25);
    let both = BTreeMap::from(["/srv/db", "/srv/files"].map(|it| (it.to_owned(), 0)));
    assert_eq!(world.paths_in(|it| matches!(it, Order::Take { .. })), both);

    world.switch_off("S2");
    world.wait(60);
    world.asks(
        "@srv-db",
        VolumeChange::Copy(CopyChange::Restore(Restore {
            machine_is_off: true,
            ..Restore::default()
        })),
    );
    world.wait(60);
    assert_ne!(world.machine_of(&SHOP), "host2");
    assert_eq!(world.paths_in(|it| matches!(it, Order::Fill { .. })), both);
}

#[test]
fn a_path_without_a_snapshot_does_not_begin_empty_beside_one_that_is_restored() {
    let mut world = World::with_disks();
    world.bring_up([service("/shop/db", &["/srv/db"])]);
    world.asks("@srv-db", SNAPSHOT);
    world.wait(25);
    world.bring_up([service("/shop/db", &["/srv/db", "/srv/log"])]);
    let agent = world.running_on()[0].to_owned();
    world.switch_off(&agent);
    world.wait(60);
    world.asks(
        "@srv-db",
        VolumeChange::Copy(CopyChange::Restore(Restore {
            machine_is_off: true,
            ..Restore::default()
        })),
    );
    world.wait(600);
    assert_eq!(world.running_on(), [""; 0]);
    let host = world.named("@srv-db").host.to_string();
    assert_eq!(world.let_go("/shop/db", Some(&host)), Reply::Done);
    assert_eq!(world.machine_of(&["db"]), host);
}

#[test]
fn a_move_takes_nested_paths_named_volumes_and_the_socket_along_despite_a_crash_after_any_effect() {
    for effects in (0..).step_by(7) {
        let mut world = World::with_disks();
        world.bring_up([on("host0", "/shop/db", &["/srv/shop/db"])]);
        world.bring_up([
            service("/shop/db", &["/srv/shop/db"]),
            service("/shop/web", &["/srv/shop", "cache", "/run/docker.sock"]),
        ]);
        world.asks("@srv-shop", move_to("host1"));
        world.crashes_after = Some(world.performed + effects);
        world.wait(120);
        assert_eq!(world.machine_of(&["db", "web"]), "host1", "{effects}");
        assert_eq!(
            world.core.state.volumes.all().filter(|it| it.is_held()).count(),
            4,
            "{effects}"
        );
        let filled = world.paths_in(|it| matches!(it, Order::Fill { .. }));
        assert_eq!(filled, [("/srv/shop".to_owned(), 1), ("/srv/shop/db".to_owned(), 0)].into());
        if world.crashes_after.is_some() {
            break;
        }
    }
}

#[test]
fn what_cannot_be_done_with_a_path_is_refused_with_the_cure() {
    let mut world = World::with_disks();
    world.bring_up([service(
        "/shop/db",
        &["/srv/db", "/run/docker.sock", "/var/lib/docker/volumes/n"],
    )]);
    let moving = Protection { manual_only: true, move_on_drain: true, ..Protection::default() };
    for (name, change, cure) in [
        ("@srv-db", VolumeChange::Wipe, "ekiden app release"),
        ("@srv-db", VolumeChange::Protect(moving), "only an operator moves"),
        ("@srv-db", VolumeChange::Delete, "mounted by /shop/db"),
        ("@srv-db", move_to("host9"), "import --docker"),
        ("@run-docker.sock", SNAPSHOT, "no data to copy"),
    ] {
        let refusal = world.refusal_of(name, change);
        assert!(refusal.contains(cure), "{refusal}");
    }
    let refusal = world.put(service("/shop/spy", &["@srv-db"])).unwrap_err().to_string();
    assert!(refusal.contains("not by its name"), "{refusal}");

    let (request, volume) = (model::RequestId(1), "/shop/@srv-db".to_owned());
    let command = Command::ChangeVolume { request, volume, change: SNAPSHOT };
    let checked = Scope::from_iter([id("/shop")]).check(&world.core.state, &command);
    assert_eq!(checked, Err(Refusal::Forbidden(Forbidden::OperatorsOnly)));
}

#[test]
fn a_plain_app_comes_back_to_its_host_path_unless_that_machine_is_full_or_lost() {
    let plain = |mark: usize| {
        app(
            "/shop/db",
            1,
            json!({"container": container(&["/srv/db"]), "env": {"MARK": mark.to_string()}}),
        )
    };
    for home in ["host0", "host1", "host2"] {
        let mut world = World::with_disks();
        let pinned = json!({"container": container(&["/srv/db"]), "constraints": [["hostname", "IS", home]]});
        world.bring_up([app("/shop/db", 1, pinned)]);
        for mark in 0..3 {
            world.bring_up([plain(mark)]);
            world.restart();
            world.fail_tasks();
            for instances in [0, 1] {
                world.scale("/shop/db", instances).unwrap();
                world.rest();
            }
            assert_eq!(world.machine_of(&["db"]), home);
        }
        assert_eq!(world.core.state.volumes.all().count(), 0);

        let big = |cpus: u32| {
            app("/shop/db", 1, json!({"container": container(&["/srv/db"]), "cpus": cpus}))
        };
        let other = if home == "host1" { "2" } else { "1" };
        *world.total_of(&format!("S{other}")) =
            model::Resources::parse("cpus:99;mem:900;ports:[31000-31009]").unwrap();
        world.bring_up([big(40)]);
        assert_eq!(world.machine_of(&["db"]), format!("host{other}"));

        world.bring_up([plain(0)]);
        world.switch_off(&format!("S{other}"));
        world.wait(600);
        assert_ne!(world.machine_of(&["db"]), format!("host{other}"));
    }
}

#[test]
fn a_deploy_that_takes_a_service_off_its_path_or_its_machine_leaves_data_behind() {
    let left = |from| json!([[from, "host_path"]]);
    for (before, after, wanted) in [
        ("/srv/db", service("/shop/db", &["/srv/other"]), left("/shop/@srv-db")),
        ("/srv/db", service("/shop/db", &["data"]), left("/shop/@srv-db")),
        ("/srv/db", service("/shop/pg", &["/srv/pg"]), left("/shop/@srv-db")),
        ("/srv/db", on("host1", "/shop/db", &["/srv/db"]), left("/shop/@srv-db")),
        ("data", service("/shop/db", &["/srv/db"]), left("/shop/data")),
        ("/srv/db", service("/shop/db", &["/srv/db"]), json!([])),
        ("/srv/db", service("/shop/db", &["/srv/db:ro"]), json!([])),
        ("/srv/db", service("/shop/pg", &["/srv/db"]), json!([])),
        ("/tmp/db", service("/shop/db", &["/tmp/other"]), json!([])),
    ] {
        let (mut world, change) =
            (World::with_project([on("host2", "/shop/db", &[before])]), up([after]));
        assert_eq!(world.left_by("/shop", &change), wanted, "{change:?}");
        world.group("/shop", GroupChange::Down { with_volumes: false }).unwrap();
        world.rest();
        assert_eq!(world.left_by("/shop", &change), wanted, "after `down`: {change:?}");
    }
}

#[test]
fn a_constraint_does_not_take_a_service_back_to_its_older_files_unasked() {
    let mut world = World::with_project([on("host2", "/shop/db", &["/srv/db"])]);
    world.group("/shop", up([on("host1", "/shop/db", &["/srv/db"])])).unwrap();
    world.rest();
    assert_eq!(world.left_by("/shop", &up([service("/shop/db", &["/srv/db"])])), json!([]));
    let back = world.left_by("/shop", &up([on("host2", "/shop/db", &["/srv/db"])]));
    assert_eq!(back[0][1], "host_path", "{back}");
}

#[test]
fn a_project_under_a_new_name_leaves_its_path_only_on_request() {
    let mut world = World::with_project([on("host2", "/shop/db", &["/srv/db"])]);
    world.group("/shop", GroupChange::Down { with_volumes: false }).unwrap();
    world.rest();
    assert_eq!(world.left_by("/prod", &up([service("/prod/db", &["/srv/db"])])), json!([]));
    for spec in [on("host1", "/prod/db", &["/srv/db"]), service("/prod/db", &["/srv/prod"])] {
        assert_eq!(world.left_by("/prod", &up([spec])), json!([["/shop/@srv-db", "host_path"]]));
    }
}

#[test]
fn a_volume_that_exists_does_not_take_the_place_of_a_path_unasked() {
    let with = |mount| up([on("host2", "/shop/db", &[mount])]);
    let mut world = World::with_project([on("host2", "/shop/db", &["data"])]);
    world.group("/shop", with("/srv/db")).unwrap();
    world.rest();
    assert_eq!(world.left_by("/shop", &with("data")), json!([["/shop/@srv-db", "host_path"]]));
}

#[test]
fn a_new_path_is_on_the_machine_on_which_its_service_has_had_its_data() {
    for (host, before, is_down) in [
        ("host1", "/srv/db", false),
        ("host2", "/srv/db", true),
        ("host1", "data", false),
        ("host2", "data", false),
    ] {
        let mut world = World::with_project([on(host, "/shop/db", &[before])]);
        if is_down {
            world.group("/shop", GroupChange::Down { with_volumes: false }).unwrap();
            world.rest();
        }
        world.group("/shop", up([service("/shop/db", &["/srv/new"])])).unwrap();
        world.rest();
        assert_eq!(world.machine_of(&["db"]), host, "{before} {is_down}");
    }
}

#[test]
fn a_rollback_does_not_take_a_service_to_the_machine_that_its_path_has_left() {
    let mut world = World::with_project([on("host2", "/shop/db", &["/srv/db"])]);
    world.group("/shop", up([service("/shop/db", &["/srv/db"])])).unwrap();
    world.rest();
    let last = world.core.state.changes.values().next_back().unwrap().version;
    world.asks("@srv-db", move_to("host1"));
    world.rest();
    let refusal = world.group("/shop", GroupChange::Rollback(Moment::Before(last))).unwrap_err();
    assert!(
        matches!(refusal, Refusal::Volume(VolumeRefusal::RollbackLeavesPath(..))),
        "{refusal:?}"
    );
    assert_eq!(world.machine_of(&["db"]), "host1");
}

#[test]
fn restored_constraints_do_not_start_a_service_on_the_path_that_it_has_left_for_an_empty_one() {
    let pinned = |host| up([on(host, "/shop/db", &["/srv/db"])]);
    for (hosts, is_running) in [(&["host1"][..], false), (&["host1", "host2"], true)] {
        let mut world = World::with_disks();
        world.group("/shop", pinned("host2")).unwrap();
        world.rest();
        let backup = world.records.clone();
        for host in hosts {
            world.group("/shop", pinned(host)).unwrap();
            world.wait(60);
        }
        world.restore_masters(&backup);
        world.wait(120);
        assert_eq!(
            world.running_hosts("/shop/db").contains(&"host2".to_owned()),
            is_running,
            "{hosts:?}"
        );
    }
}

#[test]
fn restored_constraints_do_not_take_a_service_to_the_machine_that_its_path_has_left() {
    let (pinned, free) = (
        || up([on("host2", "/shop/db", &["/srv/db"])]),
        || up([service("/shop/db", &["/srv/db"])]),
    );
    for is_in_backup in [true, false] {
        let mut world = World::with_disks();
        let earlier = world.records.clone();
        world.group("/shop", pinned()).unwrap();
        world.rest();
        let backup = if is_in_backup { world.records.clone() } else { earlier };
        world.group("/shop", free()).unwrap();
        world.rest();
        world.asks("@srv-db", move_to("host1"));
        world.wait(60);
        world.restore_masters(&backup);
        world.wait(100);
        if is_in_backup {
            assert!(!world.running_hosts("/shop/db").contains(&"host2".to_owned()));
        } else {
            assert_eq!(world.left_by("/shop", &pinned()), json!([["/shop/@srv-db", "host_path"]]));
        }
        world.group("/shop", free()).unwrap();
        world.wait(60);
        assert_eq!(world.machine_of(&["db"]), "host1", "{is_in_backup}");
    }
}
