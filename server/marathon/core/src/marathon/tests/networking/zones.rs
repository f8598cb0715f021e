//! Zones, lasting names, isolation and refusals.

use overlay::names::{Asker, Meaning, look_up_for};
use overlay::refusals::Refusal;

use super::*;
use crate::access::Scope;

fn zoned(name: &str, instances: u32, network: &Value) -> RunSpec {
    let identity = json!({"name": name[1..].replace('/', "-")});
    attached(name, instances, json!({"service": {"network": network, "identity": identity}}))
}

fn in_zone(name: &str, zone: &str) -> RunSpec {
    zoned(name, 0, &json!({"zones": {zone: {}}}))
}

impl World {
    fn isolate(&mut self, is_isolated: bool) {
        let isolation = overlay::settings::Isolation { is_off: !is_isolated, ..Default::default() };
        self.send_request(|request| Command::Isolate { request, isolation });
        self.advance(MOMENT);
    }

    fn connects(&self, from: &str, to: &str) -> bool {
        self.core.state.network.map.may_reach(&id(from), &id(to))
    }

    fn finds(&self, from: &str, name: &str) -> Meaning {
        let asker = Asker { app: id(from), address: [10, 66, 9, 9].into() };
        look_up_for(&self.core.state.network.map, name, &asker)
    }
}

#[test]
fn a_new_name_is_served_without_a_restart_and_an_instance_has_its_lasting_one() {
    let mut world = world(1);
    world.deploy(in_zone("/shop/web", "shop_default"));
    world.attach(zoned("/shop/db", 1, &json!({"zones": {"shop_default": {}}})));
    assert_eq!(world.finds("/shop/web", "shop-db-1"), Meaning::Found(vec![[10, 66, 7, 2].into()]));
    assert_eq!(world.finds("/shop/web", "pg"), Meaning::Missing);

    let tasks = world.live_tasks();
    world.deploy(zoned("/shop/db", 1, &json!({"zones": {"shop_default": {}}, "names": ["pg"]})));
    world.advance(MOMENT);
    let address = world.core.state.network.map.address_of(&id("/shop/db")).unwrap();
    assert_eq!(world.finds("/shop/web", "pg"), Meaning::Found(vec![address]));
    assert!(world.live_tasks() == tasks && world.deployments().is_empty());

    world.holds_tasks = false;
    world.destroy("/shop/db");
    world.destroy("/shop/web");
    let map = &world.core.state.network.map;
    assert!(map.names().is_empty() && map.member(&id("/shop/db")).is_none());
}

#[test]
fn a_new_cluster_is_isolated_until_an_operator_opens_it() {
    let mut world = world(1);
    world.deploy(in_zone("/shop/web", "shop_default"));
    world.deploy(attached("/blog/db", 0, json!({})));
    world.advance(MOMENT);
    assert!(!world.connects("/shop/web", "/blog/db") && !world.connects("/blog/db", "/shop/web"));
    world.isolate(false);
    assert!(world.connects("/shop/web", "/blog/db"));
    world.restart();
    assert!(world.connects("/shop/web", "/blog/db"));
}

#[test]
fn refusals_add_up_hide_other_groups_from_a_deployer_and_go_when_the_way_is_open() {
    let mut world = world(1);
    world.isolate(true);
    world.deploy(in_zone("/shop/db", "shop_default"));
    world.deploy(in_zone("/blog/web", "blog_default"));
    for count in [2, 3] {
        let refusal = Refusal { from: id("/blog/web"), to: Some(id("/shop/db")), count };
        world.send(Command::NetworkReported("S0".into(), Report::Refusals(vec![refusal])));
    }
    world.wait(15);
    let seen = |state: &crate::Snapshot, app| {
        Vec::from_iter(render::refusals(state, &id(app)).into_iter().map(|it| (it.from, it.count)))
    };
    let limited = Scope::from_iter([id("/shop")]).view(&world.core.state);
    assert_eq!(seen(&world.core.state, "/shop/db"), [(Some("/blog/web".to_owned()), 5)]);
    assert_eq!(
        (seen(&limited, "/shop/db"), seen(&limited, "/blog/web")),
        (vec![(None, 5)], vec![])
    );
    world.isolate(false);
    world.wait(15);
    assert!(seen(&world.core.state, "/shop/db").is_empty());
}

#[test]
fn a_deployer_joins_and_names_nothing_of_another_group() {
    let mut world = world(1);
    for (app, zone) in [
        ("/blog/db", "blog_default"),
        ("/blog/proxy", "proxy"),
        ("/blog/guest", "shop_default"),
        ("/shop-two/db", "shop_two_default"),
        ("/shop/invited", "proxy"),
    ] {
        world.deploy(in_zone(app, zone));
    }
    let may =
        |spec| Scope::from_iter([id("/shop")]).check_definition(&world.core.state, &spec).is_ok();
    for zone in ["shop_default", "shop/inner_default", "unused"] {
        assert!(may(in_zone("/shop/new", zone)), "{zone}");
    }
    for zone in ["blog_default", "future_default", "shop_two_default", "proxy"] {
        assert!(!may(in_zone("/shop/new", zone)), "{zone}");
    }
    assert!(may(zoned(
        "/shop/invited",
        3,
        &json!({"zones": {"proxy": {}, "shop_a": {"aliases": ["a"]}}})
    )));
    for more in [
        json!({"zones": {"proxy": {"aliases": ["db"]}}}),
        json!({"zones": {"proxy": {}}, "names": ["db"]}),
        json!({"zones": {"proxy": {"internal": true}}}),
    ] {
        assert!(!may(zoned("/shop/invited", 0, &more)), "{more}");
    }
}
