//! Benchmarks of launching apps: from the POST until all tasks are running.

use std::time::Duration;

use anyhow::{Context, Result};
use end2end::cluster::{Cluster, program};
use serde_json::json;
use tokio::time::Instant;

use crate::client::{self, Events};
use crate::{Row, disk_latency, earlier_program, median, middle};

/// Each pair holds an instance count and the number of launches to measure at that count.
const NO_OP: [(usize, usize); 4] = [(1, 15), (10, 9), (100, 7), (1_000, 5)];
const RUNNING_CONTAINERS: usize = 100;
const RESTARTS: usize = 5;
const POLL: Duration = Duration::from_millis(10);
pub(crate) const IMAGE: &str = "busybox";
const COMMAND: &str = "sleep 1000";

pub(crate) fn authority(cluster: &Cluster) -> Result<String> {
    let url = cluster.marathon("");
    Ok(url.strip_prefix("http://").context("the URL does not start with `http://`")?.to_owned())
}

/// Returns the milliseconds from the POST of an app until all its tasks are reported as running, then destroys the app.
pub(crate) async fn launch(cluster: &Cluster, instances: usize) -> Result<f64> {
    let (took, mut events) = launch_and_keep(cluster, instances).await?;
    client::request(&authority(cluster)?, "DELETE", "/v2/apps/bench", "").await?;
    events.deployed().await?;
    Ok(took)
}

/// Like [`launch`], but leaves the app deployed and also returns the event stream.
pub(crate) async fn launch_and_keep(cluster: &Cluster, instances: usize) -> Result<(f64, Events)> {
    let authority = authority(cluster)?;
    let mut events = Events::subscribe(&authority).await?;
    let app = json!({
        // Each instance requests few enough resources for 1,000 instances to fit: the limits are the machine's memory
        // and the agent's 1,001 ports.
        "id": "bench", "cmd": COMMAND, "cpus": 0.001, "mem": 16, "instances": instances,
        "container": {"type": "DOCKER", "docker": {"image": IMAGE, "network": "BRIDGE",
            "portMappings": [{"containerPort": 80, "hostPort": 0}]}},
    });
    let start = Instant::now();
    client::request(&authority, "POST", "/v2/apps", &app.to_string()).await?;
    events.running(instances).await?;
    let took = start.elapsed().as_secs_f64() * 1e3;
    events.deployed().await?;
    Ok((took, events))
}

/// Measures the platform's own launch overhead, using a containerizer that starts nothing. Takes turns with the earlier
/// version, if one is given.
pub(crate) async fn no_op_launches() -> Result<Vec<Row>> {
    let mut clusters = Vec::new();
    for program in [program()?].into_iter().chain(earlier_program()) {
        let mut cluster = Cluster::prepare(1, &["--containerizers=noop"])?;
        cluster.start_from(program);
        cluster.run().await?;
        clusters.push(cluster);
    }
    let disk = disk_latency::fdatasync(clusters[0].data())?;
    let mut rows = Vec::new();
    for (instances, rounds) in NO_OP {
        let mut samples = [Vec::new(), Vec::new()];
        for _ in 0..rounds {
            for (cluster, samples) in clusters.iter().zip(&mut samples) {
                samples.push(launch(cluster, instances).await?);
                // The history of these tasks is still being written.
                tokio::time::sleep(Duration::from_millis(instances as u64)).await;
            }
        }
        let [ours, earlier] = samples;
        let mut floor = format!("fdatasync {disk:.2} ms");
        if !earlier.is_empty() {
            let ratio = middle(&ours) / middle(&earlier);
            floor += &format!("; earlier {}: {ratio:.2} x", median(earlier));
        }
        let what = format!("POST to TASK_RUNNING, no-op container calls, {instances} instances");
        rows.push(Row { what, ours: median(ours), floor });
    }
    Ok(rows)
}

/// Kills an agent process that has many running containers, restarts it, and measures the time until it has
/// re-registered.
pub(crate) async fn agent_restart() -> Result<Vec<Row>> {
    let cluster = Cluster::start(1).await?;
    launch_and_keep(&cluster, RUNNING_CONTAINERS).await?;
    let mut samples = Vec::new();
    for _ in 0..RESTARTS {
        cluster.kill_process("agent-1").await?;
        wait_until_active_is(&cluster, false).await?;
        let start = Instant::now();
        cluster.control("start", "agent-1").await?;
        wait_until_active_is(&cluster, true).await?;
        samples.push(start.elapsed().as_secs_f64() * 1e3);
    }
    Ok(vec![Row {
        what: format!(
            "agent with {RUNNING_CONTAINERS} containers restarted, until it is registered"
        ),
        ours: median(samples),
        floor: "goal 2 s".to_owned(),
    }])
}

/// Waits until the master reports its only agent as active, or as inactive.
async fn wait_until_active_is(cluster: &Cluster, wanted: bool) -> Result<()> {
    let master = cluster.master("");
    let authority =
        master.strip_prefix("http://").context("the URL does not start with `http://`")?;
    loop {
        let body = client::request(authority, "GET", "/slaves", "").await?;
        let slaves: serde_json::Value = serde_json::from_str(&body)?;
        if slaves["slaves"][0]["active"] == wanted {
            return Ok(());
        }
        tokio::time::sleep(POLL).await;
    }
}
