//! The cluster's network between two hosts: what a name costs, and how soon a ready instance gets traffic.

use std::fs;

use anyhow::{Context as _, Result};
use end2end::engine_hosts::{TIMEOUT, TwoAgents, command, web};
use end2end::waiting::until;
use serde_json::{Value, json};

use crate::{Row, median, middle};

const ROUNDS: usize = 7;
const NAMES: usize = 1_000;

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let jobs = crate::jobs::due_together().await?;
    let cluster = TwoAgents::start().await?;
    for batch in 0..NAMES / 100 {
        let idle = |it| {
            json!({
                "id": format!("/idle-{batch}/a{it}"), "cmd": "true", "instances": 0,
                "networks": [{"name": "ekiden"}],
            })
        };
        cluster.marathon().deploy((0..100).map(idle).collect()).await?;
    }
    Ok(vec![throughput(&cluster).await?, first_traffic(&cluster).await?, jobs])
}

/// Runs a line on the network on the first host, and returns its output.
async fn run_client(
    cluster: &TwoAgents,
    name: &str,
    line: &str,
    meanwhile: Option<Value>,
) -> Result<String> {
    let path = cluster.agents[0].host.machine.path(name);
    let line = format!("({line}) > out; mv out {}; exec sleep 1000", path.display());
    cluster.marathon().deploy(json!([command("/client", 11, &line)])).await?;
    if let Some(app) = meanwhile {
        cluster.marathon().deploy(json!([app])).await?;
    }
    until("the client is done", TIMEOUT, async || Ok(fs::read_to_string(&path)?)).await
}

async fn throughput(cluster: &TwoAgents) -> Result<Row> {
    cluster.marathon().deploy(json!([command("/sink", 12, "exec iperf3 --server")])).await?;
    // `tasks.sink` resolves to the container's own address.
    let line = format!(
        "for _ in $(seq {ROUNDS}); do for to in sink tasks.sink; do sleep 0.5; iperf3 -J -t 3 -c $to; done; done"
    );
    let output = run_client(cluster, "rates", &line, None).await?;
    let mut rates = [Vec::new(), Vec::new()];
    for (at, report) in serde_json::Deserializer::from_str(&output).into_iter::<Value>().enumerate()
    {
        let report = report?;
        let rate = report["end"]["sum_received"]["bits_per_second"].as_f64();
        rates[at % 2].push(rate.with_context(|| format!("iperf3: {}", report["error"]))? / 1e9);
    }
    let [by_name, direct] = rates.map(|it| middle(&it));
    Ok(Row {
        what: "one TCP stream to an app on another host, by name (goal: 0.9 ×)".to_owned(),
        ours: format!("{by_name:.1} Gbit/s, {:.2} ×", by_name / direct),
        floor: format!("to the container's address {direct:.1} Gbit/s"),
    })
}

/// Without a check, an instance is ready when it runs. Its time is that of its agent's status update.
async fn first_traffic(cluster: &TwoAgents) -> Result<Row> {
    let (mut ours, mut floor) = (Vec::new(), Vec::new());
    for round in 0..ROUNDS {
        let name = format!("new{round}");
        let request = format!("busybox wget -qO /dev/null {name}");
        let line =
            format!("until {request}; do sleep 0.005; done; date +%s.%N; {request}; date +%s.%N");
        let output = run_client(cluster, &name, &line, Some(web(&name, 12))).await?;
        let times: Vec<f64> = output.lines().map(str::parse).collect::<Result<_, _>>()?;
        let (_, tasks) = cluster.master.machine.curl("http://192.0.2.1:5050/tasks", &[]).await?;
        let tasks: Value = serde_json::from_str(&tasks)?;
        let task = tasks["tasks"].as_array().into_iter().flatten().find(|it| it["name"] == name);
        let ready = task.and_then(|it| it["statuses"].as_array()?.last()?["timestamp"].as_f64());
        ours.push((times[0] - ready.context("the task has no status")?) * 1e3);
        floor.push((times[1] - times[0]) * 1e3);
    }
    Ok(Row {
        what: format!(
            "from ready to the first answer by name on another host, among {NAMES} names (goal: 1 s)"
        ),
        ours: median(ours),
        floor: format!("the next request {}", median(floor)),
    })
}
