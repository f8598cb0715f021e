//! The dry run of a deploy.

use axum::Router;
use serde_json::{Value, json};
use web::auth::Role;

use super::roles::{deployer, expect, with_role};
use super::{TestMarathon, accepted, column};
use crate::http::Backend as _;

async fn plan(api: &Router, target: &str, body: Value) -> Value {
    accepted(api, "POST", &format!("/ekiden/v1/plan/{target}"), Some(body)).await
}

async fn refusal(api: &Router, target: &str, body: Value, status: u16) -> String {
    expect(api, &format!("POST /ekiden/v1/plan/{target}"), body, status).await
}

fn task(word: &str) -> Value {
    json!({"container": {"docker": {"image": "i"}}, "env": {"WORD": word}})
}

fn web(word: &str) -> Value {
    let mut app = task(word);
    app["id"] = "/shop/web".into();
    app
}

fn job(id: &str, after: &[&str]) -> Value {
    json!({"id": id, "after": after, "task": task("one")})
}

#[tokio::test]
async fn every_kind_is_planned_and_nothing_is_stored() {
    let (cluster, api) = TestMarathon::leading();
    let pod = json!({"containers": [{"name": "a", "resources": {}, "image": {"id": "i"}}]});
    let group = json!({"group": {"apps": [web("one")]}, "jobs": [job("mail", &[])]});
    for (target, body, expected) in [
        ("app/shop/web", web("one"), json!([["/shop/web"], []])),
        ("pod/shop/site", pod, json!([["/shop/site"], []])),
        ("job/shop/mail", json!({"task": task("one")}), json!([[], ["/shop/mail"]])),
        ("group/shop", group.clone(), json!([["/shop/web"], ["/shop/mail"]])),
        ("group", json!({"group": {}, "jobs": [job("mail", &[])]}), json!([[], ["/mail"]])),
        ("project/shop", group, json!([["/shop/web"], ["/shop/mail"]])),
    ] {
        let plan = plan(&api, target, body).await;
        assert_eq!(json!(["apps", "jobs"].map(|it| column(&plan[it], "id"))), expected, "{target}");
        assert_eq!(plan["isEmpty"], false, "{target}");
    }
    let state = cluster.snapshot().unwrap();
    assert!(state.changes.is_empty() && state.jobs.jobs.is_empty());
}

#[tokio::test]
async fn an_app_is_compared_with_its_stored_definition_also_during_a_deployment() {
    let api = TestMarathon::leading().1;
    expect(&api, "PUT /v2/apps/shop/web", web("one"), 201).await;
    let same = plan(&api, "app/shop/web", web("one")).await;
    assert_eq!(json!([same["apps"], same["lockedBy"]]), json!([[], []]));

    expect(&api, "PUT /v2/apps/shop/web?force=true", web("two"), 200).await;
    let back = plan(&api, "app/shop/web?values=true", web("one")).await;
    assert_eq!(
        back["apps"][0]["diff"],
        json!([{"path": "env.WORD", "before": "two", "after": "one"}])
    );
    assert_eq!(back["lockedBy"].as_array().unwrap().len(), 1);
}

#[tokio::test]
async fn values_are_shown_only_on_request_and_only_to_those_who_may_deploy() {
    let api = TestMarathon::leading().1;
    let project = |word: &str| json!({"group": {"apps": [web(word)]}, "jobs": [{"id": "mail", "task": task(word)}]});
    let owner = with_role(&api, deployer("/shop"));
    expect(&owner, "PUT /ekiden/v1/projects/shop", project("tiger"), 200).await;
    let mail = json!({"task": task("lion")});
    for (target, body) in [("app/shop/web", web("lion")), ("job/shop/mail", mail)]
        .into_iter()
        .chain(["group/shop", "project/shop"].map(|target| (target, project("lion"))))
    {
        let with_values = format!("{target}?values=true");
        let hidden = plan(&owner, target, body.clone()).await.to_string();
        assert!(hidden.contains("WORD") && !hidden.contains("tiger"), "{target}: {hidden}");
        let shown = plan(&owner, &with_values, body.clone()).await.to_string();
        assert!(shown.contains("tiger"), "{target}: {shown}");
        for role in [Role::Viewer, deployer("/blog")] {
            refusal(&with_role(&api, role), &with_values, body.clone(), 403).await;
        }
    }
}

#[tokio::test]
async fn the_jobs_of_a_group_come_in_the_order_in_which_they_can_be_stored() {
    let api = TestMarathon::leading().1;
    let group = |jobs: Value| json!({"group": {}, "jobs": jobs});
    let chain = group(json!([job("a", &["b"]), job("b", &[])]));
    let planned = plan(&api, "group/shop", chain).await;
    assert_eq!(column(&planned["jobs"], "id"), json!(["/shop/b", "/shop/a"]));
    for (jobs, words) in [
        (json!([job("a", &["b"]), job("b", &["a"])]), "leads in a circle"),
        (json!([job("a", &["missing"])]), "job '/shop/a'"),
        (json!([job("/blog/a", &[])]), "must be an id in /shop"),
    ] {
        let text = refusal(&api, "group/shop", group(jobs), 422).await;
        assert!(text.contains(words), "{words}: {text}");
    }
}

#[tokio::test]
async fn a_job_has_its_next_runs_and_warnings_until_it_is_stored() {
    let api = with_role(&TestMarathon::leading().1, deployer("/shop"));
    let mail = json!({"schedules": [{"cron": "0 0 4 * * *"}], "task": task("one")});
    let first = plan(&api, "job/shop/mail", mail.clone()).await;
    assert!(first["jobs"][0]["schedules"][0].as_str().unwrap().contains("Next runs"), "{first}");
    assert!(first["warnings"][0].as_str().unwrap().starts_with("/shop/mail: "), "{first}");
    // The stored job has the bridge network, which the deployer's file does not name.
    accepted(&api, "PUT", "/ekiden/v1/jobs/shop/mail", Some(mail.clone())).await;
    let second = plan(&api, "job/shop/mail", mail).await;
    assert_eq!(
        json!([second["isEmpty"], second["jobs"], second["warnings"]]),
        json!([true, [], []])
    );
}

#[tokio::test]
async fn unknown_dependencies_and_unlisted_jobs_are_named_without_revealing_other_groups() {
    let api = TestMarathon::leading().1;
    expect(&api, "PUT /v2/apps/bank/vault", json!({"cmd": "x", "instances": 0}), 201).await;
    for id in ["shop/old", "bank/audit"] {
        accepted(&api, "PUT", &format!("/ekiden/v1/jobs/{id}"), Some(job("", &[]))).await;
    }
    let mut app = web("one");
    app["dependencies"] = json!(["/shop/mail", "/shop/old", "/shop/typo", "/bank/vault"]);
    let body = json!({"group": {"apps": [app]}, "jobs": [job("mail", &[])]});
    let owner = with_role(&api, deployer("/shop"));
    for target in ["group/shop", "project/shop"] {
        let planned = plan(&api, target, body.clone()).await;
        assert_eq!(planned["unknownDependencies"], json!({"/shop/typo": "/shop/web"}));
        assert_eq!(planned["unlistedJobs"], json!(["/shop/old"]));
        let planned = plan(&owner, target, body.clone()).await;
        assert_eq!(planned["unknownDependencies"]["/bank/vault"], "/shop/web");
    }
    let root = plan(&owner, "group", json!({"group": {}})).await;
    assert_eq!(root["unlistedJobs"], json!(["/shop/old"]));
}

#[tokio::test]
async fn a_plan_is_refused_where_its_deploy_would_be() {
    let api = TestMarathon::leading().1;
    expect(&api, "PUT /v2/apps/shop/web", web("one"), 201).await;
    let pod = json!({"containers": [{"name": "a", "resources": {}, "image": {"id": "i"}}]});
    let reader = json!({"cmd": "x", "secrets": {"a": {"source": "/nope"}}});
    for (target, body, status, words) in [
        ("app/shop", task("one"), 422, "is already a group"),
        ("app/shop/web/a", task("one"), 422, "`/shop/web/a` cannot be nested below an app"),
        ("app/a", reader, 422, "ekiden secret set /nope"),
        ("app/a", json!({"cmd": "x", "cpus": -1}), 422, "Invalid JSON"),
        ("pod/shop/web", pod, 409, "is no pod"),
        ("project", json!({"group": {}}), 422, "a project is a group"),
        ("service/a", task("one"), 422, "must be app, pod, job, group or project"),
    ] {
        let text = refusal(&api, target, body, status).await;
        assert!(text.contains(words), "{target}: {text}");
    }
    let owner = with_role(&api, deployer("/shop"));
    let text = refusal(&owner, "app/shop/shell", json!({"cmd": "x"}), 403).await;
    assert!(text.contains("access to the agent"), "{text}");
}
