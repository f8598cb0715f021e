//! From source to running through the content store, beside `docker push`, `pull` and `run` through Debian's registry.
//!
//! The desk builds with an engine of its own, and the one agent runs. The registry is on the master's host, so both ways
//! cross the same two links. Each way gets images of its own, so that neither finds the other's layers.

use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::engine_hosts::{IMAGE, TIMEOUT};
use end2end::private_engine::PrivateEngine;
use end2end::waiting::until;
use end2end::workshop::{MASTER, Workshop};
use model::docker::HOLDER_IMAGE;
use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};
use tokio::time::Instant;

use crate::{Row, middle, spread};

const ROUNDS: usize = 3;
const FIRST_MB: u64 = 100;
const LARGE_MB: u64 = 2_000;
const REGISTRY: &str = "192.0.2.1:5000";
const DOCKERFILE: &str = "FROM busybox\nCOPY library /\nCOPY version /\n";
const LONGEST: Duration = Duration::from_secs(1_800);

/// What one release has cost.
#[derive(Clone, Copy)]
struct Cost {
    /// From the command until the engine starts the container.
    seconds: f64,
    /// What has left the desk until the command has ended.
    kilobytes: f64,
}

/// The costs of one way in each round.
#[derive(Default)]
struct Costs {
    first: Vec<Cost>,
    edit: Vec<Cost>,
}

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let mut shop = Box::pin(Workshop::start(1, trust_registry)).await?;
    let mut builder = PrivateEngine::start_on(&shop.desk.machine, IMAGE).await?;
    trust_registry(&mut builder).await?;
    shop.docker = builder.socket();
    let _registry = start_registry(&shop).await?;
    // This sets up the network, and brings the base image's layer into both stores.
    write_project(&shop, "warm", 0).await?;
    through_store(&shop, "warm").await?;
    through_registry(&shop, "warm").await?;

    let (mut ours, mut theirs, mut builds) = (Costs::default(), Costs::default(), Vec::new());
    for round in 0..ROUNDS {
        let [a, b] = ["ours", "theirs"].map(|it| format!("{it}{round}"));
        write_project(&shop, &a, FIRST_MB).await?;
        ours.first.push(through_store(&shop, &a).await?);
        write_project(&shop, &b, FIRST_MB).await?;
        theirs.first.push(through_registry(&shop, &b).await?);

        shop.run(&format!("echo two | tee {a}/app/version {b}/app/version")).await?;
        ours.edit.push(through_store(&shop, &a).await?);
        theirs.edit.push(through_registry(&shop, &b).await?);
        shop.run(&format!("echo three > {b}/app/version")).await?;
        let began = Instant::now();
        shop.run(&format!("docker build --quiet {b}/app")).await?;
        builds.push(began.elapsed().as_secs_f64());
    }
    let mut rows = compare(&ours, &theirs, &builds);
    rows.push(memory(&shop).await?);
    Ok(rows)
}

fn compare(ours: &Costs, theirs: &Costs, builds: &[f64]) -> Vec<Row> {
    let seconds = |all: &[Cost]| Vec::from_iter(all.iter().map(|it| it.seconds));
    let sent = |all: &[Cost]| spread(&Vec::from_iter(all.iter().map(|it| it.kilobytes)), "KB");
    let [first, other, edit, other_edit] =
        [&ours.first, &theirs.first, &ours.edit, &theirs.edit].map(|it| seconds(it));
    vec![
        Row {
            what: format!(
                "first release of {FIRST_MB} MB, with its build, until it runs (goal: 1.2 ×)"
            ),
            ours: format!("{}, {:.2} ×", spread(&first, "s"), middle(&first) / middle(&other)),
            floor: format!("build, push, pull and run {}", spread(&other, "s")),
        },
        Row {
            what: "sent after an edit of one line, with all requests and headers (goal: 100 KB)"
                .to_owned(),
            ours: sent(&ours.edit),
            floor: format!("push {}", sent(&theirs.edit)),
        },
        Row {
            what: "from that edit until it runs (goal: the build and 3 s)".to_owned(),
            ours: format!(
                "{}, the build and {:.1} s",
                spread(&edit, "s"),
                middle(&edit) - middle(builds)
            ),
            floor: format!(
                "the build {}; with push, pull and run {}",
                spread(builds, "s"),
                spread(&other_edit, "s")
            ),
        },
    ]
}

async fn trust_registry(engine: &mut PrivateEngine) -> Result<()> {
    engine.configure(&json!({"insecure-registries": [REGISTRY]}))?;
    engine.stop().await?;
    engine.run().await
}

async fn start_registry(shop: &Workshop) -> Result<Child> {
    let machine = &shop.master.machine;
    let settings = json!({
        "version": "0.1", "storage": {"filesystem": {"rootdirectory": machine.path("registry")}}, "http": {"addr": REGISTRY},
    });
    let settings = shop.master.write("registry.yml", &settings.to_string())?;
    let log = fs::File::create(machine.path("registry.log"))?;
    let mut command = machine.command("docker-registry");
    let registry =
        command.arg("serve").arg(settings).stdout(log.try_clone()?).stderr(log).spawn()?;
    let ask = format!("curl -fs --noproxy {MASTER} http://{REGISTRY}/v2/");
    until("the registry answers", TIMEOUT, async || shop.master.run(&ask).await)
        .await
        .with_context(|| machine.log("registry"))?;
    Ok(registry)
}

/// One half of the large layer is random, and the other is text.
async fn write_project(shop: &Workshop, name: &str, megabytes: u64) -> Result<()> {
    let file = "services: {web: {build: app, command: sleep 10000, stop_signal: SIGKILL}}";
    shop.desk.write(&format!("{name}/compose.yaml"), file)?;
    shop.desk.write(&format!("{name}/app/Dockerfile"), DOCKERFILE)?;
    let half = megabytes * 500_000;
    let line = format!(
        "cd {name}/app; echo one > version
         {{ head -c {half} /dev/urandom; seq 1000000000 | head -c {half}; }} > library; sync"
    );
    shop.run(&line).await.map(drop)
}

async fn through_store(shop: &Workshop, name: &str) -> Result<Cost> {
    release(shop, &format!("ekiden deploy {name}/compose.yaml --timeout 10m")).await
}

async fn through_registry(shop: &Workshop, name: &str) -> Result<Cost> {
    let (image, runner) = (format!("{REGISTRY}/{name}"), format!("docker --host {}", runner(shop)));
    let line = format!(
        "docker build --quiet --tag {image} {name}/app; docker push {image}
         {runner} pull {image}; {runner} rm --force {name} || true; {runner} run --detach --name {name} {image} sleep 10000"
    );
    release(shop, &line).await
}

fn runner(shop: &Workshop) -> String {
    format!("unix://{}", shop.agents[0].1.engine.socket().display())
}

/// `ekiden deploy` goes on to watch the new instance for some seconds, so the engine's event ends the time of both ways.
async fn release(shop: &Workshop, line: &str) -> Result<Cost> {
    let since = shop.run("date +%s.%N").await?;
    let mut events = Command::new("docker");
    events.args([
        "--host",
        &runner(shop),
        "events",
        "--since",
        since.trim(),
        "--filter=event=start",
    ]);
    events.arg("--format={{.From}}").stdout(std::process::Stdio::piped()).kill_on_drop(true);
    let mut events = events.spawn()?;
    let mut images = BufReader::new(events.stdout.take().context("no output")?).lines();
    let (before, began) = (shop.sent().await?, Instant::now());
    let started = async {
        while let Some(image) = tokio::time::timeout(LONGEST, images.next_line()).await?? {
            if image != HOLDER_IMAGE {
                return anyhow::Ok(began.elapsed().as_secs_f64());
            }
        }
        anyhow::bail!("`docker events` has ended")
    };
    let (seconds, _) = tokio::try_join!(started, shop.run(line))?;
    Ok(Cost { seconds, kilobytes: (shop.sent().await? - before) as f64 / 1e3 })
}

/// A line of `/proc/PID/status`.
fn status_mib(pid: u32, name: &str) -> Result<f64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let kib = status.lines().find_map(|it| it.strip_prefix(name)?.split_whitespace().next());
    Ok(kib.with_context(|| format!("process {pid} has no {name}"))?.parse::<f64>()? / 1024.0)
}

/// The peak of `ekiden deploy` itself, without the `docker`s that it runs. Its last seconds are spent waiting.
async fn peak_of_deploy(shop: &Workshop, name: &str) -> Result<f64> {
    let line = format!(
        "ekiden deploy {name}/compose.yaml --timeout 30m &
         while grep -s VmHWM /proc/$!/status >> peaks; do sleep 0.2; done; wait $!"
    );
    shop.run(&line).await?;
    Ok(shop.run("tail -n 1 peaks | tr -cd 0-9").await?.parse::<f64>()? / 1024.0)
}

async fn memory(shop: &Workshop) -> Result<Row> {
    write_project(shop, "small", 0).await?;
    let small = peak_of_deploy(shop, "small").await?;
    write_project(shop, "large", LARGE_MB).await?;
    let pids = [shop.master.pids(), shop.agents[0].1.host.pids()].concat();
    ensure!(pids.len() == 2, "the master and the agent are not {pids:?}");
    let mut before = Vec::new();
    for pid in &pids {
        // This resets the peak to what is resident now.
        fs::write(format!("/proc/{pid}/clear_refs"), "5")?;
        before.push(status_mib(*pid, "VmRSS:")?);
    }
    let command = peak_of_deploy(shop, "large").await? - small;
    let growth = |at: usize| status_mib(pids[at], "VmHWM:").map(|peak| peak - before[at]);
    Ok(Row {
        what: format!(
            "growth of memory at its peak, for an image of {} GB (goal: 64 MiB)",
            LARGE_MB / 1_000
        ),
        ours: format!(
            "master {:.0} MiB, agent {:.0} MiB, `ekiden deploy` {command:.0} MiB",
            growth(0)?,
            growth(1)?
        ),
        floor: format!(
            "before: {:.0} MiB, {:.0} MiB, and {small:.0} MiB for a tiny image",
            before[0], before[1]
        ),
    })
}
