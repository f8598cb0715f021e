//! A project that version 0.26 has deployed stays as it is, until `--adopt` pins it and keeps the data of its `VOLUME`.

use anyhow::{Result, ensure};
use end2end::private_engine::PrivateEngine;
use end2end::workshop::Workshop;
use serde_json::{Value, json};

const FILE: &str = "name: shop
services:
  db: {image: own-db, network_mode: none, command: sleep 1000, stop_grace_period: 1s, volumes: ['./conf:/conf:ro']}
";
const DEPLOY: &str = "ekiden deploy compose.yaml --timeout 90s";
const READ: &str = "ekiden exec shop/db -- cat /conf/settings /data/row";

/// What that version has made of [`FILE`].
fn former_definition() -> Value {
    let parameters =
        json!([{"key": "tmpfs", "value": "/conf"}, {"key": "network", "value": "none"}]);
    json!({
        "id": "/shop/db", "instances": 1, "labels": {"EKIDEN_DOCKER_DEFAULTS": "true"},
        "cpus": 0.1, "mem": 128, "resourceLimits": {"cpus": "unlimited", "mem": "unlimited"},
        "args": ["sleep", "1000"], "taskKillGracePeriodSeconds": 1, "portDefinitions": [],
        "configFiles": {"/conf/settings": "one\n"},
        "container": {"type": "DOCKER", "docker": {"image": "own-db", "parameters": parameters}},
    })
}

async fn task(shop: &Workshop) -> Result<Value> {
    Ok(shop.marathon().get("/v2/tasks").await?["tasks"][0]["id"].take())
}

#[tokio::test]
async fn a_former_project_restarts_only_when_it_is_adopted_and_keeps_its_data() -> Result<()> {
    let shop = Box::pin(Workshop::start(2, async |engine: &mut PrivateEngine| {
        engine.docker(&["create", "--name=base", "busybox", "sh"]).await?;
        engine.docker(&["commit", "--change=VOLUME /data", "base", "own-db"]).await.map(drop)
    }))
    .await?;
    shop.desk.write("compose.yaml", FILE)?;
    shop.desk.write("conf/settings", "one\n")?;
    shop.marathon().deploy(json!([former_definition()])).await?;
    shop.run("ekiden exec shop/db -- sh -c 'echo mine > /data/row'").await?;
    let first = task(&shop).await?;

    let printed = shop.run(DEPLOY).await?;
    ensure!(task(&shop).await? == first, "an unchanged file has restarted it: {printed}");
    ensure!(printed.contains("--adopt"), "{printed}");

    shop.run(&format!("{DEPLOY} --adopt")).await?;
    let adopted = task(&shop).await?;
    ensure!(adopted != first, "`--adopt` has changed nothing");
    ensure!(shop.run(READ).await? == "one\nmine\n", "the data has not come along");
    let printed = shop.run(DEPLOY).await?;
    ensure!(task(&shop).await? == adopted && !printed.contains("--adopt"), "{printed}");
    shop.run("ekiden app restart shop/db").await?;
    ensure!(shop.run(READ).await? == "one\nmine\n", "the data has not lasted");
    Ok(())
}
