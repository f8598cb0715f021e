//! Instances with persistent volumes stay with them.

use std::collections::BTreeSet;
use std::time::Duration;

use model::{Resources, Scalar, TaskState};
use serde_json::{Value, json};

use super::world::{World, app, id, world, world_of};
use crate::command::{AfterKill, AppChange, TaskSelection};
use crate::effect::{Call, Refusal, Reply, VolumeRefusal};
use crate::forecast::Leaving;
use crate::instance::Condition;
use crate::queue::RejectReason;
use crate::run_spec::RunSpec;
use crate::strategy::Strategy;
use crate::{Command, render};

/// An app with one volume; `more` overrides fields.
pub(super) fn with_volume(id: &str, instances: u32, volume: Value, mut more: Value) -> RunSpec {
    more["container"] = json!({"docker": {"image": "db"}, "portMappings": [{"containerPort": 1, "hostPort": 0}], "volumes": [volume]});
    app(id, instances, more)
}

fn on_disk(id: &str, persistent: Value) -> RunSpec {
    with_volume(id, 1, json!({"containerPath": "data", "persistent": persistent}), json!({}))
}

/// `/db`, with a volume of 100 MiB.
pub(super) fn db(instances: u32, more: Value) -> RunSpec {
    with_volume(
        "/db",
        instances,
        json!({"containerPath": "data", "persistent": {"size": 100}}),
        more,
    )
}

impl World {
    pub(super) fn with_db(instances: u32) -> Self {
        let mut world = world(2);
        world.roll_out(db(instances, json!({})));
        world
    }

    pub(super) fn roll_out(&mut self, spec: RunSpec) {
        self.change(vec![AppChange::Put { spec: Box::new(spec), based_on: None }], true).unwrap();
        self.rest();
    }

    /// Waits out revives, back-offs and surveys.
    pub(super) fn rest(&mut self) {
        self.settle();
        self.advance(Duration::from_secs(40));
    }

    /// The uuids of the volumes that live tasks have.
    pub(super) fn mounted(&self) -> BTreeSet<String> {
        let live = self.tasks.values().filter(|it| !it.state.is_terminal());
        live.flat_map(|it| uuids(&it.resources)).collect()
    }

    /// The uuids of the volumes that agents have.
    pub(super) fn stored_volumes(&self) -> BTreeSet<String> {
        self.reserved().iter().flat_map(uuids).collect()
    }

    fn operations(&self) -> usize {
        let count = |call: &Call| {
            if let Call::Accept { operations, .. } = call { operations.len() } else { 0 }
        };
        self.calls.iter().map(count).sum()
    }
}

fn uuids(resources: &Resources) -> Vec<String> {
    resources
        .volumes()
        .map(|(_, it)| it.id.as_str().rsplit('#').next().unwrap().to_owned())
        .collect()
}

#[test]
fn reserved_once_and_relaunched_there_through_failure_restart_upgrade_suspension_and_failover() {
    let mut world = World::with_db(3);
    let places = |world: &World| {
        let all = world.instances("/db");
        let tasks = all.iter().map(|it| (it.id.clone(), it.run.clone().unwrap()));
        (
            tasks.map(|(id, it)| (id, it.agent, it.ports)).collect::<Vec<_>>(),
            world.mounted(),
            world.operations(),
        )
    };
    let first = places(&world);
    assert_eq!((first.1.len(), first.2), (3, 9));
    let steps: [fn(&mut World); 4] = [
        |world| world.live_tasks().iter().for_each(|it| world.set_state(it, TaskState::Failed)),
        |world| drop(world.change(vec![AppChange::Restart(id("/db"))], false).unwrap()),
        |world| drop(world.put(db(3, json!({"env": {"A": "b"}}))).unwrap()),
        |world| {
            world.scale("/db", 0).unwrap();
            world.rest();
            assert_eq!((world.live_tasks().len(), world.deployments().len()), (0, 0));
            world.restart();
            world.scale("/db", 3).unwrap();
        },
    ];
    for (step, run) in steps.into_iter().zip(2..) {
        step(&mut world);
        world.rest();
        assert_eq!((places(&world), world.deployments().len()), (first.clone(), 0));
        assert!(world.instances("/db").iter().all(|it| it.incarnation == run));
    }
}

#[test]
fn reservations_and_tasks_look_like_those_of_the_original() {
    let world = World::with_db(1);
    let (task, uuid) = (
        render::tasks_of(&world.core.state, &id("/db")).remove(0),
        world.mounted().pop_first().unwrap(),
    );
    let expected = json!([{"runSpecId": "/db", "containerPath": "data", "uuid": uuid, "persistenceId": format!("db#data#{uuid}")}]);
    assert_eq!(json!(task.local_volumes), expected);
    for kind in world.reserved()[0].kinds() {
        let labels = ["marathon_framework_id", "marathon_task_id"].map(|key| kind.label(key));
        assert_eq!(labels, [Some("F"), task.id.strip_suffix("._app.1")]);
    }
}

#[test]
fn other_apps_need_no_second_role_and_get_nothing_that_is_reserved() {
    let mut world = world(1);
    world.roll_out(app("/web", 1, json!({"cpus": 2})));
    assert!(!world.calls.iter().any(|it| matches!(it, Call::SetRoles(_))));
    world.roll_out(db(1, json!({"cpus": 2})));
    world.roll_out(db(0, json!({"cpus": 2})));
    world.roll_out(app("/web", 2, json!({"cpus": 2})));
    assert_eq!(world.live_tasks().len(), 1);
}

#[test]
fn an_upgrade_never_swaps_the_data_for_a_suspended_volume() {
    let mut world = World::with_db(1);
    let oldest = world.live_tasks();
    world.roll_out(db(2, json!({})));
    world.kill(TaskSelection::Named(oldest), AfterKill::Scale);
    world.rest();
    let own = world.mounted();
    world.restart();
    world.roll_out(db(1, json!({"env": {"A": "b"}})));
    assert_eq!((world.mounted(), world.stored_volumes().len()), (own, 2));
}

#[test]
fn scaling_up_waits_for_an_instance_that_is_still_stopping() {
    let mut world = World::with_db(1);
    world.loses_kills = true;
    world.roll_out(db(0, json!({})));
    world.roll_out(db(1, json!({})));
    world.loses_kills = false;
    world.rest();
    assert_eq!(
        (world.conditions("/db"), world.stored_volumes().len()),
        (vec![Condition::Running], 1)
    );
}

#[test]
fn a_lost_agent_is_waited_for_even_through_an_upgrade() {
    let mut world = World::with_db(1);
    let (own, old) = (world.mounted(), world.live_tasks());
    world.lose_agent("S0");
    world.roll_out(db(1, json!({"env": {"A": "b"}})));
    world.advance(Duration::from_secs(3_600));
    assert_eq!(world.conditions("/db"), [Condition::Scheduled]);
    let reasons = &world.core.state.queue[&id("/db")].offers.last_unused["S1"].reasons;
    assert_eq!(*reasons, [RejectReason::NoCorrespondingReservationFound]);
    world.return_agent("S0");
    world.rest();
    assert_ne!(world.live_tasks(), old);
    assert_eq!((world.mounted(), world.deployments().len()), (own, 0));
}

#[test]
fn an_instance_follows_its_volume_to_a_new_agent_id() {
    let mut world = World::with_db(1);
    let own = world.mounted();
    world.lose_agent("S0");
    world.rest();
    world.tasks.clear();
    world.rename_agent("S0", "S9");
    world.set_reachable("S9", true);
    world.rest();
    assert_eq!((world.mounted(), world.instances("/db")[0].agent().unwrap().as_str()), (own, "S9"));
}

#[test]
fn of_instances_that_stop_together_one_that_ran_comes_back_first() {
    let (mut world, unique) =
        (World::with_db(1), || json!({"constraints": [["hostname", "UNIQUE"]]}));
    world.roll_out(db(2, unique()));
    world.lose_agent("S0");
    world.roll_out(db(0, unique()));
    world.roll_out(db(1, unique()));
    assert_eq!(world.conditions("/db"), [Condition::Running]);
}

#[test]
fn an_instance_restarts_with_its_data_during_a_maintenance_window() {
    let mut world = World::with_db(1);
    world.announce("S0", 0, None);
    world.roll_out(db(1, json!({"env": {"A": "b"}})));
    assert_eq!((world.conditions("/db"), world.deployments().len()), (vec![Condition::Running], 0));
}

#[test]
fn returning_to_a_volume_uses_up_no_attempts() {
    let mut world = World::with_db(2);
    world.core.settings.max_match_attempts = 0;
    world.roll_out(db(2, json!({"env": {"A": "b"}})));
    assert_eq!((world.live_tasks().len(), world.deployments().len()), (2, 0));
}

#[test]
fn a_reservation_that_was_never_made_is_given_up() {
    for is_agent_lost in [false, true] {
        let mut world = world(2);
        world.loses_launches = true;
        world.create(db(1, json!({}))).unwrap();
        world.settle();
        world.loses_launches = false;
        world.set_reachable("S0", !is_agent_lost);
        world.reconcile();
        world.rest();
        assert_eq!(
            (world.mounted().len(), world.core.state.volumes.of(&id("/db")).count()),
            (1, 1)
        );
    }
}

#[test]
fn resources_and_size_can_change_in_place_as_forecast() {
    let mut world = World::with_db(1);
    let own = world.mounted();
    let larger = |cpus: u32| {
        with_volume(
            "/db",
            1,
            json!({"containerPath": "data", "persistent": {"size": 1_000}}),
            json!({"cpus": cpus}),
        )
    };
    assert_eq!(
        [4, 5].map(|cpus| world.fit(&larger(cpus))).map(|it| (it.outlook.placed(), it.is_down)),
        [(1, false), (0, false)]
    );
    world.roll_out(larger(5));
    assert_eq!(
        (world.live_tasks().len(), world.reserved()[0].disk()),
        (1, Scalar::from_units(100))
    );
    world.roll_out(larger(4));
    let reserved = world.reserved().remove(0);
    assert_eq!(
        (world.mounted(), [reserved.cpus(), reserved.disk()]),
        (own, [4, 1_000].map(Scalar::from_units))
    );
}

#[test]
fn a_growth_that_does_not_fit_can_be_corrected() {
    let mut world = World::with_db(1);
    let own = world.mounted();
    world.roll_out(on_disk("/db", json!({"size": 99_999})));
    world.roll_out(on_disk("/db", json!({"size": 200})));
    assert_eq!((world.mounted(), world.reserved()[0].disk()), (own, Scalar::from_units(200)));
}

#[test]
fn changes_that_would_lose_a_volume_are_refused() {
    let mut world = World::with_db(1);
    let renamed = with_volume(
        "/db",
        1,
        json!({"containerPath": "other", "persistent": {"size": 100}}),
        json!({}),
    );
    for spec in [
        app("/db", 1, json!({})),
        renamed,
        on_disk("/db", json!({"size": 99})),
        on_disk("/db", json!({"size": 100, "type": "path"})),
    ] {
        assert_eq!(world.put(spec), Err(VolumeRefusal::Changed(id("/db")).into()));
    }
    for posted in [json!({"rebalance": true}), super::operator::blue_green(None)] {
        let strategy = Strategy::parse(serde_json::from_value(posted).unwrap()).unwrap();
        let reply = world.send_request(|request| Command::SetStrategy {
            request,
            app: id("/db"),
            strategy,
        });
        assert!(matches!(
            reply,
            Some(Reply::Refused(Refusal::Volume(VolumeRefusal::Strategy(..))))
        ));
    }
}

#[test]
fn further_disks_are_chosen_by_type_size_and_path() {
    let agent = "cpus:4;mem:1024;ports:[1-9];disk:50;disk[PATH:/a]:500;disk[PATH:/b]:900;disk[MOUNT:/c]:300;disk[MOUNT:/d]:200";
    for (persistent, expected) in [
        (json!({"size": 100}), None),
        (json!({"size": 100, "type": "path"}), Some(("/a", 100))),
        (
            json!({"size": 100, "type": "path", "constraints": [["path", "UNLIKE", "/a"]]}),
            Some(("/b", 100)),
        ),
        (json!({"size": 100, "type": "mount"}), Some(("/d", 200))),
        (json!({"size": 201, "type": "mount", "maxSize": 299}), None),
    ] {
        let mut world = world_of(&[agent]);
        world.roll_out(on_disk("/db", persistent));
        let volume = world.instances("/db")[0].volumes.first().cloned();
        let found = volume.as_ref().map(|it| (it.source.as_ref().unwrap().root.as_str(), it.size));
        assert_eq!(found, expected.map(|(root, size)| (root, Scalar::from_units(size))));
    }
}

#[test]
fn a_new_instance_keeps_away_from_the_host_of_one_with_an_older_version() {
    let mut world = World::with_db(1);
    world.roll_out(db(2, json!({"constraints": [["hostname", "UNIQUE"]]})));
    assert_eq!(world.hosts("/db"), ["host0", "host1"]);
}

#[test]
fn a_drain_moves_no_resident() {
    let mut world = World::with_db(1);
    let tasks = world.live_tasks();
    assert!(world.fates(&["S0"], Leaving::Drained)[0].waits_for_return);
    world.drain("S0");
    world.rest();
    assert_eq!(world.live_tasks(), tasks);
}

#[test]
fn an_external_volume_has_one_user_unless_it_is_shared() {
    let user = |id, instances, shared: bool| {
        let external = json!({"name": "v", "provider": "dvdi", "options": {"dvdi/driver": "nfs"}, "shared": shared});
        with_volume(
            id,
            instances,
            json!({"containerPath": "/v", "external": external}),
            json!({"upgradeStrategy": {"maximumOverCapacity": 1}}),
        )
    };
    let mut world = world(2);
    world.roll_out(user("/a", 1, false));
    assert_eq!(world.scale("/a", 2), Err(VolumeRefusal::OneInstance(id("/a"), "v".into()).into()));
    assert_eq!(
        world.create(user("/b", 1, true)),
        Err(VolumeRefusal::NameTaken(id("/b"), "v".into()).into())
    );
    world.loses_kills = true;
    world.change(vec![AppChange::Restart(id("/a"))], false).unwrap();
    world.rest();
    assert_eq!(world.live_tasks().len(), 1);
    world.change(vec![AppChange::Delete(id("/a"))], true).unwrap();
    assert!(world.create(user("/b", 1, false)).is_err());
    world.loses_kills = false;
    world.rest();
    world.roll_out(user("/a", 1, false));
    world.lose_agent("S0");
    world.rest();
    assert_eq!(world.conditions("/a"), [Condition::Unreachable]);
    world.return_agent("S0");
    world.roll_out(user("/a", 2, true));
    world.roll_out(user("/b", 1, true));
    assert_eq!(world.live_tasks().len(), 3);
}
