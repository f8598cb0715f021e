//! Config files, and definitions for every agent.

use super::*;
use crate::{MAX_CONFIG_BYTES, difference};

#[track_caller]
fn assert_refused(more: Value, words: &str) {
    let refusal = parse(&with(nginx(), more)).unwrap_err().to_string();
    assert!(refusal.contains(words), "{refusal}");
}

#[test]
fn both_are_stored_exactly_and_a_change_is_an_upgrade() {
    let files = json!({"/etc/a b:c": "\u{feff}一\r\n\"containers\":[\t", "conf/empty": ""});
    let app = spec(&with(nginx(), json!({"configFiles": files, "onEveryAgent": true})));
    assert_eq!(RunSpec::restore(&app.to_record()).unwrap(), app);
    assert_eq!(render::json(&app)["configFiles"], files);
    assert!(!format!("{app:?}").contains('一'));
    for update in [r#"{"configFiles": {}}"#, r#"{"onEveryAgent": false}"#] {
        assert!(app.merged(read(update.as_bytes()).unwrap()).unwrap().is_upgrade_from(&app));
    }
}

#[test]
fn files_that_could_not_be_mounted_are_refused() {
    for path in ["", "/", "/etc/", "../a", "/a/./b", "/a//b"] {
        assert_refused(json!({"configFiles": {path: ""}}), "must be the path of a file");
    }
    let many: serde_json::Map<_, _> = (0..501).map(|it| (it.to_string(), json!(""))).collect();
    for (files, words) in [
        (json!({"/a\n": ""}), "control characters"),
        (json!({"a".repeat(256): ""}), "names of at most 255"),
        (json!({"stdout": ""}), "the task's output"),
        (json!({"/a": "\0"}), "/configFiles//a: must be text"),
        (json!({"/a": 1}), "error.expected.jsstring"),
        (json!({"/a": "", "/a/b": ""}), "mounted at `/a/b`"),
        (json!({"/a": "x".repeat(MAX_CONFIG_BYTES), "/b": "x"}), "the size 786433 bytes"),
        (many.into(), "the count is 501"),
    ] {
        assert_refused(json!({"configFiles": files}), words);
    }
    let container = json!({"docker": {"image": "a"}, "volumes": [{"containerPath": "/a", "hostPath": "/b", "mode": "RW"}]});
    assert_refused(json!({"container": container, "configFiles": {"/a": ""}}), "mounted at `/a`");
    spec(&with(
        nginx(),
        json!({"container": container, "configFiles": {"/a/inside": "", "/ab": ""}}),
    ));
}

#[test]
fn what_contradicts_one_instance_on_every_agent_is_refused() {
    let data = json!({"docker": {"image": "a"}, "volumes": [{"containerPath": "a", "persistent": {"size": 1}}]});
    for (more, words) in [
        (json!({"instances": 2}), "/instances: must be 1"),
        (
            json!({"upgradeStrategy": {"maximumOverCapacity": 0.5}}),
            "maximumOverCapacity: must be 0",
        ),
        (
            json!({"constraints": [["rack", "IS", "a"], ["hostname", "UNIQUE"]]}),
            "/constraints(1): must be LIKE",
        ),
        (json!({"labels": {"MARATHON_SINGLE_INSTANCE_APP": "true"}}), "the label"),
        (json!({"container": data}), "use a host volume"),
    ] {
        assert_refused(with(more, json!({"onEveryAgent": true})), words);
    }
}

#[test]
fn one_member_is_enough_to_put_an_app_on_every_agent() {
    let app = spec(&with(nginx(), json!({"instances": 5})));
    assert!(app.merged(read(br#"{"onEveryAgent": true}"#).unwrap()).unwrap().follows_agents());
}

#[test]
fn each_file_of_a_pod_is_a_difference_of_its_own_without_its_text() {
    let after = json!({"containers": [{"configFiles": {"/a": "port 1\npassword x\n"}}]});
    let found = difference::between(&json!({"containers": [{}]}), &after);
    let expected = json!([{"path": "containers.0.configFiles./a", "before": null, "after": "•••"}]);
    assert_eq!(json!(found), expected);
}
