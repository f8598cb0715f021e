//! The lasting numbers of a service's instances.

use model::content::messages::{Copies, Report};
use model::{TaskId, TaskState, Timestamp};
use serde_json::{Value, json};

use super::world::{World, app, id, world};
use crate::command::AppChange;
use crate::run_spec::RunSpec;

const WEB: &str = "/shop/web";

fn web(instances: u32, mark: &str, mut more: Value) -> RunSpec {
    more["service"] = json!({"identity": {"name": "shop-web"}});
    more["env"] = json!({"MARK": mark});
    app(WEB, instances, more)
}

fn plain(instances: u32, mark: &str) -> RunSpec {
    web(instances, mark, json!({}))
}

fn with_copies(instances: u32, mark: &str) -> RunSpec {
    constrained(instances, mark, &[])
}

fn constrained(instances: u32, mark: &str, constraints: &[[&str; 2]]) -> RunSpec {
    let volume = json!({"containerPath": "/data", "hostPath": "copy:data", "mode": "RW"});
    let container = json!({"type": "DOCKER", "docker": {"image": "mq"}, "volumes": [volume]});
    web(instances, mark, json!({"container": container, "constraints": constraints}))
}

impl World {
    /// The number, the agent and the task of each live instance, in order.
    fn numbered(&self) -> Vec<(u32, String, TaskId)> {
        let live = self.instances(WEB).into_iter().filter(|it| it.condition.is_active());
        let mut all = Vec::from_iter(live.map(|it| {
            let run = it.run.as_ref().unwrap();
            (it.number().unwrap(), run.agent.to_string(), run.lead().clone())
        }));
        all.sort();
        all
    }

    fn numbers(&self) -> Vec<u32> {
        self.numbered().into_iter().map(|it| it.0).collect()
    }

    /// Each agent says that it has the written copy of one number, if it is listed.
    fn report_copies(&mut self, homes: &[(u32, &str)]) {
        for agent in self.core.state.content.agents.clone().keys() {
            let idle = Timestamp::default();
            let own = homes.iter().filter(|it| it.1 == agent.as_str()).map(|it| Copies {
                app: id(WEB),
                written: 1,
                idle_since: vec![idle],
                numbers: vec![(it.0, Some(idle))],
                folder: "/copies".to_owned(),
            });
            self.store_reports(
                agent.as_str(),
                Report { copies: own.collect(), ..Report::default() },
            );
        }
        self.wait(1);
    }
}

#[test]
fn a_number_lasts_through_a_crash_and_a_failover() {
    let mut world = world(2);
    world.roll_out(plain(3, "a"));
    let of_ids = |world: &World| Vec::from_iter(world.instances(WEB).iter().map(|it| it.number()));
    let before = of_ids(&world);
    assert_eq!(world.numbers(), [1, 2, 3]);
    for (_, _, task) in &world.numbered()[1..] {
        world.set_state(task, TaskState::Failed);
    }
    world.settle();
    world.restart();
    world.wait(10);
    assert_eq!((world.numbers(), of_ids(&world)), (vec![1, 2, 3], before));
}

#[test]
fn scaling_down_leaves_the_first_numbers() {
    let mut world = world(2);
    world.roll_out(web(5, "a", json!({"killSelection": "OLDEST_FIRST"})));
    // The youngest is now the first, and the oldest is any other.
    world.set_state(&world.numbered()[4].2, TaskState::Failed);
    world.wait(10);
    let first = world.numbered()[..2].to_vec();
    world.scale(WEB, 2).unwrap();
    world.wait(1);
    assert_eq!(world.numbered(), first);
    world.scale(WEB, 3).unwrap();
    world.wait(1);
    assert_eq!(world.numbers(), [1, 2, 3]);
}

#[test]
fn in_an_upgrade_each_successor_relieves_the_instance_with_its_number() {
    let mut world = world(2);
    world.roll_out(plain(3, "a"));
    let old = world.numbered();
    world.holds_tasks = true;
    world.put(plain(3, "b")).unwrap();
    world.settle();
    assert_eq!(world.numbers(), [1, 1, 2, 2, 3, 3]);
    let new = Vec::from_iter(world.numbered().into_iter().filter(|it| !old.contains(it)));
    for at in [1, 0, 2] {
        assert!(world.numbered().contains(&old[at]));
        world.set_state(&new[at].2, TaskState::Running);
        world.wait(1);
        assert!(!world.numbered().contains(&old[at]));
    }
    assert_eq!(world.numbered(), new);
}

#[test]
fn an_upgrade_that_stops_first_and_a_lost_agent_leave_the_same_numbers() {
    let strategy = json!({"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0});
    let mut world = world(2);
    for mark in ["a", "b"] {
        world.roll_out(web(4, mark, json!({"upgradeStrategy": strategy})));
        assert_eq!(world.numbers(), [1, 2, 3, 4]);
    }
    world.lose_agent("S0");
    world.wait(10);
    assert_eq!(world.numbers(), [1, 2, 3, 4]);
}

#[test]
fn a_number_returns_to_its_written_copy_after_an_upgrade_and_after_down_and_up() {
    for homes in [[(1, "S0"), (2, "S1")], [(1, "S1"), (2, "S0")]] {
        let assert_at_home = |world: &World, count: usize| {
            let all = world.numbered();
            assert_eq!(Vec::from_iter(all.iter().map(|it| (it.0, &*it.1))), homes[..count]);
        };
        let mut world = World::with_disks();
        world.create(with_copies(2, "a")).unwrap();
        world.settle();
        world.report_copies(&homes);
        assert_at_home(&world, 2);
        world.put(with_copies(2, "b")).unwrap();
        world.wait(5);
        assert_at_home(&world, 2);
        world.change(vec![AppChange::Delete(id(WEB))], false).unwrap();
        world.wait(5);
        world.restart();
        world.create(with_copies(1, "b")).unwrap();
        world.settle();
        world.report_copies(&homes);
        assert_at_home(&world, 1);
    }
}

/// `S0` and `S2` are in one rack.
const ONE_EACH: [[[&str; 2]; 1]; 2] = [[["hostname", "UNIQUE"]], [["rack", "UNIQUE"]]];

#[test]
fn a_newcomer_leaves_a_number_the_place_at_its_copy() {
    for constraints in ONE_EACH {
        let mut world = World::with_disks();
        world.create(constrained(1, "a", &constraints)).unwrap();
        world.settle();
        world.report_copies(&[(1, "S0")]);
        world.change(vec![AppChange::Delete(id(WEB))], false).unwrap();
        world.wait(5);
        // The first number can return only later, and the second must not go to its rack meanwhile.
        let room = std::mem::take(world.total_of("S0"));
        let other = std::mem::take(world.total_of("S1"));
        world.create(constrained(2, "a", &constraints)).unwrap();
        world.wait(5);
        assert_eq!(world.numbers().is_empty(), constraints[0][0] == "rack");
        (*world.total_of("S0"), *world.total_of("S1")) = (room, other);
        world.wait(130);
        assert_eq!(world.numbers(), [1, 2]);
        assert_eq!(world.numbered()[0].1, "S0");
    }
}

#[test]
fn an_upgrade_after_a_loss_keeps_the_copy_of_the_survivor() {
    for survivor in 0..2 {
        let mut world = World::with_disks();
        world.create(constrained(2, "a", &ONE_EACH[0])).unwrap();
        world.settle();
        world.report_copies(&[]);
        let before = world.numbered();
        let (number, home, _) = &before[survivor];
        world.report_copies(&[(*number, home)]);
        // The survivor's agent is the first with room for the new version.
        let spare = ["S0", "S1", "S2"].into_iter().find(|it| before.iter().all(|at| at.1 != *it));
        let room = std::mem::take(world.total_of(spare.unwrap()));
        world.switch_off(&before[1 - survivor].1);
        world.put(constrained(2, "b", &ONE_EACH[0])).unwrap();
        world.wait(5);
        *world.total_of(spare.unwrap()) = room;
        world.wait(130);
        assert!(world.core.state.deployments.is_empty());
        assert_eq!(world.numbers(), [1, 2]);
        assert_eq!(world.numbered()[survivor].1, *home);
    }
}

#[test]
fn a_number_gives_up_a_copy_whose_place_another_has_taken() {
    for (constraints, copy) in ONE_EACH.into_iter().zip(["S0", "S2"]) {
        let mut world = World::with_disks();
        world.create(constrained(2, "a", &constraints)).unwrap();
        world.settle();
        world.report_copies(&[(1, "S0"), (2, "S1")]);
        world.report_copies(&[(2, copy)]);
        world.set_state(&world.numbered()[1].2, TaskState::Failed);
        world.wait(130);
        assert_eq!(world.numbers(), [1, 2]);
    }
}
