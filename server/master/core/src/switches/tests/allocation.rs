//! Weights, the list of roles, the offer time-out and offer filters.

use std::time::Duration;

use allocator::Weight;
use model::{Instant, Role, Timestamp};
use serde_json::json;

use super::*;
use crate::Master;
use crate::fixture::config;

fn in_role(role: &str) -> pb::FrameworkInfo {
    pb::FrameworkInfo { role: Some(role.into()), ..framework_info(role) }
}

fn with_minimum(quantities: &serde_json::Value) -> pb::FrameworkInfo {
    let filters =
        json!({"min_allocatable_resources": {"quantities": [{"quantities": quantities}]}});
    let mut info = framework_info("F");
    info.offer_filters.insert("*".to_owned(), serde_json::from_value(filters).unwrap());
    info
}

fn error(effects: &[Effect]) -> String {
    events(effects)[0].error.as_ref().unwrap().message.clone()
}

#[test]
fn changing_weights_redistributes_the_offers() {
    let mut cluster = (0..8).fold(cluster(), |cluster, _| cluster.agent(TOTAL));
    cluster.subscribe(in_role("a"));
    cluster.subscribe(in_role("b"));
    assert_eq!(rescinds(&cluster.operate_ok(weights(&[("unused", 2.0)]))), 0);
    assert_eq!(rescinds(&cluster.operate_ok(weights(&[("b", 3.0)]))), 8);
    assert_eq!(
        cluster.master.offers.values().filter(|offer| offer.role.as_str() == "b").count(),
        6
    );
}

#[test]
fn configured_weights_apply_until_weights_are_stored() {
    let config_with_weight = |role: &str| Config {
        weights: [(Role::from(role), Weight::from_thousandths(2_000))].into(),
        ..config("m")
    };
    let mut cluster = cluster();
    cluster.restart(config_with_weight("a"), 0);
    cluster.operate_ok(weights(&[("b/c", 0.5)]));
    let records = cluster.records.iter().map(|(path, value)| (path.as_str(), &value[..]));
    let next =
        Master::recover(config_with_weight("d"), Instant::ZERO, Timestamp::from_millis(0), records);
    let found = next.unwrap().master.switches.weight_infos();
    assert_eq!(Switch::UpdateWeights(found), weights(&[("a", 2.0), ("b/c", 0.5)]));
}

#[test]
fn one_invalid_weight_fails_the_whole_update() {
    let mut cluster = cluster();
    assert!(
        cluster.refusal_of(weights(&[("x".repeat(400_000).as_str(), 1.0)])).contains("at most")
    );
    cluster.settings().roles = Some([Role::from("a")].into());
    for (role, weight, text) in [
        ("a", 0.0, "Weights must be positive"),
        ("a", f64::NAN, "Weights must be positive"),
        ("", 1.0, "Invalid role ''"),
        ("b", 1.0, "Unknown role 'b'"),
    ] {
        let refusal = cluster.refusal_of(weights(&[("*", 2.0), (role, weight)]));
        assert!(refusal.contains(text), "{refusal}");
    }
}

#[test]
fn only_listed_roles_and_the_default_role_may_subscribe() {
    let mut cluster = cluster();
    cluster.settings().roles = Some([Role::from("a")].into());
    cluster.subscribe(in_role("a"));
    cluster.subscribe(in_role("*"));
    let effects = cluster.subscribe(in_role("b"));
    assert_eq!(error(&effects), "Roles { b } are not present in the master's --roles");
    assert_eq!(cluster.master.frameworks.known.len(), 2);
}

#[test]
fn an_offer_that_times_out_goes_to_another_framework() {
    let mut cluster = cluster().agent(TOTAL);
    cluster.settings().offer_timeout = Some(Duration::from_secs(5));
    let mut cluster = cluster.framework("F").framework("G");
    assert_eq!(rescinds(&cluster.wait(4)), 0);
    let effects = cluster.wait(1);
    assert_eq!(
        (rescinds(&effects), offers(&effects)[0].framework_id.value.as_str()),
        (1, "m-0001")
    );
}

#[test]
fn offer_filters_raise_or_lower_the_minimum_for_one_framework() {
    let mut cluster = cluster().agent("mem:8").agent("mem:64");
    assert!(offers(&cluster.subscribe(with_minimum(&json!({"mem": {"value": 65}})))).is_empty());
    for (info, agent) in
        [(framework_info("G"), "m-S1"), (with_minimum(&json!({"mem": {"value": 8}})), "m-S0")]
    {
        let effects = cluster.subscribe(info);
        let agents = offers(&effects).into_iter().map(|offer| offer.agent_id.value.as_str());
        assert_eq!(agents.collect::<Vec<_>>(), [agent]);
    }
}

#[test]
fn invalid_offer_filters_are_refused() {
    for (quantities, text) in
        [(json!({}), "at least one"), (json!({"mem": {"value": -1}}), "'mem'")]
    {
        assert!(error(&cluster().subscribe(with_minimum(&quantities))).contains(text));
    }
}
