//! Definitions at the edge of what is accepted, and what a refusal says.

use axum::Router;
use serde_json::{Value, json};

use super::{TestMarathon, accepted, get, nginx, send};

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
