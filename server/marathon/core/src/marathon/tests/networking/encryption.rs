//! How the agents are led to WireGuard and back.

use overlay::encryption::{PublicKey, Stage, Tunnel};
use wire::routes::Routes;

use super::*;
use crate::command::BalancerReport;

const S0: [u8; 4] = [192, 0, 2, 7];
const S1: [u8; 4] = [192, 0, 2, 8];

fn key(digit: char) -> PublicKey {
    format!("{}A=", String::from(digit).repeat(42)).try_into().unwrap()
}

impl World {
    fn encrypt(&mut self, is_encrypted: bool) {
        self.send_request(|request| Command::Encrypt { request, is_encrypted });
        self.advance(MOMENT);
    }

    fn stage(&self) -> Stage {
        self.core.state.network.map.stage()
    }

    fn confirm(&mut self, agent: &'static str, stage: Stage, is_proven: bool) {
        let (ip, digit) = if agent == "S0" { (S0, '0') } else { (S1, '1') };
        let tunnel = Some(Tunnel { stage: Some(stage), key: Some(key(digit)), is_proven });
        self.report_from(
            agent,
            ip,
            Some(Progress { knows_zones: true, has_alias: true, tunnel, ..Progress::default() }),
        );
        self.advance(MOMENT);
    }

    fn waiting(&self) -> String {
        self.network()["encryption"]["waitingFor"].to_string()
    }

    fn list_machines(&mut self, all: &[(&'static str, [u8; 4])]) {
        let agent = |address: [u8; 4]| crate::roster::Agent {
            host: "front".into(),
            address: Some(address.into()),
            presence: model::roster::Presence::Present,
            attributes: Default::default(),
            is_deactivated: false,
            is_emptying: false,
            unavailability: None,
        };
        let agents =
            all.iter().map(|(id, address)| ((*id).into(), Some(agent(*address)))).collect();
        self.send(Command::AgentsListed { agents, is_complete: true });
    }

    fn balancer_at(&mut self, address: [u8; 4]) {
        let report = BalancerReport::Alive { drained: Vec::new(), address: Some(address.into()) };
        self.send_request(|request| Command::Balancer { request, name: "lb".to_owned(), report });
        self.advance(MOMENT);
    }

    fn routes(&self) -> Routes {
        render::routes(&self.core.state)
    }
}

fn encrypted() -> World {
    let mut world = world(1);
    world.encrypt(true);
    world.holds_tasks = true;
    world.put(attached("/a", 1, json!({}))).unwrap();
    world.settle();
    world.confirm("S0", Stage::Encrypted, true);
    world.start_tasks();
    world
}

#[test]
fn each_step_waits_for_the_agents_and_outlasts_the_leader() {
    let mut world = world(1);
    world.attach(attached("/a", 1, json!({})));
    world.encrypt(true);
    assert!(world.stage() == Stage::Plain && world.waiting().contains("last step"));
    world.confirm("S0", Stage::Plain, false);
    world.confirm("S0", Stage::Preparing, false);
    assert!(world.stage() == Stage::Preparing && world.waiting().contains("shaken hands"));

    world.restart();
    world.advance(MOMENT);
    assert!(world.stage() == Stage::Preparing && world.waiting().contains("does not report"));
    assert_eq!(world.core.state.network.map.key_of(&"S0".into()), Some(&key('0')));
    for (confirmed, next) in [
        (Stage::Preparing, Stage::Moving),
        (Stage::Preparing, Stage::Moving),
        (Stage::Moving, Stage::Encrypted),
    ] {
        world.confirm("S0", confirmed, true);
        assert_eq!(world.stage(), next);
    }

    world.encrypt(false);
    for (confirmed, next) in [
        (Stage::Encrypted, Stage::Moving),
        (Stage::Moving, Stage::Preparing),
        (Stage::Preparing, Stage::Plain),
    ] {
        world.confirm("S0", confirmed, false);
        assert_eq!(world.stage(), next);
    }
    world.restart();
    assert_eq!(
        (world.stage(), world.core.state.network.map.key_of(&"S0".into())),
        (Stage::Plain, None)
    );
}

#[test]
fn an_agent_that_cannot_encrypt_is_refused_and_a_removed_one_loses_its_key() {
    let mut world = encrypted();
    world.calls.clear();
    world.report_from("S1", S1, Some(Progress::default()));
    assert!(
        matches!(&world.notices()[..], [Notice::Refused(reason)] if reason.contains("too old"))
    );

    let known = |world: &World| world.core.state.network.map.key_of(&"S0".into()).cloned();
    assert_eq!(known(&world), Some(key('0')));
    world.send(Command::AgentsGone(vec!["S0".into()]));
    world.advance(MOMENT);
    assert_eq!((known(&world), world.core.state.network.map.machines().len()), (None, 0));
    world.restart();
    assert_eq!(known(&world), None);
}

#[test]
fn the_agent_beside_a_balancer_is_invited_and_that_balancer_must_use_the_network_even_before_it_has_joined()
 {
    let mut world = encrypted();
    world.list_machines(&[("S1", S1)]);
    let before = world.routes();
    world.balancer_at(S1);
    assert!(world.notices().contains(&Notice::Invite));
    assert_ne!(world.routes().revision, before.revision);
    assert_eq!(world.routes().encrypting, [S0, S1].map(std::net::IpAddr::from));

    world.confirm("S1", Stage::Encrypted, true);
    assert_eq!(world.core.state.network.map.key_of(&"S1".into()), Some(&key('1')));
}

#[test]
fn without_encryption_a_domain_needs_no_host_port_only_if_an_agent_joins_beside_each_balancer() {
    let mut world = world(1);
    world.list_machines(&[("S0", S0), ("S1", S1)]);
    world.attach(attached("/a", 1, json!({"domains": [{"name": "a.test", "port": 81}]})));
    world.balancer_at([192, 0, 2, 99]);
    assert!(!world.core.state.balancers_reach_containers());
    world.calls.clear();
    world.balancer_at(S1);
    assert!(
        world.notices().contains(&Notice::Invite) && world.core.state.balancers_reach_containers()
    );
    assert_eq!(world.routes().attached, [S0, S1].map(std::net::IpAddr::from));
}

#[test]
fn a_balancer_reaches_an_app_outside_of_the_network_only_by_its_machines_alias() {
    let mut world = world(1);
    world.list_machines(&[("S0", S0), ("S1", S1)]);
    world.put(app("/web", 1, json!({}))).unwrap();
    world.settle();
    world.encrypt(true);
    let targets = |world: &World| world.routes().apps.remove(0).ports.remove(0).targets;
    assert_eq!(targets(&world), []);

    world.balancer_at(S1);
    world.confirm("S0", Stage::Encrypted, true);
    let alias = world.core.state.network.map.subnet_of(&"S0".into()).unwrap().alias();
    let expected = Some(wire::routes::Alias { machine: S0.into(), address: alias });
    assert_eq!(targets(&world)[0].alias, expected);
    world.restart();
    world.advance(Duration::from_secs(30));
    assert_eq!(targets(&world)[0].alias, expected);
}

#[test]
fn a_cluster_with_tls_switches_once_all_can_unless_somebody_has_chosen() {
    let survey = |world: &mut World, balancer, able: &[&'static str]| {
        for _ in 0..13 {
            world.balancer_at(balancer);
            world.advance(Duration::from_secs(5));
            for agent in able {
                world.send(Command::NetworkReported((*agent).into(), Report::CanEncrypt));
            }
        }
        world.core.state.network.encryption.is_wanted
    };
    let with = |has_tls| {
        let mut world = world(1);
        world.settings.has_tls = has_tls;
        world.restart();
        world.list_machines(&[("S0", S0), ("S1", S1)]);
        world
    };
    assert!(!survey(&mut with(false), S1, &["S0", "S1"]));
    let mut world = with(true);
    assert!(!survey(&mut world, S1, &["S0"]) && world.notices().contains(&Notice::Survey));
    assert!(!survey(&mut world, [192, 0, 2, 9], &["S1"]));
    assert!(survey(&mut world, S1, &[]));

    world.encrypt(false);
    world.restart();
    world.list_machines(&[("S0", S0), ("S1", S1)]);
    assert!(!survey(&mut world, S1, &["S0", "S1"]));
}

#[test]
fn restored_masters_take_over_the_stricter_settings_before_they_answer_an_agent() {
    let isolate = |world: &mut World, is_off| {
        let isolation = overlay::settings::Isolation { is_off, ..Default::default() };
        world.send_request(|request| Command::Isolate { request, isolation });
    };
    let mut world = world(1);
    isolate(&mut world, true);
    world.attach(attached("/a", 1, json!({})));
    let (backup, open) = (world.records.clone(), world.core.state.network.map.settings().clone());
    isolate(&mut world, false);
    world.encrypt(true);
    for stage in [Stage::Plain, Stage::Preparing, Stage::Moving] {
        world.confirm("S0", stage, true);
    }
    let kept = world.core.state.network.map.settings().clone();
    world.records = backup;
    world.restart();
    world.advance(MOMENT);
    assert_eq!(world.stage(), Stage::Plain);

    world.calls.clear();
    world.report_from("S0", S0, Some(Progress { revisions: kept.revisions, ..no_progress() }));
    assert_eq!(world.notices(), [Notice::SendSettings]);
    let revisions = overlay::settings::Revisions { isolation: i64::MAX, encryption: i64::MAX };
    for settings in [kept, overlay::settings::Settings { revisions, ..open }] {
        world.send(Command::NetworkReported("S0".into(), Report::Settings(settings)));
        world.restart();
        world.advance(MOMENT);
        assert!(world.stage() == Stage::Encrypted && world.core.state.network.map.is_isolated());
    }
}
