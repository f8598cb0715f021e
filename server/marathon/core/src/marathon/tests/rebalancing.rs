//! Rebalancing of apps when a machine joins or returns.

use serde_json::{Value, json};

use super::operator::{cluster, marked, marked_with};
use super::world::World;

/// A test world with three instances on one agent, and two empty agents that have just become reachable again.
fn crowded(more: Value, rebalance: bool) -> World {
    let mut world = cluster();
    world.lose_agent("S1");
    world.lose_agent("S2");
    world.deploy(marked_with("/a", 3, 'a', more));
    world.set_strategy("/a", json!({"rebalance": rebalance}));
    world.restart();
    world.wait(2);
    world.return_agent("S1");
    world.return_agent("S2");
    world
}

#[test]
fn only_apps_that_opt_in_are_rebalanced() {
    for (rebalance, hosts, launched) in
        [(false, ["host0"; 3], 3), (true, ["host0", "host1", "host2"], 5)]
    {
        let mut world = crowded(json!({}), rebalance);
        world.wait(1_000);
        assert_eq!(world.hosts("/a"), hosts);
        assert_eq!(world.tasks.len(), launched);
    }
}

#[test]
fn instances_move_one_at_a_time_within_the_upgrade_strategy() {
    for (min, over, tasks, serving) in [(1.0, 1.0, 4, 3), (0.5, 0.0, 3, 2)] {
        let strategy = json!({"minimumHealthCapacity": min, "maximumOverCapacity": over});
        let mut world = crowded(json!({"upgradeStrategy": strategy}), true);
        world.holds_tasks = true;
        for _ in 0..2 {
            world.wait(5);
            assert_eq!((world.live_tasks().len(), world.traffic("/a").len()), (tasks, serving));
            world.release();
        }
        assert_eq!(world.hosts("/a"), ["host0", "host1", "host2"]);
    }
}

#[test]
fn a_move_that_fails_keeps_the_old_instance_and_is_tried_again_later() {
    let mut world = crowded(json!({}), true);
    let old = world.live_tasks();
    world.holds_tasks = true;
    world.wait(400);
    assert_eq!(world.live_tasks(), old);
    world.holds_tasks = false;
    world.wait(300);
    assert_eq!(world.hosts("/a"), ["host0", "host1", "host2"]);
}

#[test]
fn a_move_does_not_hold_up_a_deployment() {
    let mut world = crowded(json!({}), true);
    world.holds_tasks = true;
    world.wait(1);
    world.holds_tasks = false;
    world.deploy(marked("/a", 3, 'b'));
    assert_eq!(world.marks("/a"), "bbb");
}
