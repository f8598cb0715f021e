//! Compares how fast Ekiden and Docker Swarm start, scale down, update and destroy containers. Both use the same engine
//! in the same run.
//!
//! The benchmark starts its own engine with a single-node swarm. It measures three variants in turn: Ekiden, Swarm, and
//! direct Docker Engine API calls. The direct calls give the lower bound. All variants use the same image, command,
//! memory limit, bind mount and published port, and each starts on an engine without containers.
//!
//! A start is complete when the orchestrator reports all containers as running (Ekiden's `status_update_event`s, or
//! Swarm's count of running tasks). A stop is complete when the engine reports the last container's exit and the
//! orchestrator confirms the stop (Ekiden's deployment has succeeded, or Swarm lists no other running task).

use std::io::Write as _;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use end2end::cluster::Cluster;
use end2end::private_engine::PrivateEngine;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::client::{self, Events};
use crate::engine::{Engine, ExitEvents};
use crate::journeys::authority;
use crate::{Row, median, middle};

/// Each pair holds a container count and the number of rounds to measure at that count.
const COUNTS: [(usize, usize); 4] = [(1, 7), (10, 5), (50, 5), (100, 5)];
const UPDATED: usize = 20;
const UPDATES: usize = 5;
const IMAGE: &str = "busybox";
/// Prints `up` when it is ready, and exits at once on SIGTERM.
const COMMAND: &str = "trap 'exit 0' TERM; echo up; sleep 100000 & wait";
const MEMORY_MIB: usize = 32;
/// Variable that an update adds to the environment of a service.
const CHANGED: &str = "VERSION=2";
/// Number of concurrent start calls when using the Docker Engine API directly. Our agents use the same number.
const CONCURRENT_STARTS: usize = 16;
const POLL: Duration = Duration::from_millis(10);
const TIMEOUT: Duration = Duration::from_secs(600);

/// Duration of each step in milliseconds, one value per round.
#[derive(Default)]
struct Samples {
    start: Vec<f64>,
    scale: Vec<f64>,
    destroy: Vec<f64>,
    /// Like `scale` and `destroy`, but measured only until the last container's exit event, without waiting for the
    /// orchestrator to confirm the exit.
    scale_to_exit: Vec<f64>,
    destroy_to_exit: Vec<f64>,
}

/// The system being measured: Ekiden, Swarm or direct Docker Engine API calls.
enum Side<'a> {
    Ours(&'a Cluster),
    Swarm(&'a Engine),
    Plain(&'a Engine),
}

/// Runs the whole comparison.
///
/// If `max_containers` is set, limits the number of containers and runs only one round, to check that the benchmark
/// works.
pub(crate) async fn comparison(max_containers: Option<usize>) -> Result<Vec<Row>> {
    let private_engine = PrivateEngine::start(&[], "docker.io/busybox").await?;
    private_engine.docker(&["swarm", "init", "--advertise-addr", "127.0.0.1"]).await?;
    let outcome = compare(&private_engine, max_containers).await;
    private_engine.docker(&["swarm", "leave", "--force"]).await?;
    outcome
}

async fn compare(
    private_engine: &PrivateEngine,
    max_containers: Option<usize>,
) -> Result<Vec<Row>> {
    let engine = Engine::new(&private_engine.socket());
    let mut cluster = Cluster::prepare(1, &["--containerizers=docker"])?;
    cluster.set("MESOS_DOCKER_SOCKET", &private_engine.socket().display().to_string());
    cluster.run().await?;
    let sides = [Side::Ours(&cluster), Side::Swarm(&engine), Side::Plain(&engine)];
    let mut rows = Vec::new();
    for (count, rounds) in COUNTS {
        if max_containers.is_some_and(|max_containers| count > max_containers) {
            continue;
        }
        let rounds = max_containers.map_or(rounds, |_| 1);
        let mut all = [Samples::default(), Samples::default(), Samples::default()];
        for _ in 0..rounds {
            for (side, samples) in sides.iter().zip(&mut all) {
                side.round(&engine, count, samples).await.with_context(|| side.name())?;
            }
        }
        let [ours, swarm, plain] = all;
        let goal = |times| format!("goal {times} x");
        let what = format!("{count} containers started");
        let notes = format!("{}{}", goal("1.0"), floor(&ours.start, plain.start));
        rows.push(row(what, ours.start, swarm.start, &notes)?);
        if count > 1 {
            let what = format!("{count} containers scaled down to {}", half(count));
            let exits = compare_exits(ours.scale_to_exit, swarm.scale_to_exit);
            let notes = format!("{}{}{exits}", goal("0.4"), floor(&ours.scale, plain.scale));
            rows.push(row(what, ours.scale, swarm.scale, &notes)?);
        }
        let what = format!("{} containers destroyed", half(count));
        let exits = compare_exits(ours.destroy_to_exit, swarm.destroy_to_exit);
        let notes = format!("{}{}{exits}", goal("0.4"), floor(&ours.destroy, plain.destroy));
        rows.push(row(what, ours.destroy, swarm.destroy, &notes)?);
    }
    let [ours, swarm, _] = &sides;
    rows.extend(updates(ours, swarm, &engine, max_containers.map_or(UPDATES, |_| 1)).await?);
    Ok(rows)
}

/// Measures an update of all containers in three configurations: Ekiden's defaults, Swarm's defaults, and Swarm's
/// fastest settings.
async fn updates(
    ours: &Side<'_>,
    swarm: &Side<'_>,
    engine: &Engine,
    rounds: usize,
) -> Result<Vec<Row>> {
    let one_by_one = json!({"Parallelism": 1, "Order": "stop-first"});
    let at_once = json!({"Parallelism": 0, "Order": "start-first"});
    let mut samples = [Vec::new(), Vec::new(), Vec::new()];
    for _ in 0..rounds {
        samples[0].push(ours.update(engine, &Value::Null).await.with_context(|| ours.name())?);
        samples[1].push(swarm.update(engine, &one_by_one).await.with_context(|| swarm.name())?);
        samples[2].push(swarm.update(engine, &at_once).await.with_context(|| swarm.name())?);
    }
    let [ours, by_default, at_once] = samples;
    let what = format!("{UPDATED} containers updated, new containers first");
    let fast = format!("goal 0.3 x; all at once, new containers first: {}", median(at_once));
    Ok(vec![row(what, ours, by_default, &fast)?])
}

/// Builds a row and prints it to stderr immediately, because the full comparison is slow.
fn row(what: String, ours: Vec<f64>, swarm: Vec<f64>, notes: &str) -> Result<Row> {
    let ratio = middle(&ours) / middle(&swarm);
    let ours = format!("{}, {ratio:.2} x", median(ours));
    let floor = format!("Docker Swarm: {}; {notes}", median(swarm));
    writeln!(std::io::stderr(), "{what}: {ours}; {floor}")?;
    Ok(Row { what, ours, floor })
}

/// Compares how long Ekiden and Swarm take until the engine reports that the last container has exited. This excludes
/// the time that each orchestrator takes to confirm the exit.
fn compare_exits(ours: Vec<f64>, swarm: Vec<f64>) -> String {
    let ratio = middle(&ours) / middle(&swarm);
    format!(
        "; until the last container exited: {} against {}, {ratio:.2} x",
        median(ours),
        median(swarm)
    )
}

/// Compares Ekiden's times with those of direct Docker Engine API calls.
fn floor(ours: &[f64], plain: Vec<f64>) -> String {
    let ratio = middle(ours) / middle(&plain);
    format!("; the engine's own API: {}, {ratio:.2} x", median(plain))
}

/// Number of containers that remain after scaling down.
fn half(count: usize) -> usize {
    count.div_ceil(2)
}

fn millis_since(start: Instant) -> f64 {
    start.elapsed().as_secs_f64() * 1e3
}

/// Removes exited containers. Ekiden keeps them for hours by default, whereas Swarm removes them immediately.
async fn prune(engine: &Engine) -> Result<()> {
    engine.call("POST", "/containers/prune", &Value::Null).await.map(drop)
}

/// Waits until the engine has `count` containers, including exited ones.
async fn wait_for_containers(engine: &Engine, count: usize) -> Result<()> {
    let start = Instant::now();
    loop {
        let all = engine.call("GET", "/containers/json?all=1", &Value::Null).await?;
        let found = all.as_array().map_or(0, Vec::len);
        if found == count {
            return Ok(());
        }
        ensure!(start.elapsed() < TIMEOUT, "the engine has {found} containers instead of {count}");
        tokio::time::sleep(POLL * 10).await;
    }
}

/// Waits until every running container has printed `up`. Until a container prints that, its shell may not have
/// installed the SIGTERM handler, and would ignore a SIGTERM.
async fn wait_until_up(engine: &Engine) -> Result<()> {
    let all = engine.call("GET", "/containers/json", &Value::Null).await?;
    for container in all.as_array().into_iter().flatten() {
        let id = container["Id"].as_str().context("a container has no id")?;
        let (path, start) = (format!("/containers/{id}/logs?stdout=1"), Instant::now());
        while !engine.text("GET", &path, &Value::Null).await?.contains("up") {
            ensure!(start.elapsed() < TIMEOUT, "a container did not print `up` in time");
            tokio::time::sleep(POLL).await;
        }
    }
    Ok(())
}

/// Waits until `count` containers have exited.
async fn wait_for_exits(exits: &mut ExitEvents, count: usize) -> Result<()> {
    let result = tokio::time::timeout(TIMEOUT, exits.wait_for(count)).await;
    result.with_context(|| format!("{count} containers have not exited in time"))?
}

impl Side<'_> {
    fn name(&self) -> &'static str {
        match self {
            Self::Ours(_) => "ours",
            Self::Swarm(_) => "Docker Swarm",
            Self::Plain(_) => "the engine's own API",
        }
    }

    /// Starts `count` containers, stops half of them, then the rest.
    async fn round(&self, engine: &Engine, count: usize, samples: &mut Samples) -> Result<()> {
        wait_for_containers(engine, 0).await?;
        let mut running = Running::start(self, count, &Value::Null).await?;
        samples.start.push(running.took);
        wait_until_up(engine).await?;
        let mut exits = engine.exit_events().await?;
        if count > 1 {
            let start = Instant::now();
            running.scale(half(count)).await?;
            wait_for_exits(&mut exits, count - half(count)).await?;
            samples.scale_to_exit.push(millis_since(start));
            running.wait_until_done().await?;
            samples.scale.push(millis_since(start));
            prune(engine).await?;
            wait_for_containers(engine, half(count)).await?;
        }
        let start = Instant::now();
        running.destroy().await?;
        wait_for_exits(&mut exits, half(count)).await?;
        samples.destroy_to_exit.push(millis_since(start));
        running.wait_until_done().await?;
        samples.destroy.push(millis_since(start));
        prune(engine).await?;
        wait_for_containers(engine, 0).await
    }

    /// Milliseconds until all 20 containers have been replaced by a new version.
    async fn update(&self, engine: &Engine, update_config: &Value) -> Result<f64> {
        wait_for_containers(engine, 0).await?;
        let mut running = Running::start(self, UPDATED, update_config).await?;
        wait_until_up(engine).await?;
        let mut exits = engine.exit_events().await?;
        let start = Instant::now();
        running.change().await?;
        wait_for_exits(&mut exits, UPDATED).await?;
        running.wait_until_done().await?;
        let took = millis_since(start);
        wait_until_up(engine).await?;
        running.destroy().await?;
        wait_for_exits(&mut exits, UPDATED).await?;
        running.wait_until_done().await?;
        prune(engine).await?;
        wait_for_containers(engine, 0).await?;
        Ok(took)
    }
}

/// The containers started by Ekiden, by Swarm or by plain API calls.
enum Deployed<'a> {
    Ours {
        authority: String,
        events: Events,
    },
    Swarm {
        engine: &'a Engine,
        spec: Value,
    },
    /// Containers, and the stop calls in progress.
    Plain {
        engine: &'a Engine,
        ids: Vec<String>,
        stops: JoinSet<Result<Value>>,
    },
}

struct Running<'a> {
    deployed: Deployed<'a>,
    /// Number of containers that should be running.
    wanted: usize,
    /// Whether the environment was changed by [`Self::change`].
    is_changed: bool,
    /// How long the containers took to start, in milliseconds.
    took: f64,
}

impl<'a> Running<'a> {
    async fn start(side: &Side<'a>, count: usize, update_config: &Value) -> Result<Self> {
        let (deployed, took) = match side {
            Side::Ours(cluster) => start_ours(cluster, count).await?,
            Side::Swarm(engine) => start_swarm(engine, count, update_config).await?,
            Side::Plain(engine) => start_plain(engine, count).await?,
        };
        Ok(Self { deployed, wanted: count, is_changed: false, took })
    }

    async fn scale(&mut self, count: usize) -> Result<()> {
        self.wanted = count;
        match &mut self.deployed {
            Deployed::Ours { authority, .. } => put(authority, &json!({"instances": count})).await,
            Deployed::Swarm { engine, spec } => {
                spec["Mode"]["Replicated"]["Replicas"] = json!(count);
                update_service(engine, spec).await
            }
            Deployed::Plain { engine, ids, stops } => {
                stop(engine, ids.split_off(count), stops);
                Ok(())
            }
        }
    }

    /// Changes the environment of all containers.
    async fn change(&mut self) -> Result<()> {
        self.is_changed = true;
        match &mut self.deployed {
            Deployed::Ours { authority, .. } => {
                put(authority, &json!({"env": {"VERSION": "2"}})).await
            }
            Deployed::Swarm { engine, spec } => {
                spec["TaskTemplate"]["ContainerSpec"]["Env"] = json!([CHANGED]);
                update_service(engine, spec).await
            }
            Deployed::Plain { .. } => bail!("the engine's API cannot update containers"),
        }
    }

    async fn destroy(&mut self) -> Result<()> {
        self.wanted = 0;
        match &mut self.deployed {
            Deployed::Ours { authority, .. } => {
                client::request(authority, "DELETE", "/v2/apps/bench", "").await.map(drop)
            }
            Deployed::Swarm { engine, .. } => {
                engine.call("DELETE", "/services/bench", &Value::Null).await.map(drop)
            }
            Deployed::Plain { engine, ids, stops } => {
                stop(engine, std::mem::take(ids), stops);
                Ok(())
            }
        }
    }

    /// Waits until Ekiden's deployment has ended, or until Swarm runs the wanted number of tasks.
    async fn wait_until_done(&mut self) -> Result<()> {
        match &mut self.deployed {
            Deployed::Ours { events, .. } => events.deployed().await,
            Deployed::Swarm { engine, .. } if self.is_changed && self.wanted > 0 => {
                wait_for_tasks(engine, self.wanted, |task| {
                    task["Spec"]["ContainerSpec"]["Env"][0] == CHANGED
                })
                .await
            }
            Deployed::Swarm { engine, .. } => wait_for_tasks(engine, self.wanted, |_| true).await,
            Deployed::Plain { stops, .. } => {
                while let Some(stopped) = stops.join_next().await {
                    stopped??;
                }
                Ok(())
            }
        }
    }
}

async fn put(authority: &str, change: &Value) -> Result<()> {
    client::request(authority, "PUT", "/v2/apps/bench", &change.to_string()).await.map(drop)
}

async fn start_ours<'a>(cluster: &Cluster, count: usize) -> Result<(Deployed<'a>, f64)> {
    let authority = authority(cluster)?;
    let mut events = Events::subscribe(&authority).await?;
    let app = json!({
        "id": "bench", "cmd": COMMAND, "cpus": 0.001, "mem": MEMORY_MIB, "instances": count,
        "container": {"type": "DOCKER", "docker": {"image": IMAGE, "network": "BRIDGE",
            "portMappings": [{"containerPort": 80, "hostPort": 0}]}},
    });
    let start = Instant::now();
    client::request(&authority, "POST", "/v2/apps", &app.to_string()).await?;
    events.running(count).await?;
    let took = millis_since(start);
    events.deployed().await?;
    Ok((Deployed::Ours { authority, events }, took))
}

async fn start_swarm<'a>(
    engine: &'a Engine,
    count: usize,
    update_config: &Value,
) -> Result<(Deployed<'a>, f64)> {
    let mut spec = json!({
        "Name": "bench",
        "TaskTemplate": {
            "ContainerSpec": {"Image": IMAGE, "Command": ["/bin/sh", "-c", COMMAND],
                "Mounts": [{"Type": "bind", "Source": "/tmp", "Target": "/mnt/mesos/sandbox"}]},
            "Resources": {"Limits": {"MemoryBytes": MEMORY_MIB << 20}},
        },
        "Mode": {"Replicated": {"Replicas": count}},
        "EndpointSpec": {"Ports": [{"Protocol": "tcp", "TargetPort": 80, "PublishMode": "host"}]},
    });
    if !update_config.is_null() {
        spec["UpdateConfig"] = update_config.clone();
    }
    let start = Instant::now();
    engine.call("POST", "/services/create", &spec).await?;
    wait_for_running(engine, count).await?;
    Ok((Deployed::Swarm { engine, spec }, millis_since(start)))
}

async fn start_plain<'a>(engine: &'a Engine, count: usize) -> Result<(Deployed<'a>, f64)> {
    let start = Instant::now();
    let ids = stream::iter(0..count)
        .map(|_| async move {
            let body = json!({
                "Image": IMAGE, "Cmd": ["/bin/sh", "-c", COMMAND],
                "ExposedPorts": {"80/tcp": {}},
                "HostConfig": {
                    "Memory": MEMORY_MIB << 20, "Binds": ["/tmp:/mnt/mesos/sandbox"],
                    "PortBindings": {"80/tcp": [{"HostIp": "127.0.0.1"}]},
                },
            });
            let created = engine.call("POST", "/containers/create", &body).await?;
            let id =
                created["Id"].as_str().context("the engine returned no container id")?.to_owned();
            engine.call("POST", &format!("/containers/{id}/start"), &Value::Null).await?;
            Ok::<_, anyhow::Error>(id)
        })
        .buffer_unordered(CONCURRENT_STARTS)
        .try_collect()
        .await?;
    Ok((Deployed::Plain { engine, ids, stops: JoinSet::new() }, millis_since(start)))
}

/// Stops all given containers concurrently.
fn stop(engine: &Engine, ids: Vec<String>, stops: &mut JoinSet<Result<Value>>) {
    for id in ids {
        let engine = engine.clone();
        stops.spawn(async move {
            engine.call("POST", &format!("/containers/{id}/stop?t=10"), &Value::Null).await
        });
    }
}

async fn update_service(engine: &Engine, spec: &Value) -> Result<()> {
    let service = engine.call("GET", "/services/bench", &Value::Null).await?;
    let version =
        service["Version"]["Index"].as_u64().context("the swarm's service has no version")?;
    let path = format!("/services/bench/update?version={version}");
    engine.call("POST", &path, spec).await.map(drop)
}

/// Waits until Swarm reports `count` running tasks.
async fn wait_for_running(engine: &Engine, count: usize) -> Result<()> {
    let start = Instant::now();
    loop {
        let services = engine.call("GET", "/services?status=true", &Value::Null).await?;
        let running = services[0]["ServiceStatus"]["RunningTasks"].as_u64().unwrap_or(0);
        if usize::try_from(running)? == count {
            return Ok(());
        }
        ensure!(start.elapsed() < TIMEOUT, "{running} tasks are running instead of {count}");
        tokio::time::sleep(POLL).await;
    }
}

/// Waits until the swarm lists `wanted` running tasks for which `is_counted` is true.
async fn wait_for_tasks(
    engine: &Engine,
    wanted: usize,
    is_counted: impl Fn(&Value) -> bool,
) -> Result<()> {
    let start = Instant::now();
    loop {
        let tasks = engine.call("GET", "/tasks", &Value::Null).await?;
        let running = |task: &&Value| task["Status"]["State"] == "running" && is_counted(task);
        let found = tasks.as_array().map_or(0, |tasks| tasks.iter().filter(running).count());
        if found == wanted {
            return Ok(());
        }
        ensure!(start.elapsed() < TIMEOUT, "{found} tasks are running instead of {wanted}");
        tokio::time::sleep(POLL).await;
    }
}
