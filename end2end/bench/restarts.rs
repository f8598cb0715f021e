//! Restart of a master with many stored apps: time until both Mesos and Marathon answer from the stored state.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::nodes::Nodes;
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::time::Instant;

use crate::{Row, client, generated_data, median};

const APPS: u32 = 10_000;
const ROUNDS: usize = 5;
const POLL: Duration = Duration::from_millis(5);
const TIMEOUT: Duration = Duration::from_secs(30);

/// Measures a master's restart time in two cases: with many stored apps and instances, and with an empty store.
pub(crate) async fn master() -> Result<Vec<Row>> {
    let empty = rounds(&Nodes::prepare()?, 0).await?;
    let nodes = Nodes::prepare()?;
    let folder = nodes.work_dir("master");
    generated_data::write(&folder, APPS).await.context("could not store the apps")?;
    let disk = folder_size(&folder)? >> 20;
    let full = rounds(&nodes, APPS).await?;
    let instances = APPS * generated_data::INSTANCES;
    Ok(vec![Row {
        what: format!(
            "master with {APPS} apps and {instances} instances stored ({disk} MiB on disk) started, \
             until both ports answer from them"
        ),
        ours: median(full),
        floor: format!("goal 1.5 s; with nothing stored {}", median(empty)),
    }])
}

/// Starts the master repeatedly, killing it after each round. Returns, for each round, the milliseconds from the start
/// until the master answered.
async fn rounds(nodes: &Nodes, apps: u32) -> Result<Vec<f64>> {
    // The first start creates the data folder and is not measured.
    start(nodes, apps).await?;
    let mut samples = Vec::new();
    for _ in 0..ROUNDS {
        samples.push(start(nodes, apps).await?);
    }
    Ok(samples)
}

async fn start(nodes: &Nodes, apps: u32) -> Result<f64> {
    let start = Instant::now();
    let mut master = nodes.master(&[])?;
    while let Err(error) = check_ready(nodes, apps).await {
        let exit = master.try_wait()?;
        ensure!(exit.is_none(), "the master exited with {exit:?}:\n{}", nodes.log("master"));
        ensure!(start.elapsed() < TIMEOUT, "{error:#}:\n{}", nodes.log("master"));
        tokio::time::sleep(POLL).await;
    }
    let took = start.elapsed().as_secs_f64() * 1e3;
    master.kill().await?;
    Ok(took)
}

/// Fails unless Mesos and Marathon both respond, and Marathon reports all instances of the last app as running.
async fn check_ready(nodes: &Nodes, apps: u32) -> Result<()> {
    get(&nodes.mesos("/slaves")).await?;
    get(&nodes.marathon("/v2/deployments")).await?;
    if let Some(last) = apps.checked_sub(1) {
        let path = format!("/v2/apps/{}?embed=app.counts", generated_data::name(last));
        let response: Value = serde_json::from_str(&get(&nodes.marathon(&path)).await?)?;
        let running = &response["app"]["tasksRunning"];
        ensure!(*running == generated_data::INSTANCES, "{running} instances are running");
    }
    Ok(())
}

async fn get(url: &str) -> Result<String> {
    let url = url.strip_prefix("http://").context("the URL does not start with `http://`")?;
    let (authority, path) = url.split_once('/').context("the URL has no path")?;
    let stream = TcpStream::connect(authority).await?;
    let (status, body) =
        client::exchange(stream, authority, "GET", &format!("/{path}"), "").await?;
    ensure!(status == 200, "/{path} returned {status}: {body}");
    Ok(body)
}

fn folder_size(folder: &Path) -> Result<u64> {
    let mut sum = 0;
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let metadata = entry.metadata()?;
        sum += if metadata.is_dir() { folder_size(&entry.path())? } else { metadata.len() };
    }
    Ok(sum)
}
