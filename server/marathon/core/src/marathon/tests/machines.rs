//! Services that stay on a machine because of its paths, and those that use the network of another.

use std::collections::BTreeSet;

use model::{TaskId, TaskState};
use serde_json::{Value, json};

use super::world::{World, app, id};
use crate::Command;
use crate::access::{Forbidden, Scope};
use crate::command::{AppChange, CopyChange, VolumeChange};
use crate::effect::{Refusal, Reply, VolumeRefusal};
use crate::instance::Condition;
use crate::run_spec::RunSpec;

/// A mount that ends with `:ro` is read-only, and one that is no path is a named volume.
pub(super) fn container(mounts: &[&str]) -> Value {
    let volume = |(at, mount): (usize, &&str)| {
        let (path, mode) = mount.strip_suffix(":ro").map_or((*mount, "RW"), |it| (it, "RO"));
        let mut volume = json!({"containerPath": format!("/{at}"), "hostPath": path, "mode": mode});
        if !path.starts_with('/') {
            volume["hostPath"] = format!("volume:{path}").into();
            volume["persistent"] = json!({"size": 10});
        }
        volume
    };
    let volumes = Vec::from_iter(mounts.iter().enumerate().map(volume));
    json!({"type": "DOCKER", "docker": {"image": "i"}, "volumes": volumes})
}

pub(super) fn with(id: &str, mounts: &[&str], mut more: Value) -> RunSpec {
    more["service"]["machine"]["stays"] = true.into();
    if more.get("container").is_none() {
        more["container"] = container(mounts);
    }
    app(id, 1, more)
}

pub(super) fn service(id: &str, mounts: &[&str]) -> RunSpec {
    with(id, mounts, json!({}))
}

pub(super) fn on(host: &str, id: &str, mounts: &[&str]) -> RunSpec {
    with(id, mounts, json!({"constraints": [["hostname", "IS", host]]}))
}

fn guest(mounts: &[&str]) -> RunSpec {
    let more = json!({"networks": [{"mode": "host"}], "portDefinitions": [], "service": {"machine": {"networkOf": "vpn"}}});
    with("/shop/guest", mounts, more)
}

fn agent_of(host: &str) -> String {
    host.replace("host", "S")
}

impl World {
    pub(super) fn bring_up(&mut self, specs: impl IntoIterator<Item = RunSpec>) {
        let put = |spec| AppChange::Put { spec: Box::new(spec), based_on: None };
        self.change(specs.into_iter().map(put).collect(), true).unwrap();
        self.rest();
    }

    pub(super) fn running_hosts(&self, app: &str) -> Vec<String> {
        let running =
            self.instances(app).into_iter().filter(|it| it.condition == Condition::Running);
        running.map(|it| it.host().unwrap().to_owned()).collect()
    }

    /// Checks that each of these services of the shop runs, and all on one machine.
    #[track_caller]
    pub(super) fn machine_of(&self, names: &[&str]) -> String {
        let all = Vec::from_iter(names.iter().map(|it| self.running_hosts(&format!("/shop/{it}"))));
        assert!(all.iter().all(|it| it.len() == 1 && *it == all[0]), "{all:?}");
        all[0][0].clone()
    }

    pub(super) fn let_go(&mut self, of: &str, host: Option<&str>) -> Reply {
        let (id, host) = (id(of), host.map(str::to_owned));
        let reply = self.send_request(|request| Command::ReleaseMachine { request, id, host });
        self.rest();
        reply.unwrap()
    }

    fn task_and_network(&self, app: &str) -> (TaskId, Option<TaskId>) {
        let run = self.instances(app)[0].run.clone().unwrap();
        (run.lead().clone(), run.standing.guest_of)
    }
}

pub(super) const SHOP: [&str; 3] = ["db", "files", "backup"];

pub(super) fn shop(mark: usize) -> [RunSpec; 3] {
    let more = || json!({"env": {"MARK": mark.to_string()}});
    [
        with("/shop/db", &["/srv/db"], more()),
        with("/shop/files", &["/srv/files"], more()),
        with("/shop/backup", &["/srv:ro"], more()),
    ]
}

/// The shop on a machine that no search would choose by itself.
pub(super) fn with_shop_on_last_host() -> World {
    let mut world = World::with_disks();
    world.bring_up(shop(0));
    assert_eq!(world.let_go("/shop", Some("host2")), Reply::Done);
    assert_eq!(world.machine_of(&SHOP), "host2");
    world
}

#[test]
fn services_stay_with_their_paths_through_upgrades_crashes_failovers_and_down_and_up() {
    let mut world = with_shop_on_last_host();
    for mark in 1..4 {
        world.bring_up(shop(mark));
        world.fail_tasks();
        world.restart();
        world.rest();
        assert_eq!(world.machine_of(&SHOP), "host2");
    }
    let down = SHOP.map(|it| AppChange::Delete(id(&format!("/shop/{it}"))));
    world.change(down.into(), false).unwrap();
    world.rest();
    world.restart();
    world.bring_up([
        service("/shop/renamed", &["/srv/db/data"]),
        service("/other/db", &["/srv/files"]),
    ]);
    world.bring_up([service("/third/player", &["/srv/files/music:ro"])]);
    for app in ["/shop/renamed", "/other/db", "/third/player"] {
        assert_eq!(world.running_hosts(app), ["host2"], "{app}");
    }
}

#[test]
fn a_job_runs_where_its_path_is() {
    let mut world = with_shop_on_last_host();
    let task =
        json!({"container": container(&["/srv/db"]), "service": {"machine": {"stays": true}}});
    world
        .put_job(json!({"id": "/shop/dump", "schedules": [{"cron": "* * * * *"}], "task": task}))
        .unwrap();
    world.wait(61);
    world.end_run("/shop/dump", TaskState::Finished);
    assert_eq!(&*world.core.state.jobs.jobs[&id("/shop/dump")].runs[&1].attempts[0].host, "host2");
}

#[test]
fn a_service_that_begins_to_stay_stays_where_it_has_run() {
    for host in ["host0", "host1", "host2"] {
        let mut world = World::with_disks();
        let former = json!({"container": container(&["/srv/db"]), "constraints": [["hostname", "IS", host]]});
        world.bring_up([app("/shop/db", 1, former)]);
        world.bring_up(shop(0));
        assert_eq!(world.machine_of(&SHOP), host);
    }
}

#[test]
fn a_lost_or_drained_machine_is_waited_for_until_a_person_lets_go_of_it() {
    for is_lost in [true, false] {
        let mut world = with_shop_on_last_host();
        let refusal = VolumeRefusal::MachineInUse(id("/shop/db"), "host2".to_owned());
        assert_eq!(world.let_go("/shop/db", None), Reply::Refused(refusal.into()));
        let tasks = world.tasks.len();
        if is_lost {
            world.switch_off("S2")
        } else {
            world.drain("S2")
        }
        world.wait(600);
        assert!(world.tasks.values().all(|it| it.agent.as_str() == "S2" || it.state.is_terminal()));
        assert!(is_lost || (world.tasks.len() == tasks && !world.has_accepted()));
        assert_eq!(world.let_go("/shop/backup", None), Reply::Done);
        assert_ne!(world.machine_of(&SHOP), "host2");
    }
}

#[test]
fn services_go_on_when_their_machine_comes_back_with_another_agent_id() {
    let mut world = with_shop_on_last_host();
    world.switch_off("S2");
    world.rest();
    world.rejoin("S2", "S9");
    world.switch_on("S9");
    assert_eq!((world.machine_of(&SHOP), world.running_on()), ("host2".to_owned(), vec!["S9"; 3]));
}

#[test]
fn paths_and_named_volumes_begin_on_one_machine_and_part_only_on_request() {
    let mut world = World::with_disks();
    // Linked only through each other, and the last by a constraint.
    world.bring_up([
        service("/shop/a", &["/a"]),
        service("/shop/b", &["/a:ro", "one"]),
        service("/shop/c", &["one", "two"]),
        service("/shop/d", &["two", "/d"]),
        on("host1", "/shop/e", &["/d"]),
    ]);
    assert_eq!(world.machine_of(&["a", "b", "c", "d", "e"]), "host1");
    let moved =
        world.change_volume("/shop/one", VolumeChange::Copy(CopyChange::Move { host: None }));
    assert!(
        matches!(&moved, Some(Reply::Refused(it)) if it.to_string().contains("volume move /shop/@a")),
        "{moved:?}"
    );
    world.rest();
    assert_eq!(world.machine_of(&["a", "b", "c", "d", "e"]), "host1");

    world.bring_up([on("host2", "/shop/far", &["three"])]);
    let refusal = world.put(service("/shop/far", &["three", "/a"])).unwrap_err().to_string();
    assert!(refusal.contains("ekiden volume move /shop/three --host host1"), "{refusal}");
    world.bring_up([service("/shop/far", &["three", "/far"])]);
    assert_eq!(world.machine_of(&["far"]), "host2");
}

#[test]
fn a_colocation_group_begins_on_a_machine_that_holds_all_of_it() {
    let mut world = World::with_disks();
    *world.total_of("S1") =
        model::Resources::parse("cpus:9;mem:900;disk:9;ports:[31000-31009]").unwrap();
    world
        .bring_up(["a", "b"].map(|it| with(&format!("/shop/{it}"), &["/srv"], json!({"cpus": 3}))));
    assert_eq!(world.machine_of(&["a", "b"]), "host1");
    // No machine holds these two, and one is better than none.
    world.bring_up(["a", "b"].map(|it| with(&format!("/big/{it}"), &["/big"], json!({"cpus": 4}))));
    assert_eq!(world.running_on().len(), 3);
}

#[test]
fn constraints_and_global_services_outrank_the_machine_of_a_path() {
    let mut world = World::with_disks();
    let each = with("/shop/each", &["/data"], json!({"onEveryAgent": true}));
    world.bring_up([on("host1", "/shop/a", &["/data"]), on("host2", "/shop/b", &["/data"]), each]);
    assert_eq!([world.machine_of(&["a"]), world.machine_of(&["b"])], ["host1", "host2"]);
    assert_eq!(BTreeSet::from_iter(world.running_hosts("/shop/each")).len(), 3);
    world.bring_up([on("host0", "/shop/a", &["/data"])]);
    world.bring_up([service("/shop/a", &["/data"]), service("/shop/b", &["/data"])]);
    assert_eq!([world.machine_of(&["a"]), world.machine_of(&["b"])], ["host0", "host2"]);
}

#[test]
fn what_has_labels_runs_beside_the_service_with_dockers_socket() {
    let mut world = World::with_disks();
    let mut labelled = container(&[]);
    labelled["docker"]["parameters"] = json!([{"key": "label", "value": "traefik.enable=true"}]);
    let web = with("/shop/web", &[], json!({"container": labelled})).with_instances(3);
    world.bring_up([web, service("/shop/plain", &[]).with_instances(3)]);
    world.bring_up([on("host1", "/shop/proxy", &["/var/run/docker.sock:ro"])]);
    assert_eq!(world.running_hosts("/shop/web"), ["host1"; 3]);
    assert_eq!(BTreeSet::from_iter(world.running_hosts("/shop/plain")).len(), 3);
}

#[test]
fn a_guest_runs_only_in_the_network_of_a_live_task_and_follows_its_successor() {
    let mut world = World::with_disks();
    world.bring_up([guest(&[])]);
    assert!(world.live_tasks().is_empty());
    let assert_joined = |world: &World| {
        let host = world.machine_of(&["vpn", "guest"]);
        let (vpn, _) = world.task_and_network("/shop/vpn");
        assert_eq!(world.task_and_network("/shop/guest").1.as_ref(), Some(&vpn));
        (host, vpn)
    };
    world.bring_up([on("host1", "/shop/vpn", &[])]);
    let (_, first) = assert_joined(&world);
    world.restart();
    world.set_state(&first, TaskState::Failed);
    world.rest();
    assert_ne!(assert_joined(&world).1, first);
    world.bring_up([on("host2", "/shop/vpn", &[])]);
    assert_eq!(assert_joined(&world).0, "host2");
    world.bring_up([service("/shop/vpn", &[])]);
    let (host, _) = assert_joined(&world);
    world.drain(&agent_of(&host));
    world.rest();
    assert_ne!(assert_joined(&world).0, host);
    world.scale("/shop/vpn", 0).unwrap();
    world.rest();
    assert!(world.live_tasks().is_empty());
}

#[test]
fn the_owner_of_a_network_stays_with_the_data_of_its_guest() {
    for mount in ["/downloads", "downloads"] {
        let mut world = World::with_disks();
        world.bring_up([service("/shop/vpn", &[]), guest(&[mount])]);
        let home = world.machine_of(&["vpn", "guest"]);
        for mark in ["a", "b", "c"] {
            world.bring_up([with("/shop/vpn", &[], json!({"env": {"MARK": mark}}))]);
            world.restart();
            world.rest();
            assert_eq!(world.machine_of(&["vpn", "guest"]), home, "{mount}");
        }
    }
}

#[test]
fn a_deployer_shares_only_the_network_of_what_it_may_deploy() {
    let mut world = World::with_disks();
    let check = |world: &World, group: &str, is_trusted| {
        let scope = Scope::from_iter([id(group)]).with_agent_access(is_trusted);
        scope.check_definition(&world.core.state, &guest(&[]))
    };
    world.bring_up([service("/shop/vpn", &[])]);
    assert_eq!(check(&world, "/shop", false), Ok(()));
    let outside = check(&world, "/shop/guest", true);
    assert!(matches!(outside, Err(Refusal::Forbidden(Forbidden::Outside(..)))));
    world.bring_up([service("/shop/vpn", &["/dev/net/tun"])]);
    let privileged = check(&world, "/shop", false);
    assert!(matches!(privileged, Err(Refusal::Forbidden(Forbidden::HostAccess(..)))));
    assert_eq!(check(&world, "/shop", true), Ok(()));
}

#[test]
fn a_deployer_does_not_choose_what_runs_beside_a_guest_with_access_to_the_agent() {
    let mut world = World::with_disks();
    let check = |world: &World, is_trusted| {
        let scope = Scope::from_iter([id("/shop")]).with_agent_access(is_trusted);
        let changed = with("/shop/vpn", &[], json!({"env": {"MARK": "b"}}));
        scope.check_definition(&world.core.state, &changed)
    };
    world.bring_up([service("/shop/vpn", &[]), guest(&[])]);
    assert_eq!(check(&world, false), Ok(()));
    world.bring_up([guest(&["/var/run/docker.sock"])]);
    assert!(matches!(check(&world, false), Err(Refusal::Forbidden(Forbidden::HostAccess(..)))));
    assert_eq!(check(&world, true), Ok(()));
}
