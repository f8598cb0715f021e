//! Pulling images from a registry. Covers killing an agent or a task during a pull, pulls that hang, and images that do
//! not exist.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    cluster::Cluster,
    curl::{delete, send},
    registry::Registry,
    waiting::until,
};
use serde_json::json;

use super::*;

/// Posts an app that runs [`COUNTER_SCRIPT`] with an image from the registry.
async fn post_image(cluster: &Cluster, id: &str, image: &str, instances: u64) -> Result<()> {
    let app = json!({
        "id": format!("/{id}"), "cpus": 0.01, "mem": 32, "instances": instances, "cmd": COUNTER_SCRIPT,
        "backoffSeconds": 1, "maxLaunchDelaySeconds": 2,
        "container": {"type": "DOCKER", "docker": {"image": image, "network": "HOST"}}
    });
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    Ok(())
}

#[tokio::test]
async fn an_agent_killed_during_a_pull_runs_the_task_once_after_restarting() -> Result<()> {
    let mut registry = Registry::start().await?;
    let image = registry.push("killed").await?;
    let cluster = Cluster::start(1).await?;
    registry.close();
    post_image(&cluster, "pulled", &image, 1).await?;
    registry.wait_for_stalls(1).await?;
    let app = cluster.app("pulled").await?;
    let task = app["tasks"][0]["id"].as_str().context("no task")?.to_owned();

    cluster.kill_process("agent-1").await?;
    ensure!(
        containers(&cluster, "pulled").await?.is_empty(),
        "a container exists before its image was pulled"
    );
    let manifests = registry.manifests();
    cluster.control("start", "agent-1").await?;
    until_active(&cluster, 1).await?;
    // Detect the new pull by counting manifest requests, because every pull sends one. Counting layer downloads would
    // not work: the engine may let the new pull share the earlier pull's stalled download.
    until("the restarted agent pulls the image", Duration::from_secs(30), async || {
        ensure!(registry.manifests() > manifests, "the manifest was not requested again");
        Ok(())
    })
    .await?;
    registry.open();
    ensure!(running_task(&cluster, "pulled").await? == task, "the task was replaced");
    ran_once(&cluster, "agent-1", "pulled").await
}

#[tokio::test]
async fn a_task_killed_while_its_image_is_pulled_ends_at_once_and_never_starts() -> Result<()> {
    let mut registry = Registry::start().await?;
    let image = registry.push("unwanted").await?;
    let cluster = Cluster::start(1).await?;
    registry.close();
    post_image(&cluster, "unwanted", &image, 1).await?;
    registry.wait_for_stalls(1).await?;
    let app = cluster.app("unwanted").await?;
    let task = app["tasks"][0]["id"].as_str().context("no task")?.to_owned();

    delete(&cluster.marathon("/v2/apps/unwanted")).await?.expect(200)?;
    cluster.idle().await?;
    let state = master_state_of(&cluster, &task).await?;
    ensure!(state == "TASK_KILLED", "{task} is {state}");
    registry.open();
    // Post a second app with the same image, and wait until the app runs. By then the pull has finished, so the agent
    // has had its chance to wrongly start the killed task's container.
    post_image(&cluster, "wanted", &image, 1).await?;
    running_task(&cluster, "wanted").await?;
    let unwanted = containers(&cluster, "unwanted").await?;
    ensure!(unwanted.is_empty(), "{unwanted:?}");
    ensure!(starts(&cluster, "agent-1", "unwanted") == 0, "the killed task ran anyway");
    Ok(())
}

#[tokio::test]
async fn a_hung_or_failed_pull_does_not_block_other_apps() -> Result<()> {
    let mut registry = Registry::start().await?;
    let cluster = Cluster::start(1).await?;
    registry.close();
    // Launch more tasks than an agent starts concurrently. The tasks all use one image, so that only one layer download
    // stalls. More stalled downloads could block other tests, because all tests share the Docker engine, which
    // downloads at most three layers at a time.
    let image = registry.push("slow").await?;
    post_image(&cluster, "slow", &image, 20).await?;
    registry.wait_for_stalls(1).await?;
    post(&cluster, "quick").await?;
    running_task(&cluster, "quick").await?;

    post_image(&cluster, "unknown", &registry.image("no-such-image"), 1).await?;
    until("the failed pull is reported", Duration::from_secs(30), async || {
        let app = cluster.app("unknown").await?;
        let failure = &app["lastTaskFailure"];
        ensure!(failure["state"] == "TASK_FAILED", "{failure}");
        let message = failure["message"].as_str().context("no message")?;
        ensure!(message.contains("failed to pull image"), "{message}");
        ensure!(message.contains("no-such-image"), "{message}");
        Ok(())
    })
    .await?;
    registry.open();
    cluster.settled("slow", 20).await?;
    ran(&cluster, "agent-1", "slow", 20).await
}
