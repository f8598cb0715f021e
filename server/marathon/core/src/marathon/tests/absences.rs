//! What Marathon does about a machine that does not answer, before its agent is unreachable.

use model::roster::Presence::{self, Lost, Present, Suspect};
use serde_json::{Value, json};

use super::world::{World, app, id, pod, world};
use crate::instance::Condition;

impl World {
    fn say(&mut self, presence: Presence) {
        let host = self.core.state.roster.agents[&model::AgentId::from("S0")].host.clone();
        self.set_reachable("S0", presence == Present);
        self.list_all_agents_as(|it| {
            it.presence = if it.host == host { presence } else { Present }
        });
        self.wait(1);
    }

    /// How many instances of `/a` on `S0` and elsewhere get traffic.
    fn served(&self) -> [usize; 2] {
        let targets = self.core.state.traffic_of(&id("/a"));
        let there = targets.iter().filter(|it| it.instance.agent() == Some(&"S0".into())).count();
        [there, targets.len() - there]
    }
}

fn spread(mut more: Value) -> Value {
    more["constraints"] = json!([["hostname", "UNIQUE"]]);
    more
}

fn running(instances: u32, more: Value) -> World {
    let mut world = world(3);
    world.list_agents();
    world.deploy(app("/a", instances, spread(more)));
    assert_eq!(world.served()[0], 1);
    world
}

#[test]
fn a_suspect_machine_gets_no_traffic_unless_it_has_the_last_instance_and_nothing_is_written() {
    let mut world = running(2, json!({}));
    let (tasks, revision, written) =
        (world.live_tasks(), world.core.state.traffic_revision, world.written.len());
    world.say(Suspect);
    assert_eq!(world.served(), [0, 1]);
    assert_ne!(world.core.state.traffic_revision, revision);
    world.say(Present);
    assert_eq!((world.served(), world.live_tasks(), world.written.len()), ([1, 1], tasks, written));

    let mut world = running(1, json!({}));
    world.say(Suspect);
    assert_eq!(world.served(), [1, 0]);
}

#[test]
fn an_instance_of_a_lost_machine_is_replaced_without_blame_and_is_killed_if_the_machine_returns() {
    for has_failover in [false, true] {
        let mut world = running(2, json!({}));
        world.say(Lost);
        assert_eq!((world.served(), world.live_tasks().len()), ([0, 2], 3));
        assert_eq!(world.core.state.apps[&id("/a")].last_failure, None);
        if has_failover {
            world.restart();
            world.list_all_agents_as(|_| {});
        }
        world.say(Present);
        world.wait(31);
        assert_eq!((world.served(), world.live_tasks().len()), ([0, 2], 2));
    }
}

#[test]
fn a_pod_is_replaced_too() {
    let mut world = world(2);
    world.list_agents();
    world.deploy(pod("/a", 1, json!({})));
    assert_eq!(world.served(), [1, 0]);
    world.say(Lost);
    assert_eq!(world.served(), [0, 1]);
}

#[test]
fn what_must_not_run_twice_waits_until_its_agent_is_unreachable() {
    let docker = |more: Value| json!({"container": {"docker": {"image": "a", "parameters": more["parameters"]}, "volumes": more["volumes"]}});
    let host = |path: &str, mode: &str| {
        docker(json!({"volumes": [{"containerPath": "/d", "hostPath": path, "mode": mode}]}))
    };
    let external = json!({"name": "d", "provider": "dvdi", "options": {"dvdi/driver": "x"}});
    for (more, is_replaced) in [
        (host("/srv", "RO"), true),
        (host("scratch", "RW"), true),
        (host("/srv", "RW"), false),
        (docker(json!({"parameters": [{"key": "volume", "value": "data:/d"}]})), false),
        (
            docker(
                json!({"volumes": [{"containerPath": "/d", "mode": "RW", "external": external}]}),
            ),
            false,
        ),
        (
            docker(
                json!({"volumes": [{"containerPath": "d", "mode": "RW", "persistent": {"size": 1}}]}),
            ),
            false,
        ),
        (json!({"upgradeStrategy": {"maximumOverCapacity": 0, "minimumHealthCapacity": 0}}), false),
        (
            json!({"unreachableStrategy": {"inactiveAfterSeconds": 0, "expungeAfterSeconds": 1}}),
            false,
        ),
        (json!({"unreachableStrategy": "disabled"}), false),
    ] {
        let mut world = running(1, more.clone());
        world.say(Lost);
        assert_eq!(world.served(), if is_replaced { [0, 1] } else { [1, 0] }, "{more}");
        assert_eq!(world.conditions("/a"), [Condition::Running], "{more}");
    }
}
