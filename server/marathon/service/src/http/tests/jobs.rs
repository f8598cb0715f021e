//! The three APIs for jobs.

use axum::Router;
use serde_json::Value::Null;
use serde_json::{Value, json};
use wire::jobs::PATH;

use super::roles::{deployer, expect, with_role};
use super::{TestMarathon, get};

const PUT: &str = "PUT /ekiden/v1/jobs/shop/a";

fn job(mut more: Value) -> Value {
    more["task"]["cmd"] = json!("work");
    more
}

fn with_secret() -> Value {
    job(json!({"task": {"env": {"K": {"secret": "k"}}, "secrets": {"k": {"source": "/shop/key"}}}}))
}

async fn shop() -> Router {
    let api = TestMarathon::leading().1;
    expect(&api, PUT, job(json!({})), 200).await;
    api
}

#[tokio::test]
async fn a_refusal_names_what_is_wrong_and_changes_nothing() {
    let api = shop().await;
    expect(&api, "POST /v1/jobs/shop.a/runs", Null, 201).await;
    let before = get(&api, PATH).await.text;
    for (request, body, status, words) in [
        (PUT, job(json!({"schedules": [{"cron": "61 * * * *"}]})), 422, "/schedules(0)/cron"),
        (PUT, job(json!({"after": ["b"]})), 422, "'/shop/b', which is no job"),
        (PUT, job(json!({"id": "/b"})), 422, "cannot be renamed"),
        (PUT, job(json!({"task": {"env": {"URL": "db://u:•••@db"}}})), 422, "/task/env/URL"),
        ("PUT /v2/apps/b", json!({"cmd": "x", "env": {"TOKEN": "•••"}}), 422, "the real value"),
        (PUT, with_secret(), 422, "ekiden secret set /shop/key"),
        ("PUT /ekiden/v1/jobs/b?dryrun=true", job(json!({})), 422, "dryRun"),
        ("PUT /ekiden/v1/jobs/b?dryRun=true", job(json!({})), 204, ""),
        ("PUT /ekiden/v1/jobs/shop/a?version=old", job(json!({})), 409, "read it again"),
        ("POST /ekiden/v1/jobs", job(json!({"id": "shop/a"})), 409, "a job already"),
        ("POST /ekiden/v1/runs/shop/a", Null, 409, "run #1"),
        ("DELETE /ekiden/v1/runs/shop/a?run=2", Null, 404, "no run `2`"),
        ("DELETE /v1/jobs/shop.a", Null, 409, "run #1"),
        ("POST /v1/jobs/shop.a/schedules", json!({"id": "s", "cron": "x"}), 422, "\"/cron"),
        ("PUT /v1/scheduler/job/b", Null, 400, "Job 'b' not found"),
        (
            "POST /scheduler/dependency",
            json!({"name": "b", "command": "x", "parents": ["c"]}),
            400,
            "/parents",
        ),
    ] {
        let text = expect(&api, request, body, status).await;
        assert!(text.contains(words), "{request}: {text}");
    }
    assert_eq!(get(&api, PATH).await.text, before);
}

#[tokio::test]
async fn a_deployer_reaches_only_the_jobs_and_secrets_of_its_groups() {
    let api = shop().await;
    expect(&api, "PUT /ekiden/v1/secrets/shop/key", json!("x"), 200).await;
    let (owner, other) = (with_role(&api, deployer("/shop")), with_role(&api, deployer("/blog")));
    for list in [PATH, "/v1/jobs", "/v1/scheduler/jobs", "/scheduler/graph/csv"] {
        assert!(get(&owner, list).await.text.contains("shop"), "{list}");
        assert!(!get(&other, list).await.text.contains("shop"), "{list}");
    }
    for (request, body) in [
        (PUT, job(json!({}))),
        ("POST /v1/jobs/shop.a/runs", Null),
        ("DELETE /v1/scheduler/job/shop.a", Null),
        (
            "PUT /v2/apps/blog/b",
            json!({"container": {"docker": {"image": "i"}}, "dependencies": ["/shop/a"]}),
        ),
    ] {
        expect(&other, request, body, 403).await;
    }
    expect(&other, "PUT /ekiden/v1/jobs/blog/b", with_secret(), 422).await;
    expect(&owner, "POST /v1/jobs/shop.a/runs", Null, 201).await;
}

#[tokio::test]
async fn a_secret_stays_while_a_job_uses_it() {
    let api = shop().await;
    expect(&api, "PUT /ekiden/v1/secrets/shop/key", json!("x"), 200).await;
    expect(&api, PUT, with_secret(), 200).await;

    assert!(
        expect(&api, "DELETE /ekiden/v1/secrets/shop/key", Null, 409)
            .await
            .contains("job '/shop/a'")
    );
}

/// The same borrower of `/shop/db`, as an app and as a job.
fn borrowers() -> [(&'static str, Value); 2] {
    let volumes = json!([{"containerPath": "/data", "hostPath": "volume:db/data", "mode": "RW"}]);
    let task = json!({"container": {"docker": {"image": "i"}, "volumes": volumes}});
    [("PUT /ekiden/v1/jobs/shop/b", json!({"task": task})), ("PUT /v2/apps/shop/b", task)]
}

#[tokio::test]
async fn a_deployer_borrows_only_from_an_app_that_it_could_define() {
    for (group, is_privileged) in [("/shop/b", false), ("/shop", true)] {
        let api = TestMarathon::leading().1;
        let volumes = json!([{"containerPath": "data", "persistent": {"size": 1}}]);
        let db = json!({"container": {"docker": {"image": "i", "privileged": is_privileged}, "volumes": volumes}});
        expect(&api, "PUT /v2/apps/shop/db", db, 201).await;
        for (request, body) in borrowers() {
            assert!(
                expect(&with_role(&api, deployer(group)), request, body, 403)
                    .await
                    .contains("/shop/db")
            );
        }
    }
}
