//! What the map and the forecasts cost, beside the table of the agents and the master's own list of them.
//!
//! The agents are simulated, and never answer a launch. So Marathon's instances stay in staging, where they hold
//! their resources.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::nodes::Nodes;
use end2end::waiting::until;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::fleet::{self, Master, messages};
use crate::{Row, client, median};

/// Each has an instance on nine of ten agents.
const APPS: usize = 5;
const TIMEOUT: Duration = Duration::from_secs(240);

pub(crate) async fn rows() -> Result<Vec<Row>> {
    fleet::raise_file_limit()?;
    let mut rows = Box::pin(with_agents(200)).await?;
    rows.extend(Box::pin(with_agents(2_000)).await?);
    Ok(rows)
}

fn app(id: &str, instances: usize) -> String {
    let constraints = [["hostname", "UNIQUE"]];
    json!({"id": id, "cmd": "true", "cpus": 1, "mem": 512, "instances": instances, "constraints": constraints}).to_string()
}

async fn with_agents(agents: usize) -> Result<Vec<Row>> {
    let nodes = Nodes::prepare()?;
    let master = Master::start(&nodes).await?;
    let (mesos, marathon) = (master.mesos.to_string(), master.marathon.to_string());
    let _links = master.admit(&messages::registrations(0..agents, APPS + 1, 0)?).await?;
    let each = agents / 10 * 9;
    for number in 0..APPS {
        client::request(&marathon, "POST", "/v2/apps", &app(&format!("app-{number}"), each))
            .await?;
    }
    let placed = async || master.ensure_metric("master/tasks_staging", APPS * each).await;
    until("all instances are placed", TIMEOUT, placed).await?;
    let tasks: Value =
        serde_json::from_str(&client::request(&mesos, "GET", "/tasks?limit=1", "").await?)?;
    let agent = tasks["tasks"][0]["slave_id"].as_str().context("there is no task")?;
    let (what_if, new) = (format!("/ui/agents/map?without={agent}&all=true"), app("new", agents));
    let list = format!("`/slaves` {}", time(&mesos, "GET", "/slaves", "", "hostname").await?);
    Ok(vec![
        Row {
            what: format!("the map of {agents} agents with {} instances", APPS * each),
            ours: time(&mesos, "GET", "/ui/agents/map", "", "towers").await?,
            floor: format!(
                "the table {}",
                time(&mesos, "GET", "/ui/agents", "", "table-agents").await?
            ),
        },
        Row {
            what: "… with what happens if ten of them go away".to_owned(),
            ours: time(&mesos, "GET", &what_if, "", "a new place").await?,
            floor: list,
        },
        Row {
            what: format!("where {agents} new instances fit, one on each"),
            ours: time(&marathon, "POST", "/ui/api/v1/fit", &new, &format!("\"placed\":{agents}"))
                .await?,
            floor: String::new(),
        },
    ])
}

/// The median of a request whose answer must contain `proof`.
pub(crate) async fn time(
    authority: &str,
    method: &str,
    path: &str,
    body: &str,
    proof: &str,
) -> Result<String> {
    let mut samples = Vec::new();
    for _ in 0..11 {
        let start = Instant::now();
        let answer = client::request(authority, method, path, body).await?;
        samples.push(start.elapsed().as_secs_f64() * 1e3);
        ensure!(answer.contains(proof), "the answer to {path} lacks `{proof}`");
    }
    Ok(median(samples))
}
