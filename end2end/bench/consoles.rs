//! What the charts of use cost: the agent that samples, the tab that shows them, and the master that keeps them.
//!
//! Processor time is counted once, for a minute; of the tab, that of its main thread. The stored week is one recorded step
//! of simulated agents, copied to all other steps.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::browser::{Browser, BrowserProfile, hook};
use end2end::cluster::Cluster;
use end2end::curl;
use end2end::nodes::Nodes;
use end2end::waiting::until;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::process::Command;
use tokio::time::Instant;

use crate::fleet::{Master, messages};
use crate::journeys::authority;
use crate::zookeeper::usage::{cpu, cpu_since};
use crate::{Row, client, first_visit, median, project_page};

const CONTAINERS: usize = 100;
const AGENTS: usize = 100;
/// Four samples.
const WINDOW: Duration = Duration::from_secs(60);
const TIMEOUT: Duration = Duration::from_secs(120);
/// Copies the fullest step to every step of the three tiers. Ids are as in `server/console/src/usage/layout.rs`.
const FILL: &str = "
import sqlite3, sys, time
db = sqlite3.connect(sys.argv[1])
(fullest,) = db.execute('SELECT id >> 8 FROM blocks GROUP BY 1 ORDER BY sum(length(data)) DESC').fetchone()
for tier, (seconds, steps) in enumerate([(15, 240), (300, 288), (3600, 168)]):
    for age in range(1, steps + 1):
        step = (tier << 40) + int(time.time()) // seconds - age
        db.execute('INSERT OR REPLACE INTO blocks SELECT (? << 8) + (id & 255), data FROM blocks WHERE id BETWEEN ? AND ?',
                   (step, fullest << 8, (fullest << 8) + 255))
    db.commit()
db.close()
";

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let mut rows = Box::pin(first_visit::bytes()).await?;
    rows.extend(Box::pin(first_visit::paint()).await?);
    rows.extend(Box::pin(project_page::rows()).await?);
    rows.extend(Box::pin(agent_and_tab()).await?);
    rows.extend(Box::pin(full_series()).await?);
    Ok(rows)
}

fn percent(used: Duration) -> String {
    format!("{:.2} % of a core", 100.0 * used.as_secs_f64() / WINDOW.as_secs_f64())
}

fn app(instances: usize) -> Value {
    json!({"id": "bench", "cmd": "exec sleep 9999", "cpus": 0.001, "mem": 16, "instances": instances,
        "container": {"type": "DOCKER", "docker": {"image": "docker.io/busybox", "network": "HOST"}}})
}

/// The share of a core that the agents take during one window.
pub(crate) async fn agent_cpu(cluster: &Cluster) -> Result<String> {
    let is_agent = |pid: &u32| {
        std::fs::read(format!("/proc/{pid}/cmdline"))
            .is_ok_and(|it| it.split(|b| *b == 0).nth(1) == Some(b"agent"))
    };
    let agent = Vec::from_iter(cluster.nodes()?.into_iter().filter(is_agent));
    let before = cpu(&agent)?;
    tokio::time::sleep(WINDOW).await;
    Ok(percent(cpu_since(&agent, &before)?.into_iter().sum()))
}

async fn agent_and_tab() -> Result<Vec<Row>> {
    let cluster = Cluster::start(1).await?;
    let empty = agent_cpu(&cluster).await?;
    curl::send("POST", &cluster.marathon("/v2/apps"), &app(CONTAINERS)).await?.expect(201)?;
    cluster.settled("bench", CONTAINERS as u64).await?;
    wait_for_figures(&cluster.marathon("/ui/api/v1/use?app=/bench"), 0.0).await?;
    let agent = Row {
        what: format!("an agent that samples {CONTAINERS} containers"),
        ours: agent_cpu(&cluster).await?,
        floor: format!("goal 1 %; without containers {empty}"),
    };
    Ok(vec![agent, idle_tab("that app's overview", &authority(&cluster)?).await?])
}

async fn idle_tab(what: &str, marathon: &str) -> Result<Row> {
    let mut ours = String::new();
    Browser::run("bench", BrowserProfile::ENGLISH, async |browser| {
        browser.go(&format!("http://{marathon}/ui/apps/bench?use=day")).await?;
        browser.find(&hook("use")).await?;
        let fetched = "return performance.getEntriesByType('resource').reduce((sum, it) => sum + it.transferSize, 0);";
        let bytes = async || browser.script(fetched).await?.as_u64().context("the browser counts no bytes");
        let (busy, before) = (browser.busy().await?, bytes().await?);
        let sent = event_bytes(marathon).await? + bytes().await? - before;
        ours = format!("{}, {} B/s", percent(browser.busy().await? - busy), sent / WINDOW.as_secs());
        Ok(())
    })
    .await?;
    Ok(Row {
        what: format!("an idle tab with {what}"),
        ours,
        floor: "goal 2 %, 2,000 B/s".to_owned(),
    })
}

/// What a page's event stream gets in one window. Browsers do not count that while the stream is open.
async fn event_bytes(authority: &str) -> Result<u64> {
    let mut stream = TcpStream::connect(authority).await?;
    stream
        .write_all(
            format!("GET /ui/api/v1/events HTTP/1.1\r\nHost: {authority}\r\n\r\n").as_bytes(),
        )
        .await?;
    let mut bytes = Vec::new();
    ensure!(
        tokio::time::timeout(WINDOW, stream.read_to_end(&mut bytes)).await.is_err(),
        "the stream ended"
    );
    Ok(bytes.len() as u64)
}

async fn wait_for_figures(url: &str, min_cpus: f64) -> Result<()> {
    until("there are figures", TIMEOUT, async || {
        let cpus = curl::get(url).await?.expect(200)?["cpus"]["now"].as_f64();
        ensure!(cpus >= Some(min_cpus), "{cpus:?} CPUs are used");
        Ok(())
    })
    .await
}

async fn full_series() -> Result<Vec<Row>> {
    let nodes = Nodes::prepare()?;
    let mut master = Master::start(&nodes).await?;
    let _agent = nodes.agent()?;
    let marathon = master.marathon.to_string();
    client::request(&marathon, "POST", "/v2/apps", &app(1).to_string()).await?;
    wait_for_figures(&nodes.marathon("/ui/api/v1/use?app=/bench"), 0.0).await?;
    let empty = time_page(&marathon).await?;
    let (mut links, _) = master.admit(&messages::registrations(0..AGENTS, CONTAINERS, 0)?).await?;
    for (agent, link) in links.iter_mut().enumerate() {
        link.send(messages::use_report(agent, CONTAINERS))?;
    }
    wait_for_figures(&nodes.mesos("/ui/api/v1/use"), (AGENTS * CONTAINERS) as f64 / 2.0).await?;
    master.process.kill().await?;
    let file = nodes.work_dir("master").join("use.sqlite");
    ensure!(
        Command::new("python3").args(["-c", FILL]).arg(&file).status().await?.success(),
        "cannot fill the series"
    );
    let size = std::fs::metadata(&file)?.len();
    let _master = Master::start(&nodes).await?;
    let instances = AGENTS * CONTAINERS;
    Ok(vec![
        Row {
            what: format!("the series of {instances} instances after a week"),
            ours: format!("{} MiB", size >> 20),
            floor: "goal 2 GiB".to_owned(),
        },
        Row {
            what: "an app's page with a day's charts, beside those".to_owned(),
            ours: time_page(&marathon).await?,
            floor: format!("goal 100 ms; with one point {empty}"),
        },
        idle_tab("those charts", &marathon).await?,
    ])
}

async fn time_page(marathon: &str) -> Result<String> {
    let render = async || {
        let start = Instant::now();
        let page = client::request(marathon, "GET", "/ui/apps/bench?use=day", "").await?;
        ensure!(page.contains("Limit 16 MiB"), "the page has no charts");
        Ok(start.elapsed().as_secs_f64() * 1e3)
    };
    until("the page has its charts", TIMEOUT, &render).await?;
    let mut samples = Vec::new();
    for _ in 0..21 {
        samples.push(render().await?);
    }
    Ok(median(samples))
}
