//! Definitions at the edge of what is accepted, and what a refusal says.

use std::sync::Arc;

use axum::Router;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::{TestMarathon, accepted, get, nginx, send};
use crate::http::{Api, router};

/// Posts an app that must be refused, and returns the first detail of the answer.
async fn refused(api: &Router, app: Value) -> Value {
    let answer = send(api, "POST", "/v2/apps", Some(app)).await;
    assert_eq!(answer.status, 422, "{answer:?}");
    answer.json()["details"][0].take()
}

fn app(id: &str, dependencies: &[&str]) -> Value {
    json!({"id": id, "cmd": "true", "instances": 0, "dependencies": dependencies})
}

#[tokio::test]
async fn a_dependency_that_leads_above_the_root_stops_there() {
    let (_cluster, api) = TestMarathon::leading();
    let created = accepted(&api, "POST", "/v2/apps", Some(app("a", &["../backend"]))).await;
    assert_eq!(created["dependencies"], json!(["/backend"]));
    accepted(&api, "PUT", "/v2/groups/g", Some(json!({"dependencies": ["../../db"]}))).await;
    assert_eq!(get(&api, "/v2/groups/g").await.json()["dependencies"], json!(["/db"]));
    assert_eq!(refused(&api, app("../b", &[])).await["path"], "/id");
}

#[tokio::test]
async fn a_refused_cycle_names_its_apps() {
    let (_cluster, api) = TestMarathon::leading();
    accepted(&api, "POST", "/v2/apps", Some(app("a", &["b"]))).await;
    let detail = refused(&api, app("b", &["a"])).await;
    assert!(
        detail["explanations"][0].as_str().unwrap().contains("`/b` → `/a` → `/b`;"),
        "{detail}"
    );
}

/// Compat: in the original too, `null` in a partial update means that the field is not given.
#[tokio::test]
async fn only_a_complete_definition_removes_the_container() {
    let (_cluster, api) = TestMarathon::leading();
    accepted(&api, "POST", "/v2/apps", Some(nginx())).await;
    for (query, is_kept) in [("", true), ("&partialUpdate=false", false)] {
        let update = json!({"cmd": "true", "container": null});
        accepted(&api, "PUT", &format!("/v2/apps/nginx?force=true{query}"), Some(update)).await;
        let app = get(&api, "/v2/apps/nginx").await.json();
        assert_eq!(app["app"]["container"].is_object(), is_kept, "{app}");
    }
}

#[tokio::test]
async fn an_app_cannot_create_a_group_that_is_too_deep() {
    let (_cluster, api) = TestMarathon::leading();
    accepted(&api, "POST", "/v2/apps", Some(app(&"a/".repeat(33), &[]))).await;
    let detail = refused(&api, app(&"b/".repeat(34), &[])).await;
    assert_eq!(detail["path"], "/id");
    assert!(
        detail["errors"][0].as_str().unwrap().ends_with("at most 32 groups, got 33"),
        "{detail}"
    );
}

#[tokio::test]
async fn a_command_check_beside_another_by_the_agent_waits_for_feature_level_4() {
    let checks =
        json!([{"protocol": "COMMAND", "command": {"value": "true"}}, {"protocol": "MESOS_TCP"}]);
    let app = |id| json!({"id": id, "cmd": "true", "healthChecks": checks});
    for (level, status) in [(3, 422), (4, 201)] {
        let mut api = Api::new(TestMarathon::leading().0, CancellationToken::new());
        api.require = Arc::new(move |format| format.require(level));
        let api = router(api, Router::new());
        let group = json!({"id": "g", "groups": [{"id": "h", "apps": [app("b")]}]});
        for (path, body) in [("/v2/apps", app("a")), ("/v2/groups", group)] {
            let answer = send(&api, "POST", path, Some(body)).await;
            assert_eq!(answer.status, status, "{answer:?}");
            assert_eq!(answer.text.contains("needs feature level 4"), level == 3, "{answer:?}");
        }
    }
}

#[tokio::test]
async fn an_executor_waits_for_feature_level_5() {
    let custom = |id| json!({"id": id, "cmd": "true", "executor": "/opt/run"});
    for level in [4, 5] {
        let mut api = Api::new(TestMarathon::leading().0, CancellationToken::new());
        api.require = Arc::new(move |format| format.require(level));
        let api = router(api, Router::new());
        accepted(&api, "POST", "/v2/apps", Some(app("old", &[]))).await;
        for (method, path, body) in [
            ("POST", "/v2/apps", custom("a")),
            ("POST", "/v2/groups", json!({"id": "g", "apps": [custom("b")]})),
            ("PUT", "/v2/apps/old?force=true", json!({"executor": "/opt/run"})),
        ] {
            let answer = send(&api, method, path, Some(body)).await;
            assert_eq!(answer.status.is_success(), level == 5, "{answer:?}");
            assert_eq!(answer.text.contains("needs feature level 5"), level == 4, "{answer:?}");
        }
    }
}
