//! When the engine's disk fills up, agents garbage-collect the images that they have pulled.

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::{
    cluster::Cluster,
    containers::docker,
    curl::{delete, send},
    engine_proxy::{EngineProxy, HoldPoint},
    registry::Registry,
    waiting::until,
};
use serde_json::json;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Posts an app that runs one sleeping container on the agent numbered `agent`, and waits until the container is
/// running.
async fn run(cluster: &Cluster, id: &str, image: &str, agent: u8) -> Result<()> {
    let app = json!({
        "id": format!("/{id}"), "cpus": 0.01, "mem": 32, "instances": 1, "cmd": "exec sleep 600",
        "constraints": [["hostname", "CLUSTER", cluster.agent_host(agent)]],
        "container": {"type": "DOCKER", "docker": {"image": image, "network": "HOST"}}
    });
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    cluster.settled(id, 1).await.map(drop)
}

async fn destroy(cluster: &Cluster, id: &str) -> Result<()> {
    delete(&cluster.marathon(&format!("/v2/apps/{id}"))).await?.expect(200)?;
    cluster.idle().await
}

async fn exists(image: &str) -> bool {
    docker(&["image", "inspect", image]).await.is_ok()
}

async fn wait_until_removed(image: &str) -> Result<()> {
    until("the image is removed", TIMEOUT, async || {
        ensure!(!exists(image).await, "{image} still exists");
        Ok(())
    })
    .await
}

/// Waits until no container of this image exists, running or exited.
async fn no_container_of(image: &str) -> Result<()> {
    until("the exited container is removed", TIMEOUT, async || {
        let found =
            docker(&["ps", "--all", "--quiet", "--filter", &format!("ancestor={image}")]).await?;
        ensure!(found.trim().is_empty(), "{found}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn disk_pressure_removes_only_unused_images_that_the_agent_pulled() -> Result<()> {
    let mut registry = Registry::start().await?;
    let mut cluster = Cluster::prepare(2, &[])?;
    let excluded = registry.push("excluded").await?;
    // A headroom of 1.0 demands a completely empty disk, so image collection is always triggered.
    let config = json!({"image_disk_headroom": 1.0, "image_disk_watch_interval": {"nanoseconds": 500_000_000},
        "excluded_images": [{"type": "DOCKER", "docker": {"name": excluded}}]});
    cluster.set("MESOS_IMAGE_GC_CONFIG", &config.to_string());
    cluster.set("MESOS_DOCKER_REMOVE_DELAY", "1secs");
    cluster.run().await?;

    let by_hand = registry.push("by-hand").await?;
    docker(&["pull", &by_hand]).await?;
    let (named, shared, unneeded) = (
        registry.push("named").await?,
        registry.push("shared").await?,
        registry.push("unneeded").await?,
    );
    for (id, image) in [
        ("excluded", &excluded),
        ("by-hand", &by_hand),
        ("named", &named),
        ("shared", &shared),
        ("unneeded", &unneeded),
    ] {
        run(&cluster, id, image, 1).await?;
    }
    // Give the image `named` a second tag by hand. Also run the image `shared` on the second agent, which is not the
    // agent that pulled it.
    let second_tag = format!("ekiden-test/named-{}", std::process::id());
    docker(&["tag", &named, &second_tag]).await?;
    run(&cluster, "also", &shared, 2).await?;
    for id in ["excluded", "by-hand", "named", "shared"] {
        destroy(&cluster, id).await?;
    }
    for image in [&excluded, &by_hand, &named] {
        no_container_of(image).await?;
    }
    destroy(&cluster, "unneeded").await?;
    // The agent removes the least recently used images first, and `unneeded` was used last. So by the time `unneeded`
    // is gone, the agent has considered all the other images.
    wait_until_removed(&unneeded).await?;
    for image in [&excluded, &by_hand, &named, &shared] {
        ensure!(exists(image).await, "{image} was removed");
    }
    ensure!(cluster.running(&shared).await?.len() == 1, "the other agent's container is gone");
    docker(&["rmi", &second_tag]).await?;

    destroy(&cluster, "also").await?;
    wait_until_removed(&shared).await?;
    // A restarted agent still knows which images it may remove, and a removed image is pulled again when needed.
    run(&cluster, "again", &unneeded, 1).await?;
    cluster.kill_process("agent-1").await?;
    cluster.control("start", "agent-1").await?;
    cluster.settled("again", 1).await?;
    destroy(&cluster, "again").await?;
    wait_until_removed(&unneeded).await
}

#[tokio::test]
async fn an_image_removed_before_its_container_is_created_is_pulled_again() -> Result<()> {
    let mut registry = Registry::start().await?;
    let image = registry.push("removed").await?;
    let proxy = EngineProxy::start()?;
    let socket = format!("--docker_socket={}", proxy.socket().display());
    let cluster = Cluster::start_with(1, &[&socket]).await?;
    let mut creation = proxy.hold("POST", "/containers/create", HoldPoint::BeforeEngine);
    let app = json!({
        "id": "/removed", "cpus": 0.01, "mem": 32, "instances": 1, "cmd": "exec sleep 600",
        "container": {"type": "DOCKER", "docker": {"image": image, "network": "HOST"}}
    });
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    creation.reached().await?;
    docker(&["rmi", &image]).await?;
    creation.release();
    let app = cluster.settled("removed", 1).await?;
    ensure!(app["lastTaskFailure"].is_null(), "{}", app["lastTaskFailure"]);
    Ok(())
}
