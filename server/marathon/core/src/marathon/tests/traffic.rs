//! Tests that traffic is routed to instances that can serve it, even during a failover or an instance move.

use std::time::Duration;

use serde_json::{Value, json};

use super::world::{World, app, id, world};
use crate::Command;
use crate::command::{AppChange, BalancerReport};
use crate::strategy::Strategy;

/// Long enough for the first health check, and for its result to be stored.
const FIRST_CHECK: Duration = Duration::from_secs(6);

fn deploy(world: &mut World, instances: u32, more: Value) {
    world.put(app("/a", instances, more)).unwrap();
    world.settle();
    world.advance(FIRST_CHECK);
}

fn targets(world: &World) -> usize {
    world.core.snapshot().traffic_of(&id("/a")).len()
}

#[test]
fn an_instance_with_two_health_checks_keeps_its_traffic_under_a_new_leader() {
    let mut world = world(1);
    deploy(&mut world, 1, json!({"healthChecks": [{"path": "/a"}, {"path": "/b"}]}));
    let outcome = world.probe_result.take().unwrap();
    world.restart();
    world.advance(FIRST_CHECK);
    let probe = world.probes.pop().unwrap().id;
    world.send(Command::Probed { probe, outcome });
    assert_eq!(targets(&world), 1);
}

#[test]
fn a_failover_during_a_replacement_keeps_the_new_instance_in_rotation() {
    let release = |name: &str| json!({"env": {"NAME": name}, "healthChecks": [{"path": "/"}]});
    let mut world = world(1);
    deploy(&mut world, 1, release("one"));
    let report = BalancerReport::Alive { drained: Vec::new(), address: None };
    world.send_request(|request| Command::Balancer { request, name: "lb".to_owned(), report });
    let healthy = world.probe_result.take();
    deploy(&mut world, 1, release("two"));
    world.probe_result = healthy;
    world.settle();
    world.restart();
    assert_eq!((world.core.snapshot().draining.len(), targets(&world)), (1, 1));
}

pub(super) fn with_readiness(name: &str) -> Value {
    json!({"env": {"NAME": name}, "readinessChecks": [{"path": "/ready"}],
        "container": {"type": "DOCKER", "docker": {"image": "nginx"},
            "portMappings": [{"containerPort": 80, "hostPort": 0, "name": "http-api"}]}})
}

#[test]
fn a_moved_instance_gets_no_traffic_before_it_is_ready() {
    let mut world = world(2);
    world.lose_agent("S1");
    deploy(&mut world, 2, with_readiness("one"));
    let strategy =
        Strategy::parse(serde_json::from_value(json!({"rebalance": true})).unwrap()).unwrap();
    world.send_request(|request| Command::SetStrategy { request, app: id("/a"), strategy });
    let ready = world.probe_result.take();
    world.return_agent("S1");
    world.advance(FIRST_CHECK);
    assert_eq!((world.live_tasks().len(), targets(&world)), (3, 2));
    world.probe_result = ready;
    world.advance(FIRST_CHECK);
    assert_eq!((world.live_tasks().len(), targets(&world)), (2, 2));
}

#[test]
fn an_unready_instance_gets_no_traffic_after_its_upgrade_is_superseded() {
    let mut world = world(1);
    deploy(&mut world, 1, with_readiness("one"));
    let proven = world.core.state.traffic_of(&id("/a"));
    world.probe_result = None;
    deploy(&mut world, 1, with_readiness("two"));
    let spec = Box::new(app("/a", 2, with_readiness("three")));
    world.change(vec![AppChange::Put { spec, based_on: None }], true).unwrap();
    world.advance(FIRST_CHECK);
    assert_eq!(world.core.state.traffic_of(&id("/a")), proven);
}
