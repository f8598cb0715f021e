//! Pods: several tasks that start, fail and end together.

use std::time::Duration;

use model::identity::container_of;
use model::{AgentId, TaskId, TaskState};
use serde_json::{Value, json};

use super::operator::{apps, canary};
use super::world::{World, app, id, pod, update, world};
use crate::change::Moment;
use crate::command::{AppChange, Control, GroupChange, GroupUpdate, StatusUpdate};
use crate::effect::Refusal;
use crate::instance::Condition;
use crate::queue::RejectReason;
use crate::{Command, render};

/// A world that runs one instance of the pod `/p`.
fn running(more: Value) -> World {
    let mut world = world(2);
    world.deploy(pod("/p", 1, more));
    world
}

fn task(world: &World, container: &str) -> TaskId {
    world.live_tasks().into_iter().find(|it| container_of(it) == Some(container)).unwrap()
}

fn status(world: &World) -> Value {
    let state = world.core.snapshot();
    json!(render::pod_status(&state, &state.apps[&id("/p")]))
}

fn checked(name: &str) -> Value {
    let command = json!({"command": {"shell": "true"}});
    json!({"name": name, "resources": {"cpus": 0.1}, "exec": command, "healthCheck": {"exec": command}})
}

fn report_health(world: &mut World, container: &str, healthy: bool) {
    let update = update(&task(world, container), &AgentId::from("S0"), TaskState::Running);
    world.send(Command::StatusUpdate(StatusUpdate { healthy: Some(healthy), ..update }));
}

#[test]
fn an_instance_runs_once_all_its_containers_do() {
    let mut world = world(1);
    world.holds_tasks = true;
    world.create(pod("/p", 1, json!({}))).unwrap();
    world.settle();
    for (container, condition, deployments) in
        [("web", Condition::Provisioned, 1), ("side", Condition::Running, 0)]
    {
        world.set_state(&task(&world, container), TaskState::Running);
        world.settle();
        assert_eq!(
            (world.conditions("/p"), world.deployments().len()),
            (vec![condition], deployments)
        );
    }
}

#[test]
fn a_failed_container_takes_the_others_along_and_all_start_again() {
    let mut world = running(json!({}));
    let (before, side) = (world.live_tasks(), task(&world, "side"));
    world.set_state(&side, TaskState::Failed);
    world.wait(3);

    let after = world.live_tasks();
    assert!(after.len() == 2 && after.iter().all(|it| !before.contains(it)), "{after:?}");
    assert_eq!(
        status(&world)["terminationHistory"][0]["containers"][0]["containerId"],
        side.as_str()
    );
}

#[test]
fn a_container_that_has_done_its_work_stays_ended_under_a_new_leader() {
    let mut world = running(json!({"containers": [checked("web"), checked("setup")]}));
    let web = task(&world, "web");
    world.set_state(&task(&world, "setup"), TaskState::Finished);
    world.settle();
    world.restart();
    world.advance(Duration::from_secs(700));
    report_health(&mut world, "web", true);

    assert_eq!(world.live_tasks(), [web]);
    let status = status(&world);
    assert_eq!(status["status"], "STABLE");
    assert_eq!(status["instances"][0]["containers"][1]["status"], "TASK_FINISHED");
}

#[test]
fn an_instance_is_healthy_while_every_container_is() {
    let mut world = running(json!({"containers": [checked("a"), checked("b")]}));
    for (container, healthy, wanted) in
        [("a", true, "DEGRADED"), ("b", true, "STABLE"), ("a", false, "DEGRADED")]
    {
        report_health(&mut world, container, healthy);
        assert_eq!(status(&world)["instances"][0]["status"], wanted, "{container} {healthy}");
    }
    let values = [0, 1].map(|at| {
        status(&world)["instances"][0]["containers"][at]["conditions"][0]["value"].clone()
    });
    assert_eq!(values, ["false", "true"]);
}

#[test]
fn the_pod_of_a_lost_agent_is_replaced_and_its_old_tasks_are_killed_when_it_returns() {
    let mut world = running(json!({}));
    let agent = world.instances("/p")[0].agent().unwrap().to_string();
    world.lose_agent(&agent);
    world.wait(5);
    world.return_agent(&agent);
    world.wait(5);

    assert_eq!(world.conditions("/p"), [Condition::Running]);
    assert!(
        world.live_tasks().len() == 2
            && world.instances("/p")[0].agent().unwrap().as_str() != agent
    );
}

#[test]
fn a_canary_of_a_pod_waits_for_promotion_and_can_be_rolled_back() {
    let mut world = world(2);
    world.checks_capacity = false;
    let labelled = |value: &str| pod("/p", 4, json!({"labels": {"v": value}}));
    world.deploy(labelled("1"));
    world.set_strategy("/p", canary(&[(0.25, None)]));
    let second = world.deploy(labelled("2"));
    let new = |world: &World| {
        world.instances("/p").iter().filter(|it| it.version == second.version).count()
    };
    assert_eq!(new(&world), 1);

    world.control(&second.id, Control::Promote);
    world.wait(5);
    assert_eq!((new(&world), world.live_tasks().len()), (4, 8));

    world.group("/p", GroupChange::Rollback(Moment::Before(second.version))).unwrap();
    assert_eq!(world.core.state.tree.get(&id("/p")).unwrap().spec.labels()["v"], "1");
    world.assert_stored();
}

#[test]
fn a_pod_starts_after_what_it_depends_on_and_outlives_a_new_list_of_apps() {
    let mut world = world(1);
    world.holds_tasks = true;
    let pods = Some(vec![pod("/g/p", 1, json!({"dependencies": ["/g/db"]}))]);
    let started =
        world.deploy_group("/g", GroupUpdate { pods, ..apps([app("/g/db", 1, json!({}))]) });
    let state = world.core.snapshot();
    let shown = json!(render::deployment(&state, &state.deployments[&started.id]));
    assert_eq!(
        [&shown["affectedApps"], &shown["affectedPods"]],
        [&json!(["/g/db"]), &json!(["/g/p"])]
    );
    let last = shown["steps"].as_array().unwrap().last().unwrap();
    assert_eq!(last["actions"], json!([{"action": "ScalePod", "pod": "/g/p"}]));

    world.holds_tasks = false;
    world.release();
    world.wait(2);
    world.deploy_group("/g", apps([]));
    assert_eq!(Vec::from_iter(world.core.state.apps.keys()), [&id("/g/p")]);
}

#[test]
fn an_id_stays_with_its_kind() {
    let mut world = running(json!({}));
    world.deploy(app("/a", 0, json!({})));
    for spec in [app("/p", 1, json!({})), pod("/a", 1, json!({}))] {
        assert!(matches!(world.put(spec), Err(Refusal::OtherKind(_))));
    }
}

#[test]
fn a_resident_pod_comes_back_to_its_volume() {
    let container = |name| json!({"name": name, "resources": {"cpus": 0.1}, "image": {"id": "x"}, "volumeMounts": [{"name": "data", "mountPath": "/data"}]});
    let volumes = json!([{"name": "data", "persistent": {"size": 100}}]);
    let mut world =
        running(json!({"containers": [container("a"), container("b")], "volumes": volumes}));
    let place = |world: &World| (world.hosts("/p"), world.instances("/p")[0].volumes.clone());
    let before = place(&world);
    world.change(vec![AppChange::Restart(id("/p"))], false).unwrap();
    world.wait(5);

    assert_eq!((place(&world), before.1.len()), (before, 1));
    assert_eq!((world.instances("/p")[0].incarnation, world.live_tasks().len()), (2, 2));
}

#[test]
fn the_balancer_gets_the_endpoint_of_a_pod() {
    let world = running(json!({}));
    let routes = render::app_routes(&world.core.state, &id("/p")).unwrap();
    let endpoint = &status(&world)["instances"][0]["containers"][0]["endpoints"][0];
    assert_eq!(json!(routes.ports[0].targets[0].port), endpoint["allocatedHostPort"]);
}

#[test]
fn an_agent_that_cannot_run_a_definition_is_passed_over_with_the_reason() {
    use RejectReason::{AgentTooOld, NoDockerEngine, NoMesosContainerizer, UnfulfilledConstraint};
    let mut world = world(3);
    for (agent, lack) in [("S0", "docker"), ("S1", "commands"), ("S2", "upgrade")] {
        world.set_attributes(agent, &format!("{}:{lack}", model::protocol::LACKS_ATTRIBUTE));
    }
    world.deploy(pod("/p", 1, json!({})));
    let wanted = [NoDockerEngine, NoMesosContainerizer, AgentTooOld];
    assert_eq!(world.reasons("/p"), wanted.map(|it| vec![UnfulfilledConstraint, it]));

    world.deploy(app("/docker", 4, json!({})));
    assert!(world.live_tasks().len() == 4 && world.hosts("/docker").iter().all(|it| it == "host1"));
}
