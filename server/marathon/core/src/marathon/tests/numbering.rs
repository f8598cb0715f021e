//! The lasting numbers of a service's instances.

use model::{TaskId, TaskState};
use serde_json::{Value, json};

use super::world::{World, app, world};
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

impl World {
    /// The number, the agent and the task of each live instance, in order.
    pub(super) fn numbered(&self) -> Vec<(u32, String, TaskId)> {
        let live = self.instances(WEB).into_iter().filter(|it| it.condition.is_active());
        let mut all = Vec::from_iter(live.map(|it| {
            let run = it.run.as_ref().unwrap();
            (it.number().unwrap(), run.agent.to_string(), run.lead().clone())
        }));
        all.sort();
        all
    }

    pub(super) fn numbers(&self) -> Vec<u32> {
        self.numbered().into_iter().map(|it| it.0).collect()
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
