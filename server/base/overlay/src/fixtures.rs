//! A small network for tests.

use std::net::Ipv4Addr;

use model::{AgentId, AppId};

use crate::encryption::{PublicKey, Stage};
use crate::{Endpoint, Entry, Machine, Map, Plan, Service, Site};

pub(crate) fn app(id: &str) -> AppId {
    AppId::parse(id).unwrap()
}

pub(crate) fn agent(number: u8) -> AgentId {
    format!("S{number}").parse().unwrap()
}

/// A container at 10.64.`on`.`last`.
pub(crate) fn endpoint(on: u8, last: u8, weight: u16) -> Endpoint {
    let address = Some(Ipv4Addr::new(10, 64, on, last));
    Endpoint { agent: agent(on), is_attached: true, address, weight, forwards: Vec::new() }
}

pub(crate) fn instance(of: &str, number: u8, endpoint: Option<Endpoint>) -> Entry {
    let id = format!("{}.instance-{number}", app(of).safe_path());
    Entry::Endpoint(app(of), id.parse().unwrap(), endpoint)
}

pub(crate) fn site() -> Site {
    Site::new(([192, 0, 2, 1], 5051).into())
}

/// The plan of the first of two agents. Of the instances of `/shop/db`, the third is not ready.
pub(crate) fn plan() -> Plan {
    let mut map = Map::default();
    for number in [1, 2] {
        let subnet = Some(map.ranges().subnet(number.into()));
        map.set(Entry::Machine(
            agent(number),
            Some(Machine { is_mute: false, address: [192, 0, 2, number].into(), subnet }),
        ));
    }
    for (last, id) in
        (10..).zip(["/shop/db", "/shop/my-web", "/blog/db", "/db.shop", "/shop/example.org"])
    {
        map.set(Entry::Service(Service::App(app(id)), Some([10, 80, 0, last].into())));
    }
    map.set(Entry::Service(Service::Vip("sql".into()), Some([10, 80, 0, 20].into())));
    for (number, it) in (1..).zip([endpoint(1, 2, 64), endpoint(2, 2, 256), endpoint(2, 3, 0)]) {
        map.set(instance("/shop/db", number, Some(it)));
    }
    Plan::of(&map, &agent(1)).unwrap()
}

pub(crate) fn key(number: u8) -> PublicKey {
    format!("{}A=", number.to_string().repeat(42)).try_into().unwrap()
}

/// [`plan`] in a stage of encryption, with keys.
pub(crate) fn encrypted(stage: Stage) -> Plan {
    let mut plan = plan();
    plan.map.set(Entry::Stage(stage));
    for number in [1, 2] {
        plan.map.set(Entry::PublicKey(agent(number), Some(key(number))));
    }
    plan
}
