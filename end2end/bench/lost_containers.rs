//! Measures how long it takes to replace lost containers in two cases: a whole machine is killed, or a container is
//! removed by hand.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::cluster::Cluster;
use end2end::containers::docker;
use tokio::time::Instant;

use crate::client;
use crate::journeys::{IMAGE, authority, launch_and_keep};
use crate::{Row, median};

const ROUNDS: usize = 5;
const INSTANCES: usize = 10;
const REMOVALS: usize = 9;
const POLL: Duration = Duration::from_millis(20);
const TIMEOUT: Duration = Duration::from_secs(120);

/// Runs two scenarios: killing a machine together with its containers, and removing individual containers without
/// telling the agent.
pub(crate) async fn replacements() -> Result<Vec<Row>> {
    let mut machines = Vec::new();
    for _ in 0..ROUNDS {
        machines.push(lost_machine().await?);
    }
    Ok(vec![
        Row {
            what: format!(
                "an agent killed with half of {INSTANCES} containers on a machine that still answers, until they run elsewhere"
            ),
            ours: median(machines),
            floor: "goal 20 s; agents may be silent for 15 s".to_owned(),
        },
        Row {
            what: "a container removed by hand (`docker rm --force`), until the task is reported as failed"
                .to_owned(),
            ours: median(removed_containers().await?),
            floor: "goal 1 s".to_owned(),
        },
    ])
}

/// Milliseconds from when a machine is killed until its tasks run elsewhere.
async fn lost_machine() -> Result<f64> {
    let cluster = Cluster::start(2).await?;
    let (_, mut events) = launch_and_keep(&cluster, INSTANCES).await?;
    let app = cluster.app("bench").await?;
    let (host, tasks) =
        (cluster.agent_host(1), app["tasks"].as_array().context("the app has no list of tasks")?);
    let lost = tasks.iter().filter(|task| task["host"] == host).count();
    ensure!(lost > 0, "no task was running on agent-1: {tasks:?}");
    let start = Instant::now();
    cluster.control("kill", "agent-1").await?;
    tokio::time::timeout(TIMEOUT, events.running(lost))
        .await
        .context("the lost tasks were not replaced in time")??;
    Ok(start.elapsed().as_secs_f64() * 1e3)
}

/// For each removed container, measures the milliseconds from its removal until Marathon publishes the event that
/// reports the task's failure.
async fn removed_containers() -> Result<Vec<f64>> {
    let cluster = Cluster::start(1).await?;
    let (_, mut events) = launch_and_keep(&cluster, REMOVALS).await?;
    let containers = cluster.running(IMAGE).await?;
    ensure!(containers.len() == REMOVALS, "{} containers are running", containers.len());
    let mut samples = Vec::new();
    for container in containers {
        let start = Instant::now();
        let removal = ["rm", "--force", container.name()];
        let removing = docker(&removal);
        let reported = tokio::time::timeout(TIMEOUT, events.failed());
        let (removed, reported) = tokio::join!(removing, async {
            reported.await.context("the removal was not reported in time")??;
            anyhow::Ok(start.elapsed().as_secs_f64() * 1e3)
        });
        removed?;
        samples.push(reported?);
    }
    client::request(&authority(&cluster)?, "DELETE", "/v2/apps/bench?force=true", "").await?;
    while !cluster.running(IMAGE).await?.is_empty() {
        tokio::time::sleep(POLL).await;
    }
    Ok(samples)
}
