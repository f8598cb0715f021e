//! `/ekiden/v1/strategies` and `/ekiden/v1/deployments`.

use axum::Router;
use model::TaskState;
use serde_json::{Value, json};

use super::{TestMarathon, accepted, column, get, send};

const APP: &str = "/v2/apps/shop/web";
const STRATEGY: &str = "/ekiden/v1/strategies/shop/web";

/// Starts an upgrade of two running instances, and returns the path of its deployment.
async fn upgrade(cluster: &TestMarathon, api: &Router, strategy: Value) -> String {
    accepted(api, "PUT", APP, Some(json!({"cmd": "old", "instances": 2}))).await;
    cluster.run_on("S1");
    accepted(api, "PUT", STRATEGY, Some(json!({"upgrade": strategy}))).await;
    let started = accepted(api, "PUT", APP, Some(json!({"cmd": "new"}))).await;
    format!("/ekiden/v1/deployments/{}", started["deploymentId"].as_str().unwrap())
}

#[tokio::test]
async fn a_strategy_is_set_checked_and_reset() {
    let (_cluster, api) = TestMarathon::leading();
    for method in ["GET", "PUT", "DELETE"] {
        assert_eq!(send(&api, method, STRATEGY, Some(json!({}))).await.status, 404, "{method}");
    }
    accepted(&api, "PUT", APP, Some(json!({"cmd": "true"}))).await;
    let set = accepted(&api, "PUT", STRATEGY, Some(json!({"rebalance": true}))).await;
    assert_eq!(
        set,
        json!({"upgrade": {"type": "rolling"}, "rebalance": true, "drain_seconds": 30})
    );
    for (body, path) in [
        (json!({"drainSeconds": 1}), "/drainSeconds"),
        (json!({"drain_seconds": -1}), "/drain_seconds"),
        (
            json!({"upgrade": {"type": "canary", "steps": [{"share": 25}]}}),
            "/upgrade/steps(0)/share",
        ),
    ] {
        let answer = send(&api, "PUT", STRATEGY, Some(body)).await;
        assert!(answer.status == 422 && answer.json()["details"][0]["path"] == path, "{answer:?}");
    }
    assert_eq!(get(&api, "/ekiden/v1/strategies//shop/web").await.json(), set);
    accepted(&api, "DELETE", STRATEGY, None).await;
    assert_eq!(get(&api, STRATEGY).await.json()["rebalance"], false);
}

#[tokio::test]
async fn a_blue_green_upgrade_is_paused_resumed_and_promoted() {
    let (cluster, api) = TestMarathon::leading();
    let path = upgrade(&cluster, &api, json!({"type": "blue_green", "keep_seconds": 60})).await;
    let control = async |verb: &str| send(&api, "POST", &format!("{path}/{verb}"), None).await;
    assert_eq!(control("promote").await.status, 409, "nothing is ready yet");
    assert_eq!(control("pause").await.json()["deployment"]["paused"], true);
    assert!(cluster.offer("S2").is_empty());
    assert_eq!(control("resume").await.json()["deployment"]["paused"], false);
    assert_eq!(cluster.run_on("S2").len(), 2);
    let shown = get(&api, &path).await.json();
    assert_eq!(
        shown["stages"],
        json!([{"app": "/shop/web", "type": "blue_green", "number": 1, "total": 2, "share": 0.0,
            "phase": "holding", "until": null}])
    );
    assert_eq!(get(&api, "/ekiden/v1/deployments").await.json(), json!({"deployments": [shown]}));
    let stage = control("promote").await.json()["deployment"]["stages"][0].take();
    assert!(stage["number"] == 2 && stage["until"].is_string(), "{stage}");
    assert_eq!(get(&api, &format!("{path}/pause")).await.status, 405);
}

#[tokio::test]
async fn a_failed_canary_is_recorded_with_its_reason() {
    let (cluster, api) = TestMarathon::leading();
    let path = upgrade(&cluster, &api, json!({"type": "canary", "steps": [{"share": 0.5}]})).await;
    cluster.report(&cluster.offer("S2")[0], "S2", TaskState::Failed);
    assert_eq!(get(&api, &path).await.status, 404);
    let changes = get(&api, "/ekiden/v1/changes").await.json()["changes"].take();
    assert_eq!(column(&changes, "kind"), json!(["rollback", "update", "create"]));
    assert!(changes[0]["client_ip"].is_null() && changes[1]["outcome"] == "failed", "{changes}");
    assert!(changes[1]["reason"].as_str().unwrap().contains("failed on host-S2"), "{changes}");
}
