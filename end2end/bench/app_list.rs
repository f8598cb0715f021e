//! `ekiden app list` from start to exit, beside `curl` fetching the same rows.

use anyhow::{Result, ensure};
use end2end::cluster::program;
use end2end::nodes::Nodes;
use serde_json::{Value, json};
use tokio::process::Command;
use tokio::time::Instant;

use crate::fleet::Master;
use crate::{Row, client, median};

const APPS: usize = 1_000;

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let nodes = Nodes::prepare()?;
    let master = Master::start(&nodes).await?;
    let marathon = master.marathon.to_string();
    let app = |it| json!({"id": format!("/team-{}/service-{it}", it / 100), "cmd": "true", "instances": 0});
    let apps: Value = (0..APPS).map(app).collect();
    client::request(&marathon, "PUT", "/v2/apps?partialUpdate=false", &apps.to_string()).await?;
    let (mut ekiden, mut curl) = (Command::new(program()?), Command::new("curl"));
    ekiden.args(["app", "list"]).env_clear().env("EKIDEN_URL", format!("http://{marathon}"));
    curl.args([
        "-s",
        "--noproxy",
        "*",
        &format!("http://{marathon}/ui/api/v1/apps?size=500&page=[1-2]"),
    ]);
    let (mut ours, mut floor) = (Vec::new(), Vec::new());
    for _ in 0..11 {
        ours.push(milliseconds(&mut ekiden).await?);
        floor.push(milliseconds(&mut curl).await?);
    }
    Ok(vec![Row {
        what: format!("`ekiden app list` with {APPS} apps (goal: 100 ms)"),
        ours: median(ours),
        floor: format!("`curl` of the same rows {}", median(floor)),
    }])
}

async fn milliseconds(command: &mut Command) -> Result<f64> {
    let start = Instant::now();
    let output = command.output().await?;
    let time = start.elapsed();
    let listed = String::from_utf8_lossy(&output.stdout).matches("/service-").count();
    ensure!(listed == APPS, "{command:?} lists {listed} apps, not {APPS}");
    Ok(time.as_secs_f64() * 1e3)
}
