//! Receivers, mutes and alerts in a data folder.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use wire::alerts::{MUTES_PATH, PATH, RECEIVERS_PATH};

use crate::cluster::Cluster;
use crate::curl::{get, send};
use crate::waiting::until;

/// Leaves a receiver that is owed nothing, and a job whose failure is an open alert.
pub(super) async fn create(cluster: &Cluster, name: &str) -> Result<()> {
    let settings = json!({"address": "http://127.0.0.1:1/hook", "secret": name, "headers": ["X-Team: ops"], "groups": ["/nothing"], "language": "zh-CN"});
    send("PUT", &cluster.marathon(&format!("{RECEIVERS_PATH}/{name}")), &settings)
        .await?
        .expect(200)?;
    let id = format!("/alerts/{name}");
    send("POST", &cluster.marathon(MUTES_PATH), &json!({"app": id, "seconds": 600}))
        .await?
        .expect(200)?;
    let folder = tempfile::tempdir()?;
    let (file, task) =
        (folder.path().join("job.json"), json!({"cmd": format!("echo {name} >&2; exit 3")}));
    std::fs::write(&file, json!({"id": id, "jobs": [{"id": "fails", "task": task}]}).to_string())?;
    cluster.manage(&["deploy", &file.to_string_lossy()]).await?;
    ensure!(cluster.manage(&["job", "run", &format!("{id}/fails")]).await.is_err());
    until("the failure is an alert", super::TIMEOUT, async || {
        let alerts = describe(cluster).await?["alerts"].take();
        ensure!(
            alerts.as_array().is_some_and(|all| all.iter().any(|it| it["output"] == name)),
            "{alerts}"
        );
        Ok(())
    })
    .await
}

/// The receivers, whether their addresses can be read, and the alerts. A mute runs out, so it is only stored.
pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    let receivers = get(&cluster.marathon(RECEIVERS_PATH)).await?.json()?["receivers"].take();
    let mut are_open = Vec::new();
    for name in receivers.as_array().into_iter().flatten().filter_map(|it| it["name"].as_str()) {
        let url = cluster.marathon(&format!("{RECEIVERS_PATH}/{name}/test"));
        are_open.push(send("POST", &url, &json!({})).await?.status == 200);
    }
    let list = get(&cluster.marathon(&format!("{PATH}?app=/alerts"))).await?.json()?;
    let alerts = list["alerts"].as_array().into_iter().flatten().map(|it| {
        let concern = &it["concern"];
        json!({"id": it["id"], "opened_ms": it["opened_ms"], "count": it["count"], "cause": concern["cause"], "output": concern["task"]["output"]})
    });
    Ok(json!({"receivers": receivers, "are_open": are_open, "alerts": Vec::from_iter(alerts)}))
}
