//! The map of the cluster's network, and what agents are told of it.

mod encryption;
mod zones;

use std::time::Duration;

use model::TaskState;
use overlay::Ranges;
use overlay::feed::Replica;
use overlay::messages::{Condition, Notice, Progress, Report};
use serde_json::{Value, json};

use super::world::{World, app, healthy, id, update, world};
use crate::command::{AppChange, StatusUpdate};
use crate::effect::Call;
use crate::health::Outcome;
use crate::queue::RejectReason;
use crate::run_spec::RunSpec;
use crate::{Command, render};

const MOMENT: Duration = Duration::from_millis(200);

fn attached(name: &str, instances: u32, mut more: Value) -> RunSpec {
    more["networks"] = json!([{"name": "ekiden"}]);
    more["container"] = json!({"docker": {"image": "nginx"}, "portMappings": [{"containerPort": 80, "name": "http-api"}]});
    app(name, instances, more)
}

impl World {
    fn notices(&mut self) -> Vec<Notice> {
        let notice =
            |call| if let Call::Network { notice, .. } = call { Some(notice) } else { None };
        self.calls.drain(..).filter_map(notice).collect()
    }

    fn report_from(&mut self, agent: &'static str, ip: [u8; 4], progress: Option<Progress>) {
        self.send(Command::NetworkReported(
            agent.into(),
            Report::Here((ip, 5_051).into(), progress),
        ));
    }

    /// `S0` fetches the whole map, and confirms it.
    fn follow(&mut self, condition: &Condition) {
        let mut replica = Replica::default();
        for _ in 0..2 {
            self.calls.clear();
            let progress = Progress {
                position: replica.position(),
                condition: condition.clone(),
                knows_zones: true,
                has_alias: true,
                revisions: replica.map().settings().revisions,
                tunnel: Some(Default::default()),
            };
            self.report_from("S0", [192, 0, 2, 7], Some(progress));
            if let Some(Notice::Update(update)) = self.notices().pop() {
                replica.apply(update);
            }
        }
        assert!(replica.map().endpoints().eq(self.core.state.network.map.endpoints()));
        self.advance(MOMENT);
    }

    /// Runs an app on `S0`, with addresses from 10.66.7.2 on.
    fn attach(&mut self, spec: RunSpec) {
        self.holds_tasks = true;
        self.put(spec).unwrap();
        self.settle();
        self.follow(&Condition::Working);
        self.start_tasks();
    }

    fn start_tasks(&mut self) {
        for (last, task) in (2..).zip(self.live_tasks()) {
            let starting = update(&task, &"S0".into(), TaskState::Starting);
            self.send(Command::StatusUpdate(StatusUpdate {
                addresses: vec![[10, 66, 7, last].into()],
                ..starting
            }));
            self.set_state(&task, TaskState::Running);
        }
        self.settle();
        self.advance(MOMENT);
    }

    fn network(&self) -> Value {
        json!(render::network(&self.core.state, self.settings.network_ranges))
    }

    fn destroy(&mut self, app: &str) {
        self.change(vec![AppChange::Delete(id(app))], true).unwrap();
        self.wait(15);
    }
}

#[test]
fn vips_of_other_apps_exist_only_while_an_app_is_on_the_network() {
    let mut world = world(1);
    let port = json!({"containerPort": 80, "labels": {"VIP_0": "/old:80", "VIP_1": "wrong", "VIP_2": "10.80.0.1:53"}});
    world.deploy(app(
        "/old",
        1,
        json!({"container": {"docker": {"image": "a"}, "portMappings": [port]}}),
    ));
    world.restart();
    world.wait(15);
    assert!(world.notices().is_empty() && !world.written.iter().any(|it| it.contains("network")));

    world.deploy(attached("/new", 0, json!({})));
    world.advance(MOMENT);
    assert!(world.notices().contains(&Notice::RollCall));
    world.report_from("S0", [192, 0, 2, 7], None);
    world.restart();
    let (state, map) = (world.network(), &world.core.state.network.map);
    assert_eq!(
        state["apps"][1]["vips"],
        json!(["10.80.0.1:53", "old.marathon.l4lb.thisdcos.directory:80"])
    );
    assert!(state["problems"][0].as_str().unwrap().starts_with("/old: the label VIP_1"));
    assert!(
        map.services().len() == 2
            && state["problems"][1].as_str().unwrap().contains("own addresses")
    );
    assert_eq!((map.machines().len(), &state["agents"]), (1, &json!([])));

    world.destroy("/new");
    let mut empty = overlay::Map::default();
    empty.set(overlay::Entry::Isolation(true));
    assert_eq!(world.core.state.network.map, empty);
}

#[test]
fn an_address_is_kept_through_a_failover_and_for_an_app_that_returns() {
    let mut world = world(1);
    // These two names wish for the same address.
    for name in ["/an", "/c0"] {
        world.deploy(attached(name, 0, json!({})));
        world.advance(MOMENT);
    }
    let address = |world: &World, name| world.core.state.network.map.address_of(&id(name));
    let second = address(&world, "/c0").unwrap();
    assert_eq!(address(&world, "/an").unwrap().to_bits() + 1, second.to_bits());
    world.destroy("/an");
    world.destroy("/c0");
    world.restart();
    world.attach(attached("/c0", 2, json!({})));
    let before = world.core.state.network.map.clone();
    assert_eq!(
        (address(&world, "/c0"), world.recovered().unwrap().state.network.map),
        (Some(second), before)
    );
}

#[test]
fn a_new_instance_of_a_service_gets_the_requests_to_a_domain_once_its_port_is_open_or_in_the_end() {
    let web = |version: &str| {
        let domains = json!([{"name": "a.test", "port": 81}]);
        attached(
            "/a",
            1,
            json!({"service": {"dockerDefaults": true}, "domains": domains, "env": {"VERSION": version}}),
        )
    };
    let targets = |world: &World| {
        let routes = render::app_routes(&world.core.state, &id("/a")).unwrap();
        let port = routes.ports.iter().find(|it| it.undeclared == Some(81)).unwrap();
        Vec::from_iter(port.targets.iter().map(|it| it.task.clone()))
    };
    for opens in [true, false] {
        let mut world = world(1);
        world.attach(web("1"));
        let old = targets(&world);
        world.attach(web("2"));
        let mut seconds = 0;
        while targets(&world) == old {
            let is_open = opens && seconds >= 10;
            if seconds == 3 {
                world.restart();
            }
            for notice in world.notices() {
                let Notice::Probe(term, probe) = notice else { continue };
                let outcome =
                    if is_open { Outcome::Connected } else { Outcome::Failed(String::new()) };
                world.send(Command::NetworkReported(
                    "S0".into(),
                    Report::Probed(term, probe.id, outcome),
                ));
            }
            world.follow(&Condition::Working);
            world.advance(Duration::from_secs(1).saturating_sub(MOMENT));
            seconds += 1;
            assert!(seconds < 125, "the upgrade waits for ever");
        }
        let expected = if opens { 10..13 } else { 119..125 };
        assert!(old.len() == 1 && expected.contains(&seconds), "{old:?} after {seconds} s");
    }
}

#[test]
fn an_instance_without_a_host_port_is_drained_if_a_domain_leads_to_it() {
    let mut world = world(1);
    world.attach(attached("/a", 1, json!({"domains": [{"name": "a.test", "port": 81}]})));
    let tasks = world.live_tasks();
    world.report("lb", &[]);
    world.change(vec![AppChange::Delete(id("/a"))], true).unwrap();
    world.follow(&Condition::Working);
    world.wait(5);
    assert_eq!(world.live_tasks(), tasks);
    world.report("lb", &tasks);
    world.wait(1);
    assert_eq!(world.live_tasks(), []);
}

#[test]
fn an_instance_gets_traffic_once_its_agent_has_found_it_ready() {
    let mut world = world(1);
    world.attach(attached("/a", 1, json!({"readinessChecks": [{"timeoutSeconds": 1}]})));
    let is_ready = |world: &World| world.network()["apps"][0]["instances"][0]["ready"] == true;
    assert!(!is_ready(&world));
    world.calls.clear();
    world.wait(3);
    assert!(matches!(world.notices()[..], [Notice::Probe(..)]));
    world.restart();
    world.follow(&Condition::Working);
    world.advance(MOMENT);
    let Some(Notice::Probe(term, repeated)) = world.notices().pop() else { panic!("no probe") };
    assert_eq!((&*repeated.host, repeated.port), ("10.66.7.2", 80));
    let failed = Outcome::Failed(String::new());
    for (leader, outcome) in [(term + 1, failed), (term, healthy())] {
        world.send(Command::NetworkReported(
            "S0".into(),
            Report::Probed(leader, repeated.id, outcome),
        ));
    }
    world.advance(MOMENT);
    assert!(is_ready(&world) && world.deployments().is_empty());
    assert!(render::routes(&world.core.state).apps[0].ports[0].targets.is_empty());

    world.set_state(&world.live_tasks()[0], TaskState::Failed);
    world.wait(5);
    world.start_tasks();
    assert!(world.core.state.apps[&id("/a")].counts.running == 1 && !is_ready(&world));
}

#[test]
fn a_kill_waits_for_the_agents_rules_but_not_for_long() {
    let mut world = world(1);
    world.attach(attached("/a", 2, json!({})));
    world.scale("/a", 1).unwrap();
    world.wait(1);
    world.restart();
    world.wait(1);
    assert_eq!(world.live_tasks().len(), 2);
    world.follow(&Condition::Working);
    world.advance(MOMENT);
    assert_eq!(world.live_tasks().len(), 1);
    world.scale("/a", 0).unwrap();
    world.wait(4);
    assert!(world.live_tasks().is_empty());
}

#[test]
fn an_agent_that_cannot_join_is_passed_over_until_it_can() {
    let mut world = world(2);
    world.set_attributes("S1", "ekiden.lacks:upgrade");
    world.attach(attached("/a", 1, json!({})));
    world.follow(&Condition::Broken("no nft".into()));
    world.deploy(attached("/b", 1, json!({})));
    let reasons = Vec::from_iter(world.reasons("/b").iter().filter_map(|it| it.last().copied()));
    assert_eq!(reasons, [RejectReason::NoClusterNetwork, RejectReason::AgentTooOld]);
    assert_eq!(world.network()["problems"], json!(["agent S0: no nft"]));
    world.follow(&Condition::Working);
    world.wait(1);
    assert_eq!(world.live_tasks().len(), 2);
}

/// That of an agent that has just begun to follow the map.
fn no_progress() -> Progress {
    Progress { tunnel: Some(Default::default()), ..Progress::default() }
}

#[test]
fn a_subnet_that_cannot_work_is_refused_with_the_cure() {
    let mut world = world(2);
    world.settings.network_ranges.containers = "10.1.2.0/24".parse().unwrap();
    world.restart();
    world.deploy(attached("/a", 2, json!({"constraints": [["hostname", "UNIQUE"]]})));
    world.follow(&Condition::Working);
    for (ip, words) in [
        ([127, 0, 0, 1], "--ip"),
        ([10, 80, 1, 1], "another --network_app_range"),
        ([192, 0, 2, 8], "larger --network_container_range"),
    ] {
        world.report_from("S1", ip, Some(no_progress()));
        assert!(
            matches!(world.notices().pop(), Some(Notice::Refused(it)) if it.contains(words)),
            "{words}"
        );
    }
    // The same machine under a new id.
    world.report_from("S1", [192, 0, 2, 7], Some(no_progress()));
    assert_eq!(
        world.network()["agents"],
        json!([{"id": "S1", "address": "192.0.2.7", "subnet": "10.1.2.0/24", "state": "working"}])
    );
}

#[test]
fn other_ranges_and_the_dismissal_of_a_silent_agent_wait_until_no_container_is_left() {
    let mut world = world(1);
    world.attach(attached("/a", 1, json!({})));
    world.settings.network_ranges =
        Ranges { containers: "10.16.0.0/12".parse().unwrap(), ..Ranges::default() };
    world.restart();
    world.wait(700);
    assert_eq!(world.network()["agents"][0]["subnet"], "10.66.7.0/24");
    assert!(world.network()["problems"][0].as_str().unwrap().contains("not in force yet"));
    world.scale("/a", 0).unwrap();
    world.wait(1);
    assert_eq!(world.network()["agents"][0]["subnet"], "10.18.7.0/24");
    world.wait(700);
    assert_eq!(world.network()["agents"], json!([]));
}

#[test]
fn updates_for_many_agents_leave_room_for_other_calls() {
    let mut world = world(1);
    world.attach(attached("/a", 1, json!({})));
    world.calls.clear();
    for last in 0..120 {
        let report = Report::Here(([192, 0, 2, last], 1).into(), Some(no_progress()));
        world.send(Command::NetworkReported(format!("T{last}").parse().unwrap(), report));
    }
    assert_eq!(world.notices().len(), 50);
    world.advance(MOMENT);
    assert_eq!(world.notices().len(), 70);
}

#[test]
fn an_app_whose_name_means_another_is_told_so() {
    let mut world = world(1);
    ["/web.shop", "/shop/web"].into_iter().for_each(|it| {
        world.deploy(attached(it, 0, json!({})));
    });
    world.advance(MOMENT);
    let problem =
        "/web.shop: web.shop.ekiden is the name of another app; choose an id without a dot";
    assert_eq!(world.network()["problems"], json!([problem]));
}
