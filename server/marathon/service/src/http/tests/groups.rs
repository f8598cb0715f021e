//! `/v2/groups`.

use axum::Router;
use serde_json::{Value, json};

use super::{TestMarathon, accepted, column, get, send};

fn app(id: &str, instances: u32) -> Value {
    json!({"id": id, "cmd": "sleep 1", "cpus": 0.1, "instances": instances})
}

fn shop(instances: u32) -> Value {
    json!({"id": "shop", "groups": [
        {"id": "front", "dependencies": ["../store"], "apps": [app("web", instances)]},
        {"id": "store", "apps": [app("db", instances)]},
        {"id": "vacant"},
    ]})
}

async fn app_fields(api: &Router, member: &str) -> Value {
    column(&get(api, "/v2/apps").await.json()["apps"], member)
}

#[tokio::test]
async fn a_nested_group_is_one_deployment_in_the_order_of_its_dependencies() {
    let (cluster, api) = TestMarathon::leading();
    let planned = accepted(&api, "PUT", "/v2/groups?dryRun=true", Some(shop(1))).await;
    let created = send(&api, "POST", "/v2/groups", Some(shop(1))).await;
    assert_eq!(created.status, 201, "{}", created.text);
    assert_eq!(created.header("location"), "http://10.0.0.1:8080/shop");
    let running = get(&api, "/v2/deployments").await.json();
    assert_eq!(column(&running, "id"), json!([created.header("marathon-deployment-id")]));
    assert_eq!(running[0]["steps"], planned["steps"]);
    assert_eq!(send(&api, "DELETE", "/v2/groups/shop", None).await.status, 409);
    for app in ["shop_store_db.", "shop_front_web."] {
        let tasks = cluster.run_on("S1");
        assert!(tasks.len() == 1 && tasks[0].as_str().starts_with(app), "{tasks:?}");
    }
    assert_eq!(get(&api, "/v2/deployments").await.json(), json!([]));
}

#[tokio::test]
async fn a_put_replaces_the_app_list_and_empty_groups_are_kept() {
    let (_cluster, api) = TestMarathon::leading();
    accepted(&api, "POST", "/v2/groups", Some(shop(0))).await;
    accepted(&api, "PUT", "/v2/groups/shop/front", Some(json!({"apps": [app("cdn", 0)]}))).await;
    accepted(&api, "DELETE", "/v2/apps/shop/store/db", None).await;
    accepted(&api, "DELETE", "/v2/groups?dryRun=true", None).await;
    assert_eq!(app_fields(&api, "id").await, json!(["/shop/front/cdn"]));
    let groups = get(&api, "/v2/groups/shop").await.json()["groups"].take();
    assert_eq!(column(&groups, "dependencies"), json!([["/shop/store"], [], []]));
    assert_eq!(get(&api, "/v2/apps/shop/store/*").await.json(), json!({"*": []}));
    accepted(&api, "DELETE", "/v2/groups", None).await;
    assert_eq!(get(&api, "/v2/groups").await.json()["groups"], json!([]));
}

#[tokio::test]
async fn a_client_may_send_back_what_it_has_read() {
    let (_cluster, api) = TestMarathon::leading();
    accepted(&api, "POST", "/v2/groups", Some(shop(1))).await;
    let with_tasks = "/v2/groups?embed=group.groups&embed=group.apps&embed=group.apps.tasks";
    for path in ["/v2/groups", "/v2/groups/shop", with_tasks] {
        let read = get(&api, path).await.json();
        accepted(&api, "PUT", path, Some(read.clone())).await;
        assert_eq!(get(&api, path).await.json(), read);
    }
}

#[tokio::test]
async fn a_group_is_scaled_and_its_versions_are_read_and_restored() {
    let (_cluster, api) = TestMarathon::leading();
    let path = "/v2/groups/shop?force=true";
    let first = accepted(&api, "POST", "/v2/groups", Some(shop(3))).await["version"].take();
    let original = get(&api, path).await.json();
    let second = accepted(&api, "PUT", path, Some(json!({"scaleBy": 1.5}))).await["version"].take();
    assert_eq!(get(&api, "/v2/groups/shop/versions").await.json(), json!([second, first]));
    let version_path = |version: &Value| {
        format!("/v2/groups/shop/versions/{}?force=true", version.as_str().unwrap())
    };
    assert_eq!(get(&api, &version_path(&first)).await.json(), original);
    accepted(&api, "PUT", path, Some(json!({"version": first}))).await;
    assert_eq!(app_fields(&api, "instances").await, json!([3, 3]));
    accepted(&api, "PUT", &version_path(&second), None).await;
    assert_eq!(app_fields(&api, "instances").await, json!([5, 5]));
}

#[tokio::test]
async fn a_refused_request_changes_nothing() {
    let (_cluster, api) = TestMarathon::leading();
    accepted(&api, "POST", "/v2/groups", Some(shop(1))).await;
    let single = json!({"cmd": "true", "labels": {"MARATHON_SINGLE_INSTANCE_APP": "true"}});
    accepted(&api, "PUT", "/v2/apps/solo/app", Some(single)).await;
    let before = get(&api, "/v2/groups").await.json();
    for (method, id, body, status, text) in [
        ("POST", "shop", json!({}), 409, "Group /shop is already created"),
        ("POST", "solo/app", json!({}), 409, "An app with the path /solo/app already"),
        ("POST", "shop", json!({"scaleBy": 2}), 422, "use PUT"),
        ("PUT", "solo/app", json!({}), 422, "may not have the same identifier"),
        ("PUT", "solo", json!({"scaleBy": 2}), 422, "may only have one instance"),
        ("PUT", "shop", json!({"scaleBy": 1e300}), 422, "smaller `scaleBy`"),
        ("PUT", "none", json!({"scaleBy": 2}), 404, "Group '/none' does not exist"),
        ("PUT", "shop", json!({"version": "2001-01-01T00:00:00Z"}), 422, "not available in"),
        ("PUT", "shop", json!({"apps": [app("a", 1), {"id": "b"}]}), 422, "/apps//shop/b"),
        ("PUT", "shop/store", json!({"dependencies": ["../front"]}), 422, "cyclic"),
        ("PUT", "Bad_Id", json!({}), 422, "must fully match"),
        ("DELETE", "solo/app", json!({}), 404, "Group '/solo/app' does not exist"),
        ("GET", "none/versions", json!({}), 404, "Group '/none' does not exist"),
        ("GET", "shop/versions/2001-01-01T00:00:00Z", json!({}), 404, "in version"),
        ("PUT", "shop/front", json!({"enforceRole": true}), 422, "not top-level"),
        ("PATCH", "shop", json!({"apps": []}), 422, "use PUT"),
        ("PATCH", "shop/front", json!({"enforceRole": false}), 422, "not top-level"),
    ] {
        let answer = send(&api, method, &format!("/v2/groups/{id}?force=true"), Some(body)).await;
        assert!(answer.status == status && answer.text.contains(text), "{method} {id}: {answer:?}");
    }
    assert_eq!(get(&api, "/v2/groups").await.json(), before);
}
