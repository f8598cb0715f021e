//! 20,000 simulated agents re-register with a restarted master, while Marathon launches one app after another.
//!
//! The simulated agents connect in waves of 2,000 without TLS, have no free resources, and do not answer pings. The apps
//! run on one additional agent, which registers first. There are fewer agents if `ulimit -Hn` is below 20,150.

use std::cell::Cell;

use anyhow::{Context as _, Result, ensure};
use end2end::nodes::Nodes;
use proto::link::{RunTask, master_frame};
use serde_json::json;
use tokio::time::{Instant, timeout};

use crate::client::{self, Events};
use crate::fleet::{self, Link, Master, TIMEOUT, messages};
use crate::{Row, machine, median};

const AGENTS: usize = 20_000;
const TASKS_EACH: usize = 5;
const IDLE_LAUNCHES: usize = 7;

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let agents = AGENTS.min(fleet::raise_file_limit()?);
    let registrations = messages::registrations(0..agents, TASKS_EACH, TASKS_EACH)?;
    let nodes = Nodes::prepare()?;
    let mut first = Master::start(&nodes).await?;
    let links = first.admit(&registrations).await?;
    first.process.kill().await?;
    drop(links);

    let restart = Instant::now();
    let master = Master::start(&nodes).await?;
    let recovery = restart.elapsed().as_secs_f64();
    let mut launcher = Launcher::start(&master).await?;
    let mut idle = Vec::new();
    for _ in 0..IDLE_LAUNCHES {
        idle.push(launcher.launch().await?.1);
    }

    let (start, is_over) = (Instant::now(), Cell::new(false));
    let returning = async {
        let admitted = master.admit(&registrations).await;
        is_over.set(true);
        admitted
    };
    let launching = async {
        let mut launches = Vec::new();
        while !is_over.get() {
            launches.push(launcher.launch().await?);
        }
        anyhow::Ok(launches)
    };
    let ((_links, end), launches) = tokio::try_join!(returning, launching)?;
    master.ensure_metric("master/slaves_active", agents + 1).await?;
    master.ensure_metric("master/tasks_running", agents * TASKS_EACH + launcher.launched).await?;
    let busy: Vec<_> = launches.iter().filter(|(at, _)| *at < end).map(|(_, took)| *took).collect();
    ensure!(!busy.is_empty(), "the agents were back before the first launch");

    let memory = machine::pss_mib(master.process.id().context("the master has exited")?)?;
    let limited = if agents < AGENTS { " (`ulimit -Hn` allows no more)" } else { "" };
    Ok(vec![
        Row {
            what: format!("{agents} agents{limited} with {TASKS_EACH} tasks each re-register"),
            ours: format!("{:.2} s; master {memory:.0} MiB", (end - start).as_secs_f64()),
            floor: format!("goal 5 s for {AGENTS}; the restart before it took {recovery:.2} s"),
        },
        Row {
            what: "POST of an app until TASK_RUNNING, meanwhile".to_owned(),
            ours: median(busy),
            floor: format!("idle: {}", median(idle)),
        },
    ])
}

struct Launcher {
    marathon: String,
    events: Events,
    launched: usize,
}

impl Launcher {
    async fn start(master: &Master) -> Result<Self> {
        let registration = messages::registrations(AGENTS..AGENTS + 1, 10_000, 0)?;
        for link in master.admit(&registration).await?.0 {
            std::thread::spawn(move || run_tasks(link));
        }
        let marathon = master.marathon.to_string();
        Ok(Self { events: Events::subscribe(&marathon).await?, marathon, launched: 0 })
    }

    /// Launches one app. Returns the start time of the launch and its duration in milliseconds.
    async fn launch(&mut self) -> Result<(Instant, f64)> {
        self.launched += 1;
        let app = json!({"id": format!("app-{}", self.launched), "cmd": "sleep 1000"}).to_string();
        let start = Instant::now();
        client::request(&self.marathon, "POST", "/v2/apps", &app).await?;
        timeout(TIMEOUT, self.events.running(1))
            .await
            .context("an app did not start in time")??;
        Ok((start, start.elapsed().as_secs_f64() * 1e3))
    }
}

/// Answers every task launch with a `TASK_RUNNING` update, until the agent link is closed.
fn run_tasks(mut link: Link) -> Result<()> {
    loop {
        if let Some(master_frame::Body::RunTask(run)) = link.receive()?.body {
            let RunTask { framework, task, .. } = *run;
            let framework = framework.id.context("a task came without a framework id")?;
            link.send(messages::running(framework, task.agent_id, task.task_id, 0))?;
        }
    }
}
