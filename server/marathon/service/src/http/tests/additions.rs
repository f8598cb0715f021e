//! The members that `/v2` takes and keeps, but never shows.

use axum::Router;
use serde_json::{Value, json};

use super::roles::{deployer, expect, with_role};
use super::{TestMarathon, accepted, get};

const WHOLE: &str = "/ekiden/v1/definitions/shop";

/// With the app `/shop/a` and the pod `/shop/p`, which have both.
async fn shop() -> Router {
    let (api, files) = (TestMarathon::leading().1, json!({"a.conf": "first"}));
    let app = json!({"id": "/shop/a", "cmd": "true", "configFiles": files, "onEveryAgent": true});
    let container = json!({"name": "c", "resources": {"cpus": 1, "mem": 32}, "image": {"id": "a"}, "configFiles": files});
    let pod = json!({"id": "/shop/p", "containers": [container], "onEveryAgent": true});
    assert_eq!(additions(&expect(&api, "POST /v2/apps", app, 201).await), 0);
    assert_eq!(additions(&expect(&api, "POST /v2/pods", pod, 201).await), 0);
    api
}

fn additions(text: &str) -> usize {
    text.matches("configFiles").chain(text.matches("onEveryAgent")).count()
}

async fn read(api: &Router, path: &str) -> Value {
    accepted(api, "GET", path, None).await
}

async fn version(api: &Router, path: &str) -> String {
    let json = read(api, path).await;
    json.get("app").unwrap_or(&json)["version"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn no_reply_on_v2_has_them() {
    let api = shop().await;
    let mut paths =
        ["apps", "apps/shop/*", "pods", "pods/::status", "groups", "queue", "deployments"]
            .map(|it| format!("/v2/{it}"))
            .to_vec();
    for (path, versions) in [
        ("/v2/apps/shop/a", "/versions"),
        ("/v2/pods/shop/p", "::versions"),
        ("/v2/groups/shop", "/versions"),
    ] {
        paths.extend([path.to_owned(), format!("{path}{versions}/{}", version(&api, path).await)]);
    }
    for path in paths {
        assert_eq!(additions(&read(&api, &path).await.to_string()), 0, "{path}");
    }
    assert_eq!(additions(&get(&api, WHOLE).await.text), 4);
}

#[tokio::test]
async fn what_is_read_and_written_back_changes_nothing() {
    let api = shop().await;
    let (before, mut app) =
        (read(&api, WHOLE).await, read(&api, "/v2/apps/shop/a").await["app"].take());
    app["version"].take();
    for (request, body) in [
        ("PUT /v2/apps/shop/a", app.clone()),
        ("PUT /v2/apps/shop/a?partialUpdate=false", app.clone()),
        ("PUT /v2/apps?partialUpdate=false", json!([app])),
        ("PUT /v2/pods/shop/p", read(&api, "/v2/pods/shop/p").await),
        ("PUT /v2/groups/shop", read(&api, "/v2/groups/shop").await),
        ("PUT /v2/groups/shop", before.clone()),
    ] {
        expect(&api, request, body, 200).await;
        assert_eq!(read(&api, WHOLE).await, before, "{request}");
    }
}

#[tokio::test]
async fn empty_values_remove_them_and_an_earlier_version_brings_them_back() {
    let (api, put) = (shop().await, "PUT /v2/apps/shop/a?force=true");
    let with = version(&api, "/v2/apps/shop/a").await;
    expect(&api, put, json!({"configFiles": {}, "onEveryAgent": false}), 200).await;
    let without = version(&api, "/v2/apps/shop/a").await;
    for (version, count) in [(with, 2), (without, 0)] {
        expect(&api, put, json!({"version": version}), 200).await;
        assert_eq!(additions(&read(&api, &format!("{WHOLE}/a")).await.to_string()), count);
    }
}

#[tokio::test]
async fn a_deployer_reads_only_the_files_of_its_groups() {
    let api = shop().await;
    for (group, status, count) in [("/shop", 200, 4), ("/blog", 404, 0)] {
        let api = with_role(&api, deployer(group));
        assert_eq!(get(&api, &format!("{WHOLE}/a")).await.status, status);
        assert_eq!(additions(&read(&api, "/ekiden/v1/definitions/").await.to_string()), count);
    }
}

#[tokio::test]
async fn a_renamed_container_keeps_its_files() {
    let api = shop().await;
    let mut pod = read(&api, "/v2/pods/shop/p").await;
    pod["containers"][0]["name"] = json!("d");
    expect(&api, "PUT /v2/pods/shop/p?force=true", pod, 200).await;
    assert_eq!(
        read(&api, &format!("{WHOLE}/p")).await["containers"][0]["configFiles"],
        json!({"a.conf": "first"})
    );
}
