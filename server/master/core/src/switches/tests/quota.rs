//! Changes of quotas, and what they do to offers.

use serde_json::{Value, json};

use crate::fixture::{TestMaster, cluster, offered, offers, persisted, reply, resources};
use crate::operations::tests::framework;
use crate::{Command, Effect, Reply, Switch, view};

fn update(cluster: &mut TestMaster, configs: &Value, force: bool) -> Vec<Effect> {
    let update = serde_json::from_value(json!({"force": force, "quota_configs": configs})).unwrap();
    cluster.apply(Command::Operate {
        request: model::RequestId(9),
        switch: Switch::UpdateQuota(update),
    })
}

fn cpus(value: f64) -> Value {
    json!({"cpus": {"value": value}})
}

#[test]
fn a_limit_reshapes_offers_and_holds_through_a_failover() {
    let mut cluster = cluster().agent("cpus:4").agent("cpus:4");
    cluster.subscribe(framework("db", &[]));
    let effects = update(&mut cluster, &json!([{"role": "db", "limits": cpus(3.0)}]), false);
    assert_eq!((cluster.master.offers.len(), offered(&effects)), (1, resources("cpus:3")));
    let mut cluster = cluster.fail_over();
    cluster.subscribe(framework("db", &[]));
    assert!(offers(&cluster.reregister("m-S0", "cpus:4", &[])).is_empty());
    assert_eq!(offered(&cluster.reregister("m-S1", "cpus:4", &[])), resources("cpus:3"));
    let state = cluster.master.snapshot();
    assert_eq!(view::roles(&state)["roles"][0]["quota"]["limit"], json!({"cpus": 3.0}));
    assert_eq!(
        view::metrics(Some(&state))
            .get("allocator/mesos/quota/roles/db/resources/cpus/offered_or_allocated"),
        Some(&3.0)
    );
}

#[test]
fn one_invalid_quota_refuses_the_whole_call_and_force_overrides_only_the_warnings() {
    for (config, reason, can_be_forced) in [
        (json!({"role": "*", "limits": cpus(1.0)}), "top-level role", false),
        (json!({"role": "a/b", "limits": cpus(1.0)}), "top-level role", false),
        (json!({"role": "web"}), "listed twice", false),
        (json!({"role": "a", "limits": cpus(-1.0)}), "`cpus`: ", false),
        (
            json!({"role": "a", "guarantees": cpus(2.0), "limits": cpus(1.0)}),
            "above the limit",
            false,
        ),
        (
            json!({"role": "a", "limits": {"cpu": {"value": 1}}}),
            "no agent has a resource `cpu`",
            true,
        ),
        (json!({"role": "a", "guarantees": cpus(6.0)}), "7 cpus, but the cluster has 6", true),
        (json!({"role": "db", "limits": cpus(1.0)}), "already consumes 2 cpus", true),
    ] {
        let mut cluster = cluster().agent("cpus:4;cpus(db/eu):2");
        let configs = json!([{"role": "web", "guarantees": cpus(1.0)}, config]);
        let effects = update(&mut cluster, &configs, false);
        assert!(
            matches!(reply(&effects), Reply::Refused(it) if it.to_string().contains(reason)),
            "{effects:?}"
        );
        assert!(persisted(&effects).is_empty() && cluster.master.switches.quotas.is_empty());
        assert_eq!(
            reply(&update(&mut cluster, &configs, true)) == Reply::Done,
            can_be_forced,
            "{reason}"
        );
    }
}

#[test]
fn what_is_kept_free_is_what_others_are_not_offered() {
    let mut cluster = cluster().agent("cpus:9;cpus(db):2").framework("F");
    let configs =
        json!([{"role": "db", "guarantees": cpus(5.0)}, {"role": "web", "guarantees": cpus(4.0)}]);
    let offer = offered(&update(&mut cluster, &configs, false));
    let kept = view::kept_free(&cluster.master.snapshot())["cpus"].clone();
    assert_eq!(
        (kept.total.to_string(), kept.largest.1, kept.spare),
        ("7".into(), "web".into(), offer.cpus())
    );
}
