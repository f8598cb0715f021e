use model::TaskState;
use proto::mesos::v1 as pb;
use proto::mesos::v1::framework_info::{Capability, capability};
use proto::mesos::v1::scheduler::{Call, call};

use crate::fixture::{
    TestMaster, cluster, events, framework_info, offered, offers, resources, sent_updates, task,
};
use crate::{Effect, LinkId};

const TOTAL: &str = "cpus:4;mem:1000";

fn call_of(r#type: call::Type) -> Call {
    Call { r#type: Some(r#type.into()), ..Call::default() }
}

fn info_with(r#type: capability::Type, roles: &[&str]) -> pb::FrameworkInfo {
    let capability = Capability { r#type: Some(r#type.into()) };
    let mut info = framework_info("F");
    info.capabilities.push(capability);
    info.roles = roles.iter().map(|role| (*role).to_owned()).collect();
    info
}

fn decline(cluster: &mut TestMaster, offer: &model::OfferId, seconds: f64) -> Vec<Effect> {
    let decline = call::Decline {
        offer_ids: vec![pb::OfferId { value: offer.to_string() }],
        filters: Some(pb::Filters { refuse_seconds: Some(seconds) }),
    };
    cluster.call(Call { decline: Some(decline), ..call_of(call::Type::Decline) })
}

fn accept_call(offer: &model::OfferId, tasks: &[pb::TaskInfo]) -> Call {
    let launch = pb::offer::operation::Launch { task_infos: tasks.to_vec() };
    let operation = pb::offer::Operation {
        r#type: Some(pb::offer::operation::Type::Launch.into()),
        launch: Some(launch),
        ..Default::default()
    };
    let accept = call::Accept {
        offer_ids: vec![pb::OfferId { value: offer.to_string() }],
        operations: vec![operation],
        filters: Some(pb::Filters { refuse_seconds: Some(0.0) }),
    };
    Call { accept: Some(accept), ..call_of(call::Type::Accept) }
}

/// Accepts an offer without setting a decline filter on the unused resources.
fn accept(cluster: &mut TestMaster, offer: &model::OfferId, tasks: &[pb::TaskInfo]) -> Vec<Effect> {
    cluster.call(accept_call(offer, tasks))
}

fn role_of(offer: &pb::Offer) -> &str {
    offer.allocation_info.as_ref().unwrap().role()
}

#[test]
fn equal_frameworks_get_the_same_number_of_agents() {
    let mut cluster = cluster().framework("F").framework("G");
    for _ in 0..6 {
        cluster.register(TOTAL);
    }
    let count = |id: &str| {
        cluster.master.offers.values().filter(|offer| offer.framework.as_str() == id).count()
    };
    assert_eq!((count("m-0000"), count("m-0001")), (3, 3));
}

#[test]
fn a_framework_gets_the_offers_of_a_cycle_in_one_event() {
    let mut cluster = cluster().agent(TOTAL).agent(TOTAL).agent(TOTAL);
    let effects = cluster.subscribe(framework_info("F"));
    let lists: Vec<_> =
        events(&effects).into_iter().filter_map(|event| event.offers.as_ref()).collect();
    assert_eq!(lists.iter().map(|list| list.offers.len()).collect::<Vec<_>>(), [3]);
}

#[test]
fn the_65th_agent_is_offered_once_an_earlier_offer_is_answered() {
    let mut cluster = cluster().framework("F");
    for _ in 0..65 {
        cluster.register(TOTAL);
    }
    assert_eq!(cluster.master.offers.len(), 64);
    let first = cluster.offer_on("m-S0");
    let effects = decline(&mut cluster, &first, 60.0);
    assert_eq!(offers(&effects)[0].agent_id.value, "m-S64");
}

#[test]
fn gpu_agents_are_offered_only_to_gpu_frameworks() {
    let mut cluster = cluster().agent("cpus:4;gpus:1").framework("F");
    assert!(cluster.master.offers.is_empty());
    let effects = cluster.subscribe(info_with(capability::Type::GpuResources, &[]));
    assert_eq!(offered(&effects), resources("cpus:4;gpus:1"));
}

#[test]
fn a_multi_role_framework_is_offered_each_agent_in_one_role() {
    let mut cluster = cluster().agent(TOTAL).agent(TOTAL);
    let effects = cluster.subscribe(info_with(capability::Type::MultiRole, &["a", "b"]));
    let mut roles: Vec<_> = offers(&effects).into_iter().map(role_of).collect();
    roles.sort_unstable();
    assert_eq!(roles, ["a", "b"]);
}

#[test]
fn a_suppressed_role_is_not_offered_until_it_is_revived() {
    let mut cluster = cluster();
    cluster.subscribe(info_with(capability::Type::MultiRole, &["a", "b"]));
    let suppress = call::Suppress { roles: vec!["a".into()] };
    cluster.call(Call { suppress: Some(suppress), ..call_of(call::Type::Suppress) });
    for _ in 0..2 {
        assert_eq!(role_of(offers(&cluster.register(TOTAL))[0]), "b");
    }
    let suppress = call::Suppress { roles: vec!["b".into()] };
    cluster.call(Call { suppress: Some(suppress), ..call_of(call::Type::Suppress) });
    assert!(offers(&cluster.register(TOTAL)).is_empty());
    let revive = call::Revive { roles: vec!["a".into()] };
    let effects = cluster.call(Call { revive: Some(revive), ..call_of(call::Type::Revive) });
    assert_eq!(role_of(offers(&effects)[0]), "a");
}

#[test]
fn reviving_clears_filters() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    let offer = cluster.offer_on("m-S0");
    assert!(offers(&decline(&mut cluster, &offer, 1e9)).is_empty());
    assert_eq!(offers(&cluster.call(call_of(call::Type::Revive))).len(), 1);
}

#[test]
fn an_unused_offer_waits_one_interval_even_with_a_zero_filter() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    let offer = cluster.offer_on("m-S0");
    assert!(offers(&decline(&mut cluster, &offer, 0.0)).is_empty());
    assert_eq!(offers(&cluster.wait(1))[0].id.value, "m-O1", "the new offer has a new id");
    let offer = cluster.offer_on("m-S0");
    assert!(
        offers(&accept(&mut cluster, &offer, &[])).is_empty(),
        "an unused offer waits for the next cycle"
    );
    assert_eq!(offers(&cluster.wait(1)).len(), 1);
}

#[test]
fn the_remainder_of_a_used_offer_is_offered_again_immediately() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    let offer = cluster.offer_on("m-S0");
    let effects = accept(&mut cluster, &offer, &[task("t", "cpus:1")]);
    assert_eq!(offered(&effects), resources("cpus:3;mem:1000"));
}

#[test]
fn reserved_resources_are_offered_and_used_under_their_role_only() {
    let total = "cpus:4;mem:1000;cpus(web):2;mem(web):500";
    let mut cluster = cluster().agent(total).framework("F");
    assert_eq!(cluster.master.offers.values().next().unwrap().resources, resources(TOTAL));
    let effects = cluster.subscribe(info_with(capability::Type::MultiRole, &["web/front"]));
    let offer = offers(&effects)[0].clone();
    assert_eq!(offered(&effects), resources("cpus(web):2;mem(web):500"));
    assert!(offer.resources.iter().all(|resource| resource.role() == "web"));
    let stream = cluster.master.frameworks.get(&"m-0001".into()).unwrap().stream().cloned();
    let mut launch = |id: &str, wanted: &str| {
        let call = accept_call(&offer.id.value.parse().unwrap(), &[task(id, wanted)]);
        cluster.call_as(stream.clone(), "m-0001", call)
    };
    let effects = launch("t", "cpus(web):1;mem(web):100");
    assert_eq!(
        offered(&effects),
        resources("cpus(web):1;mem(web):400"),
        "the rest of the reservation is offered to the role again"
    );
    let agent = cluster.get_agent("m-S0");
    assert_eq!(*agent.ledger.used(), resources("cpus(web):1;mem(web):100"));
    let offer = cluster.master.offers.values().find(|offer| offer.role.as_str() == "*");
    let offer = offer.unwrap().id.clone();
    let effects = cluster.accept(&[offer], &[task("u", "cpus(web):1")]);
    assert!(
        sent_updates(&effects)[0].starts_with("TASK_ERROR: "),
        "reserved resources were not part of this offer"
    );
}

#[test]
fn declined_resources_go_to_another_framework() {
    let mut cluster = cluster().agent(TOTAL).framework("F").framework("G");
    let offer = cluster.offer_on("m-S0");
    decline(&mut cluster, &offer, 60.0);
    let offer = cluster.offer_on("m-S0");
    assert_eq!(cluster.master.offers.get(&offer).unwrap().framework.as_str(), "m-0001");
}

#[test]
fn a_disconnected_agent_is_not_offered() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    let offer = cluster.offer_on("m-S0");
    decline(&mut cluster, &offer, 3.0);
    cluster.close_link("m-S0");
    assert!(
        offers(&cluster.wait(10)).is_empty(),
        "the filter has expired, but the agent is disconnected"
    );
    assert_eq!(offers(&cluster.reregister("m-S0", TOTAL, &[])).len(), 1);
}

#[test]
fn accepting_an_offer_without_operations_declines_it() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    let offer = cluster.offer_on("m-S0");
    assert!(offers(&cluster.accept(&[offer], &[])).is_empty());
    let link = LinkId(0);
    assert!(offers(&cluster.wait_with_pongs(link, 4)).is_empty());
    assert_eq!(
        offers(&cluster.wait_with_pongs(link, 2)).len(),
        1,
        "the default filter lasts five seconds"
    );
}

#[test]
fn resources_of_an_ended_task_are_sent_in_an_additional_offer() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:3;mem:900");
    cluster.wait_with_pongs(LinkId(0), 6);
    let rest = cluster.offer_on("m-S0");
    let effects = cluster.update("m-S0", "t", TaskState::Failed, 2);
    assert_eq!(offered(&effects), resources("cpus:3;mem:900"));
    assert!(cluster.master.offers.contains_key(&rest), "the older offer is still valid");
}

#[test]
fn an_accept_with_duplicate_offers_or_no_offers_launches_nothing() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    let offer = cluster.offer_on("m-S0");
    let effects = cluster.accept(&[offer.clone(), offer], &[task("t", "cpus:1")]);
    assert!(sent_updates(&effects)[0].contains("Duplicate offer m-O0 in offer list"));
    let effects = cluster.accept(&[], &[task("t", "cpus:1")]);
    assert!(sent_updates(&effects)[0].contains("No offers specified"));
    assert!(cluster.get_framework().tasks.is_empty());
}

#[test]
fn the_resources_of_a_refused_task_group_are_offered_again() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    let offer = cluster.offer_on("m-S0");
    let tasks = vec![task("a", "cpus:1"), task("b", "cpus:1")];
    let group = pb::offer::operation::LaunchGroup {
        task_group: pb::TaskGroupInfo { tasks },
        ..Default::default()
    };
    let operation = pb::offer::Operation {
        r#type: Some(pb::offer::operation::Type::LaunchGroup.into()),
        launch_group: Some(group),
        ..Default::default()
    };
    let accept = call::Accept {
        offer_ids: vec![pb::OfferId { value: offer.to_string() }],
        operations: vec![operation],
        filters: Some(pb::Filters { refuse_seconds: Some(0.0) }),
    };
    let effects = cluster.call(Call { accept: Some(accept), ..call_of(call::Type::Accept) });
    assert_eq!(
        sent_updates(&effects),
        ["TASK_ERROR: Invalid ExecutorID: the id must not be empty"; 2]
    );
    assert_eq!(offered(&cluster.wait(1)), resources(TOTAL), "all resources are offered again");
}
