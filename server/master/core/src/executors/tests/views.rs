//! Executors in the classic endpoints and the operator API.

use serde_json::json;

use super::*;
use crate::view::{self, Facts, v1};

#[test]
fn the_state_lists_an_executor_as_mesos_does() {
    let mut task = job("t");
    let executor = task.executor.as_mut().unwrap();
    executor.r#type = Some(pb::executor_info::Type::Custom.into());
    let command = json!({"value": "run", "arguments": ["-v"], "user": "spark",
        "uris": [{"value": "a.tgz"}]});
    executor.command = Some(serde_json::from_value(command).unwrap());
    let mut cluster = empty();
    cluster.launch(&[task]);
    let state = json_of(view::state(&cluster.master.snapshot(), &Facts::default()));
    let framework = &state["frameworks"][0];
    let expected = json!([{"executor_id": "e", "name": "", "framework_id": "m-0000",
        "command": {"value": "run", "argv": ["-v"], "uris": [{"value": "a.tgz", "executable": false}]},
        "resources": {"cpus": 0.5, "mem": 100.0, "disk": 0.0, "gpus": 0.0},
        "role": "*", "type": "CUSTOM", "slave_id": AGENT}]);
    assert_eq!(framework["executors"], expected);
    let task = &framework["tasks"][0];
    assert_eq!((&task["executor_id"], &task["user"]), (&json!("e"), &json!("spark")));
}

#[test]
fn every_total_counts_an_idle_executor() {
    let (cluster, held) = idle();
    let mut cluster = cluster.fail_over();
    cluster.reregister_with(AGENT, TOTAL, &[], vec![held]);
    let snapshot = &cluster.master.snapshot();
    let all = json!({
        "state": view::state(snapshot, &Facts::default()),
        "summary": view::state_summary(snapshot, &Facts::default()),
        "slaves": view::slaves(snapshot, None),
        "roles": view::roles(snapshot),
        "v1": v1::state(snapshot),
        "metrics": view::metrics(Some(snapshot)),
    });
    for path in [
        "/state/frameworks/0/used_resources/cpus",
        "/state/slaves/0/used_resources/cpus",
        "/summary/frameworks/0/used_resources/cpus",
        "/slaves/slaves/0/used_resources_full/0/scalar/value",
        "/roles/roles/0/allocated/cpus",
        "/v1/get_agents/agents/0/allocated_resources/0/scalar/value",
        "/v1/get_frameworks/frameworks/0/allocated_resources/0/scalar/value",
        "/v1/get_executors/executors/0/executor_info/resources/0/scalar/value",
        "/metrics/master~1cpus_used",
    ] {
        assert_eq!(all.pointer(path), Some(&json!(0.5)), "{path}");
    }
    assert_eq!(all["summary"]["frameworks"][0]["slave_ids"], json!([AGENT]));
    assert_eq!(all["summary"]["slaves"][0]["framework_ids"], json!(["m-0000"]));
    assert_eq!(all["v1"]["get_executors"]["executors"][0]["agent_id"]["value"], AGENT);
}
