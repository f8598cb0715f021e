//! Tests that response bodies and errors match those of the original Marathon in every JSON field.

use std::fs;

use anyhow::{Context, Result, ensure};
use end2end::{cluster::Cluster, curl, fixture, shape};
use serde_json::json;

fn golden(name: &str) -> Result<String> {
    let file = fixture(&format!("golden/{name}.json"));
    fs::read_to_string(&file).with_context(|| format!("could not read {}", file.display()))
}

#[tokio::test]
async fn the_bodies_of_created_and_running_apps_match_marathon() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    for name in ["nginx-fixed-port", "tomcat"] {
        let created = cluster.post(&fixture(&format!("guide/{name}.json"))).await?.expect(201)?;
        shape::compare(&golden(&format!("created-{name}"))?, &created)
            .with_context(|| format!("201 of {name}"))?;
    }
    cluster.settled("nginx", 1).await?;
    let running = curl::get(&cluster.marathon("/v2/apps/nginx")).await?.expect(200)?;
    shape::compare(&golden("running-nginx-fixed-port")?, &running).context("GET /v2/apps/nginx")?;

    let again = cluster.post(&fixture("guide/nginx-fixed-port.json")).await?.expect(409)?;
    shape::compare(
        r#"{"message":"An app with id [/nginx] already exists.","code":"app_exists:/nginx"}"#,
        &again,
    )?;
    Ok(())
}

#[tokio::test]
async fn error_statuses_and_bodies_match_marathon() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    let apps = cluster.marathon("/v2/apps");
    let cases = [
        (
            json!({"id": "/Foo_Bar", "cmd": "sleep 1"}),
            422,
            r#"{"message":"Invalid JSON","details":[{"path":"/id","errors":["error.pattern"],"explanations":["<text>"]}]}"#,
        ),
        (
            json!({"id": "/x"}),
            422,
            r#"{"message":"Object is not valid","details":[{"path":"/","errors":["AppDefinition must either contain one of 'cmd' or 'args', and/or a 'container'."],"explanations":["<text>"],"codes":["no_command"]}]}"#,
        ),
        (
            json!({"id": 1}),
            422,
            r#"{"message":"Invalid JSON","details":[{"path":"/id","errors":["error.expected.jsstring"],"explanations":["<text>"]}]}"#,
        ),
        (
            json!({"id": "/x", "cmd": "sleep 1", "cpus": -1}),
            422,
            r#"{"message":"Invalid JSON","details":[{"path":"/cpus","errors":["error.min"],"explanations":["<text>"]}]}"#,
        ),
    ];
    for (posted, status, wanted) in cases {
        let found = curl::send("POST", &apps, &posted)
            .await?
            .expect(status)
            .with_context(|| posted.to_string())?;
        shape::compare(wanted, &found).with_context(|| posted.to_string())?;
    }

    let broken = curl::curl(&[
        "-X",
        "POST",
        &apps,
        "-H",
        "Content-Type: application/json",
        "-d",
        "{\"id\":\"/x\",",
    ])
    .await?;
    shape::compare(r#"{"message":"Invalid JSON","details":"<text>"}"#, &broken.expect(400)?)?;
    // In the deployment guide, this definition has a comment after the image name, which makes it invalid JSON.
    let with_comment = fs::read_to_string(fixture("guide/nginx.json"))?
        .replace("\"docker.io/nginx\",", "\"docker.io/nginx\",    #见docker images");
    let refused = curl::curl(&[
        "-X",
        "POST",
        &apps,
        "-H",
        "Content-Type: application/json",
        "-d",
        &with_comment,
    ])
    .await?
    .expect(400)?;
    let cause = refused["details"].as_str().context("no details")?;
    ensure!(
        cause.starts_with("JSON does not allow comments: remove `#见docker images`"),
        "{cause}"
    );
    let unknown = curl::get(&cluster.marathon("/v2/apps/nope")).await?.expect(404)?;
    shape::compare(r#"{"message":"App '/nope' does not exist","details":[]}"#, &unknown)?;
    let unknown_route = curl::get(&cluster.marathon("/v2/nothing-of-this-name")).await?;
    ensure!(matches!(unknown_route.status, 404 | 501), "{}", unknown_route.status);
    unknown_route.json()?;
    Ok(())
}
