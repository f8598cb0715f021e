//! Measures how long Ekiden takes to start pods, compared with the same calls to the Docker Engine API.
//!
//! The runs alternate as in `starts`. On the bridge, a pod has a third container, which holds its network.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::cluster::Cluster;
use end2end::waiting::until;
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::client::{self, Events};
use crate::engine::Engine;
use crate::journeys::{IMAGE, authority};
use crate::{Row, median, middle};

const PODS: usize = 10;
const ROUNDS: usize = 7;
const COMMAND: &str = "exec sleep 1000";
/// The agent makes it for the first pod that needs it.
const HOLDER: &str = "localhost/ekiden-holder:1";

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let engine = Engine::local();
    let mut cluster = Cluster::prepare(1, &[])?;
    cluster.set("MESOS_RESOURCES", "cpus:4");
    cluster.run().await?;
    let mut rows = Vec::new();
    for mode in ["host", "container/bridge"] {
        let (mut ours, mut plain) = (Vec::new(), Vec::new());
        for _ in 0..=ROUNDS {
            ours.push(start_ours(&cluster, mode).await?);
            plain.push(start_plain(&engine, mode == "host").await?);
        }
        // The first round warms up the caches.
        let [ours, plain] = [ours, plain].map(|mut all| all.split_off(1));
        let ratio = middle(&ours) / middle(&plain);
        rows.push(Row {
            what: format!("{PODS} pods of two containers started, network `{mode}`"),
            ours: format!("{}, {ratio:.2} x", median(ours)),
            floor: format!("the engine's own API: {}; goal 1.10 x", median(plain)),
        });
    }
    Ok(rows)
}

/// Milliseconds from the POST of a pod until all its tasks are running; destroys it afterwards.
async fn start_ours(cluster: &Cluster, mode: &str) -> Result<f64> {
    let authority = authority(cluster)?;
    let mut events = Events::subscribe(&authority).await?;
    let container = |name| {
        json!({"name": name, "resources": {"cpus": 0.001, "mem": 32}, "image": {"id": IMAGE},
            "exec": {"command": {"shell": COMMAND}}, "lifecycle": {"killGracePeriodSeconds": 0},
            "volumeMounts": [{"name": "shared", "mountPath": "/shared"}]})
    };
    let pod = json!({
        "id": "bench", "scaling": {"instances": PODS}, "networks": [{"mode": mode}],
        "volumes": [{"name": "shared"}], "containers": [container("a"), container("b")],
    });
    let start = Instant::now();
    client::request(&authority, "POST", "/v2/pods", &pod.to_string()).await?;
    events.running(2 * PODS).await?;
    let took = start.elapsed().as_secs_f64() * 1e3;
    events.deployed().await?;
    client::request(&authority, "DELETE", "/v2/pods/bench", "").await?;
    events.deployed().await?;
    until("the containers have ended", Duration::from_secs(300), async || {
        let all = cluster.containers().await?;
        ensure!(all.iter().all(|it| it.state() == "exited"), "{} are left", all.len());
        Ok(())
    })
    .await?;
    Ok(took)
}

/// The same for containers that are created and started through the engine.
async fn start_plain(engine: &Engine, is_host: bool) -> Result<f64> {
    let start = Instant::now();
    let pods = try_join_all((0..PODS).map(|_| async move {
        let holder = json!({"Image": HOLDER, "Entrypoint": ["/ekiden-executor", "hold"], "HostConfig": {"NetworkMode": "bridge"}});
        let holder = if is_host { None } else { Some(run(engine, holder).await?) };
        let network = holder.as_ref().map_or("host".to_owned(), |id| format!("container:{id}"));
        let member = json!({
            "Image": IMAGE, "Entrypoint": ["/bin/sh"], "Cmd": ["-c", COMMAND],
            "HostConfig": {"NetworkMode": network, "Memory": 32 << 20, "CpuShares": 2,
                "Binds": ["/tmp:/mnt/mesos/sandbox", "/tmp:/shared"]},
        });
        let members = try_join_all([run(engine, member.clone()), run(engine, member)]).await?;
        Ok::<_, anyhow::Error>(members.into_iter().chain(holder))
    }))
    .await?;
    let took = start.elapsed().as_secs_f64() * 1e3;
    for id in pods.into_iter().flatten() {
        engine.call("DELETE", &format!("/containers/{id}?force=1&v=1"), &Value::Null).await?;
    }
    Ok(took)
}

async fn run(engine: &Engine, body: Value) -> Result<String> {
    let created = engine.call("POST", "/containers/create", &body).await?;
    let id = created["Id"].as_str().context("the engine returned no container id")?;
    engine.call("POST", &format!("/containers/{id}/start"), &Value::Null).await?;
    Ok(id.to_owned())
}
