//! Tests of which instances get traffic, and of delaying kills until the load balancers have drained the task.

use model::TaskId;
use serde_json::json;

use super::operator::{cluster, marked, marked_with};
use super::world::{World, healthy};
use crate::Command;
use crate::command::{AfterKill, BalancerReport, TaskSelection};
use crate::health::Outcome;

fn balanced() -> World {
    let mut world = cluster();
    world.deploy(marked("/a", 2, 'a'));
    world.report("one", &[]);
    world.report("two", &[]);
    world
}

fn scale_down(world: &mut World) -> Vec<TaskId> {
    world.scale("/a", 1).unwrap();
    world.core.state.draining.iter().cloned().collect()
}

#[test]
fn a_task_leaves_rotation_at_once_and_is_killed_after_all_balancers_drain_it() {
    let mut world = balanced();
    let draining = scale_down(&mut world);
    world.report("one", &draining);
    assert_eq!((world.traffic("/a").len(), world.live_tasks().len()), (1, 2));
    world.report("two", &draining);
    world.settle();
    assert_eq!(world.live_tasks().len(), 1);
    assert!(world.core.state.draining.is_empty() && world.deployments().is_empty());
}

#[test]
fn a_kill_waits_at_most_until_the_drain_or_the_balancers_time_out() {
    for (allowed, waited) in [(5, 5), (300, 15)] {
        let mut world = balanced();
        world.set_strategy("/a", json!({"drain_seconds": allowed}));
        scale_down(&mut world);
        world.wait(waited - 1);
        assert_eq!(world.live_tasks().len(), 2);
        world.wait(1);
        assert_eq!(world.live_tasks().len(), 1);
    }
}

#[test]
fn a_new_leader_waits_for_the_same_balancers_unless_they_leave() {
    let mut world = balanced();
    let draining = scale_down(&mut world);
    world.restart();
    world.report("one", &draining);
    world.wait(5);
    assert_eq!((world.traffic("/a").len(), world.live_tasks().len()), (1, 2));
    world.send_request(|request| Command::Balancer {
        request,
        name: "two".to_owned(),
        report: BalancerReport::Leaving,
    });
    assert_eq!(world.live_tasks().len(), 1);
}

#[test]
fn a_task_killed_by_a_client_is_drained_and_no_longer_counts_as_healthy() {
    let half = json!({"upgradeStrategy": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0}});
    for change in [marked_with("/a", 2, 'b', half), marked("/a", 1, 'a')] {
        for killed in 0..2 {
            let mut world = balanced();
            world.kill(
                TaskSelection::Named(vec![world.live_tasks().remove(killed)]),
                AfterKill::Relaunch,
            );
            world.deploy(change.clone());
            assert_eq!((world.traffic("/a").len(), world.live_tasks().len()), (1, 2));
        }
    }
}

#[test]
fn unhealthy_instances_get_no_traffic_and_are_killed_without_draining() {
    let mut world = cluster();
    world.report("one", &[]);
    let refused = Outcome::Failed("refused".to_owned());
    world.probe_result = Some(refused.clone());
    world.deploy(marked_with(
        "/a",
        1,
        'a',
        json!({"healthChecks": [{"intervalSeconds": 2, "timeoutSeconds": 1}]}),
    ));
    assert_eq!(world.traffic("/a"), []);
    for (outcome, targets) in [(healthy(), 1), (refused, 0)] {
        world.probe_result = Some(outcome);
        world.wait(2);
        assert_eq!(world.traffic("/a").len(), targets);
    }
    world.scale("/a", 0).unwrap();
    assert!(world.live_tasks().is_empty());
}
