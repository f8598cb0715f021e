//! The volumes that each instance has for itself.

use std::collections::BTreeMap;

use model::content::Digest;
use model::content::calls::ImageFacts;
use model::content::messages::{Copies, Report, Seeded, Slot, Writes};
use model::{TaskState, Timestamp};
use serde_json::{Value, json};
use wire::volumes::{Protection, Reason};

use super::copying::{MOVE, RESCUED, SNAPSHOT, refused};
use super::renaming::up;
use super::world::{World, app, id};
use crate::change::Moment;
use crate::command::{AppChange, CopyChange, GroupChange, Restore, VolumeChange};
use crate::effect::{Call, CopyRefusal, Refusal, Reply, VolumeRefusal};
use crate::run_spec::{RunSpec, VersionedRunSpec};

const WEB: &str = "/shop/web";

fn mounting(instances: u32, sources: &[&str], mut more: Value) -> RunSpec {
    let mount = |source: &&str| {
        let (kind, name) = source.split_once(':').unwrap();
        let size = (kind == "volume").then(|| json!({"size": 10}));
        json!({"containerPath": format!("/{name}"), "hostPath": source, "mode": "RW", "persistent": size})
    };
    more["container"] =
        json!({"docker": {"image": "mq"}, "volumes": Vec::from_iter(sources.iter().map(mount))});
    app(WEB, instances, more)
}

fn replicas(instances: u32, more: Value) -> RunSpec {
    mounting(instances, &["copy:data"], more)
}

fn changed(instances: u32) -> RunSpec {
    replicas(instances, json!({"env": {"A": "b"}}))
}

impl World {
    fn with_replicas(spec: RunSpec, writes: Writes) -> Self {
        let mut world = Self::with_disks();
        world.roll_out(spec);
        world.report_own(|_| writes);
        world
    }

    /// Has every agent report the volumes of instances on it, by their numbers.
    fn report_own(&mut self, writes: impl Fn(u32) -> Writes) {
        for agent in self.core.state.content.agents.clone().keys() {
            let sets = self.core.state.volumes.all().filter(|it| it.agent == *agent);
            let seeded = sets.filter_map(|it| {
                Some(Seeded { id: it.volumes[0].id.clone(), state: writes(it.owner.instance()?.1) })
            });
            let volumes = seeded.collect();
            self.store_reports(agent.as_str(), Report { volumes, ..Report::default() });
        }
        self.wait(10);
    }

    /// The agent and the uuids of the volumes with which each live instance was launched, by its number.
    fn data(&self) -> BTreeMap<u32, (String, Vec<String>)> {
        let launches = self.calls.iter().flat_map(|it| {
            if let Call::Accept { launches, .. } = it { &launches[..] } else { &[] }
        });
        let (live, mut all) = (self.live_tasks(), BTreeMap::new());
        for launch in launches.filter(|it| live.contains(it.instance.run.as_ref().unwrap().lead()))
        {
            let mounted = launch.mounted.as_ref().unwrap();
            let data = (
                mounted.agent.to_string(),
                mounted.volumes.iter().map(|it| it.uuid().to_owned()).collect(),
            );
            assert_eq!(
                all.insert(launch.instance.number().unwrap(), data),
                None,
                "two tasks have one number"
            );
        }
        all
    }

    fn agents_in_use(&self) -> Vec<String> {
        let mut all = Vec::from_iter(self.data().into_values().map(|it| it.0));
        all.sort();
        all
    }
}

#[test]
fn each_instance_has_its_data_again_after_whatever_ends_its_task() {
    let mut world =
        World::with_replicas(mounting(4, &["copy:data", "copy:log"], json!({})), Writes::Some);
    let (before, spec) = (world.data(), |count| {
        mounting(count, &["copy:data", "copy:log"], json!({"env": {"A": "b"}}))
    });
    assert_eq!(world.agents_in_use()[..].chunk_by(|a, b| a == b).count(), 3, "they are spread");
    assert_eq!(world.stored_volumes().len(), 8);
    world.fail_tasks();
    assert_eq!(world.data(), before);
    world.restart();
    world.roll_out(spec(4));
    assert_eq!(world.data(), before);
    world.roll_out(spec(1));
    assert_eq!(Vec::from_iter(world.data()), [(1, before[&1].clone())]);
    world.change(vec![AppChange::Delete(id(WEB))], false).unwrap();
    world.rest();
    world.report_own(|_| Writes::Some);
    world.roll_out(spec(4));
    assert_eq!(world.data(), before);
}

#[test]
fn after_a_power_cut_an_instance_waits_for_its_late_machine() {
    let mut world = World::with_replicas(replicas(2, json!({})), Writes::Some);
    let before = world.data();
    ["S0", "S1", "S2"].iter().for_each(|it| world.switch_off(it));
    world.restart();
    ["S0", "S1", "S2"].iter().filter(|it| **it != before[&2].0).for_each(|it| world.switch_on(it));
    world.wait(600);
    assert_eq!(Vec::from_iter(world.data()), [(1, before[&1].clone())]);
    world.switch_on(&before[&2].0);
    assert_eq!(world.data(), before);
}

#[test]
fn an_instance_behind_a_cut_cable_is_neither_replaced_nor_killed() {
    let mut world = World::with_replicas(replicas(2, json!({})), Writes::Some);
    let (tasks, home) = (world.live_tasks(), world.data()[&1].0.clone());
    world.lose_agent(&home);
    world.list_agents();
    world.wait(600);
    world.switch_on(&home);
    assert_eq!((world.live_tasks(), world.tasks.len()), (tasks, 2));
}

#[test]
fn only_an_instance_without_writes_or_with_the_label_leaves_a_lost_machine() {
    let label = json!({"labels": {"EKIDEN_MAY_START_EMPTY": "true"}});
    for (writes, more, reason) in [
        (Writes::NoneSoFar, json!({}), Some(Reason::Replaced)),
        (Writes::Some, label, Some(Reason::Wiped)),
        (Writes::Some, json!({}), None),
    ] {
        let mut world = World::with_replicas(replicas(2, more), writes);
        let before = world.data();
        world.switch_off(&before[&2].0);
        world.rest();
        assert_eq!(world.why_kept(&before[&2].1[0]), reason);
        assert_eq!(
            (&world.data()[&1], world.data().contains_key(&2)),
            (&before[&1], reason.is_some())
        );
    }
}

#[test]
fn a_wipe_and_a_move_concern_only_their_instance() {
    let mut world = World::with_replicas(replicas(6, json!({})), Writes::Some);
    for (number, change) in [(1, VolumeChange::Wipe), (2, VolumeChange::Copy(MOVE))] {
        let (before, launches) = (world.data(), world.tasks.len());
        world.asks(&format!("web.{number}~data"), change);
        world.rest();
        let mut after = world.data();
        assert_ne!(after.insert(number, before[&number].clone()).unwrap().1, before[&number].1);
        assert_eq!((after, world.tasks.len()), (before, launches + 1));
    }
}

#[test]
fn a_lost_instance_comes_back_from_its_snapshot_where_its_constraints_allow() {
    let mut world = World::with_replicas(
        replicas(1, json!({"constraints": [["hostname", "UNIQUE"]]})),
        Writes::Some,
    );
    world.asks("web.1~data", VolumeChange::Protect(RESCUED));
    world.scale(WEB, 2).unwrap();
    world.wait(120);
    assert_eq!(world.core.state.volumes.protection_of(&world.named("web.2~data").owner), RESCUED);
    let before = world.data();
    world.switch_off(&before[&2].0);
    world.wait(300);
    let after = world.data();
    assert!(after[&1] == before[&1] && before.values().all(|it| it.0 != after[&2].0), "{after:?}");
    assert_eq!(world.why_kept(&before[&2].1[0]), Some(Reason::Lost));
}

#[test]
fn a_drain_moves_an_instance_without_writes_and_waits_for_one_with_writes() {
    for writes in [Writes::NoneSoFar, Writes::Some] {
        let mut world = World::with_replicas(replicas(2, json!({})), writes);
        let before = world.data();
        world.drain(&before[&2].0);
        world.wait(10);
        // The agent says so only once the task has ended.
        world.report_own(
            |number| if number == 2 && writes != Writes::Some { Writes::None } else { writes },
        );
        let has_left = world.data()[&2].0 != before[&2].0;
        assert_eq!([has_left, world.has_accepted()], [writes != Writes::Some; 2]);
    }
}

#[test]
fn a_volume_without_writes_goes_with_its_instance_and_one_with_writes_only_on_request() {
    let mut world = World::with_replicas(replicas(3, json!({})), Writes::NoneSoFar);
    let before = world.data();
    world.scale(WEB, 1).unwrap();
    world.rest();
    world.report_own(|number| if number == 2 { Writes::Some } else { Writes::None });
    world.rest();
    assert_eq!(world.stored_volumes(), [1, 2].map(|it| before[&it].1[0].clone()).into());
    let refusal = world.change_volume("/shop/web.1~data", VolumeChange::Delete);
    assert!(
        matches!(refusal, Some(Reply::Refused(Refusal::Volume(VolumeRefusal::Mounted(..))))),
        "{refusal:?}"
    );
    world.asks("web.2~data", VolumeChange::Delete);
}

#[test]
fn an_instance_that_no_longer_fits_leaves_its_volume_only_if_that_has_no_writes() {
    for writes in [Writes::None, Writes::Some] {
        let mut world = World::with_replicas(replicas(1, json!({})), Writes::NoneSoFar);
        let home = world.data()[&1].0.clone();
        let host = home.replace('S', "host");
        world.roll_out(app(
            "/other",
            1,
            json!({"mem": 600, "constraints": [["hostname", "IS", host]]}),
        ));
        world.roll_out(replicas(1, json!({"mem": 600})));
        world.report_own(|_| writes);
        let running = world.numbered().pop().map(|it| it.1);
        assert_eq!(running.map(|it| it != home), (writes == Writes::None).then_some(true));
    }
}

#[test]
fn new_volumes_obey_the_constraints_and_follow_a_shared_one() {
    let world = World::with_replicas(
        replicas(3, json!({"constraints": [["rack", "UNIQUE"]]})),
        Writes::Some,
    );
    assert!(world.data().len() == 2 && world.agents_in_use().contains(&"S1".to_owned()));
    assert_eq!(world.stored_volumes().len(), 2);

    let mut world =
        World::with_replicas(mounting(3, &["volume:shared", "copy:data"], json!({})), Writes::Some);
    for _ in 0..2 {
        assert_eq!(world.agents_in_use(), vec![world.named("shared").agent.to_string(); 3]);
        world.asks("shared", VolumeChange::Copy(MOVE));
        world.rest();
    }
}

#[test]
fn an_app_on_every_agent_has_one_volume_on_each_and_holds_up_no_drain() {
    let everywhere = |mark: &str| {
        mounting(
            1,
            &["copy:data"],
            json!({"onEveryAgent": true, "instances": null, "env": {"A": mark}}),
        )
    };
    let mut world = World::with_replicas(everywhere("a"), Writes::Some);
    let before = world.data();
    assert_eq!(world.agents_in_use(), ["S0", "S1", "S2"]);
    world.roll_out(everywhere("b"));
    let (number, _) = before.iter().find(|(_, it)| it.0 == "S0").unwrap();
    world.asks(&format!("web.{number}~data"), VolumeChange::Copy(SNAPSHOT));
    world.switch_off("S0");
    world.rest();
    let restore = CopyChange::Restore(Restore { machine_is_off: true, ..Restore::default() });
    let refusal =
        world.change_volume(&format!("/shop/web.{number}~data"), VolumeChange::Copy(restore));
    assert_eq!(refusal, refused(CopyRefusal::OfItsMachine("host0".to_owned())));
    world.switch_on("S0");
    assert_eq!(world.data(), before);
    world.drain("S1");
    world.rest();
    assert!(world.has_accepted() && world.stored_volumes().len() == 3);
}

#[test]
fn a_machine_that_joins_anew_has_its_volume_again() {
    let everywhere = replicas(1, json!({"onEveryAgent": true, "instances": null}));
    let mut world = World::with_replicas(everywhere, Writes::Some);
    let before = world.in_use();
    world.switch_off("S0");
    world.rest();
    world.rejoin("S0", "S9");
    world.stores_report();
    world.wait(120);
    assert_eq!((world.in_use(), world.stored_volumes()), (before.clone(), before));
}

#[test]
fn restored_masters_go_on_with_what_has_replaced_a_volume_without_writes() {
    let mut world = World::with_replicas(replicas(1, json!({})), Writes::NoneSoFar);
    let (backup, home) = (world.records.clone(), world.data()[&1].0.clone());
    world.drain(&home);
    world.report_own(|_| Writes::None);
    let successor = world.in_use();
    world.restore_masters(&backup);
    world.wait(120);
    assert_eq!((world.live_tasks().len(), world.in_use()), (1, successor));
}

#[test]
fn the_data_of_an_uploaded_image_is_found_although_the_image_has_the_name_of_its_service() {
    let digests = [1, 2].map(|it| Digest([it; 32]));
    let service = |name: &str, digest| {
        let volume = json!({"containerPath": "/data", "hostPath": format!("copy:{name}.data"), "mode": "RW"});
        let image = format!("ekiden.invalid/shop/{name}@{digest}");
        app(
            &format!("/shop/{name}"),
            1,
            json!({"container": {"docker": {"image": image}, "volumes": [volume]}}),
        )
    };
    let mut world = World::with_disks();
    digests.iter().for_each(|it| world.upload_as(*it, Some(ImageFacts::default())));
    world.group("/shop", up([service("web", digests[0])])).unwrap();
    world.rest();
    world.group("/shop", GroupChange::Down { with_volumes: false }).unwrap();
    world.rest();
    for (digest, transfer) in digests.into_iter().zip(["automatic", "on_request"]) {
        assert_eq!(
            world.left_by("/shop", &up([service("app", digest)])),
            json!([["/shop/web.1~web.data", transfer]])
        );
    }
}

#[test]
fn the_first_of_new_replicas_has_the_data_of_the_only_instance_and_gives_it_back_in_a_rollback() {
    let mut world = World::with_project([mounting(1, &["volume:web.data"], json!({}))]);
    let (data, change) = (world.in_use(), up([mounting(2, &["copy:web.data"], json!({}))]));
    assert_eq!(world.left_by("/shop", &change), json!([["/shop/web.data", "automatic"]]));
    world.loses_kills = true;
    let deploying = world.group("/shop", world.keeping("/shop", change)).unwrap();
    world.rest();
    assert_eq!(world.numbers(), [1, 2], "the old task still has the volume");
    world.loses_kills = false;
    world.wait(120);
    assert_eq!((world.data().len(), &world.data()[&1].1), (2, &Vec::from_iter(data.clone())));
    let shared = up([mounting(2, &["volume:web.data"], json!({}))]);
    assert_eq!(world.left_by("/shop", &shared), json!([["/shop/web", "own_copies"]]));

    world.group("/shop", GroupChange::Rollback(Moment::Before(deploying.version))).unwrap();
    world.rest();
    assert_eq!(world.in_use(), data);
}

#[test]
fn a_volume_of_an_instance_grows_with_its_use_and_has_the_protection_of_its_app() {
    let mut world = World::with_replicas(replicas(2, json!({})), Writes::Some);
    world.errands.disks.used_bytes = Some(40 << 20);
    world.wait(70);
    assert_eq!(world.named("web.2~data").whole_size(), 64);
    let protection = Protection { manual_only: true, ..Protection::default() };
    world.core.with_volumes(|volumes, cx| volumes.protect(cx, &id(WEB), protection)).unwrap();
    world.roll_out(changed(3));
    assert_eq!(
        world.core.state.volumes.protection_of(&world.named("web.3~data").owner),
        protection
    );
}

fn slot(uuid: &str, number: Option<u32>, idle_at: i64) -> Slot {
    let (folders, idle_since) =
        (vec![("data".to_owned(), uuid.to_owned())], Some(Timestamp::from_millis(idle_at)));
    Slot { folders, number, task: None, idle_since }
}

impl World {
    /// Has every agent report: those in `slots` with these, and all others without any.
    fn report_slots(&mut self, slots: &[(&str, Vec<Slot>)]) {
        for agent in ["S0", "S1", "S2"] {
            let own = slots.iter().filter(|it| it.0 == agent);
            let copies = own.map(|(_, slots)| Copies {
                app: id(WEB),
                folder: "/w".to_owned(),
                slots: slots.clone(),
            });
            self.store_reports(agent, Report { copies: copies.collect(), ..Report::default() });
        }
    }
}

#[test]
fn the_folders_of_an_earlier_release_become_volumes_before_any_empty_one_is_made() {
    let slots = [
        ("S1", vec![slot("stale", Some(2), 1), slot("first", Some(1), 1)]),
        ("S2", vec![slot("second", Some(2), 2)]),
    ];
    for effects in (0..).step_by(3) {
        let mut world = World::with_disks();
        world.create(replicas(2, json!({}))).unwrap();
        world.report_slots(&[slots[0].clone(), ("S2", Vec::new())]);
        world.rest();
        assert!(world.stored_volumes().is_empty(), "an agent has yet to be upgraded");
        world.crashes_after = Some(world.performed + effects);
        world.report_slots(&slots);
        let has_crashed = world.crashes_after.take().is_none();
        world.report_slots(&slots);
        world.rest();
        world.report_slots(&[]);
        world.rest();
        let data = |agent: &str, uuid: &str| (agent.to_owned(), vec![uuid.to_owned()]);
        assert_eq!(
            world.data(),
            [(1, data("S1", "first")), (2, data("S2", "second"))].into(),
            "{effects}"
        );
        assert_eq!(
            (world.uuids(&["web.3~data"]), world.stored_volumes().len()),
            (["stale".to_owned()].into(), 3)
        );
        if !has_crashed {
            return;
        }
    }
}

#[test]
fn a_running_task_of_an_earlier_release_gets_the_number_of_its_folder_without_a_restart() {
    let mut world = World::with_disks();
    world.roll_out(app(WEB, 2, json!({})));
    // The same version with the folder, as that release had it.
    let definition = world.core.state.tree.get(&id(WEB)).unwrap();
    let write = crate::records::put_version(&VersionedRunSpec {
        spec: replicas(2, json!({})),
        ..(**definition).clone()
    });
    world.records.insert(write.path.to_string(), write.value.unwrap());
    world.restart();
    let tasks = world.live_tasks();
    let mut slots = BTreeMap::<String, Vec<Slot>>::new();
    for (task, uuid) in tasks.iter().zip(["a", "b"]).rev() {
        slots
            .entry(world.tasks[task].agent.to_string())
            .or_default()
            .push(Slot { task: Some(task.clone()), ..slot(uuid, None, 0) });
    }
    world.report_slots(&Vec::from_iter(slots.iter().map(|(agent, it)| (&**agent, it.clone()))));
    world.rest();
    world.report_slots(&[]);
    assert_eq!((world.live_tasks(), world.stored_volumes().len()), (tasks.clone(), 2));
    world.set_state(&tasks[1], TaskState::Failed);
    world.rest();
    assert_eq!(world.in_use(), ["b".to_owned()].into());
}

#[test]
fn a_moved_volume_does_not_pass_for_empty_by_a_look_from_before_it_was_filled() {
    let mut world = World::with_replicas(replicas(1, json!({})), Writes::Some);
    world.asks("web.1~data", VolumeChange::Copy(MOVE));
    world.rest();
    let (before, moved) = (world.data(), world.named("web.1~data"));
    let volumes = vec![Seeded { id: moved.volumes[0].id.clone(), state: Writes::None }];
    world.send(crate::Command::ContentReported(
        moved.agent.clone(),
        Report { volumes, ..Report::default() },
    ));
    world.switch_off(moved.agent.as_str());
    world.wait(300);
    assert_eq!(world.named("web.1~data").label, moved.label, "{before:?}");
}

#[test]
fn the_first_replica_gets_its_data_back_from_the_only_instance_of_a_renamed_service_after_down() {
    let container = json!({"docker": {"image": "mq"}, "volumes": [
        {"containerPath": "/data", "hostPath": "volume:one", "mode": "RW", "persistent": {"size": 10}}]});
    let mut world = World::with_project([replicas(2, json!({}))]);
    let renamed = world.keeping("/shop", up([app("/shop/mq", 1, json!({"container": container}))]));
    for change in [renamed, GroupChange::Down { with_volumes: false }] {
        world.group("/shop", change).unwrap();
        world.rest();
    }
    assert_eq!(
        world.left_by("/shop", &up([replicas(2, json!({}))])),
        json!([["/shop/one", "automatic"]])
    );
}
