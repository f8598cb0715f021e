//! How soon many jobs run that are due in the same minute.

use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Result, ensure};
use end2end::cluster::Cluster;
use serde_json::{Value, json};
use wire::jobs::PATH;

use crate::client::request;
use crate::journeys::launch;
use crate::{Row, median};

const JOBS: usize = 1_000;
const ROUNDS: usize = 5;
/// Enough to create the jobs.
const LEAD_SECONDS: u64 = 20;

pub(crate) async fn due_together() -> Result<Row> {
    let (mut ours, mut floor) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        let cluster = Cluster::start_with(1, &["--containerizers=noop"]).await?;
        floor.push(launch(&cluster, JOBS).await?);
        ours.push(round(&cluster).await?);
    }
    Ok(Row {
        what: format!(
            "{JOBS} jobs from their minute to TASK_RUNNING, no-op container calls (goal: 5 s)"
        ),
        ours: median(ours),
        floor: format!("as many instances of one app {}", median(floor)),
    })
}

async fn round(cluster: &Cluster) -> Result<f64> {
    let [marathon, master] =
        [8080, 5050].map(|port| format!("{}:{port}", cluster.network().address(1)));
    let minute = (UNIX_EPOCH.elapsed()?.as_secs() + LEAD_SECONDS).div_ceil(60);
    let due = UNIX_EPOCH + Duration::from_secs(minute * 60);
    let job = json!({
        "schedules": [{"cron": format!("{} * * * *", minute % 60)}],
        "task": {"cpus": 0.001, "mem": 16, "container": {"docker": {"image": "docker.io/nginx"}}},
    });
    for number in 0..JOBS {
        request(&marathon, "PUT", &format!("{PATH}/j{number}"), &job.to_string()).await?;
    }
    ensure!(due.elapsed().is_err(), "creating the jobs took more than {LEAD_SECONDS} s");
    loop {
        tokio::time::sleep(Duration::from_millis(20)).await;
        let metrics: Value =
            serde_json::from_str(&request(&master, "GET", "/metrics/snapshot", "").await?)?;
        let (running, late) = (&metrics["master/tasks_running"], due.elapsed().unwrap_or_default());
        if running.as_f64() == Some(JOBS as f64) {
            return Ok(late.as_secs_f64() * 1e3);
        }
        ensure!(late.as_secs() < 60, "only {running} jobs run after a minute");
    }
}
