//! Measures how long Ekiden takes to start pods, compared with the same calls to the Docker Engine API.
//!
//! The runs alternate as in `starts`. On the bridge, a pod has a third container, which holds its network.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::cluster::Cluster;
use end2end::waiting::until;
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use tokio::io::BufReader;
use tokio::net::UnixStream;
use tokio::time::Instant;

use crate::client::{self, Events};
use crate::engine::Engine;
use crate::journeys::{IMAGE, authority};
use crate::{Row, median, middle};

const PODS: usize = 10;
/// Single rounds differ by a fifth.
const ROUNDS: usize = 15;
const COMMAND: &str = "exec sleep 1000";
/// The agent makes it for the first pod that needs it.
const HOLDER: &str = "localhost/ekiden-holder:1";

/// Which calls a direct run makes for each container.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Calls {
    /// Those of an agent, which also looks at the image, attaches, inspects and waits.
    Same,
    /// Only `create` and `start`.
    Fewest,
}

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let engine = Engine::local();
    let mut cluster = Cluster::prepare(1, &[])?;
    cluster.set("MESOS_RESOURCES", "cpus:4");
    cluster.run().await?;
    let mut rows = Vec::new();
    for mode in ["host", "container/bridge"] {
        let (mut ours, mut same, mut fewest) = (Vec::new(), Vec::new(), Vec::new());
        for _ in 0..=ROUNDS {
            ours.push(start_ours(&cluster, &engine, mode).await?);
            same.push(start_plain(&engine, Calls::Same, mode == "host").await?);
            fewest.push(start_plain(&engine, Calls::Fewest, mode == "host").await?);
        }
        // The first round warms up the caches.
        let [ours, same, fewest] = [ours, same, fewest].map(|mut all| all.split_off(1));
        let ratio = middle(&ours) / middle(&same);
        rows.push(Row {
            what: format!("{PODS} pods of two containers started, network `{mode}`"),
            ours: format!("{}, {ratio:.2} x", median(ours)),
            floor: format!(
                "the same calls: {}; goal 1.10 x; only create and start: {}",
                median(same),
                median(fewest)
            ),
        });
    }
    Ok(rows)
}

/// Milliseconds from the POST of a pod until all its tasks are running; destroys it afterwards.
async fn start_ours(cluster: &Cluster, engine: &Engine, mode: &str) -> Result<f64> {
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
    let ended = until("the containers have ended", Duration::from_secs(300), async || {
        let all = cluster.containers().await?;
        // The holders of networks remove themselves.
        let have_ended = all.len() == 2 * PODS && all.iter().all(|it| it.state() == "exited");
        ensure!(have_ended, "{} are left", all.len());
        Ok(all)
    })
    .await?;
    // Thus all kinds of run follow the same work of the engine.
    for container in ended {
        engine
            .call("DELETE", &format!("/containers/{}?v=1", container.name()), &Value::Null)
            .await?;
    }
    Ok(took)
}

/// The same for containers that are created and started through the engine.
async fn start_plain(engine: &Engine, calls: Calls, is_host: bool) -> Result<f64> {
    let start = Instant::now();
    let pods = try_join_all((0..PODS).map(|_| async move {
        let holder = json!({"Image": HOLDER, "Entrypoint": ["/ekiden-executor", "hold"], "HostConfig": {"NetworkMode": "bridge"}});
        let holder = if is_host { None } else { Some(run(engine, calls, holder).await?) };
        let network = holder.as_ref().map_or("host".to_owned(), |(id, _)| format!("container:{id}"));
        let member = json!({
            "Image": IMAGE, "Entrypoint": ["/bin/sh"], "Cmd": ["-c", COMMAND],
            "HostConfig": {"NetworkMode": network, "Memory": 32 << 20, "CpuShares": 2,
                "Binds": ["/tmp:/mnt/mesos/sandbox", "/tmp:/shared"]},
        });
        let members = try_join_all([run(engine, calls, member.clone()), run(engine, calls, member)]).await?;
        Ok::<_, anyhow::Error>(members.into_iter().chain(holder))
    }))
    .await?;
    let took = start.elapsed().as_secs_f64() * 1e3;
    for (id, _) in pods.into_iter().flatten() {
        engine.call("DELETE", &format!("/containers/{id}?force=1&v=1"), &Value::Null).await?;
    }
    Ok(took)
}

/// Starts a container. Returns its id, and the connections that stay open while it runs.
async fn run(
    engine: &Engine,
    calls: Calls,
    body: Value,
) -> Result<(String, Vec<BufReader<UnixStream>>)> {
    let (are_same, mut open) = (calls == Calls::Same, Vec::new());
    if are_same {
        // An agent asks whether it must pull the image, and for a task also how the image starts.
        let image = body["Image"].as_str().context("the container has no image")?;
        for _ in 0..if image == HOLDER { 1 } else { 2 } {
            engine.call("GET", &format!("/images/{image}/json"), &Value::Null).await?;
        }
    }
    let created = engine.call("POST", "/containers/create", &body).await?;
    let id = created["Id"].as_str().context("the engine returned no container id")?;
    let path = |call| format!("/containers/{id}/{call}");
    if are_same {
        open.push(engine.open("POST", &path("attach?stream=1&stdout=1&stderr=1")).await?);
    }
    engine.call("POST", &path("start"), &Value::Null).await?;
    if are_same {
        engine.call("GET", &path("json"), &Value::Null).await?;
        open.push(engine.open("POST", &path("wait")).await?);
    }
    Ok((id.to_owned(), open))
}
