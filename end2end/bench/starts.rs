//! Measures how long Ekiden takes to start an app's containers, compared with direct calls to the Docker Engine API.
//! Both the host network and the bridge network are measured.
//!
//! Ekiden runs and direct runs alternate on the same engine. Each run waits until the previous run's containers are
//! gone. An Ekiden run ends when Marathon has reported every task as running. A direct run ends when the engine has
//! answered the last call.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::cluster::Cluster;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::client::{self, Events};
use crate::engine::Engine;
use crate::journeys::{IMAGE, authority};
use crate::{Row, median, middle};

/// Each pair holds a container count and the number of rounds to measure at that count.
const COUNTS: [(usize, usize); 3] = [(1, 9), (10, 7), (30, 5)];
/// Number of concurrent calls to the engine. Our agents use the same number.
const CONCURRENCY: usize = 16;
const COMMAND: &str = "exec sleep 1000";
const MEMORY_MIB: usize = 32;
/// Label on all containers in this benchmark. It has no `ekiden.` prefix, because apps may not set labels with that
/// prefix.
const LABEL: &str = "bench=starts";
const TIMEOUT: Duration = Duration::from_secs(300);

/// A container network mode. Marathon and the Docker Engine API each have their own name for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Network {
    Host,
    Bridge,
}

/// Measures container start times for every combination of network mode and container count.
pub(crate) async fn rows() -> Result<Vec<Row>> {
    let engine = Engine::local();
    let cluster = Cluster::start_with(1, &["--containerizers=docker"]).await?;
    let mut rows = Vec::new();
    for network in [Network::Host, Network::Bridge] {
        for (count, rounds) in COUNTS {
            let (mut ours, mut plain) = (Vec::new(), Vec::new());
            // The first round warms up the caches and is not counted.
            for round in 0..=rounds {
                let samples = [
                    start_plain(&engine, network, count)
                        .await
                        .context("starting containers through the engine's API")?,
                    start_ours(&cluster, &engine, network, count)
                        .await
                        .context("starting containers through Marathon")?,
                ];
                if round > 0 {
                    plain.push(samples[0]);
                    ours.push(samples[1]);
                }
            }
            let ratio = middle(&ours) / middle(&plain);
            let goal = if count >= 10 { "; goal 1.10 x" } else { "" };
            rows.push(Row {
                what: format!("{count} containers started, network {}", network.name()),
                ours: format!("{}, {ratio:.2} x", median(ours)),
                floor: format!("the engine's own API: {}{goal}", median(plain)),
            });
        }
    }
    Ok(rows)
}

impl Network {
    fn name(self) -> &'static str {
        match self {
            Self::Host => "HOST",
            Self::Bridge => "BRIDGE",
        }
    }
}

/// Milliseconds from the POST of an app until all its tasks are running; destroys the app afterwards.
async fn start_ours(
    cluster: &Cluster,
    engine: &Engine,
    network: Network,
    count: usize,
) -> Result<f64> {
    let authority = authority(cluster)?;
    let mut events = Events::subscribe(&authority).await?;
    let parameter = |key: &str, value: &str| json!({"key": key, "value": value});
    let mut app = json!({
        "id": "bench", "cmd": COMMAND, "cpus": 0.001, "mem": MEMORY_MIB, "instances": count,
        "container": {"type": "DOCKER", "docker": {"image": IMAGE, "network": network.name(),
            "parameters": [parameter("rm", "true"), parameter("label", LABEL)]}},
    });
    match network {
        Network::Host => app["portDefinitions"] = json!([]),
        Network::Bridge => {
            app["container"]["docker"]["portMappings"] =
                json!([{"containerPort": 80, "hostPort": 0}]);
        }
    }
    let start = Instant::now();
    client::request(&authority, "POST", "/v2/apps", &app.to_string()).await?;
    events.running(count).await?;
    let took = start.elapsed().as_secs_f64() * 1e3;
    events.deployed().await?;
    client::request(&authority, "DELETE", "/v2/apps/bench", "").await?;
    events.deployed().await?;
    wait_until_removed(engine).await?;
    Ok(took)
}

/// Creates and starts `count` containers directly through the engine, with the same settings as the benchmark app's
/// containers. Returns how many milliseconds that took. Removes the containers afterwards.
async fn start_plain(engine: &Engine, network: Network, count: usize) -> Result<f64> {
    let (name, value) = LABEL.split_once('=').context("`LABEL` has no value")?;
    let mut body = json!({
        "Image": IMAGE, "Entrypoint": ["/bin/sh"], "Cmd": ["-c", COMMAND], "Labels": {name: value},
        "HostConfig": {
            "NetworkMode": network.name().to_lowercase(), "Memory": MEMORY_MIB << 20, "CpuShares": 2,
            "Binds": ["/tmp:/mnt/mesos/sandbox"],
        },
    });
    if network == Network::Bridge {
        body["ExposedPorts"] = json!({"80/tcp": {}});
        body["HostConfig"]["PortBindings"] = json!({"80/tcp": [{"HostIp": "127.0.0.1"}]});
    }
    let body = &body;
    let start = Instant::now();
    let ids: Vec<String> = stream::iter(0..count)
        .map(|_| async move {
            let created = engine.call("POST", "/containers/create", body).await?;
            let id =
                created["Id"].as_str().context("the engine returned no container id")?.to_owned();
            engine.call("POST", &format!("/containers/{id}/start"), &Value::Null).await?;
            Ok::<_, anyhow::Error>(id)
        })
        .buffer_unordered(CONCURRENCY)
        .try_collect()
        .await?;
    let took = start.elapsed().as_secs_f64() * 1e3;
    for id in ids {
        engine.call("DELETE", &format!("/containers/{id}?force=1&v=1"), &Value::Null).await?;
    }
    wait_until_removed(engine).await?;
    Ok(took)
}

/// Waits until all benchmark containers are gone, whether Ekiden or direct API calls started them.
async fn wait_until_removed(engine: &Engine) -> Result<()> {
    let path = format!(
        "/containers/json?all=1&filters=%7B%22label%22%3A%5B%22{}%22%5D%7D",
        LABEL.replace('=', "%3D")
    );
    let start = Instant::now();
    loop {
        let remaining = engine.call("GET", &path, &Value::Null).await?;
        let count = remaining.as_array().map_or(0, Vec::len);
        if count == 0 {
            return Ok(());
        }
        ensure!(start.elapsed() < TIMEOUT, "{count} containers have not been removed");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}
