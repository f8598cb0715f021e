//! Tests of the offers that forecasts are made from.

use model::Role;
use model::v1::resources_from_v1;

use super::*;
use crate::fixture::resources;
use crate::view::possible_offers;

fn possible(master: &TestMaster) -> Vec<pb::Offer> {
    possible_offers(&master.master.snapshot(), &master.get_framework(), &Role::any())
}

#[test]
fn they_are_the_offers_that_a_new_framework_gets() {
    let mut master = cluster();
    for total in [TOTAL, "cpus:2;mem:50;mem(web):50", "cpus:2;mem:50;gpus:1", TOTAL, TOTAL] {
        master = master.agent(total);
    }
    master.operate_ok(Switch::Deactivate("m-S3".parse().unwrap()));
    master.close_link("m-S4");
    master.operate_ok(schedule(vec![node()], 60));
    let effects = master.subscribe(framework_info("F"));
    let essence = |it: &pb::Offer| (it.agent_id.clone(), it.resources.clone(), it.unavailability);
    let made: Vec<_> = offers(&effects).into_iter().map(essence).collect();
    assert_eq!(made.len(), 2);
    assert_eq!(possible(&master).iter().map(essence).collect::<Vec<_>>(), made);
}

#[test]
fn an_agent_that_is_full_or_being_drained_has_an_empty_one() {
    let summary = |master: &TestMaster| {
        let offer = possible(master).remove(0);
        (resources_from_v1(&offer.resources).unwrap(), offer.unavailability.map(|it| it.duration))
    };
    let mut master = busy();
    assert_eq!(summary(&master), (resources("cpus:3;mem:100"), None));
    master.operate_ok(drain("m-S0", None, false));
    assert_eq!(summary(&master), (resources(""), Some(None)));
    let full = cluster().agent(TOTAL).framework("F").running("t", "cpus:4;mem:90");
    assert_eq!(summary(&full), (resources(""), None));
}
