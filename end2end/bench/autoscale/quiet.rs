//! The CPU that a master spends on 10,000 quiet apps. Their agents and their balancer are simulated.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::nodes::Nodes;
use end2end::waiting::until;
use proto::link::{self, RunTask, agent_frame, master_frame};
use proto::mesos::v1 as pb;
use serde_json::{Value, json};
use tokio::time::{Instant, interval};
use wire::consumers::{Balancer, Heartbeat};

use crate::fleet::{Link, Master, messages};
use crate::zookeeper::usage::{cpu, cpu_since};
use crate::{Row, client};

const AGENTS: usize = 100;
/// An agent has room for exactly so many.
const APPS_EACH: usize = 100;
const APPS: usize = AGENTS * APPS_EACH;
const APPS_PER_REQUEST: usize = 500;
const HEARTBEAT: Duration = Duration::from_secs(3);
/// Agents report once in so many heartbeats.
const BEATS_PER_REPORT: u32 = 5;
const TIMEOUT: Duration = Duration::from_secs(180);

pub(super) async fn rows() -> Result<Vec<Row>> {
    let nodes = Nodes::prepare()?;
    let master = Master::start_with(&nodes, &["--max_agent_ping_timeouts=1000"]).await?;
    let (links, _) = master.admit(&messages::registrations(0..AGENTS, APPS_EACH, 0)?).await?;
    let filling = links.into_iter().map(|link| tokio::task::spawn_blocking(move || fill(link)));
    let filling = futures_util::future::try_join_all(Vec::from_iter(filling));
    let mut site = Site { master, agents: Vec::new(), heartbeat: heartbeat(0)? };
    let empty = site.measure().await?;
    site.define(&json!({})).await?;
    let agents = filling.await?.into_iter().collect::<Result<_>>()?;
    let plain = site.measure().await?;
    site.agents = agents;
    let reported = site.measure().await?;
    site.heartbeat = heartbeat(APPS)?;
    site.define(&json!({"max": 3, "requestsInFlight": 10})).await?;
    let by_requests = site.measure().await?;
    site.heartbeat = heartbeat(0)?;
    site.define(&json!({"max": 3, "cpuPercent": 70})).await?;
    let by_cpu = site.measure().await?;
    site.ensure_watched().await?;
    let row = |what: &str, all: f64, floor: f64, floor_is: &str| Row {
        what: format!("{APPS} quiet apps {what} (goal 1 % of a core)"),
        ours: format!("{:.2} % more", all - floor),
        floor: format!("the master {floor_is}: {floor:.2} %"),
    };
    let same = "with the same apps without `autoscale`, whose use it records";
    Ok(vec![
        row("without `autoscale`", plain, empty, "without apps"),
        row("that scale by requests", by_requests, reported, same),
        row("that scale by CPU", by_cpu, reported, same),
    ])
}

struct Site {
    master: Master,
    /// Those that report their use, each with its report.
    agents: Vec<(Link, link::UseReport)>,
    heartbeat: String,
}

impl Site {
    async fn ask(&self, method: &str, path: &str, body: &str) -> Result<String> {
        client::request(&self.master.marathon.to_string(), method, path, body).await
    }

    /// Creates or changes all apps, and waits until they run.
    async fn define(&self, autoscale: &Value) -> Result<()> {
        for first in (0..APPS).step_by(APPS_PER_REQUEST) {
            let app = |it| json!({"id": id(it), "cmd": "true", "cpus": 1, "mem": 512, "autoscale": autoscale});
            let apps: Value = (first..first + APPS_PER_REQUEST).map(app).collect();
            self.ask("PUT", "/v2/apps?partialUpdate=false", &apps.to_string()).await?;
            until("the apps run", TIMEOUT, async || {
                let running = self.ask("GET", "/v2/deployments", "").await?;
                ensure!(running == "[]", "a deployment is under way");
                Ok(())
            })
            .await?;
        }
        Ok(())
    }

    /// The master's share of a core, in percent, over three rounds of reports. One round goes before, for it to settle.
    async fn measure(&mut self) -> Result<f64> {
        let pid = [self.master.process.id().context("the master has exited")?];
        self.report(1).await?;
        let (start, before) = (Instant::now(), cpu(&pid)?);
        self.report(3).await?;
        Ok(100.0 * cpu_since(&pid, &before)?[0].as_secs_f64() / start.elapsed().as_secs_f64())
    }

    async fn report(&mut self, rounds: u32) -> Result<()> {
        let (mut beats, path) =
            (interval(HEARTBEAT), format!("{}/balancer/bench:9090", wire::consumers::PATH));
        beats.tick().await;
        for beat in 0..rounds * BEATS_PER_REPORT {
            self.ask("PUT", &path, &self.heartbeat).await?;
            for (link, report) in self.agents.iter_mut().filter(|_| beat % BEATS_PER_REPORT == 0) {
                link.send(agent_frame::Body::UseReport(report.clone()))?;
            }
            beats.tick().await;
        }
        Ok(())
    }

    /// A scaler that sees nothing would be cheap too. So one app gets busy, and only that one must have scaled.
    async fn ensure_watched(&mut self) -> Result<()> {
        self.agents[0].1.containers[0].used.millicpus = Some(1_000);
        self.report(2).await?;
        let all: wire::scaling::Scalings =
            serde_json::from_str(&self.ask("GET", wire::scaling::PATH, "").await?)?;
        let scaled = all.apps.iter().filter(|it| it.instances > 1).count();
        let hindered = all.apps.iter().filter(|it| it.course.hindrance.is_some()).count();
        let found = [all.apps.len(), scaled, hindered];
        ensure!(
            found == [APPS, 1, 0],
            "the apps that are watched, scaled and hindered are {found:?}"
        );
        Ok(())
    }
}

fn id(app: usize) -> String {
    format!("/team-{}/service-{app}", app / 100)
}

/// That of a balancer which counts no request for so many apps.
fn heartbeat(apps: usize) -> Result<String> {
    let in_flight = Some((0..apps).map(|it| (id(it), 0)).collect());
    let balancer = Some(Balancer { in_flight, ..Balancer::default() });
    Ok(serde_json::to_string(&Heartbeat { problem: None, balancer })?)
}

/// Runs tasks until the agent is full. Returns a report in which each uses a hundredth of its CPU.
fn fill(mut link: Link) -> Result<(Link, link::UseReport)> {
    let amounts =
        |cpus| link::Amounts { millicpus: Some(cpus), mem_kib: Some(1), disk_kib: Some(1) };
    let mut containers = Vec::new();
    while containers.len() < APPS_EACH {
        let Some(master_frame::Body::RunTask(run)) = link.receive()?.body else { continue };
        let RunTask { framework, task, .. } = *run;
        let framework_id = framework.id.context("a task came without a framework id")?;
        link.send(messages::running(framework_id.clone(), task.agent_id, task.task_id.clone(), 0))?;
        containers.push(link::ContainerUse {
            framework_id,
            executor_id: pb::ExecutorId { value: task.task_id.value.clone() },
            task_id: Some(task.task_id),
            used: amounts(10),
            allocated: amounts(1_000),
            limit: amounts(1_000),
            traffic: None,
        });
    }
    Ok((link, link::UseReport { containers, ..Default::default() }))
}
