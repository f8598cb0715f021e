//! Persistent and external volumes in definitions.

use serde_json::{Value, json};

use super::{refused, rendered, spec, with};
use crate::RunSpec;

fn app(volumes: Value) -> Value {
    json!({"id": "/db", "container": {"docker": {"image": "db"}, "volumes": volumes}})
}

fn persistent(name: &str, more: Value) -> Value {
    json!({"containerPath": name, "mode": "RW", "persistent": with(json!({"size": 10}), more)})
}

fn external(more: Value) -> Value {
    let own = json!({"name": "v", "provider": "dvdi", "options": {"dvdi/driver": "d", "dvdi/size": "1"}, "shared": false});
    json!({"containerPath": "/v", "mode": "RO", "external": with(own, more)})
}

fn host(path: &str) -> Value {
    json!({"containerPath": "/db", "hostPath": path, "mode": "RW"})
}

#[test]
fn volumes_keep_their_order_and_bring_the_defaults_of_the_original() {
    let mount =
        json!({"type": "mount", "maxSize": 20, "constraints": [["path", "LIKE", "/ssd.*"]]});
    let volumes = json!([host("data"), external(json!({})), persistent("data", mount)]);
    let shown = rendered(&app(volumes.clone()));
    assert_eq!(shown["container"]["volumes"], volumes);
    assert_eq!(
        shown["upgradeStrategy"],
        json!({"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0.0})
    );
    assert_eq!(
        [&shown["unreachableStrategy"], &shown["residency"]["taskLostBehavior"]],
        ["disabled", "WAIT_FOREVER"]
    );
    assert_eq!(RunSpec::restore(&spec(&shown).to_record()), Ok(spec(&app(volumes))));
}

#[test]
fn wrong_volumes_are_refused_at_their_field() {
    let data = |more| persistent("data", more);
    let named = |name| persistent(name, json!({}));
    for (volumes, path, error) in [
        (vec![named("/data")], "(0)/containerPath", "value must not contain \"/\""),
        (vec![named("..")], "(0)/containerPath", "can not be one of (.,..)"),
        (vec![named("a#b")], "(0)/containerPath", "must not contain `#`"),
        (vec![named(&"a".repeat(216))], "", "may have 215 bytes"),
        (vec![named("a"), named("a")], "", "Volume names must be unique"),
        (vec![named("a"); 33], "", "may have 32"),
        (vec![named(" ")], "(0)/containerPath", "with a space"),
        (vec![named("data"), host("dtaa")], "", "write `data`, or `./dtaa`"),
        (vec![named("a"), host("a/b")], "", "lies inside"),
        (vec![with(named("a"), json!({"hostPath": "/a"}))], "(0)", "Unknown app volume type"),
        (vec![data(json!({"size": 0}))], "(0)/persistent/size", "error.min"),
        (
            vec![data(json!({"maxSize": 20}))],
            "(0)/persistent",
            "Only mount volumes can have maxSize",
        ),
        (
            vec![data(json!({"type": "mount", "maxSize": 10}))],
            "(0)/persistent",
            "Max size must be larger",
        ),
        (
            vec![data(json!({"constraints": [["path", "LIKE", "a"]]}))],
            "(0)/persistent",
            "Constraints on root",
        ),
        (
            vec![data(json!({"constraints": [["path", "IS", "a"]]}))],
            "(0)/persistent/constraints(0)",
            "LIKE, UNLIKE",
        ),
        (vec![external(json!({"name": "/etc"}))], "(0)/external/name", "must not begin"),
        (vec![external(json!({"options": {}}))], "(0)/external/options", "dvdi/driver"),
        (vec![external(json!({"provider": "csi"}))], "(0)/external/provider", "must be `dvdi`"),
    ] {
        let found = refused(&app(volumes.into())).1["details"][0].take();
        assert_eq!(found["path"], format!("/container/volumes{path}"), "{found}");
        assert!(found["errors"][0].as_str().unwrap().contains(error), "{found}");
    }
}

#[test]
fn a_resident_app_neither_replaces_nor_doubles_an_instance() {
    for (more, error) in [
        (
            json!({"unreachableStrategy": {}}),
            "unreachableStrategy must be disabled for resident tasks",
        ),
        (json!({"upgradeStrategy": {"maximumOverCapacity": 1}}), "got 1.0, expected 0.0"),
    ] {
        let posted = with(app(json!([persistent("data", json!({}))])), more);
        assert_eq!(refused(&posted).1["details"][0]["errors"][0], error);
    }
}

#[test]
fn a_writable_host_path_is_movable_unless_the_app_is_pinned_or_says_so() {
    let rule = |parts: Value| json!({"constraints": [parts]});
    for (volume, more, expected) in [
        (host("/srv"), json!({}), true),
        (host("/srv"), rule(json!(["hostname", "CLUSTER"])), true),
        (host("/srv"), rule(json!(["hostname", "LIKE", "db[12]"])), true),
        (host("/srv"), rule(json!(["rack", "IS", "a"])), true),
        (host("/srv"), rule(json!(["hostname", "LIKE", "10.0.0.1"])), false),
        (host("/srv"), rule(json!(["@hostname", "IS", "a"])), false),
        (host("/srv"), json!({"labels": {"EKIDEN_MAY_MOVE": "true"}}), false),
        (with(host("/srv"), json!({"mode": "RO"})), json!({}), false),
        (host("/var/run/docker.sock"), json!({}), false),
        (host("own"), json!({}), false),
    ] {
        let posted = with(app(json!([volume])), more);
        assert_eq!(spec(&posted).movable_host_path().is_some(), expected, "{posted}");
    }
}

#[test]
fn a_size_may_have_a_decimal_point_and_a_command_may_have_an_external_volume() {
    let written = app(json!([persistent("data", json!({"size": 10.0}))]));
    assert_eq!(spec(&written), spec(&app(json!([persistent("data", json!({}))]))));
    let container = json!({"type": "MESOS", "volumes": [external(json!({}))]});
    let command = spec(&json!({"id": "/db", "cmd": "true", "container": container}));
    assert!(command.needs_engine());
}

#[test]
fn the_size_of_an_external_volume_comes_back() {
    let volumes = json!([external(json!({"size": 100, "options": {"dvdi/driver": "d"}}))]);
    let app = json!({"id": "/a", "cmd": "x", "container": {"type": "MESOS", "volumes": volumes}});
    assert_eq!(rendered(&app)["container"]["volumes"], volumes);
}
