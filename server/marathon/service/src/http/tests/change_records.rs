//! `/ekiden/v1/changes`.

use std::net::SocketAddr;

use axum::Extension;
use axum::extract::ConnectInfo;
use serde_json::{Value, json};

use super::{TestMarathon, accepted, column, get, nginx, send};

/// The path of the change that `answer` reports.
fn path_of(answer: &Value) -> String {
    format!("/ekiden/v1/changes/{}", answer["version"].as_str().unwrap())
}

#[tokio::test]
async fn every_change_is_recorded_with_its_client_and_outcome() {
    let (cluster, api) = TestMarathon::leading();
    let api = api.layer(Extension(ConnectInfo(SocketAddr::from(([192, 0, 2, 7], 4_000)))));
    accepted(&api, "POST", "/v2/apps", Some(nginx())).await;
    cluster.run_on("S1");
    let scaled = accepted(&api, "PUT", "/v2/groups", Some(json!({"scaleBy": 2}))).await;
    let cancel = format!("/v2/deployments/{}", scaled["deploymentId"].as_str().unwrap());
    accepted(&api, "DELETE", &cancel, None).await;
    accepted(&api, "POST", "/v2/apps/nginx/restart", None).await;
    accepted(&api, "DELETE", "/v2/apps/nginx/tasks?scale=true&force=true", None).await;
    accepted(&api, "DELETE", "/v2/apps/nginx", None).await;
    accepted(&api, "PUT", "/v2/groups/other", Some(json!({}))).await;

    let changes = get(&api, "/ekiden/v1/changes?scope=nginx").await.json()["changes"].take();
    let kinds = ["delete", "scale", "restart", "rollback", "scale", "create"];
    assert_eq!(column(&changes, "kind"), json!(kinds));
    let outcomes = ["running", "superseded", "superseded", "succeeded", "rolled_back", "succeeded"];
    assert_eq!(column(&changes, "outcome"), json!(outcomes));
    assert_eq!(column(&changes, "client_ip"), json!(kinds.map(|_| "192.0.2.7")));
    assert_eq!(changes[3]["uri"], cancel);
    assert_eq!(changes[5]["duration_ms"], 2_000);
    let newest = get(&api, "/ekiden/v1/changes").await.json()["changes"][0].take();
    assert_eq!(
        newest["groups"],
        json!([{"id": "/other", "before": null, "after": {"dependencies": []}}])
    );
}

#[tokio::test]
async fn a_rollback_does_what_its_preview_says_and_keeps_matching_instances() {
    let (cluster, api) = TestMarathon::leading();
    let app = |cmd: &str| Some(json!({"cmd": cmd, "env": {"TOKEN": cmd}}));
    accepted(&api, "PUT", "/v2/apps/web", app("old")).await;
    cluster.run_on("S1");
    let upgrade = accepted(&api, "PUT", "/v2/apps/web", app("new")).await;
    assert_eq!(
        get(&api, &path_of(&upgrade)).await.json()["apps"][0]["diff"],
        json!([{"path": "cmd", "before": "old", "after": "new"},
            {"path": "env.TOKEN", "before": "old", "after": "new"}])
    );
    let rollback = format!("{}/rollback?scope=/&to=before", path_of(&upgrade));
    let preview = accepted(&api, "GET", &rollback, None).await;
    let shown = ["id", "kind", "kept", "restarted"].map(|name| &preview["apps"][0][name]);
    assert_eq!(json!(shown), json!(["/web", "update", 1, 0]));
    assert_eq!(
        preview["apps"][0]["diff"][1],
        json!({"path": "env.TOKEN", "before": "•••", "after": "•••"})
    );
    assert_eq!(preview["locked_by"], json!([upgrade["deploymentId"]]));
    assert_eq!(send(&api, "POST", &rollback, None).await.status, 409);
    accepted(&api, "POST", &format!("{rollback}&force=true"), None).await;
    assert_eq!(get(&api, "/v2/apps/web").await.json()["app"]["cmd"], "old");
    assert!(cluster.killed().is_empty() && cluster.offer("S1").is_empty());
}

#[tokio::test]
async fn a_deleted_app_has_no_versions_but_can_be_brought_back() {
    let (_cluster, api) = TestMarathon::leading();
    let created = accepted(&api, "POST", "/v2/apps", Some(nginx())).await;
    accepted(&api, "DELETE", "/v2/apps/nginx", None).await;
    let versions = "/v2/apps/nginx/versions";
    let first = format!("{versions}/{}", created["version"].as_str().unwrap());
    assert_eq!(get(&api, versions).await.status, 404);
    assert_eq!(get(&api, &first).await.status, 404);
    let rollback = format!("{}/rollback?scope=nginx", path_of(&created));
    let restored = accepted(&api, "POST", &rollback, None).await;
    assert_eq!(get(&api, versions).await.json()["versions"], json!([restored["version"]]));
    assert_eq!(get(&api, &first).await.status, 404);
}

#[tokio::test]
async fn an_invalid_rollback_request_is_refused() {
    let (_cluster, api) = TestMarathon::leading();
    let change = path_of(&accepted(&api, "POST", "/v2/apps", Some(nginx())).await);
    for (query, status, text) in [
        ("to=before", 422, "'scope' must be"),
        ("scope=&to=before", 422, "'scope' must be"),
        ("scope=/&to=earlier", 422, "'to' must be"),
        ("scope=/&to=before&dryRun=true", 422, "unknown parameter 'dryRun'"),
        ("scope=none", 404, "does not exist"),
    ] {
        let answer =
            send(&api, "POST", &format!("{change}/rollback?force=true&{query}"), None).await;
        assert!(answer.status == status && answer.text.contains(text), "{query}: {answer:?}");
    }
    assert_eq!(get(&api, "/ekiden/v1/changes/2001-01-01T00:00:00Z").await.status, 404);
    assert_eq!(get(&api, "/v2/apps/nginx").await.status, 200);
}

#[tokio::test]
async fn the_list_is_paged_only_on_request() {
    let (_cluster, api) = TestMarathon::leading();
    for group in ["a", "b", "c"] {
        let apps = ["x", "y", "z"].map(|id| json!({"id": id, "cmd": "true", "instances": 0}));
        accepted(&api, "POST", "/v2/groups", Some(json!({"id": group, "apps": apps}))).await;
    }
    let list = async |query: &str| get(&api, &format!("/ekiden/v1/changes?{query}")).await;
    let all = list("").await.json()["changes"].take();
    let first = list("limit=2").await.json();
    assert_eq!(first["changes"], json!([all[0], all[1]]));
    accepted(&api, "DELETE", "/v2/groups/a", None).await;
    let rest = format!("limit=1&cursor={}", first["next"].as_str().unwrap());
    assert_eq!(list(&rest).await.json(), json!({"changes": [all[2]]}));

    let short = list(&format!("{rest}&max_apps=1")).await.json()["changes"][0].take();
    assert_eq!((column(&short["apps"], "id"), &short["omitted"]), (json!(["/a/x"]), &json!(2)));
    let message = "'limit' must be a whole number of at least 1, got '0'".to_owned();
    assert_eq!(list("limit=0").await.error(), (422, message));
}
