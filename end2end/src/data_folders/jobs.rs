//! Jobs and their runs in a data folder.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use wire::jobs::{PATH, RUNS_PATH};

use crate::cluster::Cluster;
use crate::curl::{get, send};
use crate::waiting::until;

/// Leaves a paused job with a schedule, and with a run that has succeeded at its second attempt.
pub(super) async fn create(cluster: &Cluster, name: &str) -> Result<()> {
    let job = json!({
        "schedules": [{"cron": "30 2 * * *", "timezone": "Asia/Shanghai"}], "paused": true,
        "retries": 1, "retryDelaySeconds": 1, "task": {"cmd": "test $EKIDEN_RUN_ATTEMPT = 2", "cpus": 0.1},
    });
    let url = cluster.marathon(&format!("{PATH}/jobs/{name}"));
    send("PUT", &url, &job).await?.expect(200)?;
    send("POST", &cluster.marathon(&format!("{RUNS_PATH}/jobs/{name}")), &json!({}))
        .await?
        .expect(201)?;
    until("the run has succeeded", Duration::from_secs(60), async || {
        let job = get(&url).await?.expect(200)?;
        ensure!(job["successes"] == 1, "{job}");
        Ok(())
    })
    .await
}

pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    let read = async |name| get(&cluster.marathon(&format!("{PATH}/jobs/{name}"))).await?.json();
    Ok(json!([read("in-snapshot").await?, read("in-log").await?]))
}
