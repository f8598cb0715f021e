//! Tests of `resourceLimits`, which let a task use more resources than it requested.

use serde_json::{Value, json};

use super::{nginx, parse, refused, rendered, spec, with};
use crate::{Limit, ResourceLimits};

fn limited(limits: Value) -> Value {
    with(nginx(), json!({"cpus": 0.5, "mem": 64, "resourceLimits": limits}))
}

#[test]
fn limits_are_kept_unchanged_and_empty_limits_count_as_absent() {
    for limits in [
        json!({"cpus": 2.0}),
        json!({"mem": "unlimited"}),
        json!({"cpus": "unlimited", "mem": 64.0}),
    ] {
        assert_eq!(rendered(&limited(limits.clone()))["resourceLimits"], limits);
    }
    let both = spec(&limited(json!({"cpus": "1.5", "mem": null})));
    let wanted =
        ResourceLimits { cpus: Some(Limit::At(model::Scalar::from_f64(1.5).unwrap())), mem: None };
    assert_eq!(both.workload().resource_limits, Some(wanted));
    assert_eq!(spec(&limited(json!({}))).workload().resource_limits, None);
    assert_eq!(rendered(&limited(json!({}))).get("resourceLimits"), None);
}

#[test]
fn invalid_limits_and_limits_below_the_request_are_refused() {
    let below = "resource limit must be greater than or equal to requested resource";
    let invalid = "is an invalid resource limit. It must be 'unlimited' or a number";
    for (limits, path, error) in [
        (json!({"cpus": 0.4}), "/resourceLimits/cpus", format!("{below} (0.5)")),
        (json!({"mem": 63.9}), "/resourceLimits/mem", format!("{below} (64.0)")),
        (json!({"mem": "much"}), "/resourceLimits/mem", format!("'much' {invalid}")),
        (json!({"cpus": true}), "/resourceLimits/cpus", format!("'true' {invalid}")),
        (json!({"disk": 1}), "/resourceLimits", "a limit of disk is not supported yet".into()),
        (json!([1]), "/resourceLimits", "error.expected.jsobject".into()),
    ] {
        let (status, body) = refused(&limited(limits.clone()));
        let first = &body["details"][0];
        assert_eq!(
            (status, &first["path"], &first["errors"][0]),
            (422, &json!(path), &json!(error)),
            "{limits}"
        );
    }
}

/// Compat: the original Marathon loses the limits if an update omits them.
#[test]
fn an_update_keeps_omitted_limits_and_changing_them_is_an_upgrade() {
    let old = parse(&limited(json!({"mem": "unlimited"}))).unwrap();
    let update = |change: Value| old.merged(serde_json::from_value(change).unwrap()).unwrap();
    let scaled = update(json!({"instances": 3}));
    assert_eq!(scaled.workload().resource_limits, old.workload().resource_limits);
    assert!(!scaled.is_upgrade_from(&old));
    assert!(update(json!({"resourceLimits": {"mem": 128}})).is_upgrade_from(&old));
}
