//! Whole projects.

use axum::Router;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::Value::Null;
use serde_json::{Value, json};
use web::auth::Role;
use wire::projects::MAX_SOURCE_BYTES;

use super::roles::{deployer, expect, with_role};
use super::{TestMarathon, accepted, column, get};
use crate::http::Backend as _;

const SHOP: &str = "/ekiden/v1/projects/shop";
const PUT: &str = "PUT /ekiden/v1/projects/shop";

fn shop(password: &str) -> Value {
    let task = json!({"container": {"docker": {"image": "i"}}});
    let web = json!({"id": "web", "instances": 0, "container": task["container"], "secrets": {"k": {"source": "/shop/key"}}});
    json!({"group": {"apps": [web]}, "jobs": [{"id": "report", "task": task}],
        "secrets": {"/shop/key": BASE64_STANDARD.encode(password)},
        "source": {"files": {"c.yaml": "services: {}"}, "given": ["c.yaml"]}})
}

fn with(member: &str, value: Value) -> Value {
    let mut project = shop("other");
    project[member] = value;
    project
}

async fn plan(api: &Router, project: Value) -> Value {
    accepted(api, "PUT", &format!("{SHOP}?dryRun=true"), Some(project)).await
}

#[tokio::test]
async fn a_dry_run_tells_what_would_change_and_the_same_project_changes_nothing() {
    let (cluster, api) = TestMarathon::leading();
    let first = plan(&api, shop("hunter2")).await;
    let ids = ["apps", "jobs", "secrets"].map(|it| column(&first[it], "id"));
    assert_eq!(json!(ids), json!([["/shop/web"], ["/shop/report"], ["/shop/key"]]));
    assert!(cluster.snapshot().unwrap().changes.is_empty());

    expect(&api, PUT, shop("hunter2"), 200).await;
    cluster.recover();
    assert_eq!(plan(&api, shop("hunter2")).await["isEmpty"], true);
    let second = plan(&api, shop("other")).await;
    assert_eq!(second["secrets"], json!([{"id": "/shop/key", "kind": "update"}]));
    assert_eq!(column(&second["apps"], "id"), json!(["/shop/web"]));
    assert_eq!(
        get(&api, SHOP).await.json(),
        json!({"jobs": ["/shop/report"], "volumes": [], "secrets": ["/shop/key"], "source": shop("")["source"]})
    );
}

#[tokio::test]
async fn a_refusal_names_what_is_wrong_and_changes_nothing() {
    let (cluster, api) = TestMarathon::leading();
    let job = |id: &str| json!({"id": id, "task": {"cmd": "x"}});
    let file = |path: &str, bytes| json!({"files": {path: "x".repeat(bytes)}, "given": [path]});
    for (body, words) in [
        (with("group", json!({"scaleBy": 2})), "must be the contents of /shop"),
        (with("group", json!({"apps": [{"id": "a"}]})), "/apps//shop/a"),
        (with("jobs", json!([job("/blog/a")])), "must be in /shop"),
        (with("jobs", json!([job("a"), job("/shop/a")])), "twice"),
        (
            with("jobs", json!([{"id": "a", "task": {"cmd": "x"}, "retries": -5}])),
            "/jobs(0)/retries",
        ),
        (with("run", json!(["other"])), "some of `jobs`"),
        (with("secrets", json!({"/key": "eA=="})), "must be in /shop"),
        (with("secrets", json!({"/shop/key": ""})), "Base64"),
        (with("secrets", json!({})), "ekiden secret set /shop/key"),
        (with("source", file("../a", 1)), "relative paths"),
        (with("source", file("a", MAX_SOURCE_BYTES)), "at most"),
    ] {
        let text = expect(&api, PUT, body, 422).await;
        assert!(text.contains(words), "{words}: {text}");
    }
    expect(&api, &format!("{PUT}?dryrun=true"), shop("a"), 422).await;
    let state = cluster.snapshot().unwrap();
    assert!(state.changes.is_empty() && state.documents.is_empty() && state.jobs.jobs.is_empty());
}

#[tokio::test]
async fn only_those_who_may_deploy_a_group_reach_its_project() {
    let api = TestMarathon::leading().1;
    let owner = with_role(&api, deployer("/shop"));
    let on_host = with("jobs", json!([{"id": "a", "task": {"cmd": "x"}}]));
    assert!(expect(&owner, PUT, on_host, 403).await.contains("access to the agent"));
    expect(&owner, PUT, shop("a"), 200).await;
    // A deployment without any app.
    let mut running = shop("a");
    running["run"] = json!(["report"]);
    let started = accepted(&owner, "PUT", SHOP, Some(running)).await;
    let cancel = format!("DELETE /v2/deployments/{}", started["deploymentId"].as_str().unwrap());
    assert_eq!(get(&owner, "/v2/deployments").await.json().as_array().unwrap().len(), 1);
    assert!(get(&owner, SHOP).await.text.contains("services: {}"));

    for role in [Role::Viewer, deployer("/blog"), deployer("/shop/web")] {
        let other = with_role(&api, role);
        expect(&other, PUT, shop("b"), 403).await;
        for request in [&format!("GET {SHOP}"), &format!("DELETE {SHOP}"), &cancel] {
            expect(&other, request, Null, 403).await;
        }
    }
    expect(&owner, &format!("DELETE {SHOP}?volumes=true"), Null, 200).await;
    let left = get(&owner, SHOP).await.json();
    assert_eq!(json!([left["jobs"], left["secrets"]]), json!([[], []]));
}

#[tokio::test]
async fn edits_of_several_members_are_one_change_that_leaves_the_rest_alone() {
    let (cluster, api) = TestMarathon::leading();
    expect(&api, PUT, shop("a"), 200).await;
    cluster.recover();
    let patch = format!("PATCH {SHOP}?force=true");
    let edits = json!({"members": {"web": {"mem": 256, "instances": 2, "env": {"A": "1", "B": null}},
        "/shop/report": {"image": "j"}}});
    expect(&api, &patch, edits, 200).await;
    let state = cluster.snapshot().unwrap();
    let last = state.changes.values().next_back().unwrap();
    assert_eq!([state.changes.len(), last.apps.len(), last.project.jobs.len()], [2, 1, 1]);
    let web = get(&api, "/ekiden/v1/definitions/shop/web").await.json();
    assert_eq!(
        json!([web["mem"], web["instances"], web["env"], web["secrets"]["k"]["source"]]),
        json!([256.0, 2, {"A": "1"}, "/shop/key"])
    );
    assert_eq!(get(&api, SHOP).await.json()["source"], shop("")["source"]);

    for (members, words) in [
        (json!({"/blog/a": {}}), "must be an app or a job in /shop"),
        (json!({"web": {}, "/shop/web": {}}), "named once"),
        (json!({"web": {"mem": 1}, "report": {"instances": 1}}), "/members/report/instances"),
        (json!({"web": {"cpus": -1}}), "/members/web/cpus"),
    ] {
        let text = expect(&api, &patch, json!({"members": members}), 422).await;
        assert!(text.contains(words), "{words}: {text}");
    }
    expect(&with_role(&api, deployer("/blog")), &patch, json!({"members": {}}), 403).await;
    assert_eq!(cluster.snapshot().unwrap().changes.len(), 2);
}

#[tokio::test]
async fn a_request_with_a_revision_is_refused_after_any_change_in_its_group() {
    let (cluster, api) = TestMarathon::leading();
    expect(&api, PUT, shop("a"), 200).await;
    cluster.recover();
    let revision = async || plan(&api, shop("b")).await["revision"].as_str().unwrap().to_owned();
    let edits = json!({"members": {"web": {"mem": 1}}});
    for (request, body) in [
        ("PUT /v2/apps/shop/web?force=true", json!({"mem": 64})),
        ("PUT /ekiden/v1/jobs/shop/other", json!({"task": {"cmd": "x"}})),
        ("PUT /ekiden/v1/secrets/shop/key", json!("by hand")),
    ] {
        let reviewed = revision().await;
        let (method, path) = request.split_once(' ').unwrap();
        accepted(&api, method, path, Some(body)).await;
        let present = revision().await;
        for (method, body) in [("PUT", shop("b")), ("PATCH", edits.clone()), ("DELETE", Null)] {
            let late = format!("{method} {SHOP}?force=true&revision={reviewed}");
            assert!(
                expect(&api, &late, body, 409).await.contains("has changed since"),
                "{request}"
            );
        }
        assert_eq!(revision().await, present);
    }
    let reviewed = revision().await;
    expect(&api, "PUT /v2/apps/shopping", json!({"cmd": "x", "instances": 0}), 201).await;
    expect(&api, &format!("{PUT}?revision=soon"), shop("b"), 422).await;
    let owner = with_role(&api, deployer("/shop"));
    expect(&owner, &format!("{PUT}?force=true&revision={reviewed}"), shop("b"), 200).await;
}
