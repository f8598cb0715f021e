//! Stored secrets and the apps that use them.

use axum::Router;
use axum::body::Body;
use axum::http::Request;
use proto::mesos::v1::{self, Secret};
use serde_json::{Value, json};
use wire::secrets::{MAX_BYTES, PATH};

use super::cluster::seal;
use super::{TestMarathon, TestResponse, accepted, get, raw, send};
use crate::http::Backend as _;
use crate::secrets::fill_in;

const DB: &str = "/ekiden/v1/secrets/team/db";

async fn set(router: &Router, path: &str, value: &str) -> TestResponse {
    raw(router, Request::put(path).body(Body::from(value.to_owned())).unwrap()).await
}

fn app(instances: u32) -> Value {
    json!({"id": "/team/web", "cmd": "x", "cpus": 0.1, "instances": instances, "secrets": {"db": {"source": "/team/db"}}})
}

/// Returns the secret that Marathon sends to Mesos for a task that refers to `/team/db`. Marathon uses `key` to decrypt
/// the stored secret.
fn sent(cluster: &TestMarathon, key: u64) -> Secret {
    let variable = json!({"name": "DB", "secret": Secret::of_reference("/team/db".to_owned())});
    let task = json!({"name": "t", "task_id": {"value": "t"}, "agent_id": {"value": "a"},
        "command": {"environment": {"variables": [variable]}}});
    let call = json!({"accept": {"operations": [{"launch": {"task_infos": [task]}}]}});
    let mut call: v1::scheduler::Call = serde_json::from_value(call).unwrap();
    fill_in(&mut call, Some(&seal(key)), &cluster.snapshot().unwrap());
    let mut launch = call.accept.unwrap().operations.remove(0).launch.unwrap();
    std::mem::take(launch.task_infos[0].secrets_mut().remove(0))
}

#[tokio::test]
async fn only_tasks_get_the_value_and_they_get_the_latest() {
    let (cluster, router) = TestMarathon::leading();
    for value in ["first value", "second value"] {
        let answer = set(&router, DB, value).await.json();
        let time = answer["changed_at"].as_str().unwrap();
        assert_eq!(
            answer,
            json!({"path": "/team/db", "changed_at": time, "used_by": [], "error": null})
        );
        assert_eq!(get(&router, PATH).await.json(), json!({"secrets": [answer]}));
        assert_eq!(sent(&cluster, 1), Secret::of_value(value.into()));
    }
    assert_eq!(sent(&cluster, 2), Secret::of_reference("/team/db".to_owned()));
}

#[tokio::test]
async fn a_value_that_was_replaced_or_removed_comes_back_unless_it_was_removed_forever() {
    let (cluster, router) = TestMarathon::leading();
    let call = async |method, query| {
        send(&router, method, &format!("{DB}{query}"), None).await.status.as_u16()
    };
    let has = |value: &'static str| sent(&cluster, 1) == Secret::of_value(value.into());
    set(&router, DB, "first").await;
    assert_eq!(call("POST", "").await, 404);
    for value in ["second", "third", "third"] {
        set(&router, DB, value).await;
    }
    assert_eq!([call("POST", "?steps=3").await, call("POST", "?steps=2").await], [422, 200]);
    assert!(has("first"));
    assert!(call("POST", "").await == 200 && has("third"));
    assert_eq!(
        [call("DELETE", "").await, call("GET", "").await, call("POST", "").await],
        [204, 404, 200]
    );
    assert!(has("third") && call("POST", "").await == 200 && has("first"));
    assert_eq!([call("DELETE", "?forever=true").await, call("POST", "").await], [204, 404]);
}

#[tokio::test]
async fn a_secret_must_exist_before_use_and_cannot_be_deleted_while_in_use() {
    let (_, router) = TestMarathon::leading();
    let group = json!({"id": "/team", "apps": [app(0)]});
    for (path, body) in [("/v2/apps", app(0)), ("/v2/groups", group)] {
        let refused = send(&router, "POST", path, Some(body)).await;
        assert_eq!(refused.status, 422);
        assert!(refused.text.contains("ekiden secret set /team/db"), "{refused:?}");
    }
    set(&router, DB, "value").await;
    accepted(&router, "POST", "/v2/apps", Some(app(0))).await;
    assert_eq!(get(&router, DB).await.json()["used_by"], json!(["/team/web"]));
    assert_eq!(send(&router, "DELETE", DB, None).await.status, 409);
    accepted(&router, "DELETE", "/v2/apps/team/web", None).await;
    for status in [204, 404] {
        assert_eq!(send(&router, "DELETE", DB, None).await.status, status);
    }
}

#[tokio::test]
async fn a_refused_request_keeps_the_value_and_a_restart_is_a_deployment() {
    let (cluster, router) = TestMarathon::leading();
    set(&router, DB, "old").await;
    accepted(&router, "POST", "/v2/apps", Some(app(1))).await;
    let long = "x".repeat(MAX_BYTES + 1);
    for (suffix, value, status) in [
        ("", "", 422),
        ("", long.as_str(), 413),
        ("%20", "new", 422),
        ("?restart=soon", "new", 422),
        ("?restart=true", "new", 409),
    ] {
        assert_eq!(set(&router, &format!("{DB}{suffix}"), value).await.status, status, "{suffix}");
    }
    assert_eq!(sent(&cluster, 1), Secret::of_value("old".into()));
    cluster.run_on("a1");
    assert_eq!(set(&router, DB, "new").await.header("marathon-deployment-id"), "");
    let restarted = set(&router, &format!("{DB}?restart=true"), "new").await;
    let running = get(&router, "/v2/deployments").await.json();
    assert_eq!(running[0]["id"], restarted.header("marathon-deployment-id"));
}

#[tokio::test]
async fn a_custom_executor_gets_the_value_and_its_task_has_no_command() {
    let (cluster, router) = TestMarathon::leading();
    set(&router, DB, "value").await;
    let file = json!({"mode": "RO", "container_path": "db",
        "source": {"type": "SECRET", "secret": Secret::of_reference("/team/db".to_owned())}});
    let task = json!({"name": "t", "task_id": {"value": "t"}, "agent_id": {"value": "a"},
        "executor": {"executor_id": {"value": "e"}, "container": {"type": "MESOS", "volumes": [file]}}});
    let call = json!({"accept": {"operations": [{"launch": {"task_infos": [task]}}]}});
    let mut call: v1::scheduler::Call = serde_json::from_value(call).unwrap();
    fill_in(&mut call, Some(&seal(1)), &cluster.snapshot().unwrap());
    let mut task = call.accept.unwrap().operations.remove(0).launch.unwrap().task_infos.remove(0);
    assert_eq!(task.secrets_mut(), [&mut Secret::of_value("value".into())]);
    assert_eq!(task.command, None);
}
