//! Published ports: who gets one, where it is opened, and who may ask for it.

use model::TaskState;
use serde_json::{Value, json};

use super::world::{World, app, id, world};
use crate::access::Scope;
use crate::command::{AppChange, BalancerReport, ChangeApps};
use crate::effect::Reply;
use crate::run_spec::RunSpec;
use crate::run_spec::service::PortPlace::{self, Balancers, Machine};
use crate::{Command, render};

/// An app that publishes `ports`, of which `udp` marks some. `more` overrides fields.
fn service(name: &str, instances: u32, ports: &[&str], mut more: Value) -> RunSpec {
    let parts = || ports.iter().map(|it| it.split_once('/').unwrap_or((it, "tcp")));
    let mapping = |(_, protocol)| json!({"containerPort": 80, "hostPort": 0, "protocol": protocol});
    let claim = |(at, (port, _)): (usize, (&str, &str))| json!({"mapping": at, "port": port.parse::<u16>().unwrap()});
    more["container"]["docker"] = json!({"image": "a"});
    more["container"]["portMappings"] = parts().map(mapping).collect();
    more["service"]["ports"]["published"] = parts().enumerate().map(claim).collect();
    app(name, instances, more)
}

fn plain(name: &str, ports: &[&str]) -> RunSpec {
    service(name, 1, ports, json!({}))
}

fn put(spec: RunSpec) -> AppChange {
    AppChange::Put { spec: Box::new(spec), based_on: None }
}

impl World {
    /// For each claim, where it is opened and under which number.
    fn granted(&self, app: &str) -> Vec<(PortPlace, u16)> {
        let claims = self.core.state.tree.get(&id(app)).unwrap().spec.claimed_ports();
        claims.map(|it| (it.claim.on.unwrap(), it.choices().next().unwrap().port)).collect()
    }

    /// Where the first port of each instance is reached.
    fn reached(&self, app: &str) -> Vec<String> {
        let routes = render::app_routes(&self.core.state, &id(app)).unwrap();
        let targets = routes.ports[0].targets.iter();
        let mut all = Vec::from_iter(targets.map(|it| format!("{}:{}", it.host, it.port)));
        all.sort();
        all
    }

    fn occupy(&mut self, agents: &[&'static str], port: u16) {
        self.taken_ports.extend(agents.iter().map(|it| ((*it).into(), port)));
    }

    fn assert_taken(&mut self, spec: RunSpec, port: u16) {
        let refusal = self.change(vec![put(spec)], true).unwrap_err().to_string();
        assert!(refusal.contains(&format!("cannot publish port {port},")), "{refusal}");
    }

    fn publish(&mut self, spec: RunSpec) {
        self.change(vec![put(spec)], true).unwrap();
        self.wait(10);
    }
}

#[test]
fn the_first_claim_wins_through_redeploys_and_failovers_until_it_is_given_up() {
    let mut world = world(1);
    world.publish(plain("/z", &["80"]));
    world.publish(plain("/a", &["80/udp"]));
    world.restart();
    let versions = world.core.state.root_version;
    world.assert_taken(plain("/a", &["80", "80/udp"]), 80);
    world.change(vec![put(plain("/a", &["80/udp"])), put(plain("/z", &["80"]))], true).unwrap();
    assert_eq!(world.core.state.root_version, versions, "the same claims change nothing");
    assert_eq!(world.granted("/z"), [(Machine, 80)]);
    assert_eq!(world.granted("/a"), [(Machine, 80)]);
    assert_eq!(world.reached("/z"), ["host0:80"]);

    world.change(vec![put(plain("/a", &["80"])), put(plain("/z", &["81"]))], true).unwrap();
    assert_eq!([world.granted("/a"), world.granted("/z")], [[(Machine, 80)], [(Machine, 81)]]);
}

#[test]
fn claims_and_service_ports_keep_out_of_each_others_way() {
    let mut world = world(1);
    let former = |name, port| {
        let mappings = json!([{"containerPort": 80, "hostPort": 0, "servicePort": port}]);
        app(name, 0, json!({"container": {"docker": {"image": "a"}, "portMappings": mappings}}))
    };
    world.publish(former("/old", 8088));
    world.publish(former("/unserved", 80));
    world.assert_taken(plain("/new", &["8088", "80", "10000"]), 8088);
    world.publish(plain("/new", &["8089", "80", "10000"]));
    assert_eq!(world.granted("/new"), [(Machine, 8089), (Machine, 80), (Machine, 10_000)]);
    world.publish(plain("/old", &["8088"]));
    assert_eq!(world.granted("/old"), [(Machine, 8088)]);

    world.publish(plain("/new", &["1", "8089"]));
    let ports = world.core.state.tree.get(&id("/new")).unwrap().spec.service_ports();
    assert_eq!(ports[1], 10_001, "a claim keeps its spare");
}

#[test]
fn tcp_and_udp_of_one_number_are_at_one_address_unless_domains_share_it() {
    let mut world = world(1);
    world.report("lb", &[]);
    world.put(plain("/a", &["53", "53/udp", "54", "443", "443/udp"])).unwrap();
    let places = Vec::from_iter(world.granted("/a").into_iter().map(|it| it.0));
    assert_eq!(places, [Machine, Machine, Balancers, Balancers, Machine]);
}

#[test]
fn a_deploy_moves_ports_to_the_first_balancer_and_back_after_the_last() {
    let (mut world, spec) = (world(1), plain("/a", &["80", "9090", "53/udp"]));
    world.publish(spec.clone());
    world.report("lb", &[]);
    let stored = world.core.state.tree.get(&id("/a")).unwrap().spec.clone();
    world.put(stored).unwrap();
    assert_eq!(world.granted("/a")[0], (Machine, 80), "writing a definition back moves nothing");

    world.put(spec.clone()).unwrap();
    assert_eq!(world.granted("/a"), [(Balancers, 80), (Machine, 9090), (Machine, 53)]);
    let (name, report) = ("lb".to_owned(), BalancerReport::Leaving);
    world.send_request(|request| Command::Balancer { request, name, report });
    world.wait(10);
    assert!(world.reached("/a")[0].starts_with("host0:310"));
    world.publish(spec);
    assert_eq!(world.reached("/a"), ["host0:80"]);
}

#[test]
fn an_instance_goes_where_its_port_is_free_and_so_do_its_new_volume_and_its_tie() {
    let volume = json!({"containerPath": "/d", "hostPath": "volume:d", "mode": "RW", "persistent": {"size": 1}});
    let path = json!({"containerPath": "/d", "hostPath": "/srv", "mode": "RW"});
    let tied = json!({"container": {"volumes": [path]}, "service": {"machine": {"stays": true}}});
    for more in [json!({}), json!({"container": {"volumes": [volume]}}), tied] {
        for (taken, free) in [(["S0", "S1"], "host2"), (["S1", "S2"], "host0")] {
            let mut world = World::with_disks();
            world.occupy(&taken, 9090);
            world.publish(service("/shop/a", 1, &["9090"], more.clone()));
            assert_eq!(world.reached("/shop/a"), [format!("{free}:9090")], "{more}");
        }
    }
}

#[test]
fn a_port_that_is_taken_wherever_the_instance_can_run_gives_way_to_the_spare() {
    let mut world = world(2);
    world.occupy(&["S0"], 8080);
    let constraints = json!({"constraints": [["hostname", "IS", "host0"]]});
    world.publish(service("/a", 2, &["8080"], constraints));
    let reached = world.reached("/a");
    assert!(reached[0] == "host0:10000" && reached[1].starts_with("host0:310"), "{reached:?}");
}

#[test]
fn replicas_spread_to_have_the_port_and_a_surplus_one_gets_the_spare() {
    let mut world = world(2);
    world.publish(service("/a", 3, &["81"], json!({})));
    let reached = world.reached("/a");
    let count = |end| reached.iter().filter(|it| it.ends_with(end)).count();
    assert_eq!((count("0:81"), count("1:81"), count(":10000")), (1, 1, 1), "{reached:?}");
}

#[test]
fn an_upgrade_and_a_crash_keep_the_machine_and_its_port() {
    let mut world = world(3);
    world.occupy(&["S0", "S1"], 81);
    world.publish(plain("/a", &["81"]));
    world.taken_ports.clear();
    for mark in ["a", "b"] {
        world.publish(service("/a", 1, &["81"], json!({"env": {"MARK": mark}})));
        assert_eq!((world.reached("/a"), world.deployments().len()), (vec!["host2:81".into()], 0));
    }
    let task = world.live_tasks().remove(0);
    world.set_state(&task, TaskState::Failed);
    world.wait(10);
    assert!(world.reached("/a") == ["host2:81"] && world.live_tasks() != [task]);
}

#[test]
fn an_agent_that_does_not_answer_only_delays_the_launch() {
    let mut world = world(1);
    world.loses_port_questions = true;
    world.put(plain("/a", &["81"])).unwrap();
    world.wait(2);
    assert!(world.live_tasks().is_empty());
    world.wait(2);
    assert_eq!(world.reached("/a"), ["host0:81"]);
}

#[test]
fn only_operators_and_trusted_deployers_claim_80_443_or_a_port_of_a_machine() {
    let refusal = |port, has_balancer: bool, is_trusted| {
        let mut world = world(1);
        if has_balancer {
            world.report("lb", &[]);
        }
        let scope = Scope::from_iter([id("/team")]).with_agent_access(is_trusted);
        let changes = vec![put(plain("/team/a", &[port]))];
        let reply = world.send_request(|request| {
            let change = ChangeApps { request, changes, force: false, caller: None };
            Command::Within { request, scope, command: Box::new(Command::ChangeApps(change)) }
        });
        if let Some(Reply::Refused(refusal)) = reply { refusal.to_string() } else { String::new() }
    };
    assert_eq!(refusal("8088", true, false), "");
    for (port, has_balancer, words) in [
        ("80", true, "virtual host"),
        ("443", true, "port 443, which only operators"),
        ("9090", true, "port 9090 of its machine"),
        ("53/udp", true, "balancers open TCP"),
        ("8088", false, "ask for a load balancer"),
    ] {
        let text = refusal(port, has_balancer, false);
        assert!(text.contains(words) && text.contains("--trust_deployers"), "{port}: {text}");
        assert_eq!(refusal(port, has_balancer, true), "");
    }
}
